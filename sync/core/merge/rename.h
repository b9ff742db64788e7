/* SPDX-License-Identifier: Apache-2.0 */
/* rename.h - what one incarnation of a site wrote, told anew as the next one's.
 *
 * Births and siblings that the old ones wrote in (after, end] keep their revision and get the new
 * actor.  There are several where one began while rows of the one before were being told anew.
 * Others' values in a birth that gets another name go along under dots of the new actor, too: who
 * knows them under their own, in the old birth, would take them for superseded in the new.
 * Their revisions begin behind `end`, where nobody has written: the caller leaves INCARNATION_JUMP
 * free there, and names them in the site's vector.
 *
 * One renaming is for all states that a site keeps of one key: equal dots get equal names, and
 * different ones different names, so that what one state has of the other stays true.
 *
 * Ownership: zeroed but for the first five members; its list is in the arena of the states.  Pure;
 * any thread.  Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_MERGE_RENAME_H
#define SYNC_CORE_MERGE_RENAME_H

#include "sync/core/merge/state.h"

struct renaming {
	const struct actor *old;
	size_t old_count;
	struct actor new;
	int64_t after;
	int64_t end;
	int64_t last;	    /* the newest revision given to an other's value; 0: none was */
	struct dot *others; /* number i became `end` + 1 + i */
	size_t count;
	size_t size;
};

/* Changes a state that was decoded for it.  ret_any: whether there was anything to rename. */
enum err state_rename(struct renaming *renaming, struct arena *arena, struct state *state,
		      bool *ret_any);

#endif
