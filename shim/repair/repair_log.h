/* SPDX-License-Identifier: Apache-2.0 */
/* repair_log.h - the times of the latest automatic repairs, one Unix time per line of a file in the
 * data directory.  They limit the wear that repairs cause, and show that the disk is failing.
 *
 * Threads: any for reading, one for adding.  Errors: a file that cannot be read counts as empty. */
#ifndef SHIM_REPAIR_REPAIR_LOG_H
#define SHIM_REPAIR_REPAIR_LOG_H

#include "shim/base/problem.h"

#include <stdint.h>

#define REPAIR_LOG_NAME "kedge.repairs"
#define REPAIRS_PER_DAY_MAX 10
#define REPAIR_REPORTED_DAYS 30

/* A repair counts from its start, so that one that always fails or crashes is limited too. */
enum err repair_log_add(const char *data_dir, char problem[PROBLEM_BYTES]);
/* The same for a database file that was missing, which is no sign of a failing disk. */
enum err repair_log_add_missing(const char *data_dir, char problem[PROBLEM_BYTES]);
void repair_log_take_back(const char *data_dir);
/* The repairs within so many days before now, or after now if the clock has moved backwards. */
int repair_log_count(const char *data_dir, int days);
/* The same without the repairs of a missing file. */
int repair_log_count_corrupt(const char *data_dir, int days);

#endif
