/* SPDX-License-Identifier: Apache-2.0 */
/* survey.h - what a site's own Services say about a Service from the cloud.
 *
 * The apiserver of a twin allocates node ports and cluster IPs by itself.  So a site holds (gate.h)
 * a value written in the cloud if it gives a Service one that another Service of the site has.
 *
 * The writer sees one key at a time, so the other objects are surveyed before a job runs.  review.h
 * applies a held value when the objection has gone.
 *
 * Ownership: a survey is in the arena of its job; zeroed memory is an empty survey. */
#ifndef SYNC_ENGINE_SURVEY_H
#define SYNC_ENGINE_SURVEY_H

#include "sync/core/engine/gate/reads.h"

#define SURVEY_SERVICES "services/specs/"

struct engine;
struct entry;
struct job;

struct service_allocation {
	const char *text; /* see sync/core/codec/service.h */
	struct bytes key;
	int64_t revision;
};

struct survey {
	bool has_services;
	struct service_allocation *allocations; /* sorted by text, then by key */
	size_t allocation_count;
	size_t allocation_capacity;
};

/* --- on the engine's thread ------------------------------------------------------------------- */

bool survey_applies(const struct engine *engine);
/* These three add scans to the job (key_scan.h).  The survey is complete when those have ended.
 * The first one surveys what is needed to check the entries of a message from the hub. */
enum err survey_for_entries(struct survey *survey, struct job *job, const struct entry *entries,
			    size_t count);
/* Surveys what is needed to check any value of the key. */
enum err survey_for_key(struct survey *survey, struct job *job, struct bytes key);
enum err survey_services(struct survey *survey, struct job *job);

/* The prefix of all keys of the key's resource, with its slash; empty if the key is no object. */
struct bytes survey_resource_prefix(const struct scope *scope, struct bytes key);
/* Calls `fn` for each key with a prefix that ends with a slash, until it returns false.  Without
 * values, the rows have no meta either, and the scan reads only the index in memory.  With values,
 * it occupies the thread until it ends: use key_scan.h unless `fn` stops after a few keys. */
typedef bool survey_visit_fn(void *context, const struct keys_row *row);
enum err survey_scan(struct engine *engine, struct bytes prefix, bool with_values,
		     survey_visit_fn *fn, void *context);

/* --- on the writer ---------------------------------------------------------------------------- */

/* Sets *ret_why, in the arena, if the value must be held.  `row` is what clients see now. */
enum err survey_check(const struct survey *survey, const struct reading *reading,
		      const struct apply_row *row, struct arena *arena, struct bytes *ret_why);
/* Whether survey_check() gave this reason.  Any thread. */
bool survey_is_reason(struct bytes why);

#endif
