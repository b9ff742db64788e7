/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/client_wait.h"

#include "shim/base/log.h"
#include "shim/store/db/room.h"
#include "shim/store/write/batch.h"

#include <sys/param.h>

#define MERGE_WAL_BYTES_MAX (48 * (int64_t)MIB) /* a full WAL, a commit, and its freed pages */

static enum err set_causes(struct apply *apply, unsigned causes)
{
	struct wait_mark old = apply->batch->wait;
	struct wait_mark mark = {causes, old.causes ? old.revision : apply->batch->head};
	uint8_t room[WAIT_MARK_BYTES];

	if (causes == old.causes)
		return ERR_OK;
	return causes ? apply_set_state(apply, WAIT_MARK_RECORD, wait_mark_encode(mark, room))
		      : apply_delete_state(apply, WAIT_MARK_RECORD);
}

enum err client_wait_begin(struct apply *apply, enum client_wait_cause cause)
{
	return set_causes(apply, apply->batch->wait.causes | 1u << cause);
}

enum err client_wait_end(struct apply *apply, enum client_wait_cause cause)
{
	return set_causes(apply, apply->batch->wait.causes & ~(1u << cause));
}

bool client_wait_is_on(const struct store *store)
{
	return atomic_load_explicit(&store->wait_causes, memory_order_acquire);
}

bool client_wait_has(const struct store *store, enum client_wait_cause cause)
{
	return atomic_load(&store->wait_causes) & 1u << cause;
}

int64_t client_wait_idle_s(const struct store *store)
{
	int64_t moved_ns;

	if (!client_wait_is_on(store))
		return 0;
	moved_ns = atomic_load(&store->wait_moved_ns);
	return (clock_now_ns(store->config.clock) - moved_ns) / NS_PER_SECOND;
}

int64_t store_client_head(const struct store *store)
{
	return atomic_load_explicit(&store->client_head, memory_order_acquire);
}

int64_t store_client_settled(const struct store *store)
{
	int64_t settled = store_settled(store), head = store_client_head(store);

	return MIN(settled, head);
}

void store_reader_for_clients(struct store_reader *reader)
{
	reader->is_for_clients = true;
}

/* A thread that finds the wait off after it has read the head has read no unfinished revision of a
 * merge that is still under way.  A thread that finds it off first then reads a current head. */
void store_publish_head(struct store *store, int64_t head, struct wait_mark mark)
{
	bool has_changed = mark.causes != store->wait.causes;
	int64_t visible = mark.causes ? MAX(mark.revision, store_client_head(store)) : head;

	if (mark.causes && (has_changed || head != store_head(store)))
		atomic_store(&store->wait_moved_ns, clock_now_ns(store->config.clock));
	if (mark.causes)
		atomic_store(&store->wait_causes, mark.causes);
	atomic_store_explicit(&store->head, head, memory_order_release);
	atomic_store_explicit(&store->client_head, MIN(visible, head), memory_order_release);
	store->wait = mark;
	if (!has_changed)
		return;
	atomic_store(&store->wait_causes, mark.causes);
	lessor_pause(store->lessor, mark.causes, clock_now_ns(store->config.clock));
}

void client_wait_log(const struct store *store)
{
	if (!client_wait_is_on(store))
		log_info("the merge is complete, and clients no longer wait",
			 LOG_INT("revision", store_head(store)));
	else if (!client_wait_has(store, CLIENT_WAIT_RECOVERY)) /* The program logs its remedy. */
		log_info("clients wait until a large merge is complete",
			 LOG_STRING("cause", client_wait_has(store, CLIENT_WAIT_RESYNC)
						     ? "full resync"
						     : "split brain"),
			 LOG_INT("revision", store_client_head(store)));
}

/* Unlike ordinary writes, a merge always changes state records. */
void batch_allow_for_merge(const struct batch *batch)
{
	struct store *store = batch->store;
	size_t bytes = 0;
	int64_t until_ns;

	for (size_t i = 0; batch->has_savepoint && i < batch->change_count; i++) {
		const struct change *change = &batch->changes[i];

		bytes +=
			change->event.kv.key.size + change->event.kv.value.size + change->meta.size;
	}
	if (bytes < MIB)
		return;
	until_ns = clock_now_ns(store->config.clock) + (int64_t)(bytes / MIB) * NS_PER_SECOND;
	if (until_ns > atomic_load(&store->merge_until_ns))
		atomic_store(&store->merge_until_ns, until_ns);
}

bool store_is_writing_merge(const struct store *store)
{
	return clock_now_ns(store->config.clock) < atomic_load(&store->merge_until_ns);
}

enum err store_room_for(struct store *store, int64_t bytes)
{
	enum err e = store_room_check(store);

	if (e)
		return e;
	return room_bytes(store, ROOM_FOR_SITES) - MIN(bytes, MERGE_WAL_BYTES_MAX) > bytes
		       ? ERR_OK
		       : ERR_NO_SPACE;
}
