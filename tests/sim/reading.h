/* SPDX-License-Identifier: Apache-2.0 */
/* reading.h - a row of a site's log in the terms of the oracle, and whether a
 * client's write did to the state what a write may do.
 *
 * Here, and nowhere else, the simulator reads sync's own forms (row_meta, meta,
 * object_split). Threads: one. */
#ifndef TESTS_SIM_READING_H
#define TESTS_SIM_READING_H

#include "tests/sim/site.h"

struct reading {
	struct fact_set facts;
	size_t state_bytes;
	struct actor writer; /* of the row's own dot, if a value has it */
};

/* The state in a row's meta beside its visible value, by a site's dots; `fresh`
 * is the number of the write that the row is, if it is one.  Fails the run for
 * what nobody wrote. */
void read_state(struct sim_site *site, unsigned key, const struct log_row *row,
		const struct bytes *shown, bool local, struct reading *ret_reading);

/* What clients of the site know of a key that waits for a person.  own: the revision of a write of
 * theirs, of which the oracle has not heard; 0: none. */
void read_view(const struct sim_site *site, unsigned key, int64_t own, struct view *ret_view);

/* Add the columns and values of an object, and of a key in the site's journal.  These facts name no
 * write. */
void read_values(struct bytes value, struct fact_set *facts);
void read_journal(const struct sim_site *site, unsigned key, struct fact_set *facts);
bool is_void_type(const struct fact *fact);

struct written {
	struct bytes seen; /* counts where was_live */
	bool was_live;
	struct bytes value; /* counts where not deleted */
	bool deleted;
	unsigned number;
};

/* NULL, or what is wrong. */
const char *check_write(const struct written *written, const struct fact_set *before,
			const struct fact_set *after);

/* Whether each column of a visible value is one of the facts; NULL, or what is
 * wrong. */
const char *check_shown(enum thing_kind kind, struct bytes value, const struct fact_set *facts);

#endif
