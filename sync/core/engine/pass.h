/* SPDX-License-Identifier: Apache-2.0 */
/* pass.h - processes many keys in pages, one job for each page, so that clients wait for at most
 * one page.
 *
 * The caller embeds struct pass at the start of its own struct, adds keys, and ends the pass.  Each
 * page goes to the writer when it is full.  If a page fails because the disk is full or the store
 * is busy, the other pages still run.  `done` receives the error, and the caller may start another
 * pass.
 *
 * Ownership: pass_new() .. pass_end(), which gives up the pass.  It is freed with its last page.
 * Threads: the engine's thread, except where a step says otherwise.
 * Errors: a fault ends the engine. */
#ifndef SYNC_CORE_ENGINE_PASS_H
#define SYNC_CORE_ENGINE_PASS_H

#include "sync/core/engine/internal.h"
#include "sync/core/engine/key_scan.h"

struct pass;

struct pass_steps {			    /* all except `key` may be NULL */
	void (*prepare)(struct pass *pass); /* before each page */
	/* On the writer. */
	enum err (*key)(struct pass *pass, struct open_key *open);
	/* On the writer, after all keys are durable.  It is a separate op, so that it never
	 * concludes work that may still be rolled back.  It is skipped if a key failed. */
	enum err (*end)(struct pass *pass, struct space_apply *apply);
	void (*done)(struct pass *pass, enum err e); /* called once, unless the pass was empty */
	void (*fini)(struct pass *pass);
};

struct pass {
	const struct pass_steps *steps;
	struct engine *engine;
	struct page *page;	 /* the page that is being filled */
	struct range_scan *scan; /* of a range or of the log, while it is unfinished */
	unsigned owners;	 /* references from its pages and from the caller */
	enum err failed;	 /* the first error of any page */
	/* A scope that `end` has retired (stamper_end_before()); freed with the pass. */
	struct scope *spent;
};

/* size: the size of the struct that begins with the pass.  Returns NULL after a failure, which has
 * ended the engine. */
void *pass_new(struct engine *engine, const struct pass_steps *steps, size_t size);
bool pass_add(struct pass *pass, struct bytes key); /* false if memory runs out */
/* Adds the current keys in [from, end) that `wants` accepts.  PASS_ALL as both bounds selects all
 * keys.  The revision is pinned now, and read in slices after pass_end(), before any later job
 * runs.  Add no keys after this call. */
typedef bool pass_wants_fn(const struct pass *pass, const struct keys_row *row);
enum err pass_add_range(struct pass *pass, struct bytes from, struct bytes end,
			pass_wants_fn *wants);
/* The same for all keys whose newest row is above the revision.  No other key is read. */
enum err pass_add_changed(struct pass *pass, int64_t after, pass_wants_fn *wants);
/* The same for the log's rows in (from, to], without their values.  `visit` receives the pass as
 * its context, and calls pass_add().  The rows are kept from now on. */
enum err pass_add_log(struct pass *pass, int64_t from, int64_t to, log_visit_fn *visit);
/* Returns a job for key_scan_add(), or NULL if memory runs out.  Its scans run after pass_end(),
 * and may call pass_add().  The pages wait for the last scan. */
struct job *pass_scan_job(struct pass *pass);
/* e: the result of adding the keys. */
void pass_end(struct pass *pass, enum err e);

#define PASS_ALL bytes_of("\0", 1)

#endif
