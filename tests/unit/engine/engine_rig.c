/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/engine/engine_rig.h"

#include "sync/core/engine/internal.h"
#include "tests/unit/sync/random.h"
#include "sync/core/engine/apply/merge_job.h"
#include "sync/core/engine/resync/asking.h"

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define SETTLE_ROUNDS_MAX 2000

/* --- the host --------------------------------------------------------------------------------- */

static struct rig_link *link_of(struct rig_site *site, const struct engine_peer *peer)
{
	struct engine_rig *rig = site->rig;

	for (size_t i = 0; i < rig->link_count; i++)
		if (rig->links[i].from == site && rig->links[i].peer == peer && rig->links[i].up)
			return &rig->links[i];
	return NULL;
}

static void host_send(void *context, struct engine_peer *peer, struct bytes bytes)
{
	struct rig_site *site = context;
	struct rig_link *link = link_of(site, peer);
	struct rig_message *message = malloc(sizeof(*message) + bytes.size);

	assert_non_null(link);
	assert_non_null(message);
	message->next = NULL;
	message->size = bytes.size;
	memcpy(message->bytes, bytes.data, bytes.size);
	*link->last = message;
	link->last = &message->next;
	site->rig->bytes += bytes.size;
	site->rig->messages++;
}

static struct engine_rig *current; /* whose store turns */

static void op_done(struct op *op)
{
	for (size_t i = 0; i < current->site_count; i++)
		if (current->sites[i].op == op)
			current->sites[i].is_op_done = true;
}

static enum err host_submit(void *context, struct op *op)
{
	struct rig_site *site = context;

	assert_null(site->op);
	if (site->completes_nothing && op->kind == OP_TXN)
		return ERR_NO_SPACE;
	if (site->refused) {
		site->refused--;
		return site->refusal ? site->refusal : ERR_NO_SPACE;
	}
	site->op = op;
	op->on_done = op_done;
	return store_submit(site->store, op);
}

/* The stamper asks for each row that it stamps. */
static int64_t host_wall(void *context)
{
	struct rig_site *site = context;

	if (site->beside) {
		void (*beside)(struct rig_site * site) = site->beside;

		site->beside = NULL; /* it asks for the time, too */
		beside(site);
		site->beside = beside;
	}
	return 1700000000000 + site->rig->ahead_ms + site->rig->now_ms;
}

static int64_t host_now(void *context)
{
	struct rig_site *site = context;

	return site->rig->now_ms;
}

static uint64_t host_random(void *context)
{
	(void)context;
	return random_next();
}

static enum err host_watermark(void *context, struct bytes watermark)
{
	struct rig_site *site = context;

	memcpy(site->watermark, watermark.data, watermark.size);
	site->watermark_bytes = watermark.size;
	return ERR_OK;
}

static void host_notice(void *context, const struct notice *notice)
{
	struct rig_site *site = context;

	if (notice->kind == NOTICE_MISMATCH && !site->rig->is_damaged)
		fail_msg("site %zu, %.*s: %s", site->number, (int)notice->key.size,
			 (const char *)notice->key.data, notice->text);
	site->notices[notice->kind]++;
	if (site->breaks_off && notice->kind == NOTICE_INCARNATION &&
	    !strcmp(notice->text, "begun")) {
		site->breaks_off = false;
		site->refused++;
	}
	if (getenv("RIG_VERBOSE"))
		printf("site %zu: notice %d %s\n", site->number, (int)notice->kind, notice->text);
}

/* --- sites ------------------------------------------------------------------------------------ */

static struct rig_site *finished(struct engine_rig *rig, const struct store *store)
{
	for (size_t i = 0; i < rig->site_count; i++)
		if (rig->sites[i].is_op_done && rig->sites[i].store == store)
			return &rig->sites[i];
	return NULL;
}

static void turn(struct rig_site *site)
{
	struct rig_site *other;

	current = site->rig;
	store_turn(site->store);
	while ((other = finished(site->rig, site->store)) != NULL) {
		struct op *op = other->op;

		other->op = NULL;
		other->is_op_done = false;
		engine_done(other->engine, op);
		store_turn(site->store);
	}
}

static enum err before_commit(void *context, const struct store_group *group)
{
	struct engine_rig *rig = context;

	(void)group;
	for (size_t i = 0; i < rig->site_count; i++) {
		struct rig_site *site = &rig->sites[i];

		if (site->op && !site->is_op_done && site->takes_back && !--site->takes_back)
			return ERR_NO_SPACE;
	}
	return ERR_OK;
}

static void open_store(struct rig_site *site)
{
	struct store_config config = {
		.data_dir = site->dir,
		.no_fsync = !site->is_synced,
		.quota_bytes = site->quota_bytes,
		.clock = &clock_system,
		.consent = {.before_commit = before_commit, .context = site->rig},
	};
	char problem[STORE_PROBLEM_BYTES];

	if (site->light) {
		config.light = site->light;
		config.consent = (struct store_consent){0};
	}
	config.stamp = stamper_hook(site->stamper);
	config.stamp = divergence_log_hook(&site->fork, &config.stamp);
	if (store_open(&config, &site->store, problem))
		fail_msg("%s", problem);
	assert_int_equal(store_reader_new(site->store, &site->reader), ERR_OK);
}

void rig_open_engine(struct rig_site *site)
{
	site->config.watermark = bytes_of(site->watermark, site->watermark_bytes);
	assert_int_equal(stamper_new(&site->config.ledger, &site->stamper), ERR_OK);
	if (site->hub) {
		site->store = site->hub->store;
		site->reader = site->hub->reader;
	} else {
		open_store(site);
	}
	assert_int_equal(engine_open(&site->config, site->store, site->stamper, &site->engine),
			 ERR_OK);
}

void rig_start_engine(struct rig_site *site)
{
	assert_int_equal(engine_start(site->engine), ERR_OK);
	turn(site);
	assert_true(engine_is_ready(site->engine));
	site->is_enrolled = site->hub != NULL;
}

void rig_start(struct rig_site *site)
{
	rig_open_engine(site);
	rig_start_engine(site);
}

static int remove_one(const char *path, const struct stat *stat, int type, struct FTW *ftw)
{
	(void)stat;
	(void)type;
	(void)ftw;
	return remove(path);
}

static void forget(struct rig_site *site)
{
	site->engine = NULL;
	site->store = NULL;
	site->reader = NULL;
	site->stamper = NULL;
}

/* One site of a hub that runs on. */
static void leave_hub(struct rig_site *site)
{
	engine_stop(site->engine);
	turn(site);
	assert_true(engine_is_stopped(site->engine));
	engine_close(site->engine);
	stamper_free(site->stamper);
	forget(site);
	site->is_enrolled = false;
}

void rig_stop(struct rig_site *site)
{
	if (site->hub) {
		leave_hub(site);
		return;
	}
	turn(site); /* what the engine asked of the store is done first, as in the daemon */
	engine_close(site->engine);
	store_reader_free(site->reader);
	store_stop(site->store);
	store_close(site->store);
	stamper_free(site->stamper);
	forget(site);
}

/* --- the hub ---------------------------------------------------------------------------------- */

void rig_hub_start(struct engine_rig *rig)
{
	struct rig_hub *hub = &rig->hub;
	struct store_config config = {
		.data_dir = hub->dir, .no_fsync = true, .clock = &clock_system};
	char problem[STORE_PROBLEM_BYTES];

	assert_int_equal(stampers_new(&hub->stampers), ERR_OK);
	config.stamp = stampers_hook(hub->stampers);
	config.consent = (struct store_consent){.before_commit = before_commit, .context = rig};
	if (store_open(&config, &hub->store, problem))
		fail_msg("%s", problem);
	assert_int_equal(store_reader_new(hub->store, &hub->reader), ERR_OK);
	for (size_t i = 0; i < rig->site_count; i++) {
		rig->sites[i].config.stampers = rig->sites[i].hub ? hub->stampers : NULL;
		if (rig->sites[i].is_enrolled)
			rig_open_engine(&rig->sites[i]);
	}
	for (size_t i = 0; i < rig->site_count; i++)
		if (rig->sites[i].is_enrolled)
			rig_start_engine(&rig->sites[i]);
}

void rig_hub_stop(struct engine_rig *rig)
{
	struct rig_hub *hub = &rig->hub;

	for (size_t i = 0; i < rig->site_count; i++)
		if (rig->sites[i].is_enrolled)
			engine_close(rig->sites[i].engine);
	store_reader_free(hub->reader);
	store_stop(hub->store);
	store_close(hub->store);
	stampers_free(hub->stampers);
	for (size_t i = 0; i < rig->site_count; i++)
		if (rig->sites[i].is_enrolled) {
			stamper_free(rig->sites[i].stamper);
			forget(&rig->sites[i]);
		}
}

/* --- all of it -------------------------------------------------------------------------------- */

static void init_site(struct engine_rig *rig, size_t number, bool is_hub)
{
	struct rig_site *site = &rig->sites[number];

	*site = (struct rig_site){.rig = rig, .number = number};
	snprintf(site->disk, sizeof(site->disk), "disk %zu", number);
	site->config = (struct engine_config){
		.ledger = {.context = site,
			   .wall_ms = host_wall,
			   .watermark_write = host_watermark,
			   .disk = bytes_of_string(site->disk),
			   .rules = rig->rules,
			   .twin = BYTES_LITERAL("s0"),
			   .is_hub = is_hub},
		.host = {.context = site,
			 .send = host_send,
			 .submit = host_submit,
			 .now_ms = host_now,
			 .random = host_random,
			 .notice = host_notice},
	};
}

static void make_dir(char dir[256], const char *folder)
{
	snprintf(dir, 256, "%s/kedge-engine.XXXXXX", folder ? folder : "/dev/shm");
	assert_non_null(mkdtemp(dir));
}

void rig_new_dir(struct rig_site *site)
{
	make_dir(site->dir, NULL);
}

void rig_remove_folder(const char *folder)
{
	nftw(folder, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

void rig_copy_folder(const char *from, const char *to)
{
	char *command;

	rig_remove_folder(to);
	assert_true(asprintf(&command, "cp -r %s %s", from, to) > 0);
	assert_int_equal(system(command), 0);
	free(command);
}

void rig_new(struct engine_rig *rig, size_t sites, bool has_hub)
{
	rig_new_in(rig, sites, has_hub, NULL);
}

void rig_new_in(struct engine_rig *rig, size_t sites, bool has_hub, const char *folder)
{
	*rig = (struct engine_rig){.site_count = sites};
	assert_int_equal(rules_builtin(&rig->rules), ERR_OK);
	for (size_t i = 0; i < sites; i++) {
		init_site(rig, i, has_hub && i == 0);
		rig->sites[i].is_synced = folder != NULL;
		make_dir(rig->sites[i].dir, folder);
		rig_start(&rig->sites[i]);
	}
}

void rig_new_twin(struct engine_rig *rig, size_t sites, size_t started)
{
	*rig = (struct engine_rig){.site_count = 2 * sites};
	assert_true(2 * sites <= RIG_SITES_MAX);
	assert_int_equal(rules_builtin(&rig->rules), ERR_OK);
	make_dir(rig->hub.dir, NULL);
	for (size_t i = 0; i < 2 * sites; i++)
		init_site(rig, i, i >= sites);
	for (size_t i = sites; i < 2 * sites; i++) {
		struct rig_site *site = &rig->sites[i];

		site->hub = &rig->hub;
		site->is_enrolled = i < sites + started;
		snprintf(site->space, sizeof(site->space), "/sites/s%zu", i - sites);
		snprintf(site->records, sizeof(site->records), "s%zu/", i - sites);
		site->config.ledger.space = bytes_of_string(site->space);
		site->config.ledger.records = bytes_of_string(site->records);
	}
	rig_hub_start(rig);
	for (size_t i = 0; i < started; i++) {
		rig_new_dir(&rig->sites[i]);
		rig_start(&rig->sites[i]);
	}
}

void rig_free(struct engine_rig *rig)
{
	for (size_t i = 0; i < rig->link_count; i++)
		if (rig->links[i].up)
			rig_disconnect(rig, rig->links[i].from->number, rig->links[i].to->number);
	if (rig->hub.store)
		rig_hub_stop(rig);
	for (size_t i = 0; i < rig->site_count; i++) {
		if (rig->sites[i].engine)
			rig_stop(&rig->sites[i]);
		if (rig->sites[i].dir[0])
			rig_remove_folder(rig->sites[i].dir);
	}
	if (rig->hub.dir[0])
		rig_remove_folder(rig->hub.dir);
	rules_free(rig->rules);
}

/* --- links ------------------------------------------------------------------------------------ */

void rig_connect(struct engine_rig *rig, size_t a, size_t b)
{
	struct rig_link *there = &rig->links[rig->link_count++];
	struct rig_link *back = &rig->links[rig->link_count++];

	assert_true(rig->link_count <= RIG_LINKS_MAX);
	*there = (struct rig_link){.from = &rig->sites[a], .to = &rig->sites[b], .back = back};
	*back = (struct rig_link){.from = &rig->sites[b], .to = &rig->sites[a], .back = there};
	there->last = &there->first;
	back->last = &back->first;
	there->up = back->up = true;
	/* The peer is not known yet when the engine introduces itself. */
	assert_int_equal(engine_connected(there->from->engine, &there->peer), ERR_OK);
	assert_int_equal(engine_connected(back->from->engine, &back->peer), ERR_OK);
	engine_tick(there->from->engine);
	engine_tick(back->from->engine);
}

static void drop_messages(struct rig_link *link)
{
	while (link->first) {
		struct rig_message *message = link->first;

		link->first = message->next;
		free(message);
	}
	link->last = &link->first;
}

static void hang_up(struct rig_link *link)
{
	drop_messages(link);
	if (link->up)
		engine_disconnected(link->from->engine, link->peer);
	link->up = false;
}

static struct rig_link *find_link(struct engine_rig *rig, size_t a, size_t b)
{
	for (size_t i = 0; i < rig->link_count; i++)
		if (rig->links[i].up && rig->links[i].from == &rig->sites[a] &&
		    rig->links[i].to == &rig->sites[b])
			return &rig->links[i];
	return NULL;
}

void rig_disconnect(struct engine_rig *rig, size_t a, size_t b)
{
	struct rig_link *link = find_link(rig, a, b);

	if (!link)
		return;
	hang_up(link);
	hang_up(link->back);
}

void rig_vanish(struct engine_rig *rig, size_t a, size_t b)
{
	struct rig_link *link = find_link(rig, a, b);

	assert_non_null(link);
	hang_up(link);
}

void rig_deliver(struct rig_link *link, struct bytes message)
{
	engine_receive(link->to->engine, link->back->peer, message);
	if (!link->to->rig->is_slow)
		turn(link->to);
}

static bool deliver(struct rig_link *link)
{
	struct engine_rig *rig = link->from->rig;
	struct rig_message *message = link->first;
	bool is_lost = false;

	if (!message)
		return false;
	link->first = message->next;
	if (!link->first)
		link->last = &link->first;
	if (rig->spy)
		is_lost = rig->spy(link, bytes_of(message->bytes, message->size));
	if (!is_lost && link->up && link->back->up)
		rig_deliver(link, bytes_of(message->bytes, message->size));
	free(message);
	return true;
}

static bool is_silent(const struct engine_rig *rig)
{
	for (size_t i = 0; i < rig->site_count; i++)
		if (rig->sites[i].engine && !engine_is_silent(rig->sites[i].engine))
			return false;
	return true;
}

bool rig_pass(struct engine_rig *rig)
{
	bool any = false;

	for (size_t i = 0; i < rig->link_count; i++)
		while (rig->links[i].up && deliver(&rig->links[i]))
			any = true;
	return any;
}

bool rig_step(struct engine_rig *rig)
{
	for (size_t i = 0; i < rig->site_count; i++) {
		if (!rig->sites[i].engine)
			continue;
		turn(&rig->sites[i]);
		engine_head_moved(rig->sites[i].engine);
		turn(&rig->sites[i]);
	}
	return rig_pass(rig);
}

void rig_set_reads(struct rig_site *site, const struct readable *reads)
{
	struct ledger_config *config = &site->engine->config.ledger;

	config->readable = *reads;
	assert_int_equal(engine_set_rules(site->engine, config->rules), ERR_OK);
}

void rig_settle(struct engine_rig *rig)
{
	for (unsigned round = 0; round < SETTLE_ROUNDS_MAX; round++) {
		if (rig_step(rig))
			continue;
		if (is_silent(rig))
			return;
		rig->now_ms += 1000;
		for (size_t i = 0; i < rig->site_count; i++)
			if (rig->sites[i].engine)
				engine_tick(rig->sites[i].engine);
	}
	for (size_t i = 0; i < rig->link_count; i++) {
		struct peer_status status;

		if (!rig->links[i].up)
			continue;
		engine_peer_status(rig->links[i].peer, &status);
		printf("%zu -> %zu: ready %d, comparing %d, cursor %lld of %lld, acked %lld of "
		       "%lld, "
		       "windows %llu/%llu, sessions %llu\n",
		       rig->links[i].from->number, rig->links[i].to->number, status.ready,
		       status.is_comparing, (long long)status.cursor[0],
		       (long long)store_head(rig->links[i].to->store), (long long)status.acked[0],
		       (long long)store_head(rig->links[i].from->store),
		       (unsigned long long)status.windows_sent,
		       (unsigned long long)status.windows_received,
		       (unsigned long long)status.sessions);
	}
	fail_msg("the sites do not come to rest");
}

/* --- clients ---------------------------------------------------------------------------------- */

static bool client_done;

static void on_client_done(struct op *op)
{
	(void)op;
	client_done = true;
}

void rig_try(struct rig_site *site, struct op *op)
{
	op->on_done = on_client_done;
	client_done = false;
	assert_int_equal(store_submit(site->store, op), ERR_OK);
	turn(site);
	assert_true(client_done);
	engine_head_moved(site->engine);
}

void rig_do(struct rig_site *site, struct op *op)
{
	rig_try(site, op);
	assert_int_equal(op->err, ERR_OK);
}

/* The store's name for the site's key; valid until the next call. */
static struct bytes key_of(const struct rig_site *site, const char *key)
{
	static char text[1024];

	snprintf(text, sizeof(text), "%s%s", site->space, key);
	return bytes_of_string(text);
}

void rig_put(struct rig_site *site, const char *key, const char *value)
{
	struct op op = {.kind = OP_PUT,
			.in.put = {.key = key_of(site, key), .value = bytes_of_string(value)}};

	rig_do(site, &op);
}

void rig_delete(struct rig_site *site, const char *key)
{
	struct op op = {.kind = OP_DELETE, .in.delete_range = {.key = key_of(site, key)}};

	rig_do(site, &op);
}

void rig_compact(struct rig_site *site)
{
	struct op op = {.kind = OP_COMPACT,
			.in.compact = {.revision = store_head(site->store), .physical = true}};

	if (store_compacted(site->store) < store_head(site->store)) /* else it would be refused */
		rig_do(site, &op);
}

const char *rig_get(struct rig_site *site, const char *key)
{
	static char value[65536];
	struct range_op range = {.key = key_of(site, key)};
	struct range_result result;
	struct arena arena;
	bool found;

	arena_init(&arena, MIB);
	assert_int_equal(store_range(site->reader, &range, &arena, &result), ERR_OK);
	found = result.kv_count;
	if (found) {
		assert_true(result.kvs[0].value.size < sizeof(value));
		memcpy(value, result.kvs[0].value.data, result.kvs[0].value.size);
		value[result.kvs[0].value.size] = 0;
	}
	arena_fini(&arena);
	return found ? value : NULL;
}

/* --- comparing -------------------------------------------------------------------------------- */

static void read_all(struct rig_site *site, struct arena *arena, struct range_result *ret_result)
{
	struct range_op range = {.key = BYTES_LITERAL("/registry/")};
	struct bytes outside;

	range.key = key_of(site, "/registry/");
	assert_true(arena_copy(arena, range.key, &outside));
	range.key = outside;
	range.end = key_of(site, "/registry0");
	assert_int_equal(store_range(site->reader, &range, arena, ret_result), ERR_OK);
	for (size_t i = 0; i < ret_result->kv_count; i++) {
		ret_result->kvs[i].key.data += strlen(site->space);
		ret_result->kvs[i].key.size -= strlen(site->space);
	}
}

void rig_expect_same(struct rig_site *a, struct rig_site *b)
{
	struct range_result x, y;
	struct arena arena;

	arena_init(&arena, 64 * MIB);
	read_all(a, &arena, &x);
	read_all(b, &arena, &y);
	assert_int_equal(x.kv_count, y.kv_count);
	for (size_t i = 0; i < x.kv_count; i++) {
		assert_true(bytes_equal(x.kvs[i].key, y.kvs[i].key));
		assert_true(bytes_equal(x.kvs[i].value, y.kvs[i].value));
	}
	arena_fini(&arena);
}

void rig_expect_equal_vectors(struct engine_rig *rig)
{
	for (int group = 0; group < GROUPS; group++)
		for (size_t i = 1; i < rig->site_count; i++) {
			struct vector a, b;

			assert_int_equal(engine_vector(rig->sites[0].engine, group, &a), ERR_OK);
			assert_int_equal(engine_vector(rig->sites[i].engine, group, &b), ERR_OK);
			assert_true(vector_equal(&a, &b));
			vector_fini(&a);
			vector_fini(&b);
		}
}

void rig_expect_equal(struct engine_rig *rig)
{
	for (size_t i = 1; i < rig->site_count; i++)
		rig_expect_same(&rig->sites[0], &rig->sites[i]);
}

/* --- full resyncs ----------------------------------------------------------------------------- */

static bool count_record(void *context, struct bytes name, struct bytes value)
{
	(void)name;
	(void)value;
	++*(int64_t *)context;
	return true;
}

int64_t rig_count_staged(struct rig_site *site)
{
	int64_t count = 0;

	assert_int_equal(records_scan(&site->engine->reader, RECORD_STAGED, count_record, &count),
			 ERR_OK);
	return count;
}
