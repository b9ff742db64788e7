/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/replication/catchup_send.h"

#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "shim/base/retry_delay.h"
#include "shim/pair/mistakes.h"
#include "shim/snapshot/spool.h"
#include "shim/store/client_wait.h"

#include <stdlib.h>
#include <sys/param.h>

#define TRY_AGAIN_MS_MIN 10000
#define SPOOL_MEMORY_BYTES (24 * 1024 * 1024) /* more than a full conflict journal */

struct catchup {
	struct replication *stream;
	uint64_t session;
	uint64_t cluster_id; /* the peer's position, with the next three fields */
	int64_t head;
	int64_t compacted;
	struct terms terms;
	struct store_reader *reader; /* borrowed from the stream */
	pthread_t thread;
	bool has_thread;
	bool is_copy;
	int64_t before;	       /* the newest common revision */
	int64_t missing_bytes; /* of the rows after `before` */
	struct replica_state moment;
	struct buffer part;
	uint64_t number; /* of the current part */

	/* Under the stream's lock. */
	bool is_over;
	bool wants_moment;
	bool has_moment;
	bool has_read; /* the thread needs no more rows */
	enum err failed;
	uint64_t taken;
};

/* --- the moment from which the data is read --------------------------------------------------- */

void catchup_offer(struct catchup *catchup)
{
	struct replication *stream = catchup->stream;

	if (!catchup->wants_moment || stream->role != PAIR_DEGRADED)
		return;
	/* The snapshot is taken once, between two groups, when the disk has all rows. */
	pair_assert(!catchup->has_moment && stream->stage == STAGE_NONE && !stream->is_deferred);
	catchup->wants_moment = false;
	catchup->failed = replica_state_hold(catchup->reader);
	catchup->has_moment = true;
	if (!catchup->failed && !catchup->is_copy)
		stream->session = catchup->session;
	pthread_cond_broadcast(&stream->changed);
}

static enum err do_nothing(struct apply *apply, void *context)
{
	(void)apply;
	(void)context;
	return ERR_OK;
}

static void free_op(struct op *op)
{
	free(op);
}

/* Submits an empty write, so that there is a commit soon even if no client writes. */
static enum err nudge(struct store *store)
{
	struct op *op = calloc(1, sizeof(*op));
	enum err e;

	if (!op)
		return fault(ERR_NOMEM, "an empty write");
	op->kind = OP_APPLY;
	op->in.apply.fn = do_nothing;
	op->on_done = free_op;
	e = store_submit(store, op);
	if (e)
		free(op);
	return e;
}

static enum err take_moment(struct catchup *catchup)
{
	struct replication *stream = catchup->stream;
	enum err e;

	pthread_mutex_lock(&stream->lock);
	catchup->wants_moment = true;
	pthread_mutex_unlock(&stream->lock);
	e = nudge(stream->store);
	pthread_mutex_lock(&stream->lock);
	while (!e && !catchup->has_moment && !catchup->is_over)
		pthread_cond_wait(&stream->changed, &stream->lock);
	catchup->wants_moment = false;
	if (!e)
		e = catchup->is_over ? ERR_STOPPED : catchup->failed;
	pthread_mutex_unlock(&stream->lock);
	return e ? e : replica_state_read(catchup->reader, &catchup->moment);
}

/* --- what the peer lacks ---------------------------------------------------------------------- */

static enum err count_bytes(void *context, const struct log_row *row)
{
	int64_t *bytes = context;

	*bytes += (int64_t)(row->key.size + row->value.size + row->meta.size);
	return *bytes > REPLICATION_CATCH_UP_BYTES ? ERR_REQUEST_TOO_LARGE : ERR_OK;
}

/* Whether the rows after `from` still exist and fit into REPLICATION_CATCH_UP_BYTES. */
static bool can_catch_up(struct catchup *catchup, int64_t from)
{
	struct store *store = catchup->stream->store;
	struct log_op op = {.from = from,
			    .to = INT64_MAX,
			    .rows_max = 10000,
			    .bytes_max = SIZE_MAX,
			    .no_values = true};

	while (op.from < store_settled(store))
		if (store_log(catchup->reader, &op, count_bytes, &catchup->missing_bytes, &op.from))
			return false;
	return true;
}

/* Chooses a full copy unless the peer's history is a prefix of this member's. */
static enum err compare(struct catchup *catchup)
{
	struct replication *stream = catchup->stream;
	struct store *store = stream->store;
	struct terms terms = {0};
	struct arena arena;
	struct bytes record;
	bool found = false;
	int64_t head;
	enum err e;

	arena_init(&arena, SIZE_MAX);
	e = store_state_get(catchup->reader, TERMS_NAME, &arena, &found, &record);
	if (!e && found && !terms_read(record, &terms))
		e = fault(ERR_DAMAGED, "cannot decode the leadership history");
	arena_fini(&arena);
	if (e)
		return e;
	/* A new leader may have stored the former leader's last group without publishing it yet. */
	pthread_mutex_lock(&stream->lock);
	head = stream->disk_head;
	pthread_mutex_unlock(&stream->lock);
	catchup->before = terms_common(&terms, head, &catchup->terms, catchup->head);
	if (has_mistake(COMPARE_HEADS) && catchup->head <= head)
		catchup->before = catchup->head;
	catchup->is_copy = catchup->cluster_id != store_identity(store).cluster_id ||
			   catchup->before < catchup->head ||
			   catchup->compacted > store_compacted(store) ||
			   !can_catch_up(catchup, catchup->before);
	return ERR_OK;
}

/* --- parts ------------------------------------------------------------------------------------ */

/* Rows that fit into a WAL of the usual size need no free space. */
static int64_t needed_bytes(const struct catchup *catchup)
{
	struct store_stats stats;

	store_stats(catchup->stream->store, &stats);
	if (catchup->is_copy)
		return stats.in_use_bytes;
	return catchup->missing_bytes > (int64_t)WAL_FOLD_PAGES * DB_PAGE_BYTES
		       ? catchup->missing_bytes
		       : 0;
}

static enum err begin(struct catchup *catchup)
{
	const struct schema_numbers *numbers = &catchup->moment.numbers;
	Kedge__Stream__PairBegin begin = KEDGE__STREAM__PAIR_BEGIN__INIT;
	struct buffer encoded = BUFFER_INIT(1024);
	uint8_t bytes[256];
	enum err e = ERR_NOMEM;

	/* Rows suffice only for a peer whose history is a prefix of this member's. */
	pair_assert(catchup->is_copy || catchup->before >= catchup->head);
	begin.is_copy = catchup->is_copy;
	begin.before = catchup->is_copy ? 0 : catchup->before;
	begin.head = numbers->head;
	begin.compacted = numbers->compacted;
	begin.alarms = numbers->alarms;
	begin.cluster_id = numbers->identity.cluster_id;
	begin.swept = numbers->sweeping;
	begin.restored = numbers->restored;
	begin.rolls_back = numbers->rolls_back;
	begin.moved = numbers->moved;
	begin.live_revision = catchup->moment.sum.revision;
	begin.live_sum = catchup->moment.sum.value;
	begin.needed_bytes = needed_bytes(catchup);
	if (encode_bytes_field(&encoded, STREAM_FIELD_BEGIN,
			       bytes_of(bytes, kedge__stream__pair_begin__pack(&begin, bytes))))
		e = replication_send(catchup->stream, catchup->session, buffer_bytes(&encoded));
	buffer_fini(&encoded);
	return e;
}

/* Sends the collected part, after waiting until the peer has room for it. */
static enum err send_part(struct catchup *catchup, bool is_last)
{
	struct replication *stream = catchup->stream;
	enum err e = ERR_OK;

	if (is_last && !encode_number_field(&catchup->part, STREAM_FIELD_LAST, 1))
		return fault(ERR_NOMEM, "data for the other member");
	pthread_mutex_lock(&stream->lock);
	while (!catchup->is_over && catchup->number > catchup->taken + CATCHUP_PARTS_MAX)
		pthread_cond_wait(&stream->changed, &stream->lock);
	if (catchup->is_over)
		e = ERR_STOPPED;
	pthread_mutex_unlock(&stream->lock);
	if (!e)
		e = replication_send(stream, catchup->session, buffer_bytes(&catchup->part));
	catchup->part.size = 0;
	catchup->number++;
	if (!e && !is_last &&
	    !encode_number_field(&catchup->part, STREAM_FIELD_PART, (int64_t)catchup->number))
		e = fault(ERR_NOMEM, "data for the other member");
	return e;
}

static enum err send_full(struct catchup *catchup)
{
	return catchup->part.size < CATCHUP_PART_BYTES ? ERR_OK : send_part(catchup, false);
}

static enum err add_row(void *context, const struct row *row)
{
	struct catchup *catchup = context;

	return group_encode_row(&catchup->part, row)
		       ? ERR_OK
		       : fault(ERR_NOMEM, "rows for the other member");
}

static enum err send_leases(struct catchup *catchup)
{
	const struct replica_state *moment = &catchup->moment;
	enum err e = ERR_OK;

	for (size_t i = 0; i < moment->lease_count && !e; i++)
		e = group_encode_lease(&catchup->part, &moment->leases[i]) ? send_full(catchup)
									   : ERR_NOMEM;
	return e;
}

struct record_scan {
	struct catchup *catchup;
	struct spool spool; /* encoded records, each preceded by its size as a size_t */
	enum err e;
};

/* Sends the records in the spool, and empties it. */
static enum err send_spooled(struct catchup *catchup, struct spool *spool)
{
	struct buffer prefix = BUFFER_INIT(sizeof(size_t));
	enum err e = ERR_OK;

	while (!e && spool->read_bytes < spool->filed_bytes + (int64_t)spool->memory.size) {
		size_t size;

		prefix.size = 0;
		e = spool_read(spool, sizeof(size), &prefix);
		if (e)
			break;
		memcpy(&size, buffer_bytes(&prefix).data, sizeof(size));
		e = spool_read(spool, size, &catchup->part);
		if (!e)
			e = send_full(catchup);
	}
	buffer_fini(&prefix);
	spool_fini(spool);
	spool_init(spool, spool->dir, SPOOL_MEMORY_BYTES);
	return e;
}

/* If the disk has no room, the records are sent at once, although that pins the WAL for longer. */
static enum err limit_spool(struct catchup *catchup, struct spool *spool)
{
	bool is_over;

	if (spool->memory.size <= SPOOL_MEMORY_BYTES)
		return ERR_OK;
	pthread_mutex_lock(&catchup->stream->lock);
	is_over = catchup->is_over;
	pthread_mutex_unlock(&catchup->stream->lock);
	if (is_over)
		return ERR_STOPPED;
	return store_room_for(catchup->stream->store, (int64_t)spool->memory.size)
		       ? send_spooled(catchup, spool)
		       : spool_settle(spool);
}

static bool spool_record(void *context, struct bytes name, struct bytes value)
{
	struct record_scan *scan = context;
	struct buffer *memory = &scan->spool.memory;
	size_t size = 0, start = memory->size + sizeof(size);

	if (!buffer_append(memory, bytes_of(&size, sizeof(size))) ||
	    !group_encode_state(memory, &(struct group_state){.name = name, .value = value})) {
		scan->e = fault(ERR_NOMEM, "records for the other member");
		return false;
	}
	size = memory->size - start;
	memcpy(buffer_end(memory) - size - sizeof(size), &size, sizeof(size));
	scan->e = limit_spool(scan->catchup, &scan->spool);
	return !scan->e;
}

/* Records have no history, so they must be read in the transaction of the moment.  The spool lets
 * that transaction end before the thread waits for the peer. */
static enum err send_records(struct catchup *catchup)
{
	struct record_scan scan = {.catchup = catchup};
	enum err e;

	spool_init(&scan.spool, catchup->stream->config.data_dir, SPOOL_MEMORY_BYTES);
	e = store_state_scan(catchup->reader, BYTES_LITERAL(""), BYTES_LITERAL(""), spool_record,
			     &scan);
	if (!e)
		e = scan.e;
	if (!e)
		e = replica_state_release(catchup->reader);
	if (!e)
		e = send_spooled(catchup, &scan.spool);
	spool_fini(&scan.spool);
	return e;
}

/* Rows are read into a part before it is sent, so that no read transaction pins the WAL while the
 * thread waits. */
static enum err send_all(struct catchup *catchup)
{
	int64_t next = catchup->is_copy ? 0 : ROW_OF(catchup->before + 1, 0);
	enum err e = begin(catchup);

	catchup->number = 1;
	if (!e && !encode_number_field(&catchup->part, STREAM_FIELD_PART, 1))
		e = ERR_NOMEM;
	if (!e)
		e = send_records(catchup);
	if (!e)
		e = send_leases(catchup);
	while (!e && next < INT64_MAX) {
		e = replica_rows(catchup->reader, &next, catchup->moment.numbers.head, add_row,
				 catchup);
		if (!e)
			e = send_full(catchup);
	}
	return e ? e : send_part(catchup, true);
}

/* After a delay, asks the peer to send its position again. */
static void try_again(struct catchup *catchup)
{
	struct replication *stream = catchup->stream;
	int64_t delay_ms, end_ns;
	struct timespec end;
	int late = 0;

	pthread_mutex_lock(&stream->lock);
	delay_ms = retry_delay_ms(++stream->failed_sends,
				  (int64_t)catchup->number * CATCHUP_PART_BYTES);
	end_ns = clock_now_ns(&clock_system) + MAX(delay_ms, TRY_AGAIN_MS_MIN) * NS_PER_MS;
	end = (struct timespec){end_ns / NS_PER_SECOND, end_ns % NS_PER_SECOND};
	while (!catchup->is_over && !late)
		late = pthread_cond_timedwait(&stream->changed, &stream->lock, &end);
	if (!catchup->is_over)
		replication_send_number(stream, catchup->session, STREAM_FIELD_AGAIN, 1);
	pthread_mutex_unlock(&stream->lock);
}

static void *catchup_main(void *context)
{
	struct catchup *catchup = context;
	struct replication *stream = catchup->stream;
	enum err e;

	pthread_setname_np(pthread_self(), "kedge-joining");
	e = compare(catchup);
	if (!e)
		e = take_moment(catchup);
	if (!e)
		log_info(catchup->is_copy ? "pair: sending a full copy to the other member"
					  : "pair: the other member is catching up",
			 LOG_INT("from", catchup->is_copy ? 0 : catchup->before),
			 LOG_INT("to", catchup->moment.numbers.head));
	if (!e)
		e = send_all(catchup);
	(void)replica_state_release(catchup->reader); /* it is still held only after an error */
	pthread_mutex_lock(&stream->lock);
	catchup->has_read = true;
	if (!e && catchup->is_copy)
		stream->kept = catchup->moment.numbers.head; /* the peer continues from there */
	/* An old row that cannot be read fails every attempt until a compaction may remove it. */
	if (e == ERR_DAMAGED)
		stream->kept = catchup->moment.numbers.head;
	store_hold_prefer(stream->hold, stream->kept);
	pthread_mutex_unlock(&stream->lock);
	if (e && e != ERR_STOPPED) {
		log_warn("pair: cannot send the missing data to the other member, which will retry",
			 LOG_STRING("error", err_text(e)));
		try_again(catchup);
	}
	return NULL;
}

/* --- lifecycle -------------------------------------------------------------------------------- */

/* Without memory or a thread, the catch-up cannot begin.  The next commit asks the other member for
 * its position again, which starts another attempt. */
static void postpone(struct replication *stream)
{
	bool is_first_failure;

	leader_stop(stream);
	pthread_mutex_lock(&stream->lock);
	stream->must_request_position = true;
	is_first_failure = !stream->failed_sends++;
	pthread_mutex_unlock(&stream->lock);
	if (is_first_failure)
		log_warn("pair: cannot get the memory or the thread to send the missing data to "
			 "the other member; retrying after each write");
}

void catchup_start(struct replication *stream, uint64_t session,
		   const Kedge__Stream__PairPosition *position)
{
	struct catchup *catchup = calloc(1, sizeof(*catchup));

	if (!catchup) {
		postpone(stream);
		return;
	}
	catchup->stream = stream;
	catchup->reader = stream->catchup_reader;
	catchup->session = session;
	catchup->cluster_id = position->cluster_id;
	catchup->head = position->head;
	catchup->compacted = position->compacted;
	catchup->part = BUFFER_INIT(TRANSPORT_MESSAGE_BYTES_MAX);
	terms_take(position->terms, &catchup->terms);
	pthread_mutex_lock(&stream->lock);
	pair_assert(!stream->catchup && !stream->waits);
	stream->catchup = catchup;
	if (stream->kept > store_swept(stream->store))
		stream->kept = store_swept(stream->store); /* keeps all rows during the read */
	store_hold_move(stream->hold, stream->kept);
	pthread_mutex_unlock(&stream->lock);
	catchup->has_thread = !pthread_create(&catchup->thread, NULL, catchup_main, catchup);
	if (!catchup->has_thread)
		postpone(stream);
}

bool catchup_reads(const struct catchup *catchup)
{
	return !catchup->has_read;
}

void catchup_taken(struct catchup *catchup, uint64_t part)
{
	struct replication *stream = catchup->stream;

	pthread_mutex_lock(&stream->lock);
	catchup->taken = part;
	pthread_cond_broadcast(&stream->changed);
	pthread_mutex_unlock(&stream->lock);
}

void catchup_stop(struct catchup *catchup)
{
	if (!catchup)
		return;
	pthread_mutex_lock(&catchup->stream->lock);
	catchup->is_over = true;
	pthread_cond_broadcast(&catchup->stream->changed);
	pthread_mutex_unlock(&catchup->stream->lock);
	if (catchup->has_thread)
		pthread_join(catchup->thread, NULL);
	replica_state_fini(&catchup->moment);
	buffer_fini(&catchup->part);
	free(catchup);
}
