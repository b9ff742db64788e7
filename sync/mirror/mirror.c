/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/mirror.h"

#include "shim/base/crc32c.h"
#include "shim/base/log.h"
#include "shim/store/scratch.h"
#include "sync/core/ledger/identity.h"
#include "sync/mirror/pieces.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

/* --- the imported versions -------------------------------------------------------------------- */

struct known_key *known_find(const struct mirror *mirror, struct bytes key)
{
	uint64_t hash = crc32c(0, key);

	for (struct table_node *node = table_bucket(&mirror->known, hash); node;
	     node = node->next) {
		struct known_key *known = container_of(node, struct known_key, node);

		if (node->hash == hash && bytes_equal(key, bytes_of(known->key, known->size)))
			return known;
	}
	return NULL;
}

int64_t known_version(const struct mirror *mirror, struct bytes key)
{
	const struct known_key *known = known_find(mirror, key);

	return known ? known->mod_revision : 0;
}

bool known_is_gap(const struct mirror *mirror, struct bytes key)
{
	const struct known_key *known = known_find(mirror, key);

	return known && known->is_gap;
}

enum err known_set(struct mirror *mirror, struct bytes key, int64_t mod_revision, int64_t as_of,
		   size_t value_bytes)
{
	struct known_key *known = known_find(mirror, key);

	assert(value_bytes <= (mod_revision ? UINT32_MAX : 0));
	if (!known) {
		known = calloc(1, sizeof(*known) + key.size);
		if (!known)
			return fault(ERR_NOMEM, "a key of a mirror");
		known->size = key.size;
		memcpy(known->key, key.data, key.size);
		table_add(&mirror->known, &known->node, crc32c(0, key));
	}
	known->mod_revision = mod_revision;
	known->as_of = as_of;
	value_sizes_replace(mirror->config.sizes, known->value_bytes, (uint32_t)value_bytes);
	known->value_bytes = (uint32_t)value_bytes;
	return ERR_OK;
}

/* The revision below which no write is waiting to be imported, or can still arrive. */
static int64_t imported_below(struct mirror *mirror)
{
	const struct list *lists[] = {&mirror->importing, &mirror->external};
	int64_t below;

	pthread_mutex_lock(&mirror->lock);
	below = mirror->watched_revision;
	for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++)
		list_for_each (node, lists[i])
			below = MIN(below,
				    container_of(node, struct external_write, node)->mod_revision);
	pthread_mutex_unlock(&mirror->lock);
	return below;
}

void known_forget_deleted(struct mirror *mirror)
{
	int64_t below = imported_below(mirror), newest = 0;

	for (size_t i = 0; i < mirror->known.bucket_count; i++)
		for (struct table_node *node = mirror->known.buckets[i], *next; node; node = next) {
			struct known_key *known = container_of(node, struct known_key, node);

			next = node->next;
			if (known->mod_revision || known->is_gap || known->copy ||
			    known->as_of >= below)
				continue;
			newest = MAX(newest, known->as_of);
			table_remove(&mirror->known, node);
			free(known);
		}
	pthread_mutex_lock(&mirror->lock);
	mirror->forgotten_until = MAX(mirror->forgotten_until, newest);
	pthread_mutex_unlock(&mirror->lock);
}

static void known_fini(struct mirror *mirror)
{
	for (size_t i = 0; i < mirror->known.bucket_count; i++)
		for (struct table_node *node = mirror->known.buckets[i], *next; node; node = next) {
			struct known_key *known = container_of(node, struct known_key, node);

			next = node->next;
			value_sizes_replace(mirror->config.sizes, known->value_bytes, 0);
			free(known);
		}
	table_fini(&mirror->known);
}

/* --- incoming ops and events ------------------------------------------------------------------ */

enum err mirror_submit(struct mirror *mirror, struct op *op)
{
	bool has_ended;

	pthread_mutex_lock(&mirror->lock);
	has_ended = mirror->has_ended;
	if (!has_ended)
		inbox_chain_add(&mirror->ops, &op->node);
	pthread_mutex_unlock(&mirror->lock);
	if (has_ended)
		return ERR_STOPPED;
	mirror->config.on_work(mirror->config.context);
	return ERR_OK;
}

enum err mirror_event(struct mirror *mirror, const struct etcd_event *event)
{
	struct external_write *external = external_write_new(
		event->kv.key, event->is_delete ? NULL : &event->kv.value, event->kv.mod_revision);

	if (!external)
		return fault(ERR_NOMEM, "an event of an etcd");
	pthread_mutex_lock(&mirror->lock);
	mirror->watched_revision = event->kv.mod_revision;
	if (event->kv.mod_revision <= mirror->forgotten_until)
		free(external); /* the watch repeats itself */
	else
		list_append(&mirror->external, &external->node);
	pthread_mutex_unlock(&mirror->lock);
	return ERR_OK;
}

void mirror_events_lost(struct mirror *mirror)
{
	mirror->has_lost_events = true;
}

void mirror_watch_broke(struct mirror *mirror)
{
	pthread_mutex_lock(&mirror->lock);
	if (!list_is_empty(&mirror->external))
		mirror->watch_break = WATCH_EVENTS_DROPPED;
	else if (!mirror->watch_break)
		mirror->watch_break = WATCH_INTERRUPTED;
	mirror->break_count++;
	external_drop(&mirror->external);
	pthread_mutex_unlock(&mirror->lock);
}

void mirror_begin(struct mirror *mirror)
{
	pthread_mutex_lock(&mirror->lock);
	mirror->is_begun = true;
	pthread_mutex_unlock(&mirror->lock);
	mirror->config.on_work(mirror->config.context);
}

enum err mirror_set_watermark(struct mirror *mirror, struct bytes watermark)
{
	bool fits;

	pthread_mutex_lock(&mirror->lock);
	mirror->watermark.size = 0;
	fits = buffer_append(&mirror->watermark, watermark);
	mirror->watermark_number++;
	pthread_mutex_unlock(&mirror->lock);
	return fits ? ERR_OK : fault(ERR_NOMEM, "the watermark");
}

enum err mirror_watermark(struct mirror *mirror, struct buffer *buffer)
{
	bool fits;

	pthread_mutex_lock(&mirror->lock);
	fits = buffer_append(buffer, buffer_bytes(&mirror->watermark));
	pthread_mutex_unlock(&mirror->lock);
	return fits ? ERR_OK : fault(ERR_NOMEM, "the watermark");
}

/* --- running ---------------------------------------------------------------------------------- */

enum err mirror_lose(struct mirror *mirror, const char *why)
{
	if (!mirror->is_lost && why != mirror->problem)
		snprintf(mirror->problem, sizeof(mirror->problem), "%s", why);
	mirror->is_lost = true;
	return ERR_BUSY; /* the store rolls the group back, and no later group is committed */
}

const char *mirror_failure(const struct mirror *mirror)
{
	return mirror->is_lost ? mirror->problem : NULL;
}

static struct op *next_op(struct mirror *mirror)
{
	struct inbox_node *node;

	pthread_mutex_lock(&mirror->lock);
	node = mirror->ops.first;
	if (node && !(mirror->ops.first = node->next))
		mirror->ops.last = NULL;
	pthread_mutex_unlock(&mirror->lock);
	return node ? container_of(node, struct op, node) : NULL;
}

/* The store has completed all external writes of the group.  Writes that were refused or
 * rolled back return to the front of the queue. */
static enum err finish_external_writes(struct mirror *mirror)
{
	enum err e = ERR_OK;

	while (!list_is_empty(&mirror->importing)) {
		struct list *node = mirror->importing.prev;
		struct external_write *external = container_of(node, struct external_write, node);

		list_remove(node);
		assert(mirror->importing.prev != node);
		if (!external->op.err) {
			free(external);
			continue;
		}
		e = external->op.err;
		external_put_first(mirror, external);
	}
	mirror->is_batch_refused = e == ERR_REQUEST_TOO_LARGE;
	return e;
}

static enum mirror_status current_status(struct mirror *mirror)
{
	bool rests;

	pthread_mutex_lock(&mirror->lock);
	rests = !mirror->ops.first && (!mirror->is_begun || list_is_empty(&mirror->external));
	pthread_mutex_unlock(&mirror->lock);
	return rests ? MIRROR_IDLE : MIRROR_BUSY;
}

static void on_compacted(struct op *op)
{
	container_of(op, struct mirror, compaction)->is_compacting = false;
}

static void compact(struct mirror *mirror)
{
	int64_t revision = store_settled(mirror->store) - HISTORY_REVISIONS;

	if (mirror->is_compacting || revision - store_compacted(mirror->store) < HISTORY_REVISIONS)
		return;
	mirror->compaction = (struct op){
		.kind = OP_COMPACT, .in.compact = {.revision = revision}, .on_done = on_compacted};
	mirror->is_compacting = !store_submit(mirror->store, &mirror->compaction);
}

static void submit_next(struct mirror *mirror)
{
	struct op *op = next_op(mirror);

	while (op && (mirror->is_lost || store_submit(mirror->store, op))) {
		op->err = ERR_STOPPED;
		op->on_done(op);
		op = next_op(mirror);
	}
}

/* Recovers from an interrupted watch.  Returns false if etcd must answer first.  The audit is
 * postponed until the engine is ready, because only the engine knows which keys are replicated. */
static bool recover_watch(struct mirror *mirror, struct etcd_client *client)
{
	enum watch_break watch_break;
	unsigned count;
	bool is_begun, is_settled;

	pthread_mutex_lock(&mirror->lock);
	watch_break = mirror->watch_break;
	count = mirror->break_count;
	is_begun = mirror->is_begun;
	pthread_mutex_unlock(&mirror->lock);
	if (watch_break && !list_is_empty(&mirror->importing))
		mirror_lose(mirror, "the etcd watch was interrupted while the hub was processing "
				    "writes of apiservers. The hub reloads the site");
	if (mirror->is_lost || mirror->is_in_doubt || !is_begun)
		return true;
	if (watch_break == WATCH_EVENTS_DROPPED && mirror_audit(mirror, client) && !mirror->is_lost)
		return false;
	pthread_mutex_lock(&mirror->lock);
	/* If the watch broke again meanwhile, more events were dropped: audit once more. */
	is_settled = mirror->break_count == count;
	if (is_settled)
		mirror->watch_break = WATCH_INTACT;
	pthread_mutex_unlock(&mirror->lock);
	return is_settled || mirror->is_lost;
}

static enum mirror_status run_once(struct mirror *mirror, struct etcd_client *client)
{
	enum err e;

	mirror->client = client;
	if (mirror->has_lost_events)
		mirror_lose(mirror, "the hub missed watch events because etcd was compacted or "
				    "restored from a snapshot. The hub reloads the site");
	if (!recover_watch(mirror, client))
		return MIRROR_RETRY;
	if (!mirror->is_in_doubt && !mirror->is_lost) {
		compact(mirror);
		external_submit(mirror);
		if (list_is_empty(&mirror->importing))
			submit_next(mirror);
	}
	e = store_turn(mirror->store);
	if (e)
		mirror_lose(mirror, err_text(e));
	if (mirror->is_lost) {
		submit_next(mirror);
		return MIRROR_LOST;
	}
	if (mirror->is_in_doubt || finish_external_writes(mirror))
		return MIRROR_RETRY;
	return current_status(mirror);
}

enum mirror_status mirror_run(struct mirror *mirror, struct etcd_client *client)
{
	bool was_running = atomic_exchange(&mirror->is_running, true);
	enum mirror_status status;

	assert(!was_running);
	status = run_once(mirror, client);
	atomic_store(&mirror->is_running, false);
	return status;
}

void mirror_suspend(struct mirror *mirror)
{
	assert(!mirror->is_running);
	if (!mirror->is_in_doubt && store_reader_suspend(mirror->reader))
		store_suspend(mirror->store);
}

bool mirror_is_suspended(const struct mirror *mirror)
{
	return store_is_suspended(mirror->store) && store_reader_is_suspended(mirror->reader);
}

void mirror_end(struct mirror *mirror)
{
	pthread_mutex_lock(&mirror->lock);
	mirror->has_ended = true;
	pthread_mutex_unlock(&mirror->lock);
	mirror_lose(mirror, "this hub no longer serves the site");
	if (mirror->store)
		mirror_run(mirror, NULL);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

struct store *mirror_store(struct mirror *mirror)
{
	return mirror->store;
}

enum err mirror_new(const struct mirror_config *config, struct mirror **ret_mirror)
{
	struct mirror *mirror = calloc(1, sizeof(*mirror));

	if (!mirror)
		return fault(ERR_NOMEM, "a mirror");
	mirror->config = *config;
	snprintf(mirror->space, sizeof(mirror->space), LAYOUT_VALUES "%s", config->site);
	snprintf(mirror->records, sizeof(mirror->records), "%s/", config->site);
	layout_head_key(config->site, mirror->head_name);
	mirror->watermark = BUFFER_INIT(WATERMARK_BYTES_MAX);
	list_init(&mirror->importing);
	list_init(&mirror->external);
	list_init(&mirror->pieces);
	pthread_mutex_init(&mirror->lock, NULL);
	if (!table_init(&mirror->known)) {
		mirror_close(mirror);
		return fault(ERR_NOMEM, "a mirror");
	}
	*ret_mirror = mirror;
	return ERR_OK;
}

void mirror_close(struct mirror *mirror)
{
	if (!mirror)
		return;
	assert(!mirror->is_running);
	store_reader_free(mirror->reader);
	if (mirror->store) {
		store_stop(mirror->store);
		store_close(mirror->store);
	}
	external_drop(&mirror->importing);
	external_drop(&mirror->external);
	known_fini(mirror);
	pieces_fini(mirror);
	buffer_fini(&mirror->watermark);
	pthread_mutex_destroy(&mirror->lock);
	if (mirror->folder)
		acquire_remove_folder(mirror->folder);
	free(mirror->folder);
	free(mirror);
}
