/* SPDX-License-Identifier: Apache-2.0 */
/* The lessor against a naive model: an array of leases and an array that says which key hangs on
 * which.  Changes come in groups that are published or taken back; until then the writer sees them
 * and nobody else does. */
#include "shim/base/clock.h"
#include "shim/store/lease/lease_group.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define LEASES 200 /* ids are 1..LEASES */
#define KEYS 500
#define STEPS_MAX 40 /* of a group */

struct leases {
	bool granted[LEASES + 1];
	bool is_new[LEASES + 1]; /* its time begins when the group is published */
	int64_t ttl_seconds[LEASES + 1];
	int64_t expiry_ns[LEASES + 1];
	int64_t on_lease[KEYS]; /* 0: none */
};

struct key_text {
	char text[24];
};

struct model {
	struct lessor *lessor;
	pthread_mutex_t lock;
	struct lease_group group;
	struct leases seen;    /* by everybody */
	struct leases writers; /* with the group in the making */
	struct key_text keys[KEYS];
	int64_t now_ns;
	uint64_t random;
};

static size_t random_below(struct model *model, size_t bound)
{
	model->random = model->random * UINT64_C(6364136223846793005) + 1442695040888963407u;
	return (size_t)(model->random >> 33) % bound;
}

static struct bytes key_bytes(const struct model *model, size_t number)
{
	return bytes_of(model->keys[number].text, strlen(model->keys[number].text));
}

static size_t key_count(const struct leases *leases, int64_t id)
{
	size_t count = 0;

	for (size_t i = 0; i < KEYS; i++)
		count += leases->on_lease[i] == id;
	return count;
}

static size_t lease_count(const struct leases *leases)
{
	size_t count = 0;

	for (size_t id = 1; id <= LEASES; id++)
		count += leases->granted[id];
	return count;
}

/* --- random changes --------------------------------------------------------------------------- */

static void do_grant(struct model *model, int64_t id)
{
	struct leases *leases = &model->writers;
	int64_t ttl_seconds = 1 + (int64_t)random_below(model, 20);
	enum err e = lease_group_grant(&model->group, id, ttl_seconds);

	assert_int_equal(e, leases->granted[id] ? ERR_LEASE_EXISTS : ERR_OK);
	if (e != ERR_OK)
		return;
	leases->granted[id] = leases->is_new[id] = true;
	leases->ttl_seconds[id] = ttl_seconds;
}

static void do_end(struct model *model, int64_t id)
{
	struct leases *leases = &model->writers;
	enum err e = lease_group_end(&model->group, id);

	assert_int_equal(e, leases->granted[id] ? ERR_OK : ERR_LEASE_NOT_FOUND);
	leases->granted[id] = leases->is_new[id] = false;
	for (size_t i = 0; i < KEYS; i++) {
		if (leases->on_lease[i] == id)
			leases->on_lease[i] = 0;
	}
}

static void do_hang(struct model *model, int64_t id)
{
	struct leases *leases = &model->writers;
	size_t number = random_below(model, KEYS);

	assert_int_equal(lease_group_hang(&model->group, key_bytes(model, number), id), ERR_OK);
	leases->on_lease[number] = leases->granted[id] ? id : 0;
}

/* Anybody may at any time. */
static void do_renew(struct model *model, int64_t id)
{
	struct leases *seen = &model->seen, *writers = &model->writers;
	bool is_due = seen->granted[id] && seen->expiry_ns[id] <= model->now_ns;
	bool renews = seen->granted[id] && !is_due;
	int64_t ttl_seconds = -5;
	enum err e = lessor_renew(model->lessor, id, model->now_ns, &ttl_seconds);

	assert_int_equal(e, renews ? ERR_OK : is_due ? ERR_AGAIN : ERR_LEASE_NOT_FOUND);
	assert_int_equal(ttl_seconds, renews ? seen->ttl_seconds[id] : -5);
	assert_int_equal(lessor_is_due(model->lessor, id, model->now_ns), is_due);
	if (!renews)
		return;
	seen->expiry_ns[id] = model->now_ns + ttl_seconds * NS_PER_SECOND;
	writers->expiry_ns[id] = seen->expiry_ns[id];
}

static void do_something(struct model *model)
{
	int64_t id = 1 + (int64_t)random_below(model, LEASES);

	switch (random_below(model, 12)) {
	case 0:
	case 1:
		do_grant(model, id);
		break;
	case 2:
		do_end(model, id);
		break;
	case 3:
		do_hang(model, 0);
		break;
	case 4:
		do_renew(model, id);
		break;
	case 5:
		model->now_ns += (int64_t)random_below(model, 200) * NS_PER_MS;
		break;
	default:
		do_hang(model, id);
		break;
	}
}

static void end_group(struct model *model)
{
	struct leases *leases = &model->writers;

	if (!random_below(model, 3)) {
		lease_group_undo(&model->group, 0);
		*leases = model->seen;
		return;
	}
	lease_group_publish(&model->group, model->now_ns);
	for (size_t id = 1; id <= LEASES; id++) {
		if (leases->is_new[id])
			leases->expiry_ns[id] =
				model->now_ns + leases->ttl_seconds[id] * NS_PER_SECOND;
		leases->is_new[id] = false;
	}
	model->seen = *leases;
}

/* --- checks ----------------------------------------------------------------------------------- */

struct key_check {
	const struct leases *leases;
	int64_t id;
	size_t seen;
	size_t stop_after;
	bool may_be_gone;
	bool was_seen[KEYS];
};

static bool key_visit(void *context, struct bytes key)
{
	struct key_check *check = context;
	char text[24] = "";
	size_t number;

	assert_true(key.size < sizeof(text));
	memcpy(text, key.data, key.size);
	assert_int_equal(sscanf(text, "/leases/%zu", &number), 1);
	if (!check->may_be_gone)
		assert_int_equal(check->leases->on_lease[number], check->id);
	if (check->leases->on_lease[number] == check->id && !check->was_seen[number])
		check->seen++;
	check->was_seen[number] = true;
	return !check->stop_after || check->seen != check->stop_after;
}

static void check_lease(struct model *model, int64_t id)
{
	const struct leases *seen = &model->seen;
	bool granted = seen->granted[id];
	size_t count = key_count(seen, id);
	int64_t ttl_seconds, remaining_ns, remaining;

	assert_int_equal(lessor_key_count(model->lessor, id), count);
	for (size_t stop_after = 0; stop_after < 3; stop_after += 2) {
		struct key_check check = {.leases = seen, .id = id, .stop_after = stop_after};
		enum err e = lessor_keys(model->lessor, id, key_visit, &check);

		assert_int_equal(e, granted ? ERR_OK : ERR_LEASE_NOT_FOUND);
		assert_int_equal(check.seen, stop_after && count > 2 ? stop_after : count);
	}
	assert_int_equal(lessor_times(model->lessor, id, model->now_ns, &ttl_seconds, &remaining),
			 granted ? ERR_OK : ERR_LEASE_NOT_FOUND);
	if (!granted)
		return;
	remaining_ns = seen->expiry_ns[id] - model->now_ns;
	assert_int_equal(ttl_seconds, seen->ttl_seconds[id]);
	assert_int_equal(remaining, remaining_ns > 0 ? remaining_ns / NS_PER_SECOND : 0);
}

static void check_writers_lease(struct model *model, int64_t id)
{
	struct key_check check = {.leases = &model->writers, .id = id, .may_be_gone = true};

	assert_int_equal(lease_group_has(&model->group, id), model->writers.granted[id]);
	lease_group_keys(&model->group, id, key_visit, &check);
	assert_int_equal(check.seen, key_count(&model->writers, id));
}

static void check_order(const struct leases *leases, const int64_t *ids, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		assert_true(leases->granted[ids[i]]);
		if (i)
			assert_true(leases->expiry_ns[ids[i - 1]] < leases->expiry_ns[ids[i]] ||
				    (leases->expiry_ns[ids[i - 1]] == leases->expiry_ns[ids[i]] &&
				     ids[i - 1] < ids[i]));
	}
}

static void check_time(struct model *model)
{
	const struct leases *seen = &model->seen;
	int64_t ids[LEASES + 1];
	size_t due = 0;
	int64_t next = INT64_MAX;
	size_t max = random_below(model, 20);
	size_t count;

	for (size_t id = 1; id <= LEASES; id++) {
		if (!seen->granted[id])
			continue;
		due += seen->expiry_ns[id] <= model->now_ns;
		next = seen->expiry_ns[id] < next ? seen->expiry_ns[id] : next;
	}
	assert_int_equal(lessor_count(model->lessor), lease_count(seen));
	assert_int_equal(lessor_next_due_ns(model->lessor), next);
	count = lessor_due(model->lessor, model->now_ns, ids, max);
	assert_int_equal(count, due < max ? due : max);
	check_order(seen, ids, count);
	count = lessor_due(model->lessor, model->now_ns, ids, LEASES);
	assert_int_equal(count, due);
	check_order(seen, ids, count);
	count = lessor_list(model->lessor, ids, LEASES);
	assert_int_equal(count, lease_count(seen));
	check_order(seen, ids, count);
	assert_int_equal(lessor_list(model->lessor, ids, max), max < count ? max : count);
}

static void everything_agrees_with_the_model(void **state)
{
	struct model *model = calloc(1, sizeof(*model));

	(void)state;
	assert_non_null(model);
	model->random = 4711;
	pthread_mutex_init(&model->lock, NULL);
	for (size_t i = 0; i < KEYS; i++)
		snprintf(model->keys[i].text, sizeof(model->keys[i].text), "/leases/%zu", i);
	assert_int_equal(lessor_new(&model->lessor), ERR_OK);
	lessor_lead(model->lessor, 0);
	lease_group_init(&model->group, model->lessor, &model->lock);
	for (int round = 0; round < 3000; round++) {
		for (size_t i = random_below(model, STEPS_MAX); i > 0; i--)
			do_something(model);
		check_time(model);
		for (int i = 0; i < 5; i++) {
			int64_t id = 1 + (int64_t)random_below(model, LEASES);

			check_lease(model, id);
			check_writers_lease(model, id);
		}
		end_group(model);
	}
	do_something(model); /* what is not published is not lost either */
	lease_group_fini(&model->group);
	lessor_free(model->lessor);
	pthread_mutex_destroy(&model->lock);
	free(model);
}

/* --- single cases ----------------------------------------------------------------------------- */

static void a_lease_never_expires_early(void **state)
{
	struct lessor *lessor;
	int64_t granted;
	int64_t remaining;
	int64_t id;

	(void)state;
	assert_int_equal(lessor_new(&lessor), ERR_OK);
	lessor_lead(lessor, 0);
	assert_int_equal(lessor_grant(lessor, 7, 2, 1000), ERR_OK);
	assert_int_equal(lessor_next_due_ns(lessor), 1000 + 2 * NS_PER_SECOND);
	assert_int_equal(lessor_due(lessor, 999 + 2 * NS_PER_SECOND, &id, 1), 0);
	assert_int_equal(lessor_due(lessor, 1000 + 2 * NS_PER_SECOND, &id, 0), 0);
	assert_int_equal(lessor_due(lessor, 1000 + 2 * NS_PER_SECOND, &id, 1), 1);
	assert_int_equal(id, 7);
	/* Due, but there until it is revoked. */
	assert_int_equal(lessor_renew(lessor, 7, 1000 + 2 * NS_PER_SECOND, &granted), ERR_AGAIN);
	assert_int_equal(lessor_times(lessor, 7, 1000 + 5 * NS_PER_SECOND, &granted, &remaining),
			 ERR_OK);
	assert_int_equal(granted, 2);
	assert_int_equal(remaining, 0);
	lessor_free(lessor);
}

/* However long a start takes, and a machine may have been up for long before. */
static void time_counts_from_when_clients_can_come(void **state)
{
	const int64_t began_ns = 5000 * NS_PER_SECOND;
	int64_t id, granted, remaining;
	struct lessor *lessor;

	(void)state;
	assert_int_equal(lessor_new(&lessor), ERR_OK);
	for (id = 20; id > 0; id--) /* not in the order in which they will end */
		assert_int_equal(lessor_grant(lessor, id, 2 + id * 7 % 20, 0), ERR_OK);
	assert_int_equal(lessor_next_due_ns(lessor), INT64_MAX);
	assert_int_equal(lessor_due(lessor, began_ns, &id, 1), 0);
	assert_int_equal(lessor_renew(lessor, 3, began_ns, &granted), ERR_OK);
	assert_int_equal(lessor_times(lessor, 3, began_ns, &granted, &remaining), ERR_OK);
	assert_int_equal(remaining, 3);
	lessor_lead(lessor, began_ns);
	assert_int_equal(lessor_next_due_ns(lessor), began_ns + (2 + 1) * NS_PER_SECOND);
	assert_int_equal(lessor_times(lessor, 3, began_ns, &granted, &remaining), ERR_OK);
	assert_int_equal(granted, 3);
	assert_int_equal(remaining, 3 + 1); /* as much as etcd adds */
	for (int64_t ttl = 2; ttl < 22; ttl++) {
		int64_t ids[20];
		size_t due = lessor_due(lessor, began_ns + (ttl + 1) * NS_PER_SECOND, ids, 20);

		assert_int_equal(due, ttl - 1);
		assert_int_equal(2 + ids[due - 1] * 7 % 20, ttl);
	}
	lessor_free(lessor);
}

static void the_longest_ttl_does_not_overflow(void **state)
{
	struct lessor *lessor;
	int64_t id;

	(void)state;
	assert_int_equal(lessor_new(&lessor), ERR_OK);
	lessor_lead(lessor, 0);
	assert_int_equal(lessor_grant(lessor, 1, 9000000000, INT64_MAX / 2), ERR_OK);
	assert_int_equal(lessor_grant(lessor, 2, INT64_MAX, 0), ERR_OK);
	assert_int_equal(lessor_next_due_ns(lessor), INT64_MAX);
	assert_int_equal(lessor_due(lessor, INT64_MAX - 1, &id, 1), 0);
	assert_int_equal(lessor_list(lessor, &id, 1), 1);
	lessor_free(lessor);
}

static void an_empty_lessor_answers(void **state)
{
	struct key_check check = {0};
	struct lessor *lessor;
	int64_t id;

	(void)state;
	assert_int_equal(lessor_new(&lessor), ERR_OK);
	lessor_lead(lessor, 0);
	assert_int_equal(lessor_count(lessor), 0);
	assert_int_equal(lessor_next_due_ns(lessor), INT64_MAX);
	assert_int_equal(lessor_due(lessor, INT64_MAX, &id, 1), 0);
	assert_int_equal(lessor_list(lessor, &id, 1), 0);
	lessor_detach(lessor, BYTES_LITERAL("nobody"));
	assert_int_equal(lessor_attach(lessor, BYTES_LITERAL("nobody"), 3), ERR_LEASE_NOT_FOUND);
	assert_int_equal(lessor_keys(lessor, 3, key_visit, &check), ERR_LEASE_NOT_FOUND);
	lessor_free(lessor);
	lessor_free(NULL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(everything_agrees_with_the_model),
		cmocka_unit_test(a_lease_never_expires_early),
		cmocka_unit_test(time_counts_from_when_clients_can_come),
		cmocka_unit_test(the_longest_ttl_does_not_overflow),
		cmocka_unit_test(an_empty_lessor_answers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
