/* SPDX-License-Identifier: Apache-2.0 */
/* A hub of one site over an etcd, without a link to the site:
 *
 *	mirrors ENDPOINTS SCRATCH NAME	takes the site berlin as NAME until it is killed,
 *					or another one takes it
 *	mirrors ENDPOINTS		waits until what is known fits the values, 60 s
 *
 * The second prints "N keys, M commits".  tests/sync/hub/mirrors.sh kills the first again and again
 * while others write. */
#include "sync/mirror/mirrors.h"
#include "shim/base/clock.h"
#include "sync/etcd/keys.h"
#include "sync/host/site.h"
#include "sync/mirror/key_layout.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SITE "berlin"

static struct loop *loop;
static struct stampers *stampers;
static struct rules *rules;
static struct mirror *taken;
static struct loop_task on_loop, moved;
static struct sync_site *site;

static void die(const char *why)
{
	fprintf(stderr, "%s\n", why);
	exit(1);
}

static void on_ready(void *context)
{
	(void)context;
	printf("serves\n");
	fflush(stdout);
}

static void on_health(void *context, const struct sync_conn *conn, const struct health *health)
{
	(void)context;
	(void)conn;
	(void)health;
}

static void open_site(struct loop_task *task)
{
	const struct sync_site_config config = {
		.loop = loop,
		.name = SITE,
		.cluster = {.bytes = "one cluster"},
		.rules = rules,
		.is_hub = true,
		.space = BYTES_LITERAL("/sites/" SITE),
		.records = BYTES_LITERAL(SITE "/"),
		.mirror = taken,
		.ready = on_ready,
		.health = on_health,
	};

	(void)task;
	if (sync_site_open(&config, mirror_store(taken), stampers, &site))
		die("the engine cannot start");
}

static void on_acquired(void *context, struct mirror *mirror, const char *problem)
{
	(void)context;
	if (!mirror)
		die(problem);
	taken = mirror;
	loop_post(loop, &on_loop);
}

static void nothing(struct loop_timer *timer)
{
	(void)timer;
}

static struct loop_timer keep = {.fn = nothing}; /* a loop ends when nothing runs on it */
static atomic_bool is_posted;

static void head_moved(struct loop_task *task)
{
	(void)task;
	atomic_store(&is_posted, false);
	if (site && site->engine)
		sync_site_head_moved(site);
}

static void on_head(void *context)
{
	(void)context;
	if (!atomic_exchange(&is_posted, true))
		loop_post(loop, &moved);
}

static void on_lost(void *context)
{
	(void)context;
	printf("lost: %s\n", mirror_failure(taken));
	fflush(stdout);
	_exit(0);
}

static _Noreturn void serve(const struct etcd_access *access, const char *folder, const char *name)
{
	static struct value_sizes sizes;
	const struct mirrors_config config = {
		.access = access, .leader = name, .folder = folder, .sizes = &sizes};
	char problem[STORE_PROBLEM_BYTES];
	struct mirrors *mirrors;
	struct mirrors_site wanted = {
		.site = SITE, .on_acquired = on_acquired, .on_head = on_head, .on_lost = on_lost};

	on_loop.fn = open_site;
	moved.fn = head_moved;
	if (loop_new(&loop) || stampers_new(&stampers) || rules_builtin(&rules))
		die("out of memory");
	wanted.stamp = stampers_hook(stampers);
	if (mirrors_open(&config, &mirrors, problem))
		die(problem);
	loop_timer_start(loop, &keep, 1000, 1000);
	if (mirrors_acquire(mirrors, &wanted) || loop_start(loop))
		die("out of memory");
	for (;;)
		pause();
}

/* --- does it fit? ----------------------------------------------------------------------------- */

struct known {
	char key[256];
	int64_t mod_revision;
	bool live;
	uint8_t *value;
	size_t size;
};

static struct known *all;
static size_t known_count, fitting, values;

static enum err on_record(void *context, const struct kv *kv, char *problem)
{
	struct key_record record;
	enum layout_part part;
	struct arena arena;
	struct bytes tail;
	struct known *known;

	(void)context;
	(void)problem;
	if (!layout_part_of(SITE, kv->key, &part, &tail) || part != LAYOUT_KEYS)
		return ERR_OK;
	arena_init(&arena, 1 << 24);
	if (key_record_decode(kv->value, &arena, &record))
		die("a record cannot be read");
	all = reallocarray(all, known_count + 1, sizeof(*all));
	known = &all[known_count++];
	snprintf(known->key, sizeof(known->key), "/sites/" SITE "%.*s", (int)tail.size,
		 (const char *)tail.data);
	known->mod_revision = record.mod_revision ? record.mod_revision : kv->mod_revision;
	known->live = record.live;
	known->size = record.value.size;
	known->value = malloc(known->size + 1);
	memcpy(known->value, record.value.data, known->size);
	arena_fini(&arena);
	return ERR_OK;
}

static enum err on_value(void *context, const struct kv *kv, char *problem)
{
	(void)context;
	(void)problem;
	values++;
	for (size_t i = 0; i < known_count; i++)
		if (bytes_equal(kv->key, bytes_of_string(all[i].key)) && all[i].live &&
		    all[i].mod_revision == kv->mod_revision &&
		    bytes_equal(kv->value, bytes_of(all[i].value, all[i].size)))
			fitting++;
	return ERR_OK;
}

static void forget(void)
{
	for (size_t i = 0; i < known_count; i++)
		free(all[i].value);
	known_count = fitting = values = 0;
}

static bool fits(struct etcd_client *client)
{
	const struct keys_taker records = {.key = on_record}, contents = {.key = on_value};
	char problem[STORE_PROBLEM_BYTES];
	int64_t revision, count;
	size_t live = 0;

	forget();
	if (keys_count(client, "/sites/" SITE "/", &revision, &count, problem) ||
	    keys_read(client, "/sites.sync/" SITE "/", revision, &records, problem) ||
	    keys_read(client, "/sites/" SITE "/", revision, &contents, problem))
		die(problem);
	for (size_t i = 0; i < known_count; i++)
		live += all[i].live;
	return values && fitting == values && live == values;
}

int main(int argc, char **argv)
{
	struct etcd_access access = {.endpoints = argc > 1 ? argv[1] : ""};
	char problem[STORE_PROBLEM_BYTES];
	struct etcd_client *client;

	if (argc == 4)
		serve(&access, argv[2], argv[3]);
	if (argc != 2)
		die("usage: mirrors ENDPOINTS [SCRATCH NAME]");
	if (etcd_client_new(&access, &client, problem))
		die(problem);
	for (int tries = 0; !fits(client); tries++) {
		if (tries == 60) {
			fprintf(stderr, "%zu values, %zu fit, %zu known\n", values, fitting,
				known_count);
			return 1;
		}
		sleep(1);
	}
	printf("%zu keys\n", values);
	return 0;
}
