/* SPDX-License-Identifier: Apache-2.0 */
/* three_way.h - merges concurrent writes of two servers to a key whose previous value is known.
 * The result is one value for both servers, and the fields of either that lost.
 *
 * A field that only one server changed is taken from that server.  If both changed a field, `here`
 * wins, except for fields with a fixed precedence (visible.h): a deletion that has begun stays.  A
 * delete wins over an update, unless the policy has update_wins.  Only update_wins and `atomic` of
 * the policy are used.
 *
 * An atomic object wins as a whole.  If only `there` protects it from the deletion of an owner
 * (effect.h), `there` wins, because the same merge may bring that deletion.
 *
 * Ownership: results are in the arena and point into the values.  No side effects; any thread.
 * Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_MERGE_THREE_WAY_H
#define SYNC_CORE_MERGE_THREE_WAY_H

#include "sync/core/merge/meta.h"
#include "sync/core/merge/visible.h"

struct three_way {
	struct shown before; /* the common ancestor */
	struct shown here;
	struct shown there;
};

/* A field that one server wrote and that lost.  If a whole object lost, all its fields are
 * listed. */
struct three_way_lost {
	bool is_there; /* the field is from `there` */
	struct bytes uid;
	struct column column;
};

struct three_way_merged {
	struct shown shown;
	struct three_way_lost *lost;
	size_t lost_count;
};

/* Lists as lost the fields of `old` that `next` lacks. */
enum err three_way_replaced(struct bytes old, struct shown next, struct arena *arena,
			    struct three_way_merged *ret_merged);

/* Adds to the common ancestor the fields of `here` that the other server wrote itself, so that they
 * do not conflict with its later writes.  `here` must be present, and `state` is its state.
 * `there` must reflect all of `there_writes`. */
enum err three_way_advance(struct three_way *input, const struct state *state,
			   const struct vector *there_writes, struct arena *arena);

enum err three_way_merge(const struct three_way *input, const struct policy *policy,
			 struct arena *arena, struct three_way_merged *ret_merged);

#endif
