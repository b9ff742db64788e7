/* SPDX-License-Identifier: Apache-2.0 */
/* test_store_leases.c - when a lease is said to begin and to end, and what has happened by then. */
#include "shim/store/internal.h"
#include "shim/store/write/writer.h"
#include "tests/lib/store_rig.h"

#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define LEASE 7
#define MANY_KEYS 400

/* Looks at the lease while its end or its beginning is on the disk, and no reader sees it yet. */
struct look {
	struct rig rig;
	int64_t commit_takes_ns;
	bool looks;
	int64_t remaining_seconds;
	enum err renewed;
	size_t key_count;
};

static int64_t remaining(struct rig *rig, size_t *ret_key_count)
{
	struct lease_info info;

	assert_int_equal(store_lease_info(rig->store, LEASE, true, &rig->arena, &info), ERR_OK);
	if (ret_key_count)
		*ret_key_count = info.key_count;
	return info.remaining_seconds;
}

static void on_commit(void *context, const struct store_commit *commit)
{
	struct look *look = context;
	int64_t ttl;

	if (look->looks) {
		look->remaining_seconds = remaining(&look->rig, &look->key_count);
		look->renewed = store_lease_renew(look->rig.store, LEASE, &ttl);
	}
	atomic_fetch_add(&look->rig.now_ns, look->commit_takes_ns);
	store_commit_publish(commit);
}

static int setup(void **state)
{
	struct look *look = calloc(1, sizeof(*look));

	assert_non_null(look);
	look->rig.config.listener =
		(struct store_listener){.on_commit = on_commit, .context = look};
	rig_open(&look->rig);
	*state = look;
	return 0;
}

static int teardown(void **state)
{
	struct look *look = *state;

	rig_close(&look->rig);
	free(look);
	return 0;
}

static void put_leased(struct rig *rig, const char *key)
{
	struct op put = {.kind = OP_PUT, .in.put = {.key = bytes_of_string(key), .lease = LEASE}};

	assert_int_equal(rig_do(rig, &put), ERR_OK);
}

static void test_a_lease_has_ended_when_its_keys_are_gone(void **state)
{
	struct look *look = *state;
	struct rig *rig = &look->rig;
	int64_t ttl;

	assert_int_equal(rig_grant(rig, LEASE, 10), ERR_OK);
	put_leased(rig, "a");
	look->looks = true;
	rig_advance(rig, 12 * NS_PER_SECOND);
	assert_int_equal(look->remaining_seconds, 0);
	assert_int_equal(look->renewed, ERR_AGAIN);
	assert_int_equal(look->key_count, 1);
	assert_null(rig_get(rig, "a", 0));
	assert_int_equal(remaining(rig, NULL), -1);
	assert_int_equal(store_lease_renew(rig->store, LEASE, &ttl), ERR_LEASE_NOT_FOUND);
}

static void test_a_key_hangs_on_its_lease_when_readers_see_it(void **state)
{
	struct look *look = *state;
	struct rig *rig = &look->rig;
	size_t key_count;

	assert_int_equal(rig_grant(rig, LEASE, 10), ERR_OK);
	look->looks = true;
	put_leased(rig, "a");
	assert_int_equal(look->key_count, 0);
	assert_int_equal(remaining(rig, &key_count), 10);
	assert_int_equal(key_count, 1);
}

/* A commit on a card that is busy may take seconds. */
static void test_the_time_of_a_lease_begins_with_its_answer(void **state)
{
	struct look *look = *state;
	struct rig *rig = &look->rig;
	struct rig_op grant = {
		.op = {.kind = OP_LEASE_GRANT, .in.lease_grant = {.id = LEASE, .ttl_seconds = 10}}};
	struct rig_op put = {.op = {.kind = OP_PUT, .in.put = {.key = BYTES_LITERAL("a")}}};
	char problem[STORE_PROBLEM_BYTES];

	rig_down(rig); /* so that both share a commit */
	assert_int_equal(store_open(&rig->config, &rig->store, problem), ERR_OK);
	assert_int_equal(store_reader_new(rig->store, &rig->reader), ERR_OK);
	store_lead(rig->store);
	look->looks = true;
	look->commit_takes_ns = 8 * NS_PER_SECOND;
	assert_int_equal(rig_submit(rig, &grant), ERR_OK);
	assert_int_equal(rig_submit(rig, &put), ERR_OK);
	assert_int_equal(store_start(rig->store), ERR_OK);
	assert_int_equal(rig_wait(&grant), ERR_OK);
	assert_int_equal(rig_wait(&put), ERR_OK);
	assert_int_equal(look->remaining_seconds, -1); /* nobody has it before it is durable */
	assert_int_equal(remaining(rig, NULL), 10);
}

static void test_an_end_without_room_comes_when_there_is_some(void **state)
{
	struct look *look = *state;
	struct rig *rig = &look->rig;
	struct conn *conn;
	char problem[STORE_PROBLEM_BYTES];
	char key[200];
	int64_t ttl;

	assert_int_equal(rig_grant(rig, LEASE, 10), ERR_OK);
	for (int i = 0; i < MANY_KEYS; i++) { /* a deletion of that many takes more pages */
		snprintf(key, sizeof(key), "%0150d", i);
		put_leased(rig, key);
	}
	rig_down(rig);
	assert_int_equal(store_open(&rig->config, &rig->store, problem), ERR_OK);
	assert_int_equal(store_reader_new(rig->store, &rig->reader), ERR_OK);
	store_lead(rig->store);
	conn = &rig->store->writer->conn;
	assert_int_equal(conn_exec(conn, "PRAGMA max_page_count=1"), ERR_OK); /* no more than now */
	atomic_fetch_add(&rig->now_ns, 20 * NS_PER_SECOND);
	assert_int_equal(store_turn(rig->store), ERR_OK);
	assert_non_null(rig_get(rig, key, 0));
	assert_int_equal(remaining(rig, NULL), 0);
	assert_int_equal(store_lease_renew(rig->store, LEASE, &ttl), ERR_AGAIN);
	assert_int_equal(conn_exec(conn, "PRAGMA max_page_count=1000000"), ERR_OK);
	atomic_fetch_add(&rig->now_ns, 5 * NS_PER_SECOND); /* not its whole time anew */
	assert_int_equal(store_turn(rig->store), ERR_OK);
	assert_null(rig_get(rig, key, 0));
	assert_int_equal(remaining(rig, NULL), -1);
}

static void test_only_a_lease_that_is_due_can_be_expired(void **state)
{
	struct look *look = *state;
	struct rig *rig = &look->rig;
	struct op expire = {.kind = OP_LEASE_EXPIRE, .in.lease_revoke = {LEASE}};
	struct store_stats stats;

	assert_int_equal(rig_do(rig, &expire), ERR_OK); /* there is none */
	assert_int_equal(rig_grant(rig, LEASE, 10), ERR_OK);
	put_leased(rig, "a");
	assert_int_equal(rig_do(rig, &expire), ERR_OK);
	assert_int_equal(remaining(rig, NULL), 10);
	assert_non_null(rig_get(rig, "a", 0));
	atomic_fetch_add(&rig->now_ns, 10 * NS_PER_SECOND);
	assert_int_equal(rig_do(rig, &expire), ERR_OK);
	assert_int_equal(remaining(rig, NULL), -1);
	assert_null(rig_get(rig, "a", 0));
	store_stats(rig->store, &stats);
	assert_int_equal(stats.leases_expired, 1);
	assert_int_equal(stats.leases_revoked, 0);
}

/* A start on slow flash takes longer than a lease of the apiserver lasts. */
static void test_a_start_takes_no_time_from_a_lease(void **state)
{
	struct look *look = *state;
	struct rig *rig = &look->rig;
	char problem[STORE_PROBLEM_BYTES];

	assert_int_equal(rig_grant(rig, LEASE, 10), ERR_OK);
	put_leased(rig, "a");
	rig_down(rig);
	assert_int_equal(store_open(&rig->config, &rig->store, problem), ERR_OK);
	assert_int_equal(store_reader_new(rig->store, &rig->reader), ERR_OK);
	assert_int_equal(store_start(rig->store), ERR_OK);
	rig_advance(rig, 60 * NS_PER_SECOND); /* ports, certificates, sites */
	assert_non_null(rig_get(rig, "a", 0));
	store_lead(rig->store);
	rig_advance(rig, 10 * NS_PER_SECOND);
	assert_non_null(rig_get(rig, "a", 0));
	rig_advance(rig, 2 * NS_PER_SECOND);
	assert_null(rig_get(rig, "a", 0));
}

struct defragmenting {
	struct op op;
	struct rig *rig;
	int rounds_left;
	int64_t head; /* when the last one ended */
	sem_t done;
};

/* Each takes five seconds, and the next one waits when it ends. */
static void defragment_again(struct op *op)
{
	struct defragmenting *all = container_of(op, struct defragmenting, op);

	atomic_fetch_add(&all->rig->now_ns, 5 * NS_PER_SECOND);
	all->head = op->revision;
	if (!--all->rounds_left || store_submit(all->rig->store, op))
		sem_post(&all->done);
}

static void test_a_lease_ends_between_defragmentations(void **state)
{
	struct rig *rig = &((struct look *)*state)->rig;
	struct defragmenting all = {.op = {.kind = OP_DEFRAGMENT, .on_done = defragment_again},
				    .rig = rig,
				    .rounds_left = 6};
	int64_t before;

	assert_int_equal(rig_grant(rig, LEASE, 10), ERR_OK);
	put_leased(rig, "a");
	before = store_head(rig->store);
	sem_init(&all.done, 0, 0);
	assert_int_equal(store_submit(rig->store, &all.op), ERR_OK);
	sem_wait(&all.done);
	sem_destroy(&all.done);
	assert_int_equal(all.head, before + 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_lease_has_ended_when_its_keys_are_gone),
		TEST(test_a_key_hangs_on_its_lease_when_readers_see_it),
		TEST(test_the_time_of_a_lease_begins_with_its_answer),
		TEST(test_an_end_without_room_comes_when_there_is_some),
		TEST(test_only_a_lease_that_is_due_can_be_expired),
		TEST(test_a_start_takes_no_time_from_a_lease),
		TEST(test_a_lease_ends_between_defragmentations),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
