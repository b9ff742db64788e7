/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/auth/root_reset.h"

#include "shim/auth/auth_cache.h"
#include "shim/base/limits.h"
#include "shim/store/sync.h"

struct reset {
	struct auth_cache auth;
	const char *hash;
	bool is_done;
};

static enum err on_draft(struct users *draft, const void *hash)
{
	return users_reset_root(draft, bytes_of_string(hash));
}

static enum err on_writer(struct apply *apply, void *context)
{
	struct reset *reset = context;

	return auth_cache_change(&reset->auth, apply, on_draft, reset->hash, STATE_VALUE_BYTES_MAX);
}

static void on_done(struct op *op)
{
	struct reset *reset = op->in.apply.context;

	reset->is_done = true;
}

enum err root_reset(struct store *store, const char *hash)
{
	struct reset reset = {.hash = hash};
	struct op op = {.kind = OP_APPLY, .in.apply = {on_writer, &reset}, .on_done = on_done};
	struct log_hold *hold;
	enum err e = store_hold_open(store, &hold);

	if (e)
		return e;
	/* Sync is not running to protect the compacted rows that its peers still need. */
	store_hold_move(hold, 0);
	auth_cache_init(&reset.auth);
	e = store_submit(store, &op);
	while (!e && !reset.is_done)
		e = store_turn(store);
	auth_cache_fini(&reset.auth);
	store_hold_close(hold);
	return reset.is_done ? op.err : e;
}
