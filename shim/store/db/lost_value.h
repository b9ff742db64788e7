/* SPDX-License-Identifier: Apache-2.0 */
/* lost_value.h - reports a row whose header is intact and whose value cannot be read.
 *
 * Such a row can stay for a long time while clients retry, so the log names it only once in
 * REPEATS_PAUSE_MS (repeats.h).  Every call counts as a DAMAGED fault.
 *
 * Threads: any. */
#ifndef SHIM_STORE_DB_LOST_VALUE_H
#define SHIM_STORE_DB_LOST_VALUE_H

#include "shim/store/db/row_format.h"

void lost_value_report(const struct row *row, bool is_placeholder);

#endif
