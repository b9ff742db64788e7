/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/mirror.h"

#include "shim/base/crc32c.h"
#include "shim/base/log.h"
#include "sync/ledger/identity.h"
#include "sync/mirror/pieces.h"

#include <stdio.h>
#include <stdlib.h>

/* --- what was taken in ------------------------------------------------------------------------ */

struct known *known_find(const struct mirror *mirror, struct bytes key)
{
	uint64_t hash = crc32c(0, key);

	for (struct table_node *node = table_bucket(&mirror->known, hash); node;
	     node = node->next) {
		struct known *known = container_of(node, struct known, node);

		if (node->hash == hash && bytes_equal(key, bytes_of(known->key, known->size)))
			return known;
	}
	return NULL;
}

int64_t known_version(const struct mirror *mirror, struct bytes key)
{
	const struct known *known = known_find(mirror, key);

	return known ? known->mod_revision : 0;
}

bool known_is_gap(const struct mirror *mirror, struct bytes key)
{
	const struct known *known = known_find(mirror, key);

	return known && known->is_gap;
}

enum err known_set(struct mirror *mirror, struct bytes key, int64_t mod_revision, int64_t as_of)
{
	struct known *known = known_find(mirror, key);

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
	return ERR_OK;
}

static void known_fini(struct mirror *mirror)
{
	for (size_t i = 0; i < mirror->known.bucket_count; i++)
		for (struct table_node *node = mirror->known.buckets[i], *next; node; node = next) {
			next = node->next;
			free(container_of(node, struct known, node));
		}
	table_fini(&mirror->known);
}

/* --- what comes in ---------------------------------------------------------------------------- */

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
	struct outside *outside = outside_new(
		event->kv.key, event->is_delete ? NULL : &event->kv.value, event->kv.mod_revision);

	if (!outside)
		return fault(ERR_NOMEM, "an event of an etcd");
	pthread_mutex_lock(&mirror->lock);
	list_append(&mirror->outside, &outside->node);
	pthread_mutex_unlock(&mirror->lock);
	return ERR_OK;
}

void mirror_miss(struct mirror *mirror)
{
	mirror->has_gap = true;
}

void mirror_doubt(struct mirror *mirror)
{
	pthread_mutex_lock(&mirror->lock);
	if (!list_is_empty(&mirror->outside))
		mirror->doubt = DOUBT_FORGOTTEN;
	else if (!mirror->doubt)
		mirror->doubt = DOUBT_CUT;
	mirror->doubt_count++;
	outside_drop(&mirror->outside);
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

/* --- what is done ----------------------------------------------------------------------------- */

enum err mirror_lose(struct mirror *mirror, const char *why)
{
	if (!mirror->is_lost && why != mirror->problem)
		snprintf(mirror->problem, sizeof(mirror->problem), "%s", why);
	mirror->is_lost = true;
	return ERR_BUSY; /* nothing of the group stays, and none comes after it */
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

/* Answered by the store, all of them alike.  What was taken back comes again, before the rest. */
static enum err end_outside(struct mirror *mirror)
{
	enum err e = ERR_OK;

	while (!list_is_empty(&mirror->under_way)) {
		struct list *node = mirror->under_way.prev;
		struct outside *outside = container_of(node, struct outside, node);

		list_remove(node);
		if (!outside->op.err) {
			free(outside);
			continue;
		}
		e = outside->op.err;
		outside_put_first(mirror, outside);
	}
	mirror->is_batch_refused = e == ERR_REQUEST_TOO_LARGE;
	return e;
}

static enum mirror_rest rest(struct mirror *mirror)
{
	bool rests;

	pthread_mutex_lock(&mirror->lock);
	rests = !mirror->ops.first && (!mirror->is_begun || list_is_empty(&mirror->outside));
	pthread_mutex_unlock(&mirror->lock);
	return rests ? MIRROR_RESTS : MIRROR_WORKS;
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

static void on_disarmed(struct op *op)
{
	container_of(op, struct mirror, disarming)->is_disarming = false;
}

/* That the disk was full stays an alarm until somebody ends it, and here nobody can. */
static void disarm(struct mirror *mirror)
{
	if (mirror->is_disarming || !(store_alarms(mirror->store) & 1u << ALARM_NOSPACE) ||
	    !store_has_room(mirror->store))
		return;
	mirror->disarming = (struct op){
		.kind = OP_ALARM_CLEAR, .in.alarm = ALARM_NOSPACE, .on_done = on_disarmed};
	mirror->is_disarming = !store_submit(mirror->store, &mirror->disarming);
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

/* After the watch broke; false: the etcd has to answer first.  Which keys travel is known when the
 * engine is there: until then the question stays. */
static bool settle_doubt(struct mirror *mirror, struct etcd_client *client)
{
	enum doubt doubt;
	unsigned count;
	bool is_begun, is_settled;

	pthread_mutex_lock(&mirror->lock);
	doubt = mirror->doubt;
	count = mirror->doubt_count;
	is_begun = mirror->is_begun;
	pthread_mutex_unlock(&mirror->lock);
	if (doubt && !list_is_empty(&mirror->under_way))
		mirror_lose(mirror, "the etcd watch was interrupted while the hub was processing "
				    "writes of apiservers. The hub reloads the site");
	if (mirror->is_lost || mirror->is_asked || !is_begun)
		return true;
	if (doubt == DOUBT_FORGOTTEN && mirror_audit(mirror, client) && !mirror->is_lost)
		return false;
	pthread_mutex_lock(&mirror->lock);
	/* If the watch broke again meanwhile, more events were dropped: audit once more. */
	is_settled = mirror->doubt_count == count;
	if (is_settled)
		mirror->doubt = DOUBT_NONE;
	pthread_mutex_unlock(&mirror->lock);
	return is_settled || mirror->is_lost;
}

enum mirror_rest mirror_turn(struct mirror *mirror, struct etcd_client *client)
{
	enum err e;

	mirror->client = client;
	if (mirror->has_gap)
		mirror_lose(mirror, "the hub missed watch events because etcd was compacted or "
				    "restored from a snapshot. The hub reloads the site");
	if (!settle_doubt(mirror, client))
		return MIRROR_WAITS;
	if (!mirror->is_asked && !mirror->is_lost) {
		compact(mirror);
		disarm(mirror);
		outside_submit(mirror);
		if (list_is_empty(&mirror->under_way))
			submit_next(mirror);
	}
	e = store_turn(mirror->store);
	if (e)
		mirror_lose(mirror, err_text(e));
	if (mirror->is_lost) {
		submit_next(mirror);
		return MIRROR_LOST;
	}
	if (mirror->is_asked || end_outside(mirror))
		return MIRROR_WAITS;
	return rest(mirror);
}

void mirror_end(struct mirror *mirror)
{
	pthread_mutex_lock(&mirror->lock);
	mirror->has_ended = true;
	pthread_mutex_unlock(&mirror->lock);
	mirror_lose(mirror, "this hub no longer serves the site");
	if (mirror->store)
		mirror_turn(mirror, NULL);
}

/* --- life ------------------------------------------------------------------------------------- */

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
	snprintf(mirror->space, sizeof(mirror->space), PLACE_VALUES "%s", config->site);
	snprintf(mirror->records, sizeof(mirror->records), "%s/", config->site);
	place_head(config->site, mirror->head_name);
	mirror->watermark = BUFFER_INIT(WATERMARK_BYTES_MAX);
	list_init(&mirror->under_way);
	list_init(&mirror->outside);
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
	store_reader_free(mirror->reader);
	if (mirror->store) {
		store_stop(mirror->store);
		store_close(mirror->store);
	}
	outside_drop(&mirror->under_way);
	outside_drop(&mirror->outside);
	known_fini(mirror);
	pieces_fini(mirror);
	buffer_fini(&mirror->watermark);
	pthread_mutex_destroy(&mirror->lock);
	free(mirror->folder);
	free(mirror);
}
