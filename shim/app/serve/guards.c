/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/guards.h"

#include "shim/base/slice.h"
#include "shim/pair/pair.h"
#include "shim/store/client_wait.h"
#include "sync/core/engine/recovery/encrypted_guard.h"
#include "sync/core/ledger/stamper.h"
#include "sync/core/ledger/stampers.h"
#include "sync/fleet/layout.h"
#include "sync/fleet/secret_guard.h"
#include "sync/host/watermark.h"
#include "sync/kube/claim_guard.h"
#include "sync/kube/takeover_guard.h"

/* Kubernetes never deletes this namespace, and never deletes a range of keys. */
#define CLUSTER_KEY "/namespaces/kube-system"

static bool has_sync(const struct program *program)
{
	return program->sync || program->damaged_sync_file;
}

static bool is_site(const struct program *program)
{
	return has_sync(program) && !program->config.sync_listen[0];
}

static bool is_of_twin(const struct program *program, struct bytes key)
{
	return has_sync(program) && !is_site(program) && slice_skip(&key, FLEET_TWINS);
}

/* --- the store's checks ----------------------------------------------------------------------- */

static enum err check_put(void *context, struct apply *apply, struct bytes key, struct bytes value)
{
	const struct program *program = context;
	enum err e = takeover_guard_check(apply, key, value);

	if (!e && is_of_twin(program, key))
		e = secret_guard_check(apply, key, value);
	if (e || !program->keeper)
		return e;
	e = claim_guard_check(apply, key, value);
	return e ? e : volume_keeper_check_put(program->keeper, apply, key, value);
}

/* The stamper sees only the keys that replicate. */
static enum err note_local_deletion(const struct program *program, struct apply *store,
				    struct bytes key)
{
	struct stamper *stamper = stampers_find(&program->sync_stamp, key);
	uint8_t room[SPACE_NAME_BYTES];
	struct apply_row row;
	struct bytes name;
	enum err e;

	if (!stamper || stamper_rule(stamper, key))
		return ERR_OK;
	name = space_inside(&stamper->space, key, room);
	if (!deleted_is_allowed(&stamper->config, stamper->scope, BYTES_LITERAL(""), name))
		return ERR_OK;
	e = apply_get_or_lost(store, key, &row);
	if (e || row.kv.lease)
		return e;
	return deleted_note(stamper, &(struct space_apply){&stamper->space, store}, name,
			    row.kv.value, true);
}

static bool is_joined_cluster(const struct program *program, struct bytes key)
{
	size_t size = strlen(CLUSTER_KEY);

	return key.size >= size && !memcmp(key.data + key.size - size, CLUSTER_KEY, size) &&
	       (is_site(program) || is_of_twin(program, key));
}

static enum err check_delete(void *context, struct apply *apply, struct bytes key, bool is_of_range)
{
	const struct program *program = context;
	enum err e = ERR_OK;

	if (is_of_range && is_joined_cluster(program, key))
		return ERR_CLUSTER_IS_JOINED;
	if (!is_of_range && has_sync(program))
		e = encrypted_guard_check(apply, key);
	if (!e && !is_of_range)
		e = volume_keeper_check_delete(program->keeper, apply, key);
	return e || !is_site(program) ? e : note_local_deletion(program, apply, key);
}

/* --- the keeper ------------------------------------------------------------------------------- */

static bool has_controllers(void *context, struct bytes key)
{
	const struct program *program = context;

	return is_site(program) || (program->pair && !is_of_twin(program, key));
}

static bool may_write(void *context)
{
	const struct program *program = context;
	enum pair_role role = program->pair ? pair_role(program->pair) : PAIR_LEADER;

	return (role == PAIR_LEADER || role == PAIR_DEGRADED) &&
	       !client_wait_is_on(program->store) && !watermark_is_blocked();
}

enum err guards_configure(struct program *program, struct store_config *config)
{
	const struct volume_keeper_config keeper = {
		.term_ms_max = program->config.keep_volumes_ns / NS_PER_MS,
		.clock = config->clock,
		.is_idle = (!is_site(program) && !program->pair) || program->stand_in[0],
		.has_controllers = has_controllers,
		.may_write = may_write,
		.context = program,
	};

	config->check_context = program;
	config->check_put = check_put;
	if (!has_sync(program) && !program->pair)
		return ERR_OK;
	config->check_delete = check_delete;
	return volume_keeper_new(&keeper, &program->keeper);
}
