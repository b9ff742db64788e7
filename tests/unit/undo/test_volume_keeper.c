/* SPDX-License-Identifier: Apache-2.0 */
/* The keeper on a store without sync, with clocks that the test moves. */
#include "sync/undo/volume_keeper.h"

#include "sync/fleet/edit/stored.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define MINUTE_MS (60 * MS_PER_SECOND)
#define HOUR_MS (60 * MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)
#define CREATED_MS (INT64_C(1767225600) * MS_PER_SECOND)
#define CREATED "2026-01-01T00:00:00Z"

#define KEY(name) "/k0s/persistentvolumes/" name
#define CLAIM_KEY(name) "/k0s/persistentvolumeclaims/shop/" name
#define POLICY "spec.persistentVolumeReclaimPolicy"
#define VOLUME(name, policy) \
	"{\"kind\":\"PersistentVolume\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"" name \
	"\",\"uid\":\"v\",\"creationTimestamp\":\"" CREATED "\"},\"spec\":{" \
	"\"capacity\":{\"storage\":\"1Gi\"},\"storageClassName\":\"local\"," \
	"\"claimRef\":{\"namespace\":\"shop\",\"name\":\"db-" name "\",\"uid\":\"c\"}," \
	"\"nodeAffinity\":{\"required\":{\"nodeSelectorTerms\":[{\"matchExpressions\":" \
	"[{\"operator\":\"In\",\"values\":[\"box\"]}]}]}}," \
	"\"persistentVolumeReclaimPolicy\":\"" policy "\"},\"status\":{\"phase\":\"Bound\"}}"
#define CLAIM(name, metadata, spec) \
	"{\"kind\":\"PersistentVolumeClaim\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"" name \
	"\",\"namespace\":\"shop\"," metadata "},\"spec\":{" spec "}}"
#define POD(status) \
	"{\"kind\":\"Pod\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"p\"},\"spec\":" \
	"{\"volumes\":[{\"persistentVolumeClaim\":{\"claimName\":\"new\"}}]}," \
	"\"status\":{" status "}}"
#define UNSCHEDULED(why) "\"conditions\":[{\"type\":\"PodScheduled\",\"message\":\"" why "\"}]"
#define NODE(pressure) \
	"{\"kind\":\"Node\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"box\"},\"status\":" \
	"{\"conditions\":[{\"type\":\"DiskPressure\",\"status\":\"" pressure "\"}]}}"

static struct rig rig;
static struct volume_keeper *keeper;
static _Atomic int64_t date_ms;
static bool leads;

static int64_t wall_ms(void *context)
{
	(void)context;
	return date_ms;
}

static bool has_controllers(void *context, struct bytes key)
{
	(void)context;
	(void)key;
	return true;
}

static bool may_write(void *context)
{
	(void)context;
	return leads;
}

static enum err check_put(void *context, struct apply *apply, struct bytes key, struct bytes value)
{
	(void)context;
	return volume_keeper_check_put(keeper, apply, key, value);
}

static enum err check_delete(void *context, struct apply *apply, struct bytes key, bool is_of_range)
{
	(void)context;
	(void)is_of_range;
	return volume_keeper_check_delete(keeper, apply, key);
}

static void restart(int64_t term_ms_max)
{
	const struct volume_keeper_config config = {.term_ms_max = term_ms_max,
						    .clock = &rig.clock,
						    .has_controllers = has_controllers,
						    .may_write = may_write};

	rig_down(&rig);
	rig.clock.wall_ms = wall_ms;
	volume_keeper_free(keeper);
	assert_int_equal(volume_keeper_new(&config, &keeper), ERR_OK);
	rig_reopen(&rig);
}

static int start(void **state)
{
	(void)state;
	date_ms = CREATED_MS + 30 * DAY_MS;
	leads = true;
	rig_open(&rig);
	rig.config.no_fsync = true;
	rig.config.check_put = check_put;
	rig.config.check_delete = check_delete;
	restart(7 * DAY_MS);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_close(&rig);
	volume_keeper_free(keeper);
	keeper = NULL;
	return 0;
}

/* Both clocks advance by this time, in the given number of the keeper's rounds. */
static void pass(int64_t ms, int rounds)
{
	volume_keeper_turn(keeper, rig.store);
	for (int i = 0; i < rounds; i++) {
		rig_advance(&rig, ms / rounds * NS_PER_MS);
		date_ms += ms / rounds;
		volume_keeper_turn(keeper, rig.store);
	}
}

static bool has(const char *key, const char *path, const char *text)
{
	json_t *json = stored_json(rig_get(&rig, key, 0)->value);
	bool is_equal = object_json_is(json, path, text);

	json_decref(json);
	return is_equal;
}

static bool is_kept(const char *key)
{
	struct bytes value = rig_get(&rig, key, 0)->value;

	return has(key, POLICY, "Retain") &&
	       memmem(value.data, value.size, KEPT_UNTIL_ANNOTATION, strlen(KEPT_UNTIL_ANNOTATION));
}

/* Sets a member of a top-level field as a client would.  `member` is JSON. */
static enum err patch(const char *key, const char *field, const char *member)
{
	json_t *json = stored_json_parse(rig_get(&rig, key, 0)->value);
	struct op op = {.kind = OP_PUT};
	char *text;

	assert_int_equal(
		json_object_update_new(json_object_get(json, field), json_loads(member, 0, NULL)),
		0);
	text = json_dumps(json, JSON_COMPACT);
	op.in.put = (struct put_op){.key = bytes_of_string(key), .value = bytes_of_string(text)};
	rig_do(&rig, &op);
	free(text);
	json_decref(json);
	return op.err;
}

static enum err release(const char *key)
{
	return patch(key, "status", "{\"phase\":\"Released\"}");
}

static void lose_claim(const char *key, const char *volume)
{
	rig_put(&rig, key, volume);
	assert_int_equal(release(key), ERR_VOLUME_NOT_KEPT_YET);
	pass(0, 0);
	assert_int_equal(release(key), ERR_OK);
	assert_true(is_kept(key));
}

static void expires_after(const char *key, int64_t ms)
{
	pass(ms - MINUTE_MS, 20);
	assert_true(is_kept(key));
	pass(MINUTE_MS + MS_PER_SECOND, 1);
	assert_true(has(key, POLICY, "Delete"));
}

static bool is_listed_until(const char *until)
{
	json_t *list = volume_keeper_list(keeper);
	bool is = json_array_size(list) == 1 &&
		  object_json_is(json_array_get(list, 0), "until", until) &&
		  object_json_is(json_array_get(list, 0), "size", "1Gi");

	json_decref(list);
	return is;
}

static void test_a_volume_is_kept_for_its_age_within_the_limits(void **state)
{
	static const int64_t ages[][2] = {{MINUTE_MS, HOUR_MS},
					  {5 * HOUR_MS, 5 * HOUR_MS},
					  {30 * DAY_MS, 7 * DAY_MS},
					  {-DAY_MS, 7 * DAY_MS}};

	(void)state;
	for (size_t i = 0; i < sizeof(ages) / sizeof(*ages); i++) {
		date_ms = CREATED_MS + ages[i][0];
		lose_claim(KEY("a"), VOLUME("a", "Delete"));
		expires_after(KEY("a"), ages[i][1]);
		assert_int_equal(rig_delete(&rig, KEY("a"), NULL), 1);
	}
}

static void test_a_wrong_clock_neither_ends_nor_prolongs_a_term(void **state)
{
	(void)state;
	lose_claim(KEY("a"), VOLUME("a", "Delete"));
	pass(0, 1);
	assert_true(is_listed_until("2026-02-07T00:00:00Z"));
	date_ms += 365 * DAY_MS;
	pass(DAY_MS, 2);
	assert_true(is_listed_until("2027-02-07T00:00:00Z"));
	restart(7 * DAY_MS);
	date_ms -= 900 * DAY_MS;
	expires_after(KEY("a"), 6 * DAY_MS);
}

static void test_time_counts_only_while_the_server_leads(void **state)
{
	(void)state;
	lose_claim(KEY("a"), VOLUME("a", "Delete"));
	pass(DAY_MS, 2);
	leads = false;
	pass(30 * DAY_MS, 2);
	pass(9 * MINUTE_MS, 1);
	leads = true;
	expires_after(KEY("a"), 6 * DAY_MS);
}

static void test_a_term_ends_although_the_option_is_off(void **state)
{
	(void)state;
	lose_claim(KEY("a"), VOLUME("a", "Delete"));
	restart(0);
	rig_put(&rig, KEY("b"), VOLUME("b", "Delete"));
	assert_int_equal(release(KEY("b")), ERR_OK);
	expires_after(KEY("a"), 7 * DAY_MS);
}

static void test_a_user_extends_a_term_or_keeps_the_volume_for_good(void **state)
{
	(void)state;
	lose_claim(KEY("a"), VOLUME("a", "Delete"));
	lose_claim(KEY("b"), VOLUME("b", "Delete"));
	patch(KEY("a"), "metadata",
	      "{\"annotations\":{\"" KEPT_UNTIL_ANNOTATION "\":\"2026-02-10T00:00:00Z\"}}");
	patch(KEY("b"), "metadata", "{\"annotations\":{}}");
	expires_after(KEY("a"), 10 * DAY_MS);
	assert_true(has(KEY("b"), POLICY, "Retain"));
	assert_int_equal(rig_delete(&rig, KEY("b"), NULL), 1);
}

static void test_only_a_change_of_the_policy_alone_frees_a_volume(void **state)
{
	const char *policy = "{\"persistentVolumeReclaimPolicy\":\"Delete\"}";
	struct op deletion = {.kind = OP_DELETE, .in.delete_range.key = BYTES_LITERAL(KEY("a"))};

	(void)state;
	lose_claim(KEY("a"), VOLUME("a", "Delete"));
	assert_int_equal(rig_do(&rig, &deletion), ERR_VOLUME_KEPT);
	assert_int_equal(patch(KEY("a"), "metadata", "{\"deletionTimestamp\":\"" CREATED "\"}"),
			 ERR_VOLUME_KEPT);
	patch(KEY("a"), "metadata",
	      "{\"managedFields\":[{\"manager\":\"helm\",\"fieldsV1\":{\"f:spec\":"
	      "{\"f:accessModes\":{},\"f:persistentVolumeReclaimPolicy\":{}}}}]}");
	assert_int_equal(patch(KEY("a"), "spec", policy), ERR_VOLUME_KEPT);
	patch(KEY("a"), "metadata",
	      "{\"managedFields\":[{\"manager\":\"kubectl-patch\",\"fieldsV1\":{\"f:spec\":"
	      "{\"f:persistentVolumeReclaimPolicy\":{}}}}]}");
	assert_int_equal(patch(KEY("a"), "spec", policy), ERR_OK);
	pass(MINUTE_MS, 2);
	assert_true(has(KEY("a"), POLICY, "Delete"));
}

static void test_an_uninstallation_may_delete_its_volume(void **state)
{
	(void)state;
	lose_claim(KEY("a"), VOLUME("a", "Delete"));
	patch(KEY("a"), "metadata", "{\"labels\":{\"kedge.dev/placement\":\"shop\"}}");
	assert_int_equal(rig_delete(&rig, KEY("a"), NULL), 1);
}

static void test_some_volumes_are_released_at_once(void **state)
{
	(void)state;
	rig_put(&rig, KEY("a"), VOLUME("a", "Recycle"));
	assert_int_equal(release(KEY("a")), ERR_OK);
	rig_put(&rig, KEY("b"), VOLUME("b", "Delete"));
	patch(KEY("b"), "metadata", "{\"deletionTimestamp\":\"" CREATED "\"}");
	assert_int_equal(release(KEY("b")), ERR_OK);
	rig_put(&rig, KEY("c"), VOLUME("c", "Delete"));
	rig_put(&rig, CLAIM_KEY("db-c"),
		CLAIM("db-c",
		      "\"uid\":\"c\",\"ownerReferences\":[{\"kind\":\"Pod\",\"name\":\"db\"}]",
		      "\"volumeName\":\"c\""));
	rig_delete(&rig, CLAIM_KEY("db-c"), NULL);
	pass(MINUTE_MS, 2);
	assert_int_equal(release(KEY("c")), ERR_OK);
	rig_put(&rig, KEY("d"), VOLUME("d", "Retain"));
	assert_int_equal(release(KEY("d")), ERR_OK);
	pass(30 * DAY_MS, 2);
	assert_true(has(KEY("d"), POLICY, "Retain") && !is_kept(KEY("d")));
}

static void test_a_retain_after_the_refusal_never_expires(void **state)
{
	(void)state;
	rig_put(&rig, KEY("a"), VOLUME("a", "Delete"));
	assert_int_equal(release(KEY("a")), ERR_VOLUME_NOT_KEPT_YET);
	rig_put(&rig, KEY("a"), VOLUME("a", "Retain"));
	pass(30 * DAY_MS, 2);
	assert_true(has(KEY("a"), POLICY, "Retain") && !is_kept(KEY("a")));
}

static void test_the_claim_of_a_scaled_down_pod_is_not_ephemeral(void **state)
{
	(void)state;
	rig_put(&rig, KEY("db"), VOLUME("db", "Delete"));
	rig_put(&rig, CLAIM_KEY("db-db"),
		CLAIM("db-db",
		      "\"uid\":\"c\",\"ownerReferences\":[{\"kind\":\"Pod\",\"name\":\"db\"}]",
		      "\"volumeName\":\"db\""));
	rig_delete(&rig, CLAIM_KEY("db-db"), NULL);
	assert_int_equal(release(KEY("db")), ERR_VOLUME_NOT_KEPT_YET);
}

static void test_a_claim_that_names_its_kept_volume_gets_it_back(void **state)
{
	(void)state;
	lose_claim(KEY("a"), VOLUME("a", "Delete"));
	rig_put(&rig, CLAIM_KEY("db-a"),
		CLAIM("db-a", "\"uid\":\"empty\"", "\"volumeName\":\"b\""));
	pass(MINUTE_MS, 1);
	assert_true(is_kept(KEY("a")));
	rig_put(&rig, CLAIM_KEY("db-a"), CLAIM("db-a", "\"uid\":\"new\"", "\"volumeName\":\"a\""));
	pass(30 * DAY_MS, 3);
	assert_true(has(KEY("a"), "spec.claimRef.uid", "new") && has(KEY("a"), POLICY, "Delete") &&
		    has(KEY("a"), "status.phase", "Bound"));
	assert_int_equal(release(KEY("a")), ERR_VOLUME_NOT_KEPT_YET);
}

static void test_a_volume_whose_claim_returns_is_no_longer_kept(void **state)
{
	(void)state;
	lose_claim(KEY("a"), VOLUME("a", "Delete"));
	rig_put(&rig, CLAIM_KEY("db-a"), CLAIM("db-a", "\"uid\":\"c\"", "\"volumeName\":\"a\""));
	patch(KEY("a"), "status", "{\"phase\":\"Bound\"}");
	pass(MINUTE_MS, 1);
	assert_true(has(KEY("a"), POLICY, "Delete"));
	assert_int_equal(release(KEY("a")), ERR_VOLUME_NOT_KEPT_YET);
}

static void test_a_pod_that_waits_for_a_volume_frees_the_oldest_of_its_class(void **state)
{
	(void)state;
	lose_claim(KEY("b"), VOLUME("b", "Delete"));
	lose_claim(KEY("a"), VOLUME("a", "Delete"));
	rig_put(&rig, CLAIM_KEY("new"),
		CLAIM("new", "\"uid\":\"n\"", "\"storageClassName\":\"other\""));
	rig_put(&rig, "/k0s/pods/shop/p", POD(""));
	pass(HOUR_MS, 4);
	rig_put(&rig, CLAIM_KEY("new"),
		CLAIM("new", "\"uid\":\"m\"", "\"storageClassName\":\"local\""));
	rig_put(&rig, "/k0s/pods/shop/p", POD(UNSCHEDULED("1 Insufficient cpu")));
	pass(HOUR_MS, 4);
	rig_put(&rig, "/k0s/pods/shop/p",
		POD(UNSCHEDULED("didn't find available persistent volumes")));
	expires_after(KEY("b"), 5 * MINUTE_MS);
	pass(4 * MINUTE_MS, 4);
	rig_delete(&rig, CLAIM_KEY("new"), NULL);
	pass(HOUR_MS, 4);
	assert_true(is_kept(KEY("a")));
}

static void test_disk_pressure_frees_one_volume_at_a_time(void **state)
{
	(void)state;
	lose_claim(KEY("b"), VOLUME("b", "Delete"));
	lose_claim(KEY("a"), VOLUME("a", "Delete"));
	patch(KEY("b"), "metadata", "{\"annotations\":{\"" KEPT_UNTIL_ANNOTATION "\":\"later\"}}");
	rig_put(&rig, "/k0s/minions/box", NODE("False"));
	rig_put(&rig, "/k0s/minions/other", NODE("True"));
	pass(HOUR_MS, 2);
	assert_true(is_kept(KEY("b")));
	rig_put(&rig, "/k0s/minions/box", NODE("True"));
	pass(0, 0);
	assert_true(has(KEY("b"), POLICY, "Delete"));
	expires_after(KEY("a"), 5 * MINUTE_MS);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(test_a_volume_is_kept_for_its_age_within_the_limits),
		TEST(test_a_wrong_clock_neither_ends_nor_prolongs_a_term),
		TEST(test_time_counts_only_while_the_server_leads),
		TEST(test_a_term_ends_although_the_option_is_off),
		TEST(test_a_user_extends_a_term_or_keeps_the_volume_for_good),
		TEST(test_only_a_change_of_the_policy_alone_frees_a_volume),
		TEST(test_an_uninstallation_may_delete_its_volume),
		TEST(test_some_volumes_are_released_at_once),
		TEST(test_a_retain_after_the_refusal_never_expires),
		TEST(test_the_claim_of_a_scaled_down_pod_is_not_ephemeral),
		TEST(test_a_claim_that_names_its_kept_volume_gets_it_back),
		TEST(test_a_volume_whose_claim_returns_is_no_longer_kept),
		TEST(test_a_pod_that_waits_for_a_volume_frees_the_oldest_of_its_class),
		TEST(test_disk_pressure_frees_one_volume_at_a_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
