/* SPDX-License-Identifier: Apache-2.0 */
/* reunited.h - the box of a pair that leads on takes in what the other one wrote apart, by the
 * rules of sync (sync/ledger/reunion.h), whether this server syncs with others or not.
 *
 * Threads: that of serve.c, but for reunited_merge(), which is the writer's. */
#ifndef SHIM_SERVE_REUNITED_H
#define SHIM_SERVE_REUNITED_H

#include "shim/pair/pair.h"
#include "shim/program/program.h"

struct reunited;

/* Loads --sync-rules, or the built-in rules without that option. */
enum err reunited_new(const struct config *config, struct reunited **ret_reunited,
		      char problem[PROBLEM_BYTES]);
/* Loads the rules again.  After an error, which is logged, the previous rules stay in effect. */
void reunited_reload(struct program *program);
struct bytes reunited_rules_hash(const struct reunited *reunited); /* until the next reload */

/* What the store is to call: sync's hook, and the pair's before it. */
struct store_stamp reunited_stamp(struct program *program, struct store_stamp sync);
void reunited_free(struct reunited *reunited);

/* For `kedge conflicts` in a server that syncs with nobody; NULL: it is in no pair.  On the
 * clients' loop; it is the program's.  What a person decides is a write of the box that leads. */
struct inspect *reunited_inspect(struct program *program);

/* pair_hooks.merge */
enum err reunited_merge(void *context, struct apply *apply, const struct pair_change *change);

#endif
