/* SPDX-License-Identifier: Apache-2.0 */
/* early_survey.h - selects the keys of an early merge (early_merge.h), and their order.
 *
 * A server's vector must contain all dots of its states, and no dot whose value it lacks.  A key
 * can therefore be merged alone only if no other key has one of its new dots, as the keys of a
 * transaction do.  To find that out, the survey reads all keys that differ, and stores nothing.
 *
 * Keys that do not grow come first, because they free the space for the others.
 *
 * Threads: the engine's thread.  Errors: MALFORMED for an entry that a merge would refuse. */
#ifndef SYNC_CORE_ENGINE_RESYNC_EARLY_SURVEY_H
#define SYNC_CORE_ENGINE_RESYNC_EARLY_SURVEY_H

#include "sync/core/engine/internal.h"

struct early_survey {	   /* zeroed memory .. early_survey_fini() */
	bool has_all_keys; /* It covers all differences.  Otherwise only deletions are selected. */
	struct dot withheld;	   /* a write of the site that only a complete resync may bring */
	struct surveyed_key *keys; /* parallel to asking->keys */
	struct surveyed_dot *dots;
	size_t dot_count;
	size_t dot_capacity;
};

/* Whether the entry is only a whole state or a deletion. */
bool early_survey_is_plain(const struct entry *entry);
/* Adds the dots of the entry's state that this server lacked at its pinned revision. */
enum err early_survey_add_new_dots(const struct asking *asking, const struct entry *entry,
				   struct arena *scratch, struct vector *dots);
/* The page has the keys from asking->done on. */
enum err early_survey_add_page(struct asking *asking, const struct session_page *page);
/* After the last page, replaces asking->keys with the keys to merge. */
void early_survey_select(struct asking *asking);
void early_survey_fini(struct early_survey *survey);

#endif
