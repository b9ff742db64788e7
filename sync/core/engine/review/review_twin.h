/* SPDX-License-Identifier: Apache-2.0 */
/* review_twin.h - a hub delivers the APIServices that users write in a twin, and reports the
 * objects of users that do not reach the site.
 *
 * The review works from the records of sync/core/ledger/twin_writes.h.  It changes a carrier only
 * after a recorded write, so a hub that was restored or rebuilt deletes and reverts nothing at the
 * site.
 *
 * Threads: the engine's.  Errors: a fault ends the engine, and a refused write is repeated. */
#ifndef SYNC_ENGINE_REVIEW_TWIN_H
#define SYNC_ENGINE_REVIEW_TWIN_H

#include "shim/base/bytes.h"

#include <stdint.h>

#define UNREPLICATED_MAX 50 /* reported objects of one site; bounds the work of a review */

struct engine;

struct unreplicated {
	struct unreplicated *next;
	const char *cause; /* a stable name for programs */
	const char *why;   /* sentences with the cause and the remedy */
	size_t key_size;
	uint8_t key[];
};

struct twin_review {
	int64_t revision; /* The report is as of this revision; 0: a review is due. */
	uint64_t scope_changes;
	int64_t since_ms; /* on etcd: when a hub that delivers APIServices first served the site */
	int64_t due_ms;	  /* Until then, only a recorded write causes another review. */
	bool is_writing;
	bool has_objects; /* so a merge or a change of the rules can change the report */
	struct unreplicated *report;
	int64_t count;
};

void review_twin(struct engine *engine);
void review_twin_fini(struct twin_review *review);

/* The list is valid until the engine's next tick. */
const struct unreplicated *engine_unreplicated(const struct engine *engine);
int64_t engine_unreplicated_count(const struct engine *engine);

#endif
