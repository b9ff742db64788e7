/* SPDX-License-Identifier: Apache-2.0 */
/* test_purge.c - a purge deletes all data of a removed twin and nothing else, and can be repeated
 * after any failure.  The store and the list of sites are real; the loop and etcd are not. */
#include "sync/hub/purge.h"

#include "shim/base/slice.h"
#include "sync/core/ledger/purge.h"
#include "sync/core/ledger/records.h"
#include "sync/enrol/recovery.h"
#include "sync/etcd/txn.h"
#include "sync/hub/etcd/hub_membership.h"
#include "sync/hub/hub.h"
#include "tests/unit/enrol/enrol_rig.h"
#include "tests/unit/files/failing.h"

#define CARD "/registry/" SITE_CARDS

static struct rig rig;
static struct enrol_rig sites; /* "rome" is removed, and "rome2" is not */
static struct sync_daemon host;
static struct hub_etcd etcd;
static struct sync_hub hub = {.daemon = &host, .etcd = &etcd};
static struct loop_timer *timer;
static struct op *submitted;
static _Thread_local time_t skipped_s;
static struct purge_counts counts;
static char problem[PROBLEM_BYTES];
static struct scene {
	bool has_engine, is_added_again, is_etcd_down, is_delete_lost, stops;
	int failing_op, list_changes;
	int answers, etcd_deletes;
	const struct stamper *removed;
} scene;

/* --- the hub's surroundings ------------------------------------------------------------------- */

WRAP(clock_gettime, int, (clockid_t clock, struct timespec *now))
{
	int result = real_clock_gettime(clock, now);

	now->tv_sec += skipped_s;
	return result;
}

WRAP(loop_timer_start, void,
     (struct loop * loop, struct loop_timer *next, uint64_t first_ms, uint64_t repeat_ms))
{
	(void)loop, (void)repeat_ms;
	skipped_s += first_ms > 0;
	timer = next;
}

WRAP(loop_post, void, (struct loop * loop, struct loop_task *task))
{
	(void)loop;
	task->fn(task);
}

WRAP(loop_offload, enum err, (struct loop * loop, struct loop_job *job))
{
	(void)loop;
	job->work(job);
	job->done(job);
	return ERR_OK;
}

/* Only the hub has no store, so its operations wait for purge(). */
WRAP(store_submit, enum err, (struct store * store, struct op *op))
{
	if (store)
		return real_store_submit(store, op);
	submitted = --scene.failing_op ? op : NULL;
	return submitted ? ERR_OK : ERR_BUSY;
}

WRAP(sites_tick, void, (struct sync_hub * of))
{
	(void)of;
}

WRAP(stampers_remove, void, (struct stampers * stampers, const struct stamper *stamper))
{
	(void)stampers;
	scene.removed = stamper;
}

WRAP(rules_registry, struct bytes, (const struct rules *rules))
{
	(void)rules;
	return BYTES_LITERAL("/registry/");
}

WRAP(daemon_find_site, struct daemon_site *, (struct sync_daemon * of, const char *name))
{
	static struct daemon_site site;

	(void)of, (void)name;
	return scene.has_engine ? &site : NULL;
}

WRAP(hub_membership_call, enum err,
     (struct hub_membership * membership, hub_membership_call_fn *fn, void *context, char *why))
{
	struct token token;

	(void)membership;
	if (scene.is_added_again) { /* by another hub, which does not know of the purge */
		enrol_hub_end_purge(sites.hub);
		assert_int_equal(enrol_rig_add(&sites, "rome", &token), ERR_OK);
	}
	return fn(context, &(struct restore_watch){.hub = sites.hub}, why);
}

WRAP(keys_count, enum err,
     (struct etcd_client * client, const char *prefix, int64_t *revision, int64_t *count,
      char *why))
{
	(void)client, (void)prefix;
	*revision = *count = 1;
	return scene.is_etcd_down ? problem_say(why, ERR_TIMEOUT, "etcd is down") : ERR_OK;
}

WRAP(etcd_txn_delete_ranges, enum status,
     (struct etcd_client * client, const struct etcd_txn *txn, const struct bytes *ends,
      struct etcd_txn_answer *answer, char *why))
{
	(void)client;
	if (scene.is_delete_lost) {
		answer->is_done = true;
		snprintf(why, PROBLEM_BYTES, "etcd did not answer");
		return STATUS_UNAVAILABLE;
	}
	why[0] = 0;
	assert_true(bytes_equal(txn->deletes[1], BYTES_LITERAL("/sites/rome/")));
	assert_true(bytes_equal(ends[1], BYTES_LITERAL("/sites/rome0")));
	answer->is_done = !txn->condition_count || scene.list_changes-- <= 0;
	scene.etcd_deletes += answer->is_done;
	return STATUS_OK;
}

static void on_done(void *context, const char *why, const struct purge_counts *found)
{
	(void)context;
	snprintf(problem, sizeof(problem), "%s", why ? why : "");
	counts = *found;
	scene.answers++;
}

static bool purge(const char *name, bool is_dry_run)
{
	scene.answers = 0;
	purge_start(&hub, &(struct purge_order){name, is_dry_run, on_done, NULL});
	for (struct loop_timer *due; (due = timer); due->fn(due))
		timer = NULL;
	for (struct op *op; (op = submitted); op->on_done(op)) {
		struct op copy = *op;

		submitted = NULL;
		host.is_stopping |= scene.stops;
		op->err = --scene.failing_op ? rig_do(&rig, &copy) : ERR_NO_SPACE;
	}
	skipped_s = 0;
	assert_int_equal(scene.answers, 1);
	return !problem[0];
}

/* --- the data --------------------------------------------------------------------------------- */

static enum err put_records(struct apply *apply, void *context)
{
	enum err e = apply_set_state(apply, BYTES_LITERAL("rome/identity"), BYTES_LITERAL("1"));

	(void)context;
	return e ? e : apply_set_state(apply, BYTES_LITERAL("rome2/identity"), BYTES_LITERAL("1"));
}

static void fill(void)
{
	scene = (struct scene){0};
	assert_false(mkdir("sync", 0700));
	text_write("sync/witness.rome", "");
	text_write("sync/paused.rome", "");
	rig_put(&rig, "/sites/rome/a", "value");
	rig_put(&rig, "/sites/rome2/a", "value");
	rig_put(&rig, CARD "rome", "value");
	assert_false(rig_do(&rig, &(struct op){.kind = OP_APPLY, .in.apply.fn = put_records}));
}

static void assert_purged(void)
{
	assert_true(purge("rome", true) && !counts.keys && !counts.records);
	assert_true(purge("rome2", true) && counts.keys == 1 && counts.records == 1);
	assert_null(rig_get(&rig, CARD "rome", 0));
	assert_true(text_is("sync/witness.rome", NULL) && text_is("sync/paused.rome", NULL));
}

/* Without its records, a site that returns would not restore the keys that are missing. */
static void complete(void)
{
	assert_true(purge("rome", true) && (counts.records || !counts.keys));
	assert_true(purge("rome", false));
}

static void assert_refused(const char *name, const char *cause)
{
	int64_t head = store_head(rig.store);

	assert_false(purge(name, false));
	assert_non_null(strstr(problem, cause));
	assert_true(store_head(rig.store) == head && !scene.etcd_deletes);
	assert_true(text_is("sync/witness.rome", ""));
	scene = (struct scene){0};
}

/* --- tests ------------------------------------------------------------------------------------ */

static void test_a_purge_is_complete_or_reports_a_failed_call(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next(); assert_purged()) {
		fill();
		if (FAILING(!purge("rome", false)))
			complete();
	}
}

static void test_a_purge_can_be_repeated_after_any_failed_write(void **state)
{
	bool is_done = false;
	char key[32];

	(void)state;
	for (int failing_op = 1; !is_done; failing_op++) {
		failing_new_directory();
		fill();
		for (int i = 0; i < PURGE_BATCH_KEYS; i++) {
			snprintf(key, sizeof(key), "/sites/rome/%d", i);
			rig_put(&rig, key, "value");
		}
		scene.failing_op = failing_op;
		is_done = purge("rome", false);
		assert_int_equal(is_done, scene.failing_op > 0);
		if (!is_done)
			complete();
		assert_purged();
	}
}

static void test_a_refused_purge_deletes_nothing(void **state)
{
	(void)state;
	failing_new_directory();
	fill();
	assert_refused("rome2", "not removed");
	assert_refused("rome2/a", "name");
	assert_refused("pair", "records of its own");
	scene.has_engine = true;
	assert_refused("rome", "has not ended");
	assert_true(enrol_hub_begin_purge(sites.hub, "oslo"));
	assert_refused("rome", "another purge");
	enrol_hub_end_purge(sites.hub);
	host.is_stopping = true;
	assert_refused("rome", "again");
	host.is_stopping = false;
	host.hub = NULL;
	assert_refused("rome", "not a hub");
	host.hub = sites.hub;
}

static void test_a_purge_ends_when_the_server_stops(void **state)
{
	(void)state;
	failing_new_directory();
	fill();
	scene.stops = true;
	assert_false(purge("rome", false));
	scene.stops = false;
	host.is_stopping = false;
	assert_non_null(rig_get(&rig, "/sites/rome/a", 0));
	complete();
	assert_purged();
}

static void test_a_purge_detaches_only_the_last_stamper_of_its_site(void **state)
{
	static const char *const names[] = {"rome2", "rome", "rome"};
	static struct daemon_site left[3];
	static struct sync_site past[3];
	static struct stamper stampers[3];

	(void)state;
	failing_new_directory();
	fill();
	for (size_t i = 0; i < 3; i++) {
		snprintf(past[i].name, sizeof(past[i].name), "%s", names[i]);
		past[i].stamper = &stampers[i];
		stampers[i].is_attached = i != 1;
		left[i].site = &past[i];
		list_append(&hub.past, &left[i].node);
	}
	assert_true(purge("rome", false));
	list_init(&hub.past);
	assert_ptr_equal(scene.removed, &stampers[2]);
	assert_true(stampers[0].is_attached && !stampers[2].is_attached);
}

static bool may_belong_to_a_twin(struct record_name record)
{
	struct bytes first = slice_until(record_bytes(&record), '/');
	char name[RECORD_NAME_BYTES_MAX + 1] = "";

	memcpy(name, first.data, first.size);
	return site_name_is_valid(first, problem) && !site_name_is_reserved(name);
}

/* On a hub from release 0.2.0, these records have no prefix. */
static void test_no_twin_has_the_name_of_a_shared_record(void **state)
{
	struct record_name from, end;

	(void)state;
	for (enum record_kind kind = RECORD_PEERS; kind <= RECORD_WITHDRAWN; kind++) {
		bool is_only_in_twins = kind == RECORD_LOCAL || kind == RECORD_DELIVER;

		record_range(kind, &from, &end);
		assert_true(is_only_in_twins || !may_belong_to_a_twin(from));
	}
	assert_false(may_belong_to_a_twin(record_proofs(&(struct site){0})));
	assert_false(may_belong_to_a_twin(record_growth(&(struct site){0})));
}

static void test_a_twin_in_etcd_is_deleted_only_while_the_site_is_removed(void **state)
{
	failing_new_directory();
	fill();
	etcd.membership = (struct hub_membership *)state; /* never dereferenced */
	assert_true(purge("rome", true));
	scene.is_etcd_down = true;
	assert_refused("rome", "etcd is down");
	scene.is_delete_lost = true;
	assert_refused("rome", "did not answer");
	scene.list_changes = 100;
	assert_refused("rome", "keeps changing");
	scene.is_added_again = true;
	assert_refused("rome", "added again");
	assert_false(enrol_hub_remove(sites.hub, "rome", sites.now_s, problem));
	scene.list_changes = 1;
	assert_true(purge("rome", false) && scene.etcd_deletes == 1);
	assert_null(rig_get(&rig, CARD "rome", 0));
	etcd.membership = NULL;
}

static int hub_setup(void **state)
{
	static char here[] = ".";
	struct token token;

	(void)state;
	rig_open(&rig);
	enrol_rig_open(&sites);
	host.data_dir = here;
	host.hub = sites.hub;
	host.reader = rig.reader;
	list_init(&host.left);
	list_init(&hub.past);
	return enrol_rig_add(&sites, "rome", &token) || enrol_rig_add(&sites, "rome2", &token) ||
	       enrol_hub_remove(sites.hub, "rome", sites.now_s, problem);
}

static int hub_teardown(void **state)
{
	(void)state;
	enrol_rig_close(&sites);
	rig_close(&rig);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		failing_test(test_a_purge_is_complete_or_reports_a_failed_call),
		failing_test(test_a_purge_can_be_repeated_after_any_failed_write),
		failing_test(test_a_refused_purge_deletes_nothing),
		cmocka_unit_test(test_no_twin_has_the_name_of_a_shared_record),
		failing_test(test_a_twin_in_etcd_is_deleted_only_while_the_site_is_removed),
		failing_test(test_a_purge_ends_when_the_server_stops),
		failing_test(test_a_purge_detaches_only_the_last_stamper_of_its_site),
	};

	return cmocka_run_group_tests(tests, hub_setup, hub_teardown);
}
