/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/trace.h"

#include "shim/base/plain.h"
#include "shim/base/plural.h"
#include "sync/daemon/internal.h"
#include "sync/daemon/others.h"
#include "sync/ledger/row_meta.h"
#include "sync/merge/meta.h"
#include "sync/message/tell.h"
#include "sync/slice.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define LINE_BYTES 2048
#define LOOK_MS 100
#define DOTS_MAX 16 /* told of a key */
#define ROWS_BYTES (4 * MIB)
#define KEY_ARENA_BYTES (64 * MIB) /* a key's state, as everywhere where one is read */

struct trace {
	struct sync_daemon *daemon;
	trace_line_fn *fn;
	void *context;
	struct store_reader *reader;
	struct loop_timer timer;
	int64_t told_to; /* rows up to this revision are */
};

struct told_row {
	struct log_row row; /* its key is in the arena, the rest of its bytes are not there */
	bool is_claimed;
};

struct rows {
	struct arena arena;
	struct told_row list[TRACE_ROWS_MAX];
	size_t count;
	size_t left_out;
};

/* --- lines ------------------------------------------------------------------------------------ */

__attribute__((format(printf, 2, 3))) static void tell(const struct trace *trace,
						       const char *format, ...)
{
	int64_t wall_ms = daemon_wall_ms();
	time_t wall_s = (time_t)(wall_ms / 1000);
	char line[LINE_BYTES];
	struct tm date;
	va_list arguments;
	size_t size;

	gmtime_r(&wall_s, &date);
	size = strftime(line, sizeof(line), "%H:%M:%S", &date);
	size += (size_t)snprintf(line + size, sizeof(line) - size, ".%03d ", (int)(wall_ms % 1000));
	va_start(arguments, format);
	vsnprintf(line + size, sizeof(line) - size - 1, format, arguments);
	va_end(arguments);
	size = strlen(line);
	line[size] = '\n';
	trace->fn(trace->context, bytes_of(line, size + 1));
}

static const char *own_name(const struct trace *trace)
{
	return trace->daemon->is_hub ? "hub" : trace->daemon->identity.name;
}

/* Of a site by its number; one that is not linked now has only that. */
static const char *name_of(const struct trace *trace, const struct site *number, char room[16])
{
	list_for_each (node, &trace->daemon->sites) {
		const struct daemon_site *site = container_of(node, struct daemon_site, node);
		struct actor self = engine_self(site->site->engine);

		if (!memcmp(&self.site, number, sizeof(*number)))
			return own_name(trace);
		list_for_each (at, &site->site->conns) {
			const struct sync_conn *conn = container_of(at, struct sync_conn, node);
			struct peer_status status;

			engine_peer_status(conn->peer, &status);
			if (!memcmp(&status.actor.site, number, sizeof(*number)))
				return link_peer(conn->link)->name;
		}
	}
	return slice_hex(number->bytes, 4, room);
}

/* --- messages --------------------------------------------------------------------------------- */

static void on_message(void *context, const struct link *link, bool is_sent, struct bytes bytes)
{
	const struct trace *trace = context;
	const char *peer = link_peer(link)->name;
	char text[TELL_BYTES] = "a malformed message";
	struct message message;
	struct arena arena;

	arena_init(&arena, MESSAGE_ARENA_BYTES_MAX);
	if (!message_decode(bytes, &arena, &message)) {
		tell_message(&message, bytes.size, text);
		message_fini(&message);
	}
	arena_fini(&arena);
	if (is_sent)
		tell(trace, "%s sent %s, to %s", own_name(trace), text, peer);
	else
		tell(trace, "%s sent %s", peer, text);
}

/* --- rows ------------------------------------------------------------------------------------- */

static enum err take_row(void *context, const struct log_row *row)
{
	struct rows *rows = context;
	struct told_row *told = &rows->list[rows->count];
	struct row_meta meta;

	if (rows->count == TRACE_ROWS_MAX) { /* one revision may have more */
		rows->left_out++;
		return ERR_OK;
	}
	told->row = *row;
	told->is_claimed = !row_meta_decode(row->meta, &rows->arena, &meta) && meta.claim_count > 0;
	if (!arena_copy(&rows->arena, row->key, &told->row.key))
		return ERR_NOMEM;
	rows->count++;
	return ERR_OK;
}

static void put_dot(const struct trace *trace, const struct dot *dot, char *text, size_t size)
{
	char room[16], name[LINK_NAME_BYTES_MAX + 32];
	size_t used = strlen(text);

	snprintf(name, sizeof(name), " %s:%lld", name_of(trace, &dot->actor.site, room),
		 (long long)dot->revision);
	if (!strstr(text, name) && used + strlen(name) < size)
		memcpy(text + used, name, strlen(name) + 1);
}

/* Whose writes live in the key since that row: " hub:8 berlin:5". */
static void find_holders(const struct trace *trace, struct store_reader *reader,
			 const struct log_row *row, char *text, size_t size)
{
	struct row_meta meta;
	struct apply_row now;
	struct state state = {0};
	struct shown shown;
	struct arena arena;

	text[0] = 0;
	arena_init(&arena, KEY_ARENA_BYTES);
	if (!store_key_at(reader, row->key, row->revision, &arena, &now) && now.found &&
	    now.meta.size && !row_meta_decode(now.meta, &arena, &meta)) {
		shown = (struct shown){.present = now.live, .value = now.kv.value};
		if (meta_decode(meta.state, &shown, NULL, &arena, &state))
			state.count = 0;
	}
	for (size_t i = 0; i < state.count; i++)
		for (size_t j = 0; j < state.births[i].count; j++)
			for (size_t k = 0; k < state.births[i].cells[j].count; k++)
				put_dot(trace, &state.births[i].cells[j].siblings[k].dot, text,
					size);
	arena_fini(&arena);
}

static void tell_rows(const struct trace *trace, struct store_reader *reader,
		      const struct rows *rows)
{
	char how[TELL_BYTES], holders[DOTS_MAX * 48];

	for (size_t i = 0; i < rows->count; i++) {
		const struct log_row *row = &rows->list[i].row;

		tell_row(row, rows->list[i].is_claimed, how);
		find_holders(trace, reader, row, holders, sizeof(holders));
		tell(trace, "%s:%lld %.*s %s, versions:%s", own_name(trace),
		     (long long)row->revision, (int)row->key.size, (const char *)row->key.data, how,
		     holders[0] ? holders : " none");
	}
	if (rows->left_out)
		tell(trace, "... and %s", COUNTED(rows->left_out, "more key"));
}

/* told_to: rows of the store up to it are. */
static void look(const struct trace *trace, struct store *store, struct store_reader *reader,
		 int64_t *told_to)
{
	struct log_op op = {.from = *told_to,
			    .to = INT64_MAX,
			    .rows_max = TRACE_ROWS_MAX,
			    .bytes_max = ROWS_BYTES,
			    .no_values = true};
	struct rows *rows = calloc(1, sizeof(*rows));

	if (!rows)
		return;
	arena_init(&rows->arena, ROWS_BYTES * 4);
	if (store_log(reader, &op, take_row, rows, told_to)) {
		*told_to = store_settled(store);
		tell(trace, "cannot read the changes up to revision %lld; skipping them",
		     (long long)*told_to);
	}
	tell_rows(trace, reader, rows);
	arena_fini(&rows->arena);
	free(rows);
}

/* A site with a store of its own may leave, so none of its readers stays. */
static void look_at_site(const struct trace *trace, struct daemon_site *site)
{
	struct store *store = site->site->store;
	int64_t settled = store_settled(store);
	struct store_reader *reader;

	if (!site->traced) /* it came while somebody looks on */
		site->traced = settled;
	if (site->traced == settled || store_reader_new(store, &reader))
		return;
	look(trace, store, reader, &site->traced);
	store_reader_free(reader);
}

static void on_timer(struct loop_timer *timer)
{
	struct trace *trace = container_of(timer, struct trace, timer);
	struct store *store = trace->daemon->store;

	if (store_settled(store) != trace->told_to)
		look(trace, store, trace->reader, &trace->told_to);
	list_for_each (node, &trace->daemon->sites) {
		struct daemon_site *site = container_of(node, struct daemon_site, node);

		if (site->is_hosted)
			look_at_site(trace, site);
	}
}

/* --- life ------------------------------------------------------------------------------------- */

enum err trace_start(struct sync_daemon *daemon, trace_line_fn *fn, void *context,
		     struct trace **ret_trace, char problem[SYNC_PROBLEM_BYTES])
{
	struct trace *trace = calloc(1, sizeof(*trace));

	if (!trace || store_reader_new(daemon->store, &trace->reader)) {
		free(trace);
		return daemon_say(
			problem,
			"cannot start the trace: out of memory, or the database is unreadable");
	}
	*trace = (struct trace){.daemon = daemon,
				.fn = fn,
				.context = context,
				.reader = trace->reader,
				.timer = {.fn = on_timer},
				.told_to = store_settled(daemon->store)};
	if (!links_watch(daemon->links, on_message, trace)) {
		store_reader_free(trace->reader);
		free(trace);
		return daemon_say(problem, "cannot start the trace: another `kedge trace` is "
					   "running. Stop that one first");
	}
	list_for_each (node, &daemon->sites) /* of who looked on before */
		container_of(node, struct daemon_site, node)->traced = 0;
	if (daemon->keeper)
		tell(trace,
		     "this trace covers only the sites that this hub serves, and now omits %zu."
		     " `kedge status` names the hub of each site",
		     others_count(daemon));
	on_timer(&trace->timer);
	loop_timer_start(daemon->loop, &trace->timer, LOOK_MS, LOOK_MS);
	*ret_trace = trace;
	return ERR_OK;
}

void trace_stop(struct trace *trace)
{
	links_watch(trace->daemon->links, NULL, NULL);
	loop_timer_stop(&trace->timer);
	store_reader_free(trace->reader);
	free(trace);
}
