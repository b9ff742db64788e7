/* SPDX-License-Identifier: Apache-2.0 */
/* test_pair_member.c - a member keeps its data and identity when it joins, leaves, is demoted, or
 * sends its database for a repair.  The test delivers all messages and runs all jobs itself. */
#include "api/proto/pair_lineage.pb-c.h"
#include "shim/pair/divergence/demote.h"
#include "shim/pair/membership/membership.h"
#include "shim/pair/pair.h"
#include "shim/pair/repair/donor.h"
#include "shim/pair/repair/offline.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/files/failing.h"

#include <sys/stat.h>
#include <unistd.h>

static char problem[PROBLEM_BYTES];
static struct rig rig; /* keeps running, at revision 2 */
static struct pair_core core;
static struct loop_job *job;
static struct donor_link donor; /* is its own peer, because its two directions are independent */
static uint8_t message[256];
static size_t message_size;
static bool can_write_facts;

WRAP(loop_offload, enum err, (struct loop * loop, struct loop_job *next))
{
	(void)loop;
	assert_null(job);
	job = next;
	return ERR_OK;
}

WRAP(transport_session, uint64_t, (struct transport * transport))
{
	(void)transport;
	return 1;
}

WRAP(transport_send, enum err,
     (struct transport * transport, uint64_t session, enum transport_channel channel,
      struct bytes bytes))
{
	(void)transport, (void)session, (void)channel;
	assert_in_range(bytes.size, 1, sizeof(message));
	message_size = bytes.size;
	memcpy(message, bytes.data, bytes.size);
	return ERR_OK;
}

WRAP(core_write_facts, bool, (struct pair_core * of))
{
	of->is_fatal = !can_write_facts;
	return can_write_facts;
}

/* Runs a job or delivers a message.  Returns false if there is neither. */
static bool step(void)
{
	uint8_t room[BUFFER_HEADROOM + sizeof(message)];
	struct buffer received = {.data = room, .size = message_size};
	struct loop_job *due = job;

	job = NULL;
	if (due) {
		due->work(due);
		due->done(due);
	} else if (message_size) {
		memcpy(room + BUFFER_HEADROOM, message, message_size);
		message_size = 0;
		donor_receive(&donor, 1, &received);
	}
	return due || received.size;
}

static void run(void)
{
	for (int steps = 0; step(); steps++)
		assert_true(steps < 100);
}

/* --- joining and leaving ---------------------------------------------------------------------- */

static struct buffer token;
static const struct pair_plan plan = {
	.data_dir = ".", .addresses = "127.0.0.1:2392", .witness = PAIR_NO_WITNESS};

static enum err join(void)
{
	return pair_join(&plan, buffer_bytes(&token), problem);
}

static void test_a_join_replaces_no_data_identity_or_membership(void **state)
{
	static const char *const files[] = {"kedge.db", "sync/site.pem", "sync/sites.txt", NULL};

	(void)state;
	for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++)
		for (failing_start(FAIL_ANY); failing_next();) {
			assert_false(mkdir("sync", 0700));
			if (files[i])
				text_write(files[i], "old");
			else
				assert_int_equal(join(), ERR_OK);
			assert_false(FAILING(!join()));
		}
}

static void test_a_member_that_has_left_is_no_clone_of_its_peer(void **state)
{
	char kept[PAIR_PROBLEM_BYTES];

	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		assert_false(join() || mkdir("sync", 0700));
		text_write("kedge.db", "data");
		text_write("sync/site.pem", "key");
		if (FAILING(pair_remove_member(".", kept, problem)))
			assert_int_equal(pair_remove_member(".", kept, problem), ERR_OK);
		assert_true(text_is("kedge.db", NULL) && text_is("sync", NULL));
		assert_true(text_is("kedge.db.left-1", "data") ||
			    text_is("kedge.db.left-2", "data"));
	}
}

static void test_a_member_with_data_does_not_recover_as_an_empty_one(void **state)
{
	const struct rebuild_options options = {.data_dir = ".", .accepted = ~0U};

	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		assert_int_equal(join(), ERR_OK);
		rig_copy_file(rig.dir, ".", "kedge.db");
		FAILING(repair_lead_after_loss(&options, problem));
		assert_true(text_is("kedge.db", "SQLite format 3"));
	}
}

static void test_a_member_with_a_full_copy_does_not_recover_as_an_empty_one(void **state)
{
	const struct rebuild_options options = {.data_dir = ".", .accepted = ~0U};

	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		assert_int_equal(join(), ERR_OK);
		text_write("kedge.db.copy", "copy");
		FAILING(repair_lead_after_loss(&options, problem));
	}
}

/* Only a test with a donor may reach a rebuild. */
WRAP(rebuild_database, enum err,
     (const struct rebuild_options *options, struct check_report *report,
      struct rebuild_outcome *ret_outcome, const char *why))
{
	(void)report, (void)ret_outcome, (void)why;
	assert_int_equal(options->donor_count, 1);
	return ERR_OK;
}

static void test_a_manual_repair_does_not_overlook_the_pair_or_its_donor(void **state)
{
	const struct rebuild_options options = {.data_dir = "."};
	struct rebuild_outcome outcome = {0};

	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		assert_int_equal(join(), ERR_OK);
		text_write(REPAIR_DONOR, "database");
		FAILING(repair_rebuild(&options, NULL, &outcome, problem));
	}
}

static void test_the_first_full_copy_keeps_the_data_from_before_the_join(void **state)
{
	static const struct pair_hooks hooks;
	struct pair_state joined;
	struct ha_pair *pair;

	(void)state;
	for (failing_start(FAIL_FILES); failing_next(); pair_close(pair)) {
		assert_int_equal(join(), ERR_OK);
		assert_int_equal(pair_state_open(".", &joined, problem), ERR_OK);
		joined.member.history.release.at = 1;
		assert_int_equal(pair_state_write(&joined, problem), ERR_OK);
		pair_state_close(&joined);
		text_write("kedge.db", "data");
		text_write("kedge.db.copy", "copy");
		FAILING(pair_open(".", &hooks, &pair, problem));
		assert_true(text_is("kedge.db", "data") || text_is("kedge.db.left-1", "data") ||
			    text_is("kedge.db.left-2", "data"));
		assert_true(pair_state_read(".", &joined.member));
		assert_true(joined.member.history.is_adopting || !text_is("kedge.db", "copy"));
	}
}

static void test_a_disk_error_does_not_let_a_suspended_member_serve(void **state)
{
	const struct repair_notes notes = {.is_suspended = true};

	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		assert_int_equal(join(), ERR_OK);
		unlink("pair/member"); /* Older releases did not write this marker. */
		text_write("kedge.db", "data");
		failing_arm();
		assert_true(pair_is_configured(".") && repair_is_suspension_due(".", &notes));
		failing_disarm(0);
	}
}

/* --- demotion --------------------------------------------------------------------------------- */

static struct divergence_send sender;
static struct demotion demotion;

static void decide(struct pair_core *of)
{
	(void)of;
	demote_continue(&demotion);
}

/* The member has sent its changes, but without a fork they cannot have been merged. */
static void diverge(void)
{
	loop_timer_stop(&demotion.retry);
	demotion = (struct demotion){.core = &core, .sender = &sender};
	core.election = (struct election){.role = PAIR_WAITING,
					  .facts.diverged = true,
					  .connected = true,
					  .head = 2,
					  .comparison = {.is_known = true, .own = SURPLUS_DATA},
					  .other = {.number = 1, .merges = true}};
	core.state.member.history = (struct pair_history){0};
	core.is_fatal = core.is_stopping = false;
	sender.is_sent = can_write_facts = true;
	job = NULL;
}

static bool demote(void)
{
	demote_continue(&demotion);
	demote_continue(&demotion);
	run();
	return core.election.is_secured;
}

static bool is_saved(const char *path)
{
	struct snapshot_status status;

	return !store_snapshot_status(path, &status, problem) && status.revision == 2;
}

static void test_diverged_data_is_released_only_after_it_was_saved(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		rig_copy_file(rig.dir, ".", "kedge.db");
		diverge();
		if (FAILING(!demote())) {
			assert_true(core.cannot_save && demotion.retry.loop && !demote());
			assert_int_equal(core.state.member.history.release.at, 0);
			loop_timer_stop(&demotion.retry);
			demotion.retry.fn(&demotion.retry);
			run();
		}
		assert_true(core.election.is_secured && !core.cannot_save);
		assert_true(core.state.member.history.incidents & INCIDENT_DATA_KEPT);
		assert_true(is_saved("kedge.db.apart-1") || is_saved("kedge.db.apart-2"));
	}
}

/* There is no database, so no save can succeed. */
static void test_only_a_complete_merge_makes_the_file_unnecessary(void **state)
{
	struct election *election = &core.election;
	bool *const obstacles[] = {
		&election->connected,
		&election->comparison.is_known,
		&election->comparison.own_needs_file,
		&sender.is_sent,
		&core.has_unrecorded,
		&core.is_stopping,
		&can_write_facts,
	};

	(void)state;
	failing_new_directory();
	for (size_t i = 0; i < sizeof(obstacles) / sizeof(*obstacles); i++) {
		diverge();
		election->facts.fork = 1;
		*obstacles[i] = !*obstacles[i];
		assert_false(demote());
		*obstacles[i] = !*obstacles[i];
	}
	for (int has_foreign_writes = 0; has_foreign_writes < 2; has_foreign_writes++) {
		diverge();
		election->facts.fork = 1;
		election->facts.foreign_from = has_foreign_writes;
		assert_int_equal(demote(), !has_foreign_writes);
	}
}

static void test_a_member_without_surplus_waits_until_the_leader_knows_its_head(void **state)
{
	(void)state;
	failing_new_directory();
	diverge();
	core.election.comparison.own = SURPLUS_NONE;
	core.election.head = -1;
	assert_false(demote());
	core.election.head = 2;
	core.election.number++;
	assert_false(demote());
	core.election.other.heard++;
	assert_true(demote());
}

static void test_a_last_write_is_saved_and_is_an_incident_only_after_a_restore(void **state)
{
	(void)state;
	for (int is_restored = 0; is_restored < 2; is_restored++) {
		failing_new_directory();
		rig_copy_file(rig.dir, ".", "kedge.db");
		diverge();
		core.election.facts.diverged = false;
		core.election.other.role = PAIR_DEGRADED;
		core.election.comparison.own = SURPLUS_UNCONFIRMED;
		core.election.comparison.other_is_chosen = is_restored;
		demote();
		assert_true(is_saved(is_restored ? "kedge.db.apart-1" : "kedge.db.unconfirmed-1"));
		assert_int_equal(core.state.member.history.release.at, 2);
		assert_int_equal(core.state.member.history.incidents != 0, is_restored);
	}
}

static void test_a_failed_save_is_no_fault_once_the_member_leads(void **state)
{
	(void)state;
	failing_new_directory();
	diverge();
	assert_true(!demote() && core.cannot_save && core.status.problem[0]);
	core.election = (struct election){.role = PAIR_DEGRADED};
	demote();
	assert_false(core.cannot_save || core.status.problem[0]);
}

/* --- the donor of a repair -------------------------------------------------------------------- */

static void connect_donor(void)
{
	text_write("kedge.db", "database");
	text_write("kedge.db-wal", "log");
	donor = (struct donor_link){.source = DONOR_CLOSED};
	donor_init(&donor, &core);
	core.election.other.number = 1;
}

static void disconnect(void)
{
	donor_end_session(&donor);
	message_size = 0;
	run();
	assert_false(donor.in.file.is_open || donor.out.file.is_open || donor_is_sending(&donor));
	assert_true(donor.is_complete || text_is(REPAIR_DONOR, NULL));
}

static bool fetch(void)
{
	for (int ticks = 0; !donor_fetch(&donor); ticks++) {
		assert_true(ticks < 100);
		donor_tick(&donor);
	}
	run();
	return donor.is_complete;
}

/* An unreadable sector arrives as zeros. */
static bool has_arrived(const char *path, const char *text)
{
	struct stat status;

	return !stat(path, &status) && (size_t)status.st_size == strlen(text) &&
	       (text_is(path, text) || text_is(path, ""));
}

static void test_a_donor_arrives_with_its_wal_or_is_fetched_again(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next(); disconnect()) {
		connect_donor();
		if (FAILING(!fetch())) {
			disconnect();
			assert_true(!donor_fetch(&donor) && fetch());
		}
		assert_true(has_arrived(REPAIR_DONOR, "database"));
		assert_true(has_arrived(REPAIR_DONOR "-wal", "log"));
	}
}

static void test_a_session_may_end_at_any_step_of_a_transfer(void **state)
{
	bool is_interrupted = true;

	(void)state;
	for (int steps = 0; is_interrupted; steps++) {
		failing_new_directory();
		connect_donor();
		assert_true(donor_fetch(&donor) && !donor_fetch(&donor));
		for (int i = 0; i < steps; i++)
			is_interrupted = step();
		disconnect();
		assert_true(donor.is_complete || fetch());
		assert_true(text_is(REPAIR_DONOR, "database") &&
			    text_is(REPAIR_DONOR "-wal", "log"));
	}
}

static void test_a_machine_that_is_not_the_peer_gets_no_database(void **state)
{
	(void)state;
	failing_new_directory();
	connect_donor();
	core.election.other.number = 0;
	for (int i = 0; i < 3; i++)
		assert_false(donor_is_failing(&donor) || fetch());
	assert_true(donor_is_failing(&donor) && text_is(REPAIR_DONOR, NULL));
}

static void test_a_part_with_invalid_sizes_is_not_written(void **state)
{
	static const struct {
		int64_t database, total;
		size_t data;
	} sizes[] = {{-1, 2, 2}, {2, INT64_MAX, 2}, {2, 2, 0}, {0, 1, 2}, {3, 2, 2}, {1, 2, 2}};
	Kedge__Lineage__PairDonor part = KEDGE__LINEAGE__PAIR_DONOR__INIT;
	uint8_t data[2] = {0};

	(void)state;
	failing_new_directory();
	part.kind = KEDGE__LINEAGE__PAIR_DONOR__KIND__PART;
	for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
		connect_donor();
		assert_true(donor_fetch(&donor));
		part.database_bytes = sizes[i].database;
		part.total_bytes = sizes[i].total;
		part.data = (ProtobufCBinaryData){sizes[i].data, data};
		message_size = kedge__lineage__pair_donor__pack(&part, message);
		assert_true(step() && !job && donor.failures == 1);
		disconnect();
	}
}

static int member_setup(void **state)
{
	static char here[] = ".";

	(void)state;
	rig_open(&rig);
	rig_put(&rig, "key", "value");
	rig_reopen(&rig);
	core = (struct pair_core){.data_dir = here, .store = rig.store, .decide = decide};
	token = BUFFER_INIT(4096);
	failing_new_directory();
	return pthread_mutex_init(&core.lock, NULL) || loop_new(&core.loop) ||
	       pair_create(&plan, &token, problem);
}

static int member_teardown(void **state)
{
	(void)state;
	loop_timer_stop(&demotion.retry);
	loop_free(core.loop);
	buffer_fini(&token);
	rig_close(&rig);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		failing_test(test_a_join_replaces_no_data_identity_or_membership),
		failing_test(test_a_member_that_has_left_is_no_clone_of_its_peer),
		failing_test(test_a_member_with_data_does_not_recover_as_an_empty_one),
		failing_test(test_a_member_with_a_full_copy_does_not_recover_as_an_empty_one),
		failing_test(test_a_manual_repair_does_not_overlook_the_pair_or_its_donor),
		failing_test(test_a_disk_error_does_not_let_a_suspended_member_serve),
		failing_test(test_the_first_full_copy_keeps_the_data_from_before_the_join),
		failing_test(test_diverged_data_is_released_only_after_it_was_saved),
		failing_test(test_only_a_complete_merge_makes_the_file_unnecessary),
		failing_test(test_a_member_without_surplus_waits_until_the_leader_knows_its_head),
		failing_test(test_a_last_write_is_saved_and_is_an_incident_only_after_a_restore),
		failing_test(test_a_failed_save_is_no_fault_once_the_member_leads),
		failing_test(test_a_donor_arrives_with_its_wal_or_is_fetched_again),
		failing_test(test_a_session_may_end_at_any_step_of_a_transfer),
		failing_test(test_a_machine_that_is_not_the_peer_gets_no_database),
		failing_test(test_a_part_with_invalid_sizes_is_not_written),
	};

	return cmocka_run_group_tests(tests, member_setup, member_teardown);
}
