/* SPDX-License-Identifier: Apache-2.0 */
/* Chains of transactions in an etcd whose members die, and a watch of them:
 *
 *	chain ENDPOINTS SECONDS WRITERS
 *
 * Each writer replaces the head of its chain, comparing it with the one before, as a hub
 * does.  What nobody answered is sent again until it is certain.  The watch must tell each link
 * of each chain once and in order.  Prints "N links, N sent again, N breaks"; fails at the first
 * link that is missing, doubled or changed. */
#include "shim/base/clock.h"
#include "sync/etcd/txn.h"
#include "sync/etcd/watch.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define WRITERS_MAX 64
#define NOT_DONE 100 /* exit status: something was lost, doubled or out of order */

static atomic_bool is_over;
static atomic_int again, breaks;

struct writer {
	pthread_t thread;
	const struct etcd_access *access;
	int number;
	long acknowledged;
	long watched;
};

static struct writer writers[WRITERS_MAX];

static void wrong(const char *what, int writer, long link, long wanted)
{
	fprintf(stderr, "chain %d: %s: link %ld, wanted %ld\n", writer, what, link, wanted);
	exit(NOT_DONE);
}

/* Whether the link is there now; false: nobody knows, ask again. */
static bool try_link(struct etcd_client *client, const struct etcd_txn *txn, long link, int writer)
{
	char problem[STORE_PROBLEM_BYTES];
	struct etcd_txn_answer answer;
	struct kv found;
	enum status status = etcd_txn(client, txn, &found, &answer, problem);

	if (status == STATUS_UNAVAILABLE || status == STATUS_DEADLINE_EXCEEDED) {
		atomic_fetch_add(&again, 1);
		return false;
	}
	if (status != STATUS_OK) {
		fprintf(stderr, "chain %d: %s\n", writer, problem);
		exit(1);
	}
	/* The first try had arrived, or somebody else writes here. */
	if (!answer.is_done && !bytes_equal(found.value, txn->puts[0].value))
		wrong("the head is another", writer,
		      strtol((const char *)found.value.data, NULL, 10), link);
	return true;
}

static void *write_chain(void *context)
{
	struct writer *self = context;
	char problem[STORE_PROBLEM_BYTES], key[32], old[32] = "", new[32];
	struct etcd_client *client;

	if (etcd_client_new(self->access, &client, problem)) {
		fprintf(stderr, "%s\n", problem);
		exit(1);
	}
	etcd_client_be_patient(client, &(struct etcd_patience){.call_ms = 2000, .again_ms = 2000});
	snprintf(key, sizeof(key), "/chain/%d", self->number);
	for (long link = 1; !atomic_load(&is_over); link++) {
		struct etcd_condition head = {.key = bytes_of_string(key),
					      .has_value = link > 1,
					      .value = bytes_of_string(old)};
		struct kv put = {.key = bytes_of_string(key), .value = bytes_of_string(new)};
		const struct etcd_txn txn = {
			.conditions = &head, .condition_count = 1, .puts = &put, .put_count = 1};

		snprintf(new, sizeof(new), "%ld", link);
		put.value = bytes_of_string(new);
		while (!try_link(client, &txn, link, self->number))
			continue;
		self->acknowledged = link;
		memcpy(old, new, sizeof(old));
	}
	etcd_client_free(client);
	return NULL;
}

static void on_events(void *context, const struct etcd_events *told)
{
	(void)context;
	if (told->is_first)
		atomic_fetch_add(&breaks, 1);
	for (size_t i = 0; i < told->count; i++) {
		char text[64] = "";
		int writer;
		long link;

		snprintf(text, sizeof(text), "%.*s %.*s", (int)told->events[i].kv.key.size,
			 (const char *)told->events[i].kv.key.data,
			 (int)told->events[i].kv.value.size,
			 (const char *)told->events[i].kv.value.data);
		if (sscanf(text, "/chain/%d %ld", &writer, &link) != 2 || writer >= WRITERS_MAX)
			wrong("not one of ours", -1, 0, 0);
		if (link != writers[writer].watched + 1)
			wrong("the watch tells", writer, link, writers[writer].watched + 1);
		writers[writer].watched = link;
	}
}

/* What was acknowledged last may be on its way. */
static void await_watch(size_t count)
{
	for (size_t i = 0; i < count; i++)
		for (int tries = 0; writers[i].watched < writers[i].acknowledged; tries++) {
			if (tries == 300)
				wrong("acknowledged, and not told", (int)i, writers[i].watched,
				      writers[i].acknowledged);
			usleep(100 * 1000);
		}
}

int main(int argc, char **argv)
{
	struct etcd_access access = {.endpoints = argc == 4 ? argv[1] : ""};
	struct etcd_watch_config config = {.access = &access,
					   .key = BYTES_LITERAL("/chain/"),
					   .end = BYTES_LITERAL("/chain0"),
					   .from = 1,
					   .on_events = on_events};
	size_t count = argc == 4 ? strtoul(argv[3], NULL, 10) : 0;
	char problem[STORE_PROBLEM_BYTES];
	struct etcd_watch *watch;
	long links = 0;

	if (!count || count > WRITERS_MAX) {
		fprintf(stderr, "usage: chain ENDPOINTS SECONDS WRITERS\n");
		return 1;
	}
	if (etcd_watch_start(&config, &watch, problem)) {
		fprintf(stderr, "%s\n", problem);
		return 1;
	}
	for (size_t i = 0; i < count; i++) {
		writers[i] = (struct writer){.access = &access, .number = (int)i};
		pthread_create(&writers[i].thread, NULL, write_chain, &writers[i]);
	}
	sleep((unsigned)strtoul(argv[2], NULL, 10));
	atomic_store(&is_over, true);
	for (size_t i = 0; i < count; i++) {
		pthread_join(writers[i].thread, NULL);
		links += writers[i].acknowledged;
	}
	await_watch(count);
	etcd_watch_stop(watch);
	printf("%ld links, %d sent again, %d breaks\n", links, atomic_load(&again),
	       atomic_load(&breaks) - 1);
	return 0;
}
