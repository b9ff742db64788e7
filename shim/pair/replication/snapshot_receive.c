/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/replication/snapshot_receive.h"

#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/replication/snapshot_install.h"
#include "shim/snapshot/records.h"
#include "shim/store/files/backup.h"
#include "shim/store/vfs/pages.h"

#include <stdio.h>
#include <stdlib.h>

struct snapshot_part {
	struct inbox_node node;
	uint64_t number;
	struct buffer message;
};

struct snapshot_receiver {
	struct replication *stream;
	uint64_t session;
	struct schema_numbers numbers;
	struct live_sum sum; /* the leader's, so that the start notices rows that it has lost */
	struct fresh_file file;
	char *path;
	struct inbox parts;
	pthread_t thread;
	bool has_thread;
};

#define PARTS_MAX 1024 /* the leader sends only a few parts ahead */
/* A single sync at the end would occupy a slow card for minutes, without a sign of progress. */
#define SYNC_PAGES 2048

/* --- the thread ------------------------------------------------------------------------------- */

static enum err write_row(void *context, const struct row *row)
{
	struct snapshot_receiver *snapshot = context;

	return conn_row_insert(&snapshot->file.conn, row);
}

static enum err write_part(struct snapshot_receiver *snapshot, struct buffer *message,
			   bool *ret_is_last)
{
	struct conn *conn = &snapshot->file.conn;
	struct group_in in;
	enum err e = ERR_OK;

	group_in_init(&in);
	if (!group_in_add(&in, message))
		e = fault(ERR_DAMAGED, "cannot decode a part of the leader's database");
	for (size_t i = 0; i < in.group.lease_count && !e; i++)
		e = records_set_lease(conn, in.group.leases[i].id, in.group.leases[i].ttl_seconds);
	for (size_t i = 0; i < in.group.state_count && !e; i++)
		e = records_set_state(conn, in.group.states[i].name, in.group.states[i].value);
	if (!e)
		e = group_decode_rows(buffer_bytes(&in.messages[0]), write_row, snapshot);
	*ret_is_last = in.is_last;
	pthread_mutex_lock(&snapshot->stream->lock);
	snapshot->stream->copied_rows += (int64_t)in.group.row_count;
	snapshot->stream->copied_bytes += in.message_count ? (int64_t)in.messages[0].size : 0;
	pthread_mutex_unlock(&snapshot->stream->lock);
	group_in_free(&in);
	return e;
}

static enum err finish(struct snapshot_receiver *snapshot)
{
	const struct schema_numbers *numbers = &snapshot->numbers;
	struct conn *conn = &snapshot->file.conn;
	enum err e = snapshot->sum.revision ? live_sum_write(conn, snapshot->sum) : ERR_OK;

	if (!e)
		e = conn_setting_set(conn, SETTING_HEAD, numbers->head);
	if (!e && numbers->compacted != NEVER_COMPACTED)
		e = conn_setting_set(conn, SETTING_COMPACTED, numbers->compacted);
	if (!e)
		e = conn_setting_set(conn, SETTING_SWEEPING, numbers->sweeping);
	if (!e)
		e = conn_setting_set(conn, SETTING_RESTORED, numbers->restored);
	if (!e)
		e = conn_setting_set(conn, SETTING_ROLLBACK, numbers->rolls_back);
	if (!e)
		e = conn_setting_set(conn, SETTING_MOVED, numbers->moved);
	if (!e)
		e = backup_alarms(conn, numbers->alarms);
	return e ? e : fresh_finish(&snapshot->file);
}

static void notify(struct snapshot_receiver *snapshot, enum err e)
{
	struct replication *stream = snapshot->stream;
	bool is_named = snapshot_install_may_be_due(stream->config.data_dir);

	pthread_mutex_lock(&stream->lock);
	stream->events.is_copied = !e;
	/* A copy that has its final name is installed at the next start, so the member must not
	 * continue with its old database. */
	if (is_named)
		stream->events.doubt = e;
	else
		stream->events.copy_error = e;
	replication_notify(stream);
	pthread_mutex_unlock(&stream->lock);
}

static void *snapshot_main(void *context)
{
	struct snapshot_receiver *snapshot = context;
	bool is_closed = false, is_last = false;
	enum err e = fresh_open(&snapshot->file, snapshot->path, &snapshot->numbers.identity);

	pthread_setname_np(pthread_self(), "kedge-copying");
	if (e)
		notify(snapshot, e);
	else
		pages_sync_portions(snapshot->file.conn.db, SYNC_PAGES);
	while (!is_closed) {
		struct inbox_node *node = inbox_wait(&snapshot->parts, -1, &is_closed);

		while (node) {
			struct snapshot_part *part = container_of(node, struct snapshot_part, node);

			node = node->next;
			if (!e && !is_last) {
				e = write_part(snapshot, &part->message, &is_last);
				if (!e && is_last)
					e = finish(snapshot);
				if (!e)
					replication_send_number(snapshot->stream, snapshot->session,
								STREAM_FIELD_TAKEN,
								(int64_t)part->number);
				if (e || is_last)
					notify(snapshot, e);
			}
			buffer_fini(&part->message);
			free(part);
		}
	}
	fresh_fini(&snapshot->file);
	return NULL;
}

/* --- the loop --------------------------------------------------------------------------------- */

struct snapshot_receiver *snapshot_receive_start(struct replication *stream,
						 const Kedge__Stream__PairBegin *begin)
{
	struct snapshot_receiver *snapshot = calloc(1, sizeof(*snapshot));

	if (!snapshot ||
	    asprintf(&snapshot->path, "%s/%s", stream->config.data_dir, COPY_NAME) < 0) {
		free(snapshot);
		fault(ERR_NOMEM, "a copy of the leader's database");
		return NULL;
	}
	snapshot->stream = stream;
	snapshot->session = stream->session;
	snapshot->numbers = (struct schema_numbers){
		.identity = store_identity(stream->store),
		.head = begin->head,
		.compacted = begin->compacted,
		.restored = begin->restored,
		.rolls_back = begin->rolls_back,
		.moved = begin->moved,
		.sweeping = begin->swept,
		.alarms = begin->alarms,
	};
	snapshot->numbers.identity.cluster_id = begin->cluster_id;
	snapshot->sum = (struct live_sum){begin->live_revision, begin->live_sum};
	inbox_init(&snapshot->parts, PARTS_MAX);
	log_info("pair: receiving a full copy of the leader's database",
		 LOG_INT("revision", begin->head));
	snapshot->has_thread = !pthread_create(&snapshot->thread, NULL, snapshot_main, snapshot);
	if (!snapshot->has_thread)
		notify(snapshot, ERR_NOMEM);
	return snapshot;
}

void snapshot_receive_add(struct snapshot_receiver *snapshot, uint64_t number,
			  struct buffer *message)
{
	struct snapshot_part *part = calloc(1, sizeof(*part));

	if (!part) {
		fault(ERR_NOMEM, "a part of the copy");
		return;
	}
	part->number = number;
	part->message = *message;
	*message = BUFFER_INIT(0);
	if (inbox_put(&snapshot->parts, &part->node, NULL)) {
		buffer_fini(&part->message);
		free(part);
	}
}

void snapshot_receive_stop(struct snapshot_receiver *snapshot)
{
	struct inbox_node *node;

	if (!snapshot)
		return;
	inbox_close(&snapshot->parts);
	if (snapshot->has_thread)
		pthread_join(snapshot->thread, NULL);
	node = inbox_take(&snapshot->parts);
	while (node) {
		struct snapshot_part *part = container_of(node, struct snapshot_part, node);

		node = node->next;
		buffer_fini(&part->message);
		free(part);
	}
	inbox_fini(&snapshot->parts);
	free(snapshot->path);
	free(snapshot);
}
