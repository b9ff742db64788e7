/* SPDX-License-Identifier: Apache-2.0 */
/* print.h - the list of sites as a table for people, or as JSON for programs. */
#ifndef SYNC_ENROL_PRINT_H
#define SYNC_ENROL_PRINT_H

#include "shim/output/out.h"
#include "sync/enrol/hub.h"

/* Prints to standard output.  `addresses` maps the names of sites to their states in
 * sync/hub/advertise.h.  Errors: NOMEM. */
enum err enrol_print_table(const struct enrol_site *sites, size_t count, const json_t *addresses);
/* Initializes the answer as one array; times as in 2026-11-26T09:52:24Z, bytes in hexadecimal. */
void enrol_print_json(const struct enrol_site *sites, size_t count, const json_t *addresses,
		      struct out *out);

#endif
