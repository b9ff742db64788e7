/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/heartbeat.h"

#include "shim/base/slice.h"
#include "sync/core/codec/classify.h"
#include "sync/core/rules/rules.h"

/* A larger value is committed at once.  The limit bounds the time that the writer spends here. */
#define JUDGED_BYTES_MAX ((size_t)64 * 1024)
/* Two values of that size fit even if each of their fields has only two bytes. */
#define JUDGING_BYTES_MAX (512 * JUDGED_BYTES_MAX)

static enum deferred_answer judge(struct bytes path, struct bytes value, const struct bytes *old,
				  bool with_peers, struct arena *arena)
{
	if (slice_skip(&path, "events/"))
		return classify_has_type(value, "v1", "Event", arena) ? DEFERRED_YES : DEFERRED_NO;
	if (slice_skip(&path, "masterleases/") ||
	    (with_peers && slice_skip(&path, "peerserverleases/")))
		return classify_has_type(value, "v1", "Endpoints", arena) ? DEFERRED_YES_WITH_LEASE
									  : DEFERRED_NO;
	if (!slice_skip(&path, "leases/"))
		return DEFERRED_NO;
	if (!old)
		return DEFERRED_ASKS_OLD;
	if (old->size > JUDGED_BYTES_MAX)
		return DEFERRED_NO;
	return classify_is_lease_renewal(*old, value, arena) ? DEFERRED_YES : DEFERRED_NO;
}

static enum deferred_answer judge_key(struct bytes key, struct bytes value, const struct bytes *old,
				      bool with_peers)
{
	size_t prefix_bytes = rules_find_registry(key);
	enum deferred_answer answer;
	struct arena arena;

	if (!prefix_bytes || value.size > JUDGED_BYTES_MAX)
		return DEFERRED_NO;
	arena_init(&arena, JUDGING_BYTES_MAX);
	answer = judge(bytes_of(key.data + prefix_bytes, key.size - prefix_bytes), value, old,
		       with_peers, &arena);
	arena_fini(&arena);
	return answer;
}

enum deferred_answer heartbeat_judge(struct bytes key, struct bytes value, const struct bytes *old)
{
	return judge_key(key, value, old, false);
}

enum deferred_answer heartbeat_judge_with_peers(struct bytes key, struct bytes value,
						const struct bytes *old)
{
	return judge_key(key, value, old, true);
}
