/* SPDX-License-Identifier: Apache-2.0 */
/* Writers at a site and in the cloud, which share their objects as controllers do:
 *
 *	writers SITE-ENDPOINT CLOUD-ENDPOINTS SECONDS KEYS
 *
 * Each ConfigMap has a field of the site's and one of the cloud's.  Each side reads an object,
 * counts its own field up, and writes it if nobody else has written since.  A field that is not
 * what was written last was lost.  At the end both sides must have the same, with the last of
 * each field.  Prints "N writes at the site, M in the cloud, equal after K ms". */
#include "shim/base/clock.h"
#include "sync/etcd/kv.h"
#include "sync/etcd/txn.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define KEYS_MAX 1000
#define VALUE_BYTES 512
#define EVEN_MS 60000

static const char *const fields[2] = {"site", "cloud"};
static const char *const prefixes[2] = {"/registry", "/sites/berlin/registry"};
static atomic_bool is_over;
static int key_count;

struct side {
	int number;
	struct etcd_access access;
	struct etcd_client *client;
	pthread_t thread;
	long last[KEYS_MAX];	  /* acknowledged */
	bool is_unsure[KEYS_MAX]; /* and maybe one more */
	long writes;
};

static struct side sides[2];

struct object {
	long counts[2];
	int64_t mod_revision; /* 0: it is not there */
};

static _Noreturn void wrong(const char *what, int side, int key, long found, long wanted)
{
	fprintf(stderr, "%s: field %s of c%d is %ld, written was %ld\n", what, fields[side], key,
		found, wanted);
	exit(1);
}

static void name_of(const struct side *side, int key, char name[128])
{
	snprintf(name, 128, "%s/configmaps/shop/c%d", prefixes[side->number], key);
}

static long count_of(const char *text, const char *field)
{
	char mark[16];
	const char *at;

	snprintf(mark, sizeof(mark), "\"%s\":\"", field);
	at = strstr(text, mark);
	return at ? strtol(at + strlen(mark), NULL, 10) : 0;
}

static bool read_object(const struct side *side, int key, struct object *object)
{
	char name[128], problem[STORE_PROBLEM_BYTES], text[VALUE_BYTES] = "";
	struct etcd_page page = {.capacity = 0};
	struct range_op op = {.limit = 0};
	enum status status;

	name_of(side, key, name);
	op.key = bytes_of_string(name);
	status = etcd_range(side->client, &op, &page, problem);
	*object = (struct object){.mod_revision = 0};
	if (status == STATUS_OK && page.result.kv_count) {
		const struct kv *kv = &page.result.kvs[0];

		snprintf(text, sizeof(text), "%.*s", (int)kv->value.size,
			 (const char *)kv->value.data);
		object->mod_revision = kv->mod_revision;
	}
	etcd_page_fini(&page);
	for (int i = 0; i < 2; i++)
		object->counts[i] = count_of(text, fields[i]);
	return status == STATUS_OK;
}

/* The same uid on both sides: who is first has made it, and the other finds it there. */
static void print_object(int key, const struct object *object, char text[VALUE_BYTES])
{
	char counts[2][40] = {"", ""};

	for (int i = 0; i < 2; i++)
		if (object->counts[i])
			snprintf(counts[i], sizeof(counts[i]), "\"%s\":\"%ld\"", fields[i],
				 object->counts[i]);
	snprintf(text, VALUE_BYTES,
		 "{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"c%d\","
		 "\"namespace\":\"shop\",\"uid\":\"u%d\"},\"data\":{%s%s%s}}",
		 key, key, counts[1], counts[0][0] && counts[1][0] ? "," : "", counts[0]);
}

static void check_last(struct side *side, int key, const struct object *object)
{
	long found = object->counts[side->number], wanted = side->last[key];

	if (found != wanted && !(side->is_unsure[key] && found == wanted + 1))
		wrong("lost", side->number, key, found, wanted);
	side->last[key] = found;
	side->is_unsure[key] = false;
}

static void write_one(struct side *side, int key)
{
	char name[128], text[VALUE_BYTES], problem[STORE_PROBLEM_BYTES];
	struct etcd_condition condition = {.mod_revision = 0};
	struct kv put = {.lease = 0};
	const struct etcd_txn txn = {
		.conditions = &condition, .condition_count = 1, .puts = &put, .put_count = 1};
	struct etcd_txn_answer answer;
	struct object object;
	enum status status;

	if (!read_object(side, key, &object))
		return;
	check_last(side, key, &object);
	if (!object.mod_revision && side->number == 1)
		return; /* the site makes them */
	object.counts[side->number]++;
	print_object(key, &object, text);
	name_of(side, key, name);
	condition.key = put.key = bytes_of_string(name);
	condition.mod_revision = object.mod_revision;
	put.value = bytes_of_string(text);
	status = etcd_txn(side->client, &txn, NULL, &answer, problem);
	/* A refusal may come of a first try that had arrived. */
	side->is_unsure[key] = status != STATUS_OK || !answer.is_done;
	if (side->is_unsure[key])
		return;
	side->last[key]++;
	side->writes++;
}

static void *write_all(void *context)
{
	struct side *side = context;
	unsigned seed = 7 + (unsigned)side->number;

	while (!atomic_load(&is_over)) {
		write_one(side, rand_r(&seed) % key_count);
		usleep(2000);
	}
	return NULL;
}

static bool is_even(int key)
{
	struct object objects[2];

	for (int i = 0; i < 2; i++) {
		struct side *side = &sides[i];

		if (!read_object(side, key, &objects[i]))
			return false;
		check_last(side, key, &objects[i]);
	}
	return !memcmp(objects[0].counts, objects[1].counts, sizeof(objects[0].counts));
}

int main(int argc, char **argv)
{
	char problem[STORE_PROBLEM_BYTES];
	int64_t begin;

	if (argc != 5 || (key_count = (int)strtol(argv[4], NULL, 10)) < 1 || key_count > KEYS_MAX) {
		fprintf(stderr, "usage: writers SITE-ENDPOINT CLOUD-ENDPOINTS SECONDS KEYS\n");
		return 1;
	}
	for (int i = 0; i < 2; i++) {
		sides[i] = (struct side){.number = i, .access = {.endpoints = argv[1 + i]}};
		if (etcd_client_new(&sides[i].access, &sides[i].client, problem)) {
			fprintf(stderr, "%s\n", problem);
			return 1;
		}
		etcd_client_be_patient(sides[i].client,
				       &(struct etcd_patience){.call_ms = 3000, .again_ms = 2000});
		pthread_create(&sides[i].thread, NULL, write_all, &sides[i]);
	}
	sleep((unsigned)strtoul(argv[3], NULL, 10));
	atomic_store(&is_over, true);
	for (int i = 0; i < 2; i++)
		pthread_join(sides[i].thread, NULL);
	begin = clock_now_ns(&clock_system) / NS_PER_MS;
	for (int key = 0; key < key_count; key++)
		while (!is_even(key)) {
			if (clock_now_ns(&clock_system) / NS_PER_MS - begin > EVEN_MS) {
				fprintf(stderr, "c%d is not the same at both sides\n", key);
				return 1;
			}
			usleep(50000);
		}
	printf("%ld writes at the site, %ld in the cloud, equal after %lld ms\n", sides[0].writes,
	       sides[1].writes, (long long)(clock_now_ns(&clock_system) / NS_PER_MS - begin));
	return 0;
}
