/* SPDX-License-Identifier: Apache-2.0 */
/* machine_report.h - the findings of one machine, in the form in which it sends them to its hub.
 *
 *     {"machine": "first", "machine-id": "5f3a", "version": "0.6.0",
 *      "findings": [{"alert": "KedgeKubernetesDown", "severity": "critical",
 *                    "subject": "kubernetes", "source": "machine", "says": "...", "do": "..."}]}
 *
 * A clean report has all of these members.  Its texts have no control characters, "machine-id"
 * consists of ASCII letters, digits and dashes, and "alert" of ASCII letters.  "severity" is
 * critical, warning, unknown or info, and the findings are in that order.  "source" is machine or
 * server.  A finding may also have "is-cause" (problems.h).  "omitted" is the number of findings
 * that did not fit, if there are any.
 *
 * The optional objects "waiting" and "promotion" belong to the promotion from the hub.  Only their
 * size is checked, so their texts must be escaped where they are printed.
 *
 * Ownership: arguments are borrowed, and the caller releases results.  Threads: any. */
#ifndef SHIM_OUTPUT_MACHINE_REPORT_H
#define SHIM_OUTPUT_MACHINE_REPORT_H

#include "shim/base/bytes.h"
#include "shim/base/problem_table.h"

#include <jansson.h>

#define MACHINE_REPORT_BYTES_MAX 16384 /* as compact JSON */
#define MACHINE_REPORT_FINDINGS_MAX 48
#define MACHINE_REPORT_NAME_BYTES_MAX 64     /* of the machine, its ID, the version or a subject */
#define MACHINE_REPORT_TEXT_BYTES_MAX 768    /* of a cause or a remedy */
#define MACHINE_REPORT_OPAQUE_BYTES_MAX 2048 /* of "waiting" or "promotion" */

/* Returns a clean copy.  It shortens long texts, and drops unknown members and the least severe
 * findings that do not fit.  Returns NULL if the argument is not a report, or memory is out. */
json_t *machine_report_clean(const json_t *report);

/* Returns a number that changes with the meaning of a clean report, and is never 0.  It ignores the
 * order of findings, figures and their units in causes and remedies, and the contents of
 * "waiting". */
uint64_t machine_report_digest(const json_t *report);

/* Returns a set with one hashed bit for each finding of this severity, so 0 if there is none. */
uint64_t machine_report_findings_mask(const json_t *report, enum severity severity);

/* Returns a text member of a report or a finding, or "" if there is none. */
const char *machine_report_text(const json_t *object, const char *name);

#endif
