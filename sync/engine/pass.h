/* SPDX-License-Identifier: Apache-2.0 */
/* pass.h - going through many keys, a page of them in a job each, so that clients wait for one page
 * at most.
 *
 * Who makes a pass has a struct that begins with it, takes keys into it and ends it; pages go to
 * the writer as they are full.  What a full disk or a busy store keeps off does not stop the rest:
 * `done` hears of it, and whoever cares makes another pass.
 *
 * Ownership: pass_new .. pass_end, which gives it away; it is freed with its last page.
 * Threads: the engine's, but for the steps that say so.  Errors: a fault ends the engine. */
#ifndef SYNC_ENGINE_PASS_H
#define SYNC_ENGINE_PASS_H

#include "sync/engine/internal.h"

struct pass;

struct pass_steps {			    /* all but `key` may be NULL */
	void (*prepare)(struct pass *pass); /* before each page */
	/* On the writer. */
	enum err (*key)(struct pass *pass, struct open_key *open);
	/* On the writer, when all keys are durable: an op of its own, so that nothing is ended that
	 * may be undone.  Not where one of them failed. */
	enum err (*end)(struct pass *pass, struct space_apply *apply);
	void (*done)(struct pass *pass, enum err e); /* once, unless there was nothing to do */
};

struct pass {
	const struct pass_steps *steps;
	struct engine *engine;
	struct page *page;   /* that is being filled */
	unsigned owners;     /* its pages, and who fills them */
	enum err failed;     /* the first that did, of all pages */
	struct scope *spent; /* that `end` no longer needs (stamper_end_before()); freed with it */
};

/* size: of the struct that begins with the pass.  NULL: the engine has ended of it. */
void *pass_new(struct engine *engine, const struct pass_steps *steps, size_t size);
bool pass_take(struct pass *pass, struct bytes key); /* false: no memory */
/* Takes keys in [from, end) that are wanted, as the log has them now; both "\0": all. */
typedef bool pass_wants_fn(const struct pass *pass, const struct keys_row *row);
enum err pass_take_range(struct pass *pass, struct bytes from, struct bytes end,
			 pass_wants_fn *wants);
/* e: what taking them came to. */
void pass_end(struct pass *pass, enum err e);

#define PASS_ALL bytes_of("\0", 1)

#endif
