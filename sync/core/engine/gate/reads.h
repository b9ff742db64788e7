/* SPDX-License-Identifier: Apache-2.0 */
/* reads.h - whether this site's apiserver can read what other sites wrote.
 *
 * One object that cannot be decoded makes every list and watch of its resource fail.  So such a
 * value is merged and held (gate.h) until a site can read it: the receiver knows best what it
 * reads, and no vector counts what was not sent.  What is not known for certain counts as readable:
 *
 * - of custom resources their definition here names the versions (definition.h);
 * - of all else nothing in the store says it, but a person may: cannot-read in the rule file, and
 *   struct readable.
 *
 * When a definition changes, and after a start, what was held is looked at again. */
#ifndef SYNC_ENGINE_READS_H
#define SYNC_ENGINE_READS_H

#include "sync/core/ledger/held_record.h"
#include "sync/core/merge/visible.h"

struct engine;

struct reading { /* a value on its way to clients */
	struct stamper *stamper;
	struct space_apply *apply;
	struct bytes key;
	const struct state *state;
	const struct visible *visible;
};

/* On the writer.  held->why: empty where it can, else cause and mend; held->with: the definition
 * that lacks the version.  What this site wrote itself it can. */
enum err reads_check(const struct reading *reading, struct arena *arena, struct held_record *held);

/* Whether what was held goes on being held, whatever reads_check() says: its definition was
 * deleted, and may come back as it was. */
enum err reads_keeps(struct stamper *stamper, struct space_apply *apply,
		     const struct held_record *held, bool *ret_keeps);

/* On the engine's thread: lets through what can be read by now. */
void reads_tick(struct engine *engine);

#endif
