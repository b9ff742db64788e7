/* SPDX-License-Identifier: Apache-2.0 */
/* problem.h - an error and its words.  Internal to sync/enrol. */
#ifndef SYNC_ENROL_PROBLEM_H
#define SYNC_ENROL_PROBLEM_H

#include "shim/base/err.h"
#include "shim/base/problem.h"
#include "sync/enrol/name.h"

/* Memory is out, or what comes to the same. */
enum err problem_no_memory(char problem[ENROL_PROBLEM_BYTES]);
/* OpenSSL refused what it should not; what: "make a key". */
enum err problem_of_openssl(char problem[ENROL_PROBLEM_BYTES], const char *what);

#endif
