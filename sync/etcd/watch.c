/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/watch.h"

#include "api/key_value.h"
#include "api/proto/rpc.pb-c.h"
#include "api/reader.h"
#include "shim/base/buffer.h"
#include "shim/base/clock.h"
#include "shim/base/condition.h"
#include "shim/base/crc32c.h"
#include "shim/store/schema.h"
#include "sync/etcd/account.h"
#include "sync/etcd/internal.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/kv.h"
#include "sync/etcd/stream.h"

#include <pthread.h>
#include <stdlib.h>

#define AGAIN_MS 500 /* after a refusal, which comes at once */
#define MARK_BYTES_MAX (64 * KIB)

static const struct etcd_patience patience = {.call_ms = 5000, .again_ms = 1000};

/* The newest value that was told. */
struct mark {
	struct buffer key;
	int64_t revision; /* 0: there is none */
	uint32_t crc;	  /* of the value */
};

struct etcd_watch {
	struct etcd_watch_config config;
	struct etcd_client *client;
	pthread_t thread;
	int64_t next; /* the first revision that was not told; 0: not known yet */
	uint64_t cluster;
	struct mark mark;
	struct etcd_event *events;
	size_t capacity;
	pthread_mutex_t lock; /* guards the rest */
	pthread_cond_t stopped;
	struct etcd_stream *stream; /* to be cancelled; NULL: none is open */
	bool is_stopping;
};

/* --- one answer ------------------------------------------------------------------------------- */

/* What counts of a WatchResponse. */
struct answer {
	struct etcd_events told;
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

static bool event_add(struct etcd_watch *watch, struct bytes message, struct answer *answer)
{
	if (answer->told.count == watch->capacity) {
		size_t capacity = watch->capacity ? 2 * watch->capacity : 64;
		struct etcd_event *events = reallocarray(watch->events, capacity, sizeof(*events));

		if (!events)
			return false;
		watch->events = events;
		watch->capacity = capacity;
	}
	return event_read(message, &watch->events[answer->told.count++]);
}

static bool answer_read(struct etcd_watch *watch, struct bytes message, struct answer *answer)
{
	struct reader reader = reader_of(message);
	struct field field;
	bool ok = true;

	*answer = (struct answer){.reason = BYTES_LITERAL("(nothing)")};
	while (ok && reader_next(&reader, &field)) {
		if (field.number == 1 && field.type == FIELD_BYTES)
			client_read_header(field.bytes, &answer->told.cluster, &answer->told.head);
		else if (field.number == 3)
			answer->is_created = field.value != 0;
		else if (field.number == 4)
			answer->is_canceled = field.value != 0;
		else if (field.number == 5)
			answer->told.compacted = (int64_t)field.value;
		else if (field.number == 6 && field.type == FIELD_BYTES && field.bytes.size)
			answer->reason = field.bytes;
		else if (field.number == 11 && field.type == FIELD_BYTES)
			ok = event_add(watch, field.bytes, answer);
	}
	answer->told.events = watch->events;
	return ok && !reader.malformed;
}

/* --- one stream ------------------------------------------------------------------------------- */

static void mark_newest(struct mark *mark, const struct etcd_events *told)
{
	size_t i = told->count;

	while (i > 0 && told->events[i - 1].is_delete)
		i--;
	if (!i)
		return;
	mark->key.size = 0;
	mark->revision = buffer_append(&mark->key, told->events[i - 1].kv.key)
				 ? told->events[i - 1].kv.mod_revision
				 : 0;
	mark->crc = crc32c(0, told->events[i - 1].kv.value);
}

static void tell(struct etcd_watch *watch, struct etcd_events *told)
{
	mark_newest(&watch->mark, told);
	watch->cluster = told->cluster;
	/* The head of an answer with events may be later than what it has. */
	if (told->count)
		watch->next = told->events[told->count - 1].kv.mod_revision + 1;
	else if (told->compacted)
		watch->next = told->compacted + 1;
	else if (told->head >= watch->next && !(told->is_first && watch->next))
		watch->next = told->head + 1;
	told->revision = watch->next - 1;
	watch->config.on_events(watch->config.context, told);
}

static void trouble(const struct etcd_watch *watch, enum status status, const char *problem)
{
	if (watch->config.on_trouble)
		watch->config.on_trouble(watch->config.context, status, problem);
}

/* Until the stream ends. */
static void follow(struct etcd_watch *watch, struct etcd_stream *stream)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	enum status status;
	struct answer answer;
	struct bytes message;

	while ((status = etcd_stream_next(stream, &message, problem)) == STATUS_OK) {
		if (!answer_read(watch, message, &answer)) {
			status = client_not_understood(watch->client, problem);
			break;
		}
		answer.told.is_first = answer.is_created;
		if (!answer.is_canceled || answer.told.compacted)
			tell(watch, &answer.told);
		if (!answer.is_canceled)
			continue;
		if (answer.told.compacted)
			return;
		status = STATUS_UNAVAILABLE;
		schema_problem(problem, ERR_AGAIN, "etcd at %s canceled the watch: %.*s",
			       etcd_client_name(watch->client),
			       answer.reason.size < 255 ? (int)answer.reason.size : 255,
			       (const char *)answer.reason.data);
		break;
	}
	if (status != STATUS_CANCELLED)
		trouble(watch, status, problem);
}

/* NULL: the etcd does not know the user, or memory is out. */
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

/* Whether it has the newest value that was told, at its revision. */
static enum status find_mark(struct etcd_watch *watch, bool *ret_is_there, char *problem)
{
	const struct mark *mark = &watch->mark;
	struct kv found;
	enum status status =
		keys_get(watch->client, buffer_bytes(&mark->key), mark->revision, &found, problem);

	if (status == STATUS_OK)
		*ret_is_there =
			found.mod_revision == mark->revision && crc32c(0, found.value) == mark->crc;
	return status == STATUS_OUT_OF_RANGE ? STATUS_OK : status; /* compacted: nobody knows */
}

/* Whether it still has what was told; else that is told. */
static enum status look_back(struct etcd_watch *watch, char *problem)
{
	const struct range_op op = {
		.key = watch->config.key, .end = watch->config.end, .count_only = true};
	struct etcd_page page = {.capacity = 0};
	struct etcd_events told = {.is_set_back = true, .revision = watch->next - 1};
	bool is_same = true;
	enum status status;

	if (!watch->next)
		return STATUS_OK;
	status = etcd_range(watch->client, &op, &page, problem);
	told.head = page.result.revision;
	told.cluster = page.cluster;
	if (status == STATUS_OK)
		is_same = told.head >= told.revision &&
			  (!watch->cluster || told.cluster == watch->cluster);
	if (status == STATUS_OK && is_same && watch->mark.revision)
		status = find_mark(watch, &is_same, problem);
	etcd_page_fini(&page);
	if (status != STATUS_OK || is_same)
		return status;
	watch->next = told.head + 1;
	watch->mark.revision = 0;
	watch->cluster = told.cluster;
	watch->config.on_events(watch->config.context, &told);
	return STATUS_OK;
}

/* --- the thread ------------------------------------------------------------------------------- */

/* Whether it goes on. */
static bool stream_set(struct etcd_watch *watch, struct etcd_stream *stream)
{
	bool goes_on;

	pthread_mutex_lock(&watch->lock);
	watch->stream = stream;
	goes_on = !watch->is_stopping;
	pthread_mutex_unlock(&watch->lock);
	return goes_on;
}

static bool pause_for(struct etcd_watch *watch, int64_t ms)
{
	int64_t until = clock_now_ns(&clock_system) + ms * NS_PER_MS;
	bool goes_on;

	pthread_mutex_lock(&watch->lock);
	while (!watch->is_stopping && condition_wait_until(&watch->stopped, &watch->lock, until))
		continue;
	goes_on = !watch->is_stopping;
	pthread_mutex_unlock(&watch->lock);
	return goes_on;
}

static void *run(void *context)
{
	struct etcd_watch *watch = context;
	bool goes_on = true;

	while (goes_on) {
		char problem[STORE_PROBLEM_BYTES] = "";
		enum status status = look_back(watch, problem);
		struct etcd_stream *stream = NULL;

		if (status == STATUS_OK)
			stream = stream_begin(watch);
		else
			trouble(watch, status, problem);
		if (stream && stream_set(watch, stream))
			follow(watch, stream);
		stream_set(watch, NULL);
		etcd_stream_close(stream);
		goes_on = pause_for(watch, AGAIN_MS);
		if (goes_on && !client_is_passing(status))
			client_move_on(watch->client);
	}
	return NULL;
}

enum err etcd_watch_start(const struct etcd_watch_config *config, struct etcd_watch **ret_watch,
			  char problem[STORE_PROBLEM_BYTES])
{
	struct etcd_watch *watch = calloc(1, sizeof(*watch));
	enum err e;

	if (!watch)
		return schema_problem(problem, fault(ERR_NOMEM, "a watch"), "out of memory");
	watch->config = *config;
	watch->next = config->from;
	watch->mark.key = BUFFER_INIT(MARK_BYTES_MAX);
	pthread_mutex_init(&watch->lock, NULL);
	condition_init(&watch->stopped);
	e = etcd_client_new(config->access, &watch->client, problem);
	if (!e)
		etcd_client_be_patient(watch->client, &patience);
	if (!e && pthread_create(&watch->thread, NULL, run, watch))
		e = schema_problem(problem, fault(ERR_NOMEM, "a thread"), "cannot create a thread");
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
