/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/watch.h"

#include "api/key_value.h"
#include "api/proto/rpc.pb-c.h"
#include "api/reader.h"
#include "shim/base/buffer.h"
#include "shim/base/clock.h"
#include "shim/base/condition.h"
#include "shim/base/crc32c.h"
#include "shim/base/grow.h"
#include "shim/base/limits.h"
#include "shim/base/problem.h"
#include "sync/etcd/account.h"
#include "sync/etcd/internal.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/kv.h"
#include "sync/etcd/stream.h"

#include <pthread.h>
#include <stdlib.h>

#define AGAIN_MS 500 /* delay before a retry, because a refusal is immediate */
#define MARK_BYTES_MAX (64 * KIB)

static const struct etcd_patience timeouts = {.call_ms = 5000, .again_ms = 1000};

/* The newest put that was delivered. */
struct watch_mark {
	struct buffer key;
	int64_t revision; /* 0: there is none */
	uint32_t crc;	  /* of the value */
};

struct etcd_watch {
	struct etcd_watch_config config;
	struct etcd_client *client;
	pthread_t thread;
	int64_t next; /* the first revision that was not delivered; 0: not known yet */
	uint64_t cluster;
	struct watch_mark mark;
	struct etcd_event *events;
	size_t capacity;
	pthread_mutex_t lock; /* guards the following fields */
	pthread_cond_t stopped;
	struct etcd_stream *stream; /* the stream to cancel on stop, or NULL */
	bool is_stopping;
};

/* --- one response ----------------------------------------------------------------------------- */

/* The fields of a WatchResponse that are used. */
struct watch_response {
	struct etcd_events batch;
	bool is_created;
	bool is_canceled;
	struct bytes reason;
};

static bool event_read(struct bytes message, struct etcd_event *event)
{
	struct reader reader = reader_of(message);
	struct field field;
	bool has_kv = false;

	*event = (struct etcd_event){.is_delete = false};
	while (reader_next(&reader, &field))
		if (field.number == 1 && field.type == FIELD_VARINT)
			event->is_delete = field.value == 1;
		else if (field.number == 2 && field.type == FIELD_BYTES)
			has_kv = key_value_read(field.bytes, &event->kv);
	return has_kv && !reader.malformed;
}

static bool event_add(struct etcd_watch *watch, struct bytes message, struct watch_response *answer)
{
	if (answer->batch.count == watch->capacity &&
	    !grow_on_heap(&watch->events, &watch->capacity, 64, sizeof(*watch->events)))
		return false;
	return event_read(message, &watch->events[answer->batch.count++]);
}

static bool answer_read(struct etcd_watch *watch, struct bytes message,
			struct watch_response *answer)
{
	struct reader reader = reader_of(message);
	struct field field;
	bool ok = true;

	*answer = (struct watch_response){.reason = BYTES_LITERAL("(nothing)")};
	while (ok && reader_next(&reader, &field)) {
		if (field.number == 1 && field.type == FIELD_BYTES)
			client_read_header(field.bytes, &answer->batch.cluster,
					   &answer->batch.head);
		else if (field.number == 3)
			answer->is_created = field.value != 0;
		else if (field.number == 4)
			answer->is_canceled = field.value != 0;
		else if (field.number == 5)
			answer->batch.compacted = (int64_t)field.value;
		else if (field.number == 6 && field.type == FIELD_BYTES && field.bytes.size)
			answer->reason = field.bytes;
		else if (field.number == 11 && field.type == FIELD_BYTES)
			ok = event_add(watch, field.bytes, answer);
	}
	answer->batch.events = watch->events;
	return ok && !reader.malformed;
}

/* --- one stream ------------------------------------------------------------------------------- */

static void mark_newest(struct watch_mark *mark, const struct etcd_events *batch)
{
	size_t i = batch->count;

	while (i > 0 && batch->events[i - 1].is_delete)
		i--;
	if (!i)
		return;
	mark->key.size = 0;
	mark->revision = buffer_append(&mark->key, batch->events[i - 1].kv.key)
				 ? batch->events[i - 1].kv.mod_revision
				 : 0;
	mark->crc = crc32c(0, batch->events[i - 1].kv.value);
}

static void deliver(struct etcd_watch *watch, struct etcd_events *batch)
{
	mark_newest(&watch->mark, batch);
	watch->cluster = batch->cluster;
	/* The header of a response with events may have a later revision than its events. */
	if (batch->count)
		watch->next = batch->events[batch->count - 1].kv.mod_revision + 1;
	else if (batch->compacted)
		watch->next = batch->compacted + 1;
	else if (batch->head >= watch->next && !(batch->is_first && watch->next))
		watch->next = batch->head + 1;
	batch->revision = watch->next - 1;
	watch->config.on_events(watch->config.context, batch);
}

static void trouble(const struct etcd_watch *watch, enum status status, const char *problem)
{
	if (watch->config.on_trouble)
		watch->config.on_trouble(watch->config.context, status, problem);
}

/* Delivers responses until the stream ends. */
static void follow(struct etcd_watch *watch, struct etcd_stream *stream)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	enum status status;
	struct watch_response answer;
	struct bytes message;

	while ((status = etcd_stream_next(stream, &message, problem)) == STATUS_OK) {
		if (!answer_read(watch, message, &answer)) {
			status = client_not_understood(watch->client, problem);
			break;
		}
		answer.batch.is_first = answer.is_created;
		if (!answer.is_canceled || answer.batch.compacted)
			deliver(watch, &answer.batch);
		if (!answer.is_canceled)
			continue;
		if (answer.batch.compacted)
			return;
		status = STATUS_UNAVAILABLE;
		problem_say(problem, ERR_AGAIN, "etcd at %s canceled the watch: %.*s",
			    etcd_client_name(watch->client),
			    answer.reason.size < 255 ? (int)answer.reason.size : 255,
			    (const char *)answer.reason.data);
		break;
	}
	if (status != STATUS_CANCELLED)
		trouble(watch, status, problem);
}

/* Returns NULL if the login fails or memory runs out. */
static struct etcd_stream *stream_begin(struct etcd_watch *watch)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	enum status status = account_log_in(watch->client, problem);
	Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
	Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;

	if (status != STATUS_OK) {
		trouble(watch, status, problem);
		return NULL;
	}
	create.key = client_binary(watch->config.key);
	create.range_end = client_binary(watch->config.end);
	create.start_revision = watch->next;
	create.progress_notify = true;
	request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
	request.create_request = &create;
	return etcd_stream_open(watch->client, "/etcdserverpb.Watch/Watch", &request.base, false);
}

/* --- between two streams ---------------------------------------------------------------------- */

/* Checks that etcd still has the newest delivered value, at its revision. */
static enum status find_mark(struct etcd_watch *watch, bool *ret_is_there, char *problem)
{
	const struct watch_mark *mark = &watch->mark;
	struct kv found;
	enum status status =
		keys_get(watch->client, buffer_bytes(&mark->key), mark->revision, &found, problem);

	if (status == STATUS_OK)
		*ret_is_there =
			found.mod_revision == mark->revision && crc32c(0, found.value) == mark->crc;
	/* Compacted, so there is no way to tell. */
	return status == STATUS_OUT_OF_RANGE ? STATUS_OK : status;
}

/* Checks that etcd still has the delivered history.  If not, reports a rollback to the receiver. */
static enum status check_history(struct etcd_watch *watch, char *problem)
{
	const struct range_op op = {
		.key = watch->config.key, .end = watch->config.end, .count_only = true};
	struct etcd_page page = {.capacity = 0};
	struct etcd_events batch = {.is_set_back = true, .revision = watch->next - 1};
	bool is_same = true;
	enum status status;

	if (!watch->next)
		return STATUS_OK;
	status = etcd_range(watch->client, &op, &page, problem);
	batch.head = page.result.revision;
	batch.cluster = page.cluster;
	if (status == STATUS_OK)
		is_same = batch.head >= batch.revision &&
			  (!watch->cluster || batch.cluster == watch->cluster);
	if (status == STATUS_OK && is_same && watch->mark.revision)
		status = find_mark(watch, &is_same, problem);
	etcd_page_fini(&page);
	if (status != STATUS_OK || is_same)
		return status;
	watch->next = batch.head + 1;
	watch->mark.revision = 0;
	watch->cluster = batch.cluster;
	watch->config.on_events(watch->config.context, &batch);
	return STATUS_OK;
}

/* --- the thread ------------------------------------------------------------------------------- */

/* Returns false if the watch is stopping. */
static bool stream_set(struct etcd_watch *watch, struct etcd_stream *stream)
{
	bool is_running;

	pthread_mutex_lock(&watch->lock);
	watch->stream = stream;
	is_running = !watch->is_stopping;
	pthread_mutex_unlock(&watch->lock);
	return is_running;
}

static bool pause_for(struct etcd_watch *watch, int64_t ms)
{
	int64_t until = clock_now_ns(&clock_system) + ms * NS_PER_MS;
	bool is_running;

	pthread_mutex_lock(&watch->lock);
	while (!watch->is_stopping && condition_wait_until(&watch->stopped, &watch->lock, until))
		continue;
	is_running = !watch->is_stopping;
	pthread_mutex_unlock(&watch->lock);
	return is_running;
}

static void *run(void *context)
{
	struct etcd_watch *watch = context;
	bool is_running = true;

	while (is_running) {
		char problem[STORE_PROBLEM_BYTES] = "";
		enum status status = check_history(watch, problem);
		struct etcd_stream *stream = NULL;

		if (status == STATUS_OK)
			stream = stream_begin(watch);
		else
			trouble(watch, status, problem);
		if (stream && stream_set(watch, stream))
			follow(watch, stream);
		stream_set(watch, NULL);
		etcd_stream_close(stream);
		is_running = pause_for(watch, AGAIN_MS);
		if (is_running && !client_is_transient(status))
			client_next_endpoint(watch->client);
	}
	return NULL;
}

enum err etcd_watch_start(const struct etcd_watch_config *config, struct etcd_watch **ret_watch,
			  char problem[STORE_PROBLEM_BYTES])
{
	struct etcd_watch *watch = calloc(1, sizeof(*watch));
	enum err e;

	if (!watch)
		return problem_say(problem, fault(ERR_NOMEM, "a watch"), "out of memory");
	watch->config = *config;
	watch->next = config->from;
	watch->mark.key = BUFFER_INIT(MARK_BYTES_MAX);
	pthread_mutex_init(&watch->lock, NULL);
	condition_init(&watch->stopped);
	e = etcd_client_new(config->access, &watch->client, problem);
	if (!e)
		etcd_client_be_patient(watch->client, &timeouts);
	if (!e && pthread_create(&watch->thread, NULL, run, watch))
		e = problem_say(problem, fault(ERR_NOMEM, "a thread"), "cannot create a thread");
	if (e) {
		etcd_client_free(watch->client);
		pthread_cond_destroy(&watch->stopped);
		pthread_mutex_destroy(&watch->lock);
		free(watch);
		return e;
	}
	*ret_watch = watch;
	return ERR_OK;
}

void etcd_watch_stop(struct etcd_watch *watch)
{
	if (!watch)
		return;
	pthread_mutex_lock(&watch->lock);
	watch->is_stopping = true;
	if (watch->stream)
		etcd_stream_cancel(watch->stream);
	pthread_cond_broadcast(&watch->stopped);
	pthread_mutex_unlock(&watch->lock);
	pthread_join(watch->thread, NULL);
	etcd_client_free(watch->client);
	pthread_cond_destroy(&watch->stopped);
	pthread_mutex_destroy(&watch->lock);
	buffer_fini(&watch->mark.key);
	free(watch->events);
	free(watch);
}
