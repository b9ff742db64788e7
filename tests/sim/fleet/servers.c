/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/servers.h"

#include "shim/store/db/conn.h"
#include "shim/store/db/sql.h"
#include "sync/core/engine/gate/verdict.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/stamper.h"
#include "sync/core/ledger/stampers.h"
#include "sync/core/rules/gates.h"

#include <stdio.h>
#include <stdlib.h>

#define ROUNDS_MAX 1000 /* of messages without a pause */
#define HELD_MAX 64

struct parcel {
	size_t size;
	uint8_t data[];
};

static void must(enum err e, const char *what)
{
	if (e)
		world_fail("host", "%s: %s", what, err_name(e));
}

static void fifo_push(struct fifo *fifo, void *item)
{
	void **items = realloc(fifo->items, (fifo->count + 1) * sizeof(*items));

	if (!items || !item)
		abort();
	items[fifo->count++] = item;
	fifo->items = items;
}

static void *fifo_pop(struct fifo *fifo)
{
	if (fifo->first < fifo->count)
		return fifo->items[fifo->first++];
	fifo->first = fifo->count = 0;
	return NULL;
}

/* --- what engines and stores ask of their host ------------------------------------------------ */

static void host_send(void *context, struct engine_peer *peer, struct bytes message)
{
	struct parcel *parcel = malloc(sizeof(*parcel) + message.size);
	struct link_end *end = context;

	(void)peer;
	if (!parcel)
		abort();
	parcel->size = message.size;
	memcpy(parcel->data, message.data, message.size);
	fifo_push(&end->outbox, parcel);
}

static enum err host_submit(void *context, struct op *op)
{
	fifo_push(&((struct link_end *)context)->ops, op);
	return ERR_OK;
}

static int64_t host_now_ms(void *context)
{
	(void)context;
	return world.now_ms;
}

static uint64_t host_random(void *context)
{
	(void)context;
	return chance_next(&world.chance);
}

static void host_notice(void *context, const struct notice *notice)
{
	const struct link_end *end = context;

	if (notice->kind == NOTICE_MISMATCH)
		world_fail("host", "sync at %s reports damage to %.*s", end->site->name,
			   BYTES_ARGS(notice->key));
	if (notice->text && notice->kind != NOTICE_PEER_READY)
		world_trace("      sync at %s%s: %.*s %s", end->site->name,
			    end == &end->site->twin ? "'s twin" : "", BYTES_ARGS(notice->key),
			    notice->text);
}

static enum err host_write_watermark(void *context, struct bytes watermark)
{
	struct link_end *end = context;

	return sim_disk_write_file(end->server->disk, end->watermark, watermark) ? ERR_OK
										 : ERR_STORAGE;
}

static void on_commit(void *context, const struct store_commit *commit)
{
	for (size_t i = 0; context == &world.hub && i < commit->batch_count; i++)
		for (size_t j = 0; j < event_batch_count(commit->batches[i]); j++) {
			struct bytes key = event_batch_at(commit->batches[i], j)->kv.key;

			fifo_push(&world.changes, strndup((const char *)key.data, key.size));
		}
	store_commit_publish(commit);
}

static void on_done(struct op *op)
{
	(void)op;
}

static void run_op(struct server *server, struct op *op)
{
	op->on_done = on_done;
	must(store_submit(server->store, op), "store_submit");
	must(store_turn(server->store), "store_turn");
}

/* Returns whether the engines had anything to do. */
static bool run_engines(struct server *server)
{
	bool has_moved = server->announced != store_head(server->store), is_busy = has_moved;

	server->announced = store_head(server->store);
	for (size_t i = 0; i < server->end_count; i++) {
		struct link_end *end = server->ends[i];

		if (has_moved)
			engine_head_moved(end->engine);
		for (struct op *op; (op = fifo_pop(&end->ops)); is_busy = true) {
			run_op(server, op);
			engine_done(end->engine, op);
		}
		if (engine_is_dead(end->engine))
			world_fail("host", "an engine has stopped: %s",
				   engine_why_dead(end->engine));
	}
	return is_busy;
}

/* --- links ------------------------------------------------------------------------------------ */

static void close_end(struct link_end *end)
{
	engine_disconnected(end->engine, end->peer);
	end->peer = NULL;
	for (struct parcel *parcel; (parcel = fifo_pop(&end->outbox));)
		free(parcel);
}

static void set_connected(struct sim_site *site, bool is_connected)
{
	if (site->is_connected == is_connected)
		return;
	site->is_connected = is_connected;
	if (is_connected) {
		must(engine_connected(site->edge.engine, &site->edge.peer), "engine_connected");
		must(engine_connected(site->twin.engine, &site->twin.peer), "engine_connected");
	} else {
		close_end(&site->edge);
		close_end(&site->twin);
	}
}

static bool deliver(struct link_end *from, struct link_end *to)
{
	struct parcel *parcel = fifo_pop(&from->outbox);

	if (!parcel)
		return false;
	engine_receive(to->engine, to->peer, bytes_of(parcel->data, parcel->size));
	free(parcel);
	return true;
}

void servers_sync(void)
{
	bool is_busy = true;

	EACH_SITE (site)
		set_connected(site, !site->is_cut);
	for (int round = 0; is_busy; round++) {
		if (round == ROUNDS_MAX)
			world_fail("host", "the engines do not stop sending");
		is_busy = run_engines(&world.hub);
		EACH_SITE (site) {
			is_busy |= run_engines(&site->server);
			if (site->is_stalled)
				continue;
			is_busy |= deliver(&site->edge, &site->twin);
			is_busy |= deliver(&site->twin, &site->edge);
		}
	}
}

void servers_tick(void)
{
	EACH_SITE (site) {
		engine_tick(site->edge.engine);
		engine_tick(site->twin.engine);
	}
}

/* --- starting, stopping and restoring --------------------------------------------------------- */

static struct engine_config config_of(struct link_end *end)
{
	bool is_twin = end->server == &world.hub;
	struct engine_config config = {
		.ledger = {.context = end,
			   .wall_ms = host_now_ms,
			   .watermark_write = host_write_watermark,
			   .disk = bytes_of(&end->server->disk_id, sizeof(end->server->disk_id)),
			   .rules = world.rules,
			   .gates = is_twin ? rules_gates(world.rules, BYTES_LITERAL(""))
					    : end->site->gates,
			   .twin = bytes_of_string(end->site->name),
			   .is_hub = is_twin,
			   .space = bytes_of(end->prefix,
					     strlen(end->prefix) - strlen("/registry/")),
			   .records = bytes_of_string(end->records)},
		.host = {.context = end,
			 .send = host_send,
			 .submit = host_submit,
			 .now_ms = host_now_ms,
			 .random = host_random,
			 .notice = host_notice},
		.cluster = {{7, (uint8_t)end->site->index}},
		.stampers = end->server->stampers,
	};

	sim_disk_read_file(end->server->disk, end->watermark, &config.watermark);
	return config;
}

static void start(struct server *server)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	struct store_config config = {.data_dir = sim_disk_path(server->disk),
				      .quota_bytes = -1,
				      .clock = &world.clock,
				      .listener = {.on_commit = on_commit, .context = server}};

	server->disk_id = sim_disk_identity(server->disk);
	if (server == &world.hub)
		must(stampers_new(&server->stampers), "stampers_new");
	for (size_t i = 0; i < server->end_count; i++) {
		struct engine_config engine = config_of(server->ends[i]);

		must(stamper_new(&engine.ledger, &server->ends[i]->stamper), "stamper_new");
	}
	config.stamp = server->stampers ? stampers_hook(server->stampers)
					: stamper_hook(server->ends[0]->stamper);
	must(store_open(&config, &server->store, problem), problem);
	must(store_reader_new(server->store, &server->reader), "store_reader_new");
	for (size_t i = 0; i < server->end_count; i++) {
		struct link_end *end = server->ends[i];
		struct engine_config engine = config_of(end);

		must(engine_open(&engine, server->store, end->stamper, &end->engine),
		     "engine_open");
	}
	for (size_t i = 0; i < server->end_count; i++)
		must(engine_start(server->ends[i]->engine), "engine_start");
	while (run_engines(server))
		;
}

static void stop(struct server *server)
{
	for (size_t i = 0; i < server->end_count; i++) {
		struct link_end *end = server->ends[i];

		set_connected(end->site, false);
		engine_close(end->engine);
		end->ops.first = end->ops.count = 0;
	}
	store_reader_free(server->reader);
	store_close(server->store);
	stampers_free(server->stampers);
	for (size_t i = 0; i < server->end_count; i++)
		stamper_free(server->ends[i]->stamper);
}

static void add_end(struct server *server, struct sim_site *site, struct link_end *end)
{
	*end = (struct link_end){.server = server, .site = site, .prefix = "/registry/"};
	snprintf(end->watermark, sizeof(end->watermark), "watermark-%s", site->name);
	if (server == &world.hub) {
		snprintf(end->prefix, sizeof(end->prefix), FLEET_TWINS "%s/registry/", site->name);
		snprintf(end->records, sizeof(end->records), "%s/", site->name);
	}
	server->ends[server->end_count++] = end;
}

void servers_start(void)
{
	sim_disk_begin(world.plan->seed);
	EACH_SITE (site) {
		add_end(&site->server, site, &site->edge);
		add_end(&world.hub, site, &site->twin);
		site->server.disk = sim_disk_new(chance_next(&world.chance));
		start(&site->server);
	}
	world.hub.disk = sim_disk_new(chance_next(&world.chance));
	start(&world.hub);
}

void server_restart(struct server *server)
{
	stop(server);
	start(server);
}

void server_back_up(struct server *server)
{
	if (server->backup)
		sim_disk_free(server->backup);
	server->backup = sim_disk_copy(server->disk, chance_next(&world.chance));
	server->backup_head = store_head(server->store);
}

/* Records what `kedge snapshot restore --policy rollback` records. */
static void mark_rollback(struct server *server, int64_t head)
{
	struct conn conn = {0};
	char path[256];

	snprintf(path, sizeof(path), "%s/" STORE_DB_NAME, sim_disk_path(server->disk));
	must(conn_open(&conn, path, CONN_WRITE, false), "conn_open");
	must(conn_setting_set(&conn, SETTING_RESTORED, head), "conn_setting_set");
	must(conn_setting_set(&conn, SETTING_ROLLBACK, 1), "conn_setting_set");
	conn_close(&conn);
}

void server_restore(struct server *server, bool rolls_back)
{
	int64_t head = store_head(server->store);

	stop(server);
	sim_disk_restore(server->disk, server->backup, true);
	if (rolls_back)
		mark_rollback(server, server->backup_head);
	start(server);
	/* A restore never reuses revisions. */
	if (store_head(server->store) <= head)
		run_op(server, &(struct op){.kind = OP_JUMP, .in.jump.revision = head + 1});
}

/* --- clients ---------------------------------------------------------------------------------- */

struct kv server_get(struct workspace *work, const struct server *server, const char *prefix,
		     const char *key)
{
	const struct range_op range = {
		.key = WORKSPACE_JOIN(work, bytes_of_string(prefix), bytes_of_string(key))};
	struct range_result result;

	must(store_range(server->reader, &range, &work->arena, &result), "store_range");
	return result.kv_count ? result.kvs[0] : (struct kv){.key = range.key};
}

int64_t server_commit(struct server *server, const struct etcd_txn *txn)
{
	struct workspace work;
	struct op op = {.kind = OP_TXN, .arena = &work.arena};
	struct txn_op *in = &op.in.txn;

	workspace_init(&work);
	in->compares = workspace_array(&work, txn->condition_count, sizeof(*in->compares));
	in->success =
		workspace_array(&work, txn->put_count + txn->delete_count, sizeof(*in->success));
	for (size_t i = 0; i < txn->condition_count; i++)
		in->compares[in->compare_count++] = (struct compare){
			.target = txn->conditions[i].has_value ? COMPARE_VALUE : COMPARE_MOD,
			.key = txn->conditions[i].key,
			.value = txn->conditions[i].value,
			.number = txn->conditions[i].mod_revision};
	for (size_t i = 0; i < txn->put_count; i++)
		in->success[in->success_count++] =
			(struct request){REQUEST_PUT, .as.put = {.key = txn->puts[i].key,
								 .value = txn->puts[i].value}};
	for (size_t i = 0; i < txn->delete_count; i++)
		in->success[in->success_count++] =
			(struct request){REQUEST_DELETE, .as.delete_range.key = txn->deletes[i]};
	run_op(server, &op);
	must(op.err, "a transaction");
	workspace_fini(&work);
	return op.out.txn.succeeded ? op.out.txn.revision : 0;
}

void server_put(struct server *server, struct bytes key, struct bytes value)
{
	const struct kv kv = {.key = key, .value = value};

	server_commit(server, &(struct etcd_txn){.puts = &kv,
						 .put_count = value.size > 0,
						 .deletes = &key,
						 .delete_count = !value.size});
}

json_t *server_json(const struct server *server, const char *prefix, const char *name)
{
	struct workspace work;
	json_t *json;

	workspace_init(&work);
	json = stored_json_parse(server_get(&work, server, prefix, name).value);
	workspace_fini(&work);
	return json;
}

void server_put_json(struct server *server, const char *prefix, const char *name, json_t *json)
{
	struct workspace work;

	workspace_init(&work);
	server_put(server, workspace_format(&work, "%s%s", prefix, name),
		   json ? stored_json_print(&work, json) : BYTES_LITERAL(""));
	workspace_fini(&work);
	json_decref(json);
}

struct sim_object end_object(const struct link_end *end, int index)
{
	struct sim_object object;
	struct workspace work;

	workspace_init(&work);
	object = object_decode(
		index, server_get(&work, end->server, end->prefix, catalog[index].key).value);
	workspace_fini(&work);
	return object;
}

struct receipt end_receipt(const struct link_end *end, int placement)
{
	struct workspace work;
	struct receipt receipt;
	struct bytes key;

	workspace_init(&work);
	key = workspace_format(&work, RECEIPT_KEYS "%s", placement_names[placement]);
	if (!receipt_read(&work,
			  server_get(&work, end->server, end->prefix, (const char *)key.data).value,
			  &receipt))
		world_fail("F4", "%s%s is not readable", end->prefix, (const char *)key.data);
	workspace_fini(&work);
	return receipt;
}

/* --- conflicts and held changes --------------------------------------------------------------- */

static bool contains(struct bytes bytes, const char *text)
{
	return bytes.size && memmem(bytes.data, bytes.size, text, strlen(text));
}

static bool search_record(void *context, struct bytes name, struct bytes value)
{
	const char **text = context;

	(void)name;
	if (contains(value, *text))
		*text = NULL;
	return *text != NULL;
}

bool server_has_conflict_with(const struct link_end *end, int index, const char *text)
{
	struct space_reader reader = engine_reader(end->engine, end->server->reader);
	struct workspace work;
	struct apply_row row;

	workspace_init(&work);
	must(store_key_at(end->server->reader,
			  workspace_format(&work, "%s%s", end->prefix, catalog[index].key),
			  store_head(end->server->store), &work.arena, &row),
	     "store_key_at");
	if (row.found && contains(row.meta, text))
		text = NULL;
	else
		must(engine_records(&reader, RECORD_JOURNAL, BYTES_LITERAL(""), search_record,
				    &text),
		     "engine_records");
	workspace_fini(&work);
	return !text;
}

int64_t site_held_changes(const struct sim_site *site)
{
	struct conflict_counts counts;

	must(engine_conflicts(site->edge.engine, &counts), "engine_conflicts");
	return counts.held;
}

struct held_keys {
	struct workspace work;
	struct bytes keys[HELD_MAX];
	size_t count;
};

static bool take_held_key(void *context, struct bytes name, struct bytes value)
{
	struct held_keys *held = context;

	(void)value;
	held->keys[held->count++] = WORKSPACE_JOIN(&held->work, name);
	return held->count < HELD_MAX;
}

/* The caller finishes the workspace. */
static void read_held_keys(const struct sim_site *site, struct held_keys *held)
{
	struct space_reader reader = engine_reader(site->edge.engine, site->server.reader);

	held->count = 0;
	workspace_init(&held->work);
	must(engine_records(&reader, RECORD_HELD, BYTES_LITERAL(""), take_held_key, held),
	     "engine_records");
}

void site_find_held_objects(const struct sim_site *site, bool ret_is_held[OBJECTS])
{
	struct held_keys held;

	memset(ret_is_held, 0, OBJECTS * sizeof(*ret_is_held));
	read_held_keys(site, &held);
	for (size_t i = 0; i < held.count; i++)
		if (slice_skip(&held.keys[i], "/registry/") && object_index(held.keys[i]) >= 0)
			ret_is_held[object_index(held.keys[i])] = true;
	workspace_fini(&held.work);
}

/* An object that may have moved counts for the Placement that has it in the twin. */
static bool may_concern(const struct sim_site *site, struct bytes key, int placement)
{
	const char *text = (const char *)key.data;
	struct sim_object object;

	slice_skip(&key, "/registry/");
	if (object_index(key) < 0 || !catalog[object_index(key)].is_movable)
		return strstr(text, placement_names[placement]) != NULL;
	object = end_object(&site->twin, object_index(key));
	if (!object.exists)
		object = end_object(&site->edge, object_index(key));
	return object.is_moved == (placement != catalog[object_index(key)].placement);
}

bool site_holds_for(const struct sim_site *site, int placement)
{
	struct held_keys held;
	bool holds = false;

	if (!site_held_changes(site))
		return false;
	read_held_keys(site, &held);
	for (size_t i = 0; i < held.count; i++)
		holds |= may_concern(site, held.keys[i], placement);
	workspace_fini(&held.work);
	return holds;
}

static void on_verdict(void *context, enum err e, const enum err *results)
{
	(void)context;
	(void)results;
	must(e, "an approval at a site");
}

void site_approve_held_changes(struct sim_site *site)
{
	struct held_keys held;

	read_held_keys(site, &held);
	if (held.count) {
		world_trace("  %s approves %zu held changes", site->name, held.count);
		count_path(PATH_HELD);
		must(engine_give_verdict(site->edge.engine, VERDICT_APPROVE, held.keys, held.count,
					 on_verdict, NULL),
		     "engine_give_verdict");
	}
	workspace_fini(&held.work);
	while (run_engines(&site->server))
		;
}
