/* SPDX-License-Identifier: Apache-2.0 */
/* err_unlogged.h - records a fault whose log line the caller suppresses as a repetition. */
#ifndef SHIM_BASE_ERR_UNLOGGED_H
#define SHIM_BASE_ERR_UNLOGGED_H

#include "shim/base/err.h"

/* Updates fault_count() and fault_last() as fault() does. */
void fault_unlogged(enum err e, const char *why);

#endif
