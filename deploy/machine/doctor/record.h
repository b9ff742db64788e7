/* SPDX-License-Identifier: Apache-2.0 */
/* record.h - `kedge doctor --record`: runs the checks, and saves the findings that last.
 *
 * Besides the record that shim/app/runtime/recorded_findings.h reads, the directory gets the
 * file memory.json, with the start of each grace period and the results of expensive checks.
 * Threads: see survey.h.  Limits: the checks are given up after 45 s, which is a finding too. */
#ifndef DEPLOY_MACHINE_DOCTOR_RECORD_H
#define DEPLOY_MACHINE_DOCTOR_RECORD_H

#include "deploy/machine/doctor/survey.h"

/* Makes the paths of the server absolute.  If the configuration is invalid, the paths and the route
 * to the hub become those of the previous record.  Returns false if memory is out. */
bool record_complete_config(struct config *config, bool is_valid);
/* Takes a survey that has begun.  Returns the saved record, which the caller releases, or NULL with
 * the cause in errno. */
json_t *record_run(struct machine_survey *survey);

#endif
