/* SPDX-License-Identifier: Apache-2.0 */
/* listed.h - whether `kedge conflicts list` at a site shows an edit of a client.
 *
 * It reads the same records as that command, and ignores what the command prints only with --all.
 * Threads: one. */
#ifndef TESTS_SIM_LISTED_H
#define TESTS_SIM_LISTED_H

#include "tests/sim/site.h"

struct field_value {
	uint32_t uid; /* of the object */
	enum thing_field field;
	uint32_t value; /* 0: the field was removed */
};

/* The site must be running. */
bool listed_as_open(const struct sim_site *site, unsigned key, const struct field_value *wanted);
bool listed_in_journal(const struct sim_site *site, unsigned key, const struct field_value *wanted);

#endif
