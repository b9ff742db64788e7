/* SPDX-License-Identifier: Apache-2.0 */
/* divergence_merge.h - merges the peer's writes at the leader after a split brain.  It uses the
 * sync rules (sync/core/ledger/divergence_write.h), whether or not this server syncs with others.
 *
 * Threads: divergence_merge_merge() runs on the writer, the rest on the thread of serve.c. */
#ifndef SHIM_APP_PAIR_DIVERGENCE_MERGE_H
#define SHIM_APP_PAIR_DIVERGENCE_MERGE_H

#include "shim/app/runtime/program.h"
#include "shim/pair/pair.h"

struct divergence_merge;

/* Loads --sync-rules, or the built-in rules without that option. */
enum err divergence_merge_new(const struct config *config, struct divergence_merge **ret_merge,
			      char problem[PROBLEM_BYTES]);
/* Loads the rules again.  After an error, which is logged, the previous rules stay in effect. */
void divergence_merge_reload(struct program *program);
/* The result is valid until the next reload. */
struct bytes divergence_merge_rules_hash(const struct divergence_merge *merge);

/* Returns the store's hook: the pair's hook, which wraps that of sync. */
struct store_stamp divergence_merge_stamp(struct program *program, struct store_stamp sync);
void divergence_merge_free(struct divergence_merge *merge);

/* Serves `kedge conflicts` in a server without sync; NULL if the server is in no pair.  Call it on
 * the clients' loop.  The program owns the result.  An operator's resolution is a write at the
 * leader. */
struct inspect *divergence_merge_inspect(struct program *program);

/* Implements pair_hooks.merge. */
enum err divergence_merge_merge(void *context, struct apply *apply,
				const struct pair_change *change);

#endif
