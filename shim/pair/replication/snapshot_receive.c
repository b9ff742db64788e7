/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/copying.h"

#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/adopt_copy.h"
#include "shim/store/backup.h"

#include <stdio.h>
#include <stdlib.h>

struct part {
	struct inbox_node node;
	uint64_t number;
	struct buffer message;
};

struct copying {
	struct stream *stream;
	uint64_t session;
	struct schema_numbers numbers;
	struct fresh_file file;
	char *path;
	struct inbox parts;
	pthread_t thread;
	bool has_thread;
};

#define PARTS_MAX 1024 /* the leader sends a few ahead */

/* --- the thread ------------------------------------------------------------------------------- */

static enum err write_row(void *context, const struct row *row)
{
	struct copying *copying = context;

	return conn_row_insert(&copying->file.conn, row);
}

static enum err write_lease(struct conn *conn, const struct group_lease *lease)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_LEASE_SET);

	if (!stmt)
		return ERR_STORAGE;
	sqlite3_bind_int64(stmt, 1, lease->id);
	sqlite3_bind_int64(stmt, 2, lease->ttl_seconds);
	return conn_run(conn, stmt);
}

static enum err write_state(struct conn *conn, const struct group_state *state)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_STATE_SET);

	if (!stmt)
		return ERR_STORAGE;
	sqlite3_bind_blob64(stmt, 1, state->name.size ? (const void *)state->name.data : "",
			    state->name.size, SQLITE_STATIC);
	sqlite3_bind_blob64(stmt, 2, state->value.size ? (const void *)state->value.data : "",
			    state->value.size, SQLITE_STATIC);
	return conn_run(conn, stmt);
}

static enum err write_part(struct copying *copying, struct buffer *message, bool *ret_is_last)
{
	struct conn *conn = &copying->file.conn;
	struct group_in in;
	enum err e = ERR_OK;

	group_in_init(&in);
	if (!group_in_add(&in, message))
		e = fault(ERR_DAMAGED, "cannot decode a part of the leader's database");
	for (size_t i = 0; i < in.group.lease_count && !e; i++)
		e = write_lease(conn, &in.group.leases[i]);
	for (size_t i = 0; i < in.group.state_count && !e; i++)
		e = write_state(conn, &in.group.states[i]);
	if (!e)
		e = code_rows(buffer_bytes(&in.messages[0]), write_row, copying);
	*ret_is_last = in.is_last;
	pthread_mutex_lock(&copying->stream->lock);
	copying->stream->copied_rows += (int64_t)in.group.row_count;
	copying->stream->copied_bytes += in.message_count ? (int64_t)in.messages[0].size : 0;
	pthread_mutex_unlock(&copying->stream->lock);
	group_in_free(&in);
	return e;
}

static enum err finish(struct copying *copying)
{
	const struct schema_numbers *numbers = &copying->numbers;
	struct conn *conn = &copying->file.conn;
	enum err e = conn_setting_set(conn, SETTING_HEAD, numbers->head);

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
	return e ? e : fresh_finish(&copying->file);
}

static void tell(struct copying *copying, enum err e)
{
	struct stream *stream = copying->stream;

	pthread_mutex_lock(&stream->lock);
	stream->news.is_copied = !e;
	stream->news.doubt = e;
	stream_tell(stream);
	pthread_mutex_unlock(&stream->lock);
}

static void *copying_main(void *context)
{
	struct copying *copying = context;
	bool is_closed = false, is_last = false;
	enum err e = fresh_open(&copying->file, copying->path, &copying->numbers.identity);

	pthread_setname_np(pthread_self(), "kedge-copying");
	if (e)
		tell(copying, e);
	while (!is_closed) {
		struct inbox_node *node = inbox_wait(&copying->parts, -1, &is_closed);

		while (node) {
			struct part *part = container_of(node, struct part, node);

			node = node->next;
			if (!e && !is_last) {
				e = write_part(copying, &part->message, &is_last);
				if (!e && is_last)
					e = finish(copying);
				if (!e)
					stream_say(copying->stream, copying->session, SAYS_TAKEN,
						   (int64_t)part->number);
				if (e || is_last)
					tell(copying, e);
			}
			buffer_fini(&part->message);
			free(part);
		}
	}
	fresh_fini(&copying->file);
	return NULL;
}

/* --- the loop --------------------------------------------------------------------------------- */

struct copying *copying_start(struct stream *stream, const Kedge__Stream__PairBegin *begin)
{
	struct copying *copying = calloc(1, sizeof(*copying));

	if (!copying || asprintf(&copying->path, "%s/%s", stream->config.data_dir, COPY_NAME) < 0) {
		free(copying);
		fault(ERR_NOMEM, "a copy of the leader's database");
		return NULL;
	}
	copying->stream = stream;
	copying->session = stream->session;
	copying->numbers = (struct schema_numbers){
		.identity = store_identity(stream->store),
		.head = begin->head,
		.compacted = begin->compacted,
		.restored = begin->restored,
		.rolls_back = begin->rolls_back,
		.moved = begin->moved,
		.sweeping = begin->swept,
		.alarms = begin->alarms,
	};
	copying->numbers.identity.cluster_id = begin->cluster_id;
	inbox_init(&copying->parts, PARTS_MAX);
	log_info("pair: receiving a full copy of the leader's database",
		 LOG_INT("revision", begin->head));
	copying->has_thread = !pthread_create(&copying->thread, NULL, copying_main, copying);
	return copying;
}

void copying_add(struct copying *copying, uint64_t number, struct buffer *message)
{
	struct part *part = calloc(1, sizeof(*part));

	if (!part) {
		fault(ERR_NOMEM, "a part of the copy");
		return;
	}
	part->number = number;
	part->message = *message;
	*message = BUFFER_INIT(0);
	if (inbox_put(&copying->parts, &part->node, NULL)) {
		buffer_fini(&part->message);
		free(part);
	}
}

void copying_stop(struct copying *copying)
{
	struct inbox_node *node;

	if (!copying)
		return;
	inbox_close(&copying->parts);
	if (copying->has_thread)
		pthread_join(copying->thread, NULL);
	node = inbox_take(&copying->parts);
	while (node) {
		struct part *part = container_of(node, struct part, node);

		node = node->next;
		buffer_fini(&part->message);
		free(part);
	}
	inbox_fini(&copying->parts);
	free(copying->path);
	free(copying);
}
