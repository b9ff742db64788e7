/* SPDX-License-Identifier: Apache-2.0 */
/* test_pair_repair.c - the offline steps of a member's repair keep its data, and record no more
 * rights and no fewer writes than it had. */
#include "shim/base/small_file.h"
#include "shim/pair/lineage/ancestry.h"
#include "shim/pair/repair/decision.h"
#include "shim/pair/repair/files.h"
#include "shim/pair/repair/offline.h"
#include "shim/repair/install.h"
#include "shim/repair/repair_log.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/seen.h"
#include "shim/store/sync.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/files/failing.h"

#include <sys/statvfs.h>
#include <unistd.h>

#define VALUE "the-value-of-a"
#define FLIPPED "the-value-of-c" /* differs in one bit, which a rebuild corrects */
#define DESTROYED "XXXXXXXXXXXXXX"
#define HEAD 3
#define TERM 77
#define USERS_REVISION 5

static char problem[PROBLEM_BYTES];
static char image[MIB]; /* of the intact database */
static size_t image_size;
static struct seen source_seen;
static bool has_room;
static struct rebuild_options recovery;
static struct statvfs disk_facts; /* without blocks, the size of the disk is unknown */

/* A test edits this copy of pair/state before a repair, and examines it afterwards. */
static struct member_record member;
static struct history_tip *const tip = &member.history.tip;
static struct repair_notes *const notes = &member.history.repair;

WRAP(repair_files_have_room, bool, (const char *data_dir, int64_t more_bytes))
{
	(void)data_dir, (void)more_bytes;
	return has_room;
}

WRAP(statvfs, int, (const char *path, struct statvfs *ret_facts))
{
	(void)path;
	*ret_facts = disk_facts;
	return 0;
}

static enum err put_records(struct apply *apply, void *terms)
{
	static const uint8_t users[] = {0x10, USERS_REVISION};
	enum err e = apply_set_state(apply, TERMS_NAME, buffer_bytes(terms));

	return e ? e : apply_set_state(apply, ANCESTRY_USERS_NAME, bytes_of(users, sizeof(users)));
}

static int image_setup(void **state)
{
	struct buffer terms = BUFFER_INIT(MIB);
	struct op op = {.kind = OP_APPLY, .in.apply = {.fn = put_records, .context = &terms}};
	struct rig rig = {0};

	(void)state;
	rig_open(&rig);
	assert_true(terms_write(&(struct terms){1, {{.epoch = 1, .mark = TERM}}}, &terms));
	assert_int_equal(rig_do(&rig, &op), ERR_OK);
	rig_put(&rig, "a", VALUE);
	assert_int_equal(rig_put(&rig, "b", "other"), HEAD);
	rig_down(&rig);
	assert_false(chdir(rig.dir));
	image_size = (size_t)small_file_read("kedge.db", image, sizeof(image));
	seen_open(&source_seen, ".");
	seen_close(&source_seen);
	buffer_fini(&terms);
	rig_close(&rig);
	return 0;
}

static void write_database(const char *path, const char *value)
{
	char *at = memmem(image, image_size, VALUE, sizeof(VALUE) - 1);

	assert_non_null(at);
	memcpy(at, value, sizeof(VALUE) - 1);
	assert_true(small_file_replace(path, bytes_of(image, image_size), 0600));
	memcpy(at, VALUE, sizeof(VALUE) - 1);
}

static bool contains(const char *path, const char *text)
{
	static char file[MIB];
	ssize_t size = small_file_read(path, file, sizeof(file));

	return size > 0 && memmem(file, (size_t)size, text, strlen(text));
}

static void set_seen(int64_t revision)
{
	struct seen seen;

	seen_open(&seen, ".");
	seen_set(&seen, source_seen.cluster_id, revision);
	seen_close(&seen);
}

/* The member was in sync, and has crashed.  With NULL, it has no database. */
static void begin(const char *value)
{
	failing_new_directory();
	if (value)
		write_database("kedge.db", value);
	member = (struct member_record){.facts = {.epoch = 1, .in_sync = true},
					.history.cluster_id = source_seen.cluster_id};
	pair_state_disk(".", member.disk);
	has_room = true;
	recovery = (struct rebuild_options){
		.data_dir = ".", .accepted = LOSSES_SERVED, .is_automatic = true};
	disk_facts = (struct statvfs){0};
}

static void save(void)
{
	struct pair_state state;

	assert_int_equal(pair_state_make(".", &member, &state, problem), ERR_OK);
	pair_state_close(&state);
}

static void load(void)
{
	assert_true(pair_state_read(".", &member));
}

static bool owns_file(void)
{
	uint8_t disk[PAIR_DISK_BYTES];

	pair_state_disk(".", disk);
	return !memcmp(disk, member.disk, sizeof(disk));
}

/* --- automatic repairs ------------------------------------------------------------------------ */

/* ACTION_NONE stands for a server that corruption has stopped. */
static bool repair(enum repair_action action)
{
	const struct repair_handoff handoff = {.is_requested = action != ACTION_NONE,
					       .recovery = &recovery};
	bool restarts;

	notes->action = action;
	save();
	restarts = repair_between_runs(".", &handoff);
	load();
	assert_true(!restarts || (notes->is_for_next_start && notes->action == ACTION_NONE));
	return restarts;
}

static bool repair_with_failure(enum repair_action action)
{
	const struct repair_handoff handoff = {.is_requested = true, .recovery = &recovery};
	bool restarts;

	notes->action = action;
	save();
	restarts = !FAILING(!repair_between_runs(".", &handoff));
	load();
	return restarts;
}

static void test_a_rebuild_keeps_the_rights_of_the_own_file_only(void **state)
{
	(void)state;
	for (uint8_t is_copied = 0; is_copied < 2; is_copied++) {
		begin(FLIPPED);
		member.disk[PAIR_DISK_BYTES - 1] ^= is_copied;
		member.left_at = HEAD + is_copied;
		assert_true(repair(ACTION_NONE) && contains("kedge.db", VALUE));
		assert_false(repair_starts_suspended(".") || notes->tried);
		assert_int_equal(owns_file(), !is_copied);
	}
}

static void assert_tip_was_read(void)
{
	assert_true(tip->head == HEAD && tip->settled == HEAD - 1 && tip->term == TERM);
	assert_true(tip->users_revision == USERS_REVISION && tip->is_exact && !tip->is_unread);
}

static void test_a_value_is_given_up_only_by_a_salvage(void **state)
{
	(void)state;
	begin(DESTROYED);
	assert_true(repair(ACTION_NONE) && repair(ACTION_SUSPEND));
	assert_true(repair_starts_suspended(".") && contains("kedge.db", DESTROYED));
	assert_true(notes->can_salvage && notes->tried == (TRIED_REBUILD | TRIED_SUSPEND));
	assert_tip_was_read();
	notes->is_suspended = false; /* as at each start */
	assert_true(repair(ACTION_SALVAGE) && owns_file());
	assert_false(repair_starts_suspended(".") || contains("kedge.db", DESTROYED));
	assert_int_equal(notes->tried, TRIED_SALVAGE | TRIED_SUSPEND);
}

static void test_lost_commits_count_as_writes_of_an_unknown_term(void **state)
{
	(void)state;
	begin(VALUE);
	set_seen(HEAD + 2);
	assert_true(repair(ACTION_SALVAGE) && notes->is_suspended && !notes->can_salvage);
	assert_true(tip->head == HEAD + 2 && tip->settled == HEAD + 2);
	assert_false(tip->is_exact || tip->term);
}

static void test_the_record_of_a_clean_shutdown_outranks_the_file(void **state)
{
	(void)state;
	begin(DESTROYED);
	member.left_at = HEAD;
	*tip = (struct history_tip){.head = HEAD, .term = TERM + 1, .is_exact = true};
	assert_true(repair(ACTION_NONE) && notes->is_suspended && tip->term == TERM + 1);
}

static void test_rows_after_the_recorded_shutdown_count_as_writes(void **state)
{
	(void)state;
	begin(DESTROYED);
	member.left_at = HEAD - 1;
	*tip = (struct history_tip){.head = HEAD - 1, .term = TERM + 1, .is_exact = true};
	assert_true(repair(ACTION_NONE) && notes->is_suspended);
	assert_tip_was_read();
}

static void test_a_clean_shutdown_gives_the_head_of_a_database_that_was_not_read(void **state)
{
	(void)state;
	begin(DESTROYED);
	member.left_at = HEAD;
	has_room = false;
	assert_true(repair(ACTION_NONE) && tip->head == HEAD && !tip->is_unread && !tip->is_exact);
}

static void test_a_member_that_has_only_its_wal_stays_suspended(void **state)
{
	(void)state;
	begin(NULL);
	notes->is_suspended = true;
	save();
	assert_false(repair_starts_suspended("."));
	text_write("kedge.db-wal", "the only copy");
	assert_true(repair_starts_suspended("."));
}

static void test_the_history_is_read_at_the_limit_of_repairs(void **state)
{
	(void)state;
	begin(FLIPPED);
	for (int i = 0; i < REPAIRS_PER_DAY_MAX; i++)
		assert_int_equal(repair_log_add(".", problem), ERR_OK);
	assert_true(repair(ACTION_NONE) && notes->is_suspended && contains("kedge.db", FLIPPED));
	assert_tip_was_read();
}

static void test_a_full_disk_postpones_the_rebuild(void **state)
{
	(void)state;
	begin(FLIPPED);
	has_room = false;
	assert_true(repair(ACTION_NONE) && notes->is_suspended && !notes->tried && tip->is_unread);
	notes->can_run = true;
	assert_true(repair(ACTION_SALVAGE) && !notes->is_suspended);
}

static void test_a_failed_attempt_keeps_the_history_that_was_read_before(void **state)
{
	const struct lineage restored_peer = {.head = HEAD - 2,
					      .users_revision = USERS_REVISION,
					      .has_restarted = true,
					      .terms = {1, {{.mark = TERM}}}};

	(void)state;
	begin(DESTROYED);
	member.history.shared_term = TERM;
	assert_true(repair(ACTION_NONE));
	has_room = false;
	assert_true(repair(ACTION_USE_DONOR));
	assert_int_equal(repair_compare(&member.facts, &member.history, &restored_peer),
			 COVERAGE_LACKING);
	assert_tip_was_read();
	write_database("kedge.db", DESTROYED); /* That history says nothing about another file. */
	assert_true(repair(ACTION_USE_DONOR) && tip->is_unread && !tip->is_exact);
}

static void test_damage_outside_the_database_causes_no_restart(void **state)
{
	(void)state;
	begin(VALUE);
	assert_false(repair(ACTION_NONE) || notes->is_suspended);
	begin(NULL);
	assert_false(repair(ACTION_NONE) || notes->is_suspended);
}

static void test_a_member_restarts_repaired_or_suspended(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		begin(FLIPPED);
		if (repair_with_failure(ACTION_REBUILD) && !repair_starts_suspended("."))
			assert_true(contains("kedge.db", VALUE) && owns_file());
		assert_true(contains("kedge.db", FLIPPED) ||
			    contains("kedge.db.repaired/kedge.db", FLIPPED));
	}
}

static void test_the_donor_stays_until_it_has_been_used(void **state)
{
	(void)state;
	begin(DESTROYED);
	write_database(REPAIR_DONOR, VALUE);
	notes->common = HEAD;
	assert_true(repair(ACTION_SUSPEND) && notes->is_suspended);
	notes->is_suspended = false;
	assert_true(repair(ACTION_USE_DONOR) && contains("kedge.db", VALUE) && owns_file());
	assert_true(text_is(REPAIR_DONOR, NULL) && !notes->tried);
}

static void test_a_database_is_set_aside_only_after_that_is_recorded(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY | FAIL_FOREVER); failing_next();) {
		begin(DESTROYED);
		if (!repair_with_failure(ACTION_SET_ASIDE) && contains("kedge.db", DESTROYED))
			continue;
		assert_true(contains("kedge.db.corrupt-1/kedge.db", DESTROYED));
		assert_true(text_is("kedge.db", NULL));
		assert_true(member.history.is_repairing && notes->is_compared);
	}
}

static void test_a_database_in_use_is_not_set_aside(void **state)
{
	int lock_fd;

	(void)state;
	begin(DESTROYED);
	assert_int_equal(datadir_lock(".", &lock_fd, problem), ERR_OK);
	assert_false(repair(ACTION_SET_ASIDE) || member.history.is_repairing);
	assert_true(contains("kedge.db", DESTROYED));
	datadir_unlock(lock_fd);
}

/* --- repairs that accept a loss --------------------------------------------------------------- */

static const struct rebuild_options any_loss = {.data_dir = ".", .accepted = ~0U};

static enum err repair_manually(const struct rebuild_options *options)
{
	struct rebuild_outcome outcome;
	enum err e;

	notes->is_suspended = true;
	save();
	e = repair_rebuild(options, &(struct check_report){0}, &outcome, problem);
	load();
	return e;
}

/* Whether the member is to lead with this database, which must then have no terms. */
static bool is_chosen(void)
{
	struct conn conn = {0};
	sqlite3_stmt *stmt;
	int64_t id = 0;

	if (!member.history.chosen_id)
		return false;
	assert_false(conn_open(&conn, "kedge.db", CONN_READ, true));
	assert_false(conn_setting_get(&conn, SETTING_CLUSTER_ID, 0, &id));
	assert_int_equal(id, member.history.chosen_id);
	stmt = conn_stmt(&conn, STMT_STATE_GET);
	sqlite3_bind_blob(stmt, 1, TERMS_NAME.data, (int)TERMS_NAME.size, SQLITE_STATIC);
	assert_int_equal(sqlite3_step(stmt), SQLITE_DONE);
	conn_close(&conn);
	return true;
}

static void test_only_the_best_copy_leads_after_a_loss(void **state)
{
	static const struct {
		enum repair_standing standing;
		bool is_degraded, leads, is_refused;
	} cases[] = {
		{.standing = STANDING_UNKNOWN},
		{STANDING_UNKNOWN, .is_degraded = true, .leads = true},
		{STANDING_BEST_COPY, .leads = true},
		{STANDING_PEER_LEADS, .is_degraded = true},
		{STANDING_PEER_CORRUPT, .is_refused = true},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		begin(FLIPPED);
		set_seen(HEAD + 2);
		member.left_at = HEAD;
		notes->standing = cases[i].standing;
		member.facts.degraded = cases[i].is_degraded;
		assert_int_equal(repair_manually(&any_loss), cases[i].is_refused ? ERR_DAMAGED : 0);
		assert_int_equal(is_chosen(), cases[i].leads);
		assert_int_equal(contains("kedge.db", FLIPPED), cases[i].is_refused);
		assert_int_equal(notes->is_suspended, cases[i].is_refused);
		assert_int_equal(member.left_at, cases[i].is_refused ? HEAD : 0);
	}
}

static void test_a_lost_value_changes_no_rights_and_a_dry_run_nothing(void **state)
{
	struct rebuild_options dry_run = any_loss;

	(void)state;
	begin(DESTROYED);
	dry_run.is_dry_run = true;
	notes->standing = STANDING_BEST_COPY;
	assert_int_equal(repair_manually(&dry_run), ERR_OK);
	assert_true(notes->is_suspended && contains("kedge.db", DESTROYED));
	assert_int_equal(repair_manually(&any_loss), ERR_OK);
	assert_true(owns_file() && !notes->is_suspended && !is_chosen());
}

static void test_a_dry_run_does_not_choose_the_member_to_lead(void **state)
{
	struct rebuild_options dry_run = any_loss;

	(void)state;
	begin(FLIPPED);
	set_seen(HEAD + 2);
	dry_run.is_dry_run = true;
	notes->standing = STANDING_BEST_COPY;
	assert_int_equal(repair_manually(&dry_run), ERR_OK);
	assert_true(!member.history.chosen_id && notes->is_suspended);
	assert_true(contains("kedge.db", FLIPPED));
}

static enum err refuse(void *context, const struct rebuild *rebuild, struct conn *target,
		       const struct rebuild_outcome *outcome, char why[PROBLEM_BYTES])
{
	(void)context, (void)rebuild, (void)target, (void)outcome;
	return problem_say(why, ERR_DAMAGED, "refused");
}

static void test_a_refusal_by_the_caller_keeps_the_best_copy_unchanged(void **state)
{
	struct rebuild_options options = any_loss;

	(void)state;
	begin(FLIPPED);
	set_seen(HEAD + 2);
	options.finish = refuse;
	notes->standing = STANDING_BEST_COPY;
	assert_int_equal(repair_manually(&options), ERR_DAMAGED);
	assert_true(!member.history.chosen_id && contains("kedge.db", FLIPPED));
}

static void test_only_a_loss_that_a_single_server_accepts_is_offered(void **state)
{
	(void)state;
	begin(FLIPPED);
	set_seen(HEAD + 2);
	assert_true(repair(ACTION_NONE) && notes->is_suspended && notes->can_accept);
	assert_true(notes->remains.head == HEAD && notes->own_head == HEAD);
	assert_int_equal(notes->remains.losses, LOSS_TAIL);
	recovery.accepted = LOSSES_IN_PLACE;
	assert_true(repair(ACTION_REBUILD) && !notes->can_accept);
	assert_true(repair(ACTION_ACCEPT) && notes->is_suspended && notes->tried & TRIED_ACCEPT);
	assert_true(!is_chosen() && contains("kedge.db", FLIPPED));
	begin(DESTROYED); /* A salvage needs no new revisions. */
	assert_true(repair(ACTION_NONE) && !notes->can_accept);
}

static void test_an_accepted_loss_passes_the_revisions_of_the_peer(void **state)
{
	const int64_t peer_head = INT64_C(5000000000);
	struct conn conn = {0};
	int64_t head = 0;

	(void)state;
	begin(FLIPPED);
	set_seen(HEAD + 2);
	notes->peer_head = peer_head;
	assert_true(repair(ACTION_ACCEPT) && !notes->is_suspended && is_chosen());
	assert_false(conn_open(&conn, "kedge.db", CONN_READ, true));
	assert_false(conn_setting_get(&conn, SETTING_HEAD, 0, &head));
	conn_close(&conn);
	assert_true(head > peer_head);
}

static void test_an_interrupted_acceptance_keeps_the_database_or_leads(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES | FAIL_FOREVER); failing_next();) {
		begin(FLIPPED);
		set_seen(HEAD + 2);
		repair_with_failure(ACTION_ACCEPT);
		if (install_was_interrupted("."))
			assert_int_equal(install_replace(".", problem), ERR_OK);
		if (!contains("kedge.db", FLIPPED))
			assert_true(is_chosen() &&
				    contains("kedge.db.corrupt-1/kedge.db", FLIPPED));
	}
}

static void test_a_manual_repair_uses_both_the_snapshot_and_the_peer(void **state)
{
	const struct rebuild_donor snapshot = {.path = "snapshot", .is_required = true};
	const struct rebuild_options options = {
		.data_dir = ".", .donors = &snapshot, .donor_count = 1};

	(void)state;
	for (int is_peer_intact = 0; is_peer_intact < 2; is_peer_intact++) {
		begin(DESTROYED);
		write_database("snapshot", is_peer_intact ? DESTROYED : VALUE);
		write_database(REPAIR_DONOR, is_peer_intact ? VALUE : DESTROYED);
		assert_int_equal(repair_manually(&options), ERR_OK);
		assert_true(contains("kedge.db", VALUE) && owns_file());
	}
}

static void test_a_rebuild_needs_a_writable_disk_with_space_for_a_copy(void **state)
{
	(void)state;
	begin(FLIPPED);
	disk_facts = (struct statvfs){.f_blocks = 1, .f_frsize = MIB};
	assert_int_equal(repair_manually(&any_loss), ERR_NO_SPACE);
	/* The file of an earlier attempt is deleted first, which frees nothing if it has a link. */
	text_write(INSTALL_NEW_NAME, "");
	assert_false(truncate(INSTALL_NEW_NAME, 4 * MIB) || link(INSTALL_NEW_NAME, "link"));
	assert_int_equal(repair_manually(&any_loss), ERR_NO_SPACE);
	assert_false(unlink("link"));
	disk_facts.f_flag = ST_RDONLY;
	assert_int_equal(repair_manually(&any_loss), ERR_READ_ONLY);
	assert_true(contains("kedge.db", FLIPPED) && notes->is_suspended);
	disk_facts.f_flag = 0;
	assert_int_equal(repair_manually(&any_loss), ERR_OK);
	assert_true(contains("kedge.db", VALUE));
}

/* With any other file in place of the database, the next start would not try again. */
static void test_a_failed_recovery_leaves_the_member_empty(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		begin(NULL);
		set_seen(HEAD);
		save();
		if (FAILING(repair_lead_after_loss(&any_loss, problem))) {
			if (install_was_interrupted("."))
				assert_int_equal(install_replace(".", problem), ERR_OK);
			else
				assert_true(text_is("kedge.db", NULL));
		}
		if (text_is("kedge.db", NULL))
			assert_int_equal(repair_lead_after_loss(&any_loss, problem), ERR_OK);
		load();
		assert_true(is_chosen());
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		failing_test(test_a_rebuild_keeps_the_rights_of_the_own_file_only),
		failing_test(test_a_value_is_given_up_only_by_a_salvage),
		failing_test(test_lost_commits_count_as_writes_of_an_unknown_term),
		failing_test(test_the_record_of_a_clean_shutdown_outranks_the_file),
		failing_test(test_rows_after_the_recorded_shutdown_count_as_writes),
		failing_test(test_a_clean_shutdown_gives_the_head_of_a_database_that_was_not_read),
		failing_test(test_a_member_that_has_only_its_wal_stays_suspended),
		failing_test(test_the_history_is_read_at_the_limit_of_repairs),
		failing_test(test_a_full_disk_postpones_the_rebuild),
		failing_test(test_a_failed_attempt_keeps_the_history_that_was_read_before),
		failing_test(test_damage_outside_the_database_causes_no_restart),
		failing_test(test_a_member_restarts_repaired_or_suspended),
		failing_test(test_the_donor_stays_until_it_has_been_used),
		failing_test(test_a_database_is_set_aside_only_after_that_is_recorded),
		failing_test(test_a_database_in_use_is_not_set_aside),
		failing_test(test_only_the_best_copy_leads_after_a_loss),
		failing_test(test_a_lost_value_changes_no_rights_and_a_dry_run_nothing),
		failing_test(test_a_dry_run_does_not_choose_the_member_to_lead),
		failing_test(test_a_refusal_by_the_caller_keeps_the_best_copy_unchanged),
		failing_test(test_only_a_loss_that_a_single_server_accepts_is_offered),
		failing_test(test_an_accepted_loss_passes_the_revisions_of_the_peer),
		failing_test(test_an_interrupted_acceptance_keeps_the_database_or_leads),
		failing_test(test_a_manual_repair_uses_both_the_snapshot_and_the_peer),
		failing_test(test_a_rebuild_needs_a_writable_disk_with_space_for_a_copy),
		failing_test(test_a_failed_recovery_leaves_the_member_empty),
	};

	return cmocka_run_group_tests(tests, image_setup, NULL);
}
