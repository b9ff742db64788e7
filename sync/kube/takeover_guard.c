/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/kube/takeover_guard.h"

#include "shim/base/clock.h"
#include "shim/base/log.h"
#include "shim/base/repeats.h"
#include "shim/base/slice.h"
#include "shim/store/deferred_loss.h"
#include "sync/core/codec/classify.h"
#include "sync/core/limits.h"
#include "sync/core/rules/rules.h"

#include <stdio.h>

#define LEASES "/leases/"

/* The identity Lease of a kube-apiserver lasts an hour and elects nobody. */
static bool is_guarded_key(struct bytes key)
{
	size_t prefix_bytes;

	if (!memmem(key.data, key.size, LEASES, strlen(LEASES)))
		return false;
	prefix_bytes = rules_find_registry(key);
	key = bytes_of(key.data + prefix_bytes, key.size - prefix_bytes);
	return prefix_bytes && slice_skip(&key, "leases/") &&
	       !slice_skip(&key, "kube-system/apiserver-");
}

/* Returns how long the put has to wait, which is not positive if it is allowed. */
static int64_t wait_ms(struct bytes old, struct bytes value, int64_t age_ms, struct arena *arena)
{
	struct lease_spec before, after;

	if (!classify_read_lease(old, arena, &before) || !classify_read_lease(value, arena, &after))
		return 1; /* Memory is short, and the client retries. */
	if (!before.holder.size || !before.renew_time.size || !after.holder.size)
		return 0;
	if (bytes_equal(before.holder, after.holder) &&
	    !bytes_equal(before.renew_time, after.renew_time))
		return 0;
	return before.duration_seconds * MS_PER_SECOND - age_ms;
}

/* The client's error does not name the cause. */
static void log_refusal(struct bytes key, int64_t left_ms)
{
	static struct repeats repeats;
	char name[sizeof(repeats.list[0].what)];

	snprintf(name, sizeof(name), "%.*s", (int)key.size, (const char *)key.data);
	if (repeats_note(&repeats, clock_now_ns(&clock_system) / NS_PER_MS, name, ""))
		log_warn("refused a change of a Lease whose last renewal a crash may have lost",
			 LOG_BYTES("key", key), LOG_INT("protected-for-ms", left_ms));
}

enum err takeover_guard_check(struct apply *apply, struct bytes key, struct bytes value)
{
	struct deferred_loss loss;
	struct apply_row row;
	struct arena arena;
	int64_t left_ms;
	enum err e;

	if (!is_guarded_key(key))
		return ERR_OK;
	e = deferred_loss_read(apply, &loss);
	if (e || !loss.revision)
		return e;
	e = apply_get(apply, key, &row);
	if (e || !row.live || row.visible_revision > loss.revision)
		return e;
	arena_init(&arena, KEY_ARENA_BYTES);
	left_ms = wait_ms(row.kv.value, value, loss.age_ms, &arena);
	arena_fini(&arena);
	if (left_ms <= 0)
		return ERR_OK;
	log_refusal(key, left_ms);
	return ERR_OVERTAKEN;
}
