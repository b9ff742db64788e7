/* SPDX-License-Identifier: Apache-2.0 */
/* repair.h - a member whose database is corrupt replaces it with a copy of its peer's.
 *
 *  1. The member announces the damage.  Its peer checks its own database, and announces the result.
 *  2. If the peer is intact and in sync, the member hands over its role as if it were stopping.
 *  3. The process restarts.  In between, repair_set_aside() moves the database into the directory
 *     kedge.db.corrupt-N, where it stays.
 *  4. The member starts with an empty database, and so has no right to lead.  It catches up only
 *     when its peer is verified again, and leads with every acknowledged write.
 *
 * A database that is too corrupt to run on enters at step 3.  A member that may have the only copy
 * of an acknowledged write never gives up its database.
 *
 * Threads: the pair's loop, except for repair_set_aside().
 * Limits: repairs stop while the data directory has REPAIRS_MAX such directories. */
#ifndef SHIM_PAIR_REPAIR_H
#define SHIM_PAIR_REPAIR_H

#include "shim/net/loop.h"
#include "shim/pair/election/peer_state.h"
#include "shim/snapshot/verifier.h"

#define REPAIRS_MAX 3
#define REPAIR_KIND "corrupt" /* see set_aside.h */

enum repair_step {
	REPAIR_NONE,	  /* this member knows of no damage */
	REPAIR_UNDER_WAY, /* it includes the time that the peer needs for its check */
	/* The remaining steps wait for something. */
	REPAIR_NOT_IN_SYNC,
	REPAIR_PEER_TOO_OLD,
	REPAIR_PEER_DAMAGED,
	REPAIR_PEER_BEHIND,
	REPAIR_NO_SPACE,
	REPAIR_LIMIT_REACHED,
};

struct pair_core;

struct pair_repair {
	struct pair_core *core;
	struct verifier *verifier; /* NULL: this member does not repair itself */
	struct loop_timer timer;
	enum member_integrity own, peer; /* as announced in the current session */
	uint64_t request;		 /* of the check for the peer; 0: there is none */
	bool accepts_loss; /* an operator has acknowledged that the peer may lack writes */
};

void repair_start(struct pair_repair *repair, struct verifier *verifier);
void repair_stop(struct pair_repair *repair);
/* Call it when the session or the peer's state has changed, before core_decide(). */
void repair_update(struct pair_repair *repair, enum member_integrity peer);
/* A member that cannot read its lineage would take all its data for writes that its peer lacks.  It
 * stops instead, and so enters at step 3.  Call this before that lineage is sent or acted on. */
bool repair_must_stop(struct pair_repair *repair);

/* Step 3, while no server uses the directory.  Without is_confirmed, it checks the database first.
 * False: the database stays in place, and the log says why if the member is in a pair. */
bool repair_set_aside(const char *data_dir, bool is_confirmed);

#endif
