/* SPDX-License-Identifier: Apache-2.0 */
/* recorded_findings.h - reads what `kedge doctor --record` has found on this machine.
 *
 * The record is a JSON object with the members "data-dir", "control-socket", "metered",
 * "uptime-s" (CLOCK_BOOTTIME at the time of the checks) and "report".  It is in memory, so reading
 * it does not wait for a disk, and a reboot removes it.
 *
 * Ownership: the caller releases the record.  Threads: any. */
#ifndef SHIM_APP_RUNTIME_RECORDED_FINDINGS_H
#define SHIM_APP_RUNTIME_RECORDED_FINDINGS_H

#include <jansson.h>
#include <stdint.h>

#define RECORDED_FINDINGS_NAME "findings.json"
#define RECORDED_FINDINGS_STALE_S 300 /* the timer has missed about ten runs */

/* Returns $KEDGE_CHECK_DIR, or /run/kedge-check. */
const char *recorded_findings_directory(void);
/* Returns NULL if there is no valid record about this data directory.  A `data_dir` of NULL accepts
 * any record. */
json_t *recorded_findings_load(const char *data_dir);
/* The current time on the clock of "uptime-s". */
int64_t recorded_findings_now_s(void);

#endif
