/* SPDX-License-Identifier: Apache-2.0 */
/* test_sync_recovery.c - after a loss, no failed call turns authentication off, lets clients in too
 * early, or makes a server accept more than it can recover. */
#include "shim/app/repair/sync_recovery.h"

#include "shim/app/repair/sync_spaces.h"
#include "shim/base/small_file.h"
#include "shim/snapshot/local_snapshots.h"
#include "shim/store/client_wait.h"
#include "shim/store/db/wal.h"
#include "shim/store/files/seen.h"
#include "shim/store/files/users_copy.h"
#include "shim/store/wait_mark.h"
#include "sync/core/ledger/identity.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/files/failing.h"

#include <sys/stat.h>
#include <unistd.h>

#define SITE "sync/site.pem"
#define HUB "sync/sites.txt"
#define MEMBER "pair/state"
#define HEAD 2

static char problem[PROBLEM_BYTES];
static struct rig source; /* is stopped, and has one object of the fleet */
static struct conn conn;  /* of that database; each round rolls its changes back */
static struct sync_spaces records = {.conn = &conn};
static struct rebuild_options options;

static int source_setup(void **state)
{
	(void)state;
	rig_open(&source);
	assert_int_equal(rig_put(&source, "/sites.fleet/a", "value"), HEAD);
	rig_down(&source);
	arena_init(&records.arena, 16 * MIB);
	return chdir(source.dir) || conn_open(&conn, "kedge.db", CONN_WRITE, true) ||
	       conn_exec(&conn, "BEGIN");
}

static int source_teardown(void **state)
{
	(void)state;
	sync_spaces_fini(&records);
	conn_close(&conn);
	rig_close(&source);
	return 0;
}

static void set(const char *name, const char *value)
{
	assert_false(sync_spaces_set(&records, name, record_named(""), bytes_of_string(value)));
}

static struct bytes get(const char *name)
{
	struct bytes value;

	assert_false(sync_spaces_get(&records, name, record_named(""), &value));
	return value;
}

/* The server has served clients and has a copy of its users, which its database has lost. */
static void begin(const char *role_file)
{
	assert_false(conn_exec(&conn, "ROLLBACK; BEGIN"));
	assert_false(mkdir("sync", 0700) || mkdir("pair", 0700));
	if (role_file)
		text_write(role_file, "");
	text_write(SEEN_NAME, "served");
	set("users", "root");
	users_copy_update(".", &conn);
	set("users", "");
	options = (struct rebuild_options){.data_dir = ".", .is_automatic = true};
}

static enum err recover(unsigned losses)
{
	const struct rebuild_outcome outcome = {.losses = losses, .head = HEAD};
	enum err e;

	sync_recovery_prepare(&options);
	e = options.finish(options.context, NULL, &conn, &outcome, problem);
	assert_true(!e || problem[0]);
	return e;
}

static bool clients_wait(void)
{
	struct wait_mark mark;

	assert_false(wait_mark_read(&conn, &mark));
	return mark.causes & 1U << CLIENT_WAIT_RECOVERY;
}

static void recover_site(unsigned calls)
{
	const struct watermark watermark = {.self = {{{7}}, 1}, .from = 1, .end = 100};
	struct buffer file = BUFFER_INIT(KIB);

	assert_true(watermark_encode(&watermark, &file));
	for (failing_start(calls); failing_next();) {
		struct recovery_record record;

		begin(SITE);
		assert_true(small_file_replace("sync/witness", buffer_bytes(&file), 0600));
		if (FAILING(recover(LOSS_ROWS | LOSS_OUTDATED)))
			continue;
		assert_true(bytes_equal(get("users"), BYTES_LITERAL("root")) && clients_wait());
		assert_false(recovery_record_decode(get(RECOVERY_RECORD), &record));
		assert_true(record.affects_all && record.blocks_clients && record.may_lack_owners);
		if (calls == FAIL_SQL) /* an unreadable watermark counts as lost */
			assert_int_equal(vector_last(&record.own, &watermark.self), HEAD);
		vector_fini(&record.own);
	}
	buffer_fini(&file);
}

static void test_a_site_gets_its_users_back_and_waits_for_its_hub(void **state)
{
	(void)state;
	recover_site(FAIL_SQL);
	recover_site(FAIL_FILES | FAIL_MEMORY);
}

static void test_a_lack_of_memory_does_not_bring_older_users_back(void **state)
{
	(void)state;
	for (failing_start(FAIL_MEMORY); failing_next();) {
		begin(NULL);
		set("users", "older");
		if (!FAILING(recover(LOSS_TAIL)))
			assert_true(bytes_equal(get("users"), BYTES_LITERAL("root")));
	}
}

static void test_only_an_operator_gives_up_the_users_and_the_wait(void **state)
{
	(void)state;
	failing_new_directory();
	begin(SITE);
	text_write(USERS_COPY_NAME, "damaged");
	assert_int_equal(recover(LOSS_OUTDATED), ERR_DAMAGED);
	options.accepted = 0;
	set("users", "root");
	assert_true(!recover(LOSS_OUTDATED) && clients_wait());
	set("users", "");
	options.accepted = LOSS_ROWS;
	assert_true(!recover(LOSS_OUTDATED) && !clients_wait());
}

static void test_a_server_without_sync_and_a_member_never_accept_lost_rows(void **state)
{
	(void)state;
	for (int is_member = 0; is_member < 2; is_member++)
		for (failing_start(FAIL_FILES); failing_next();) {
			begin(is_member ? SITE : NULL);
			if (is_member)
				text_write(MEMBER, "");
			if (!FAILING(recover(LOSS_VALUES)))
				assert_false(options.accepted & LOSS_ROWS);
		}
}

static void test_a_hub_does_not_recover_the_fleet_from_its_sites(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		begin(HUB);
		set("rome/clock/0/a", "1");
		assert_false(FAILING(!recover(LOSS_ROWS)));
	}
	assert_non_null(strstr(problem, "fleet"));
}

static void test_a_hub_recovers_twins_but_not_shared_sites(void **state)
{
	static const struct {
		const char *added_record;
		enum err automatic, accepted;
	} steps[] = {
		{"unrelated", ERR_DAMAGED, ERR_OK},
		{"rome/clock/0/a", ERR_OK, ERR_OK},
		{"/clock/0/a", ERR_OK, ERR_OK},
		{"/peer/first-shared-one", ERR_DAMAGED, ERR_OK},
	};

	(void)state;
	failing_new_directory();
	begin(HUB);
	assert_false(conn_exec(&conn, "DELETE FROM log"));
	for (size_t i = 0; i < sizeof(steps) / sizeof(*steps); i++) {
		set(steps[i].added_record, "1");
		options.accepted = 0;
		assert_int_equal(recover(LOSS_ROWS), steps[i].automatic);
		options.accepted = LOSS_ROWS;
		assert_int_equal(recover(LOSS_ROWS), steps[i].accepted);
	}
	assert_true(get("rome/" RECOVERY_RECORD).size && !clients_wait());
}

static void test_a_lost_database_never_starts_empty(void **state)
{
	(void)state;
	for (int is_site = 0; is_site < 2; is_site++)
		for (failing_start(FAIL_ANY); failing_next();) {
			begin(is_site ? SITE : NULL);
			if (is_site)
				assert_false(unlink(USERS_COPY_NAME));
			assert_false(FAILING(!sync_recovery_check_lost(".", problem)));
		}
	assert_false(text_is("kedge.db", NULL));
}

static void test_a_database_that_cannot_be_examined_is_not_lost(void **state)
{
	char target[PATH_MAX];

	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		begin(SITE);
		text_write("kedge.db", "data");
		assert_int_not_equal(FAILING(sync_recovery_check_lost(".", problem)), ERR_DAMAGED);
		assert_true(text_is("kedge.db", "data"));
	}
	assert_false(unlink("kedge.db") || symlink("kedge.db", "kedge.db"));
	assert_int_equal(sync_recovery_check_lost(".", problem), ERR_STORAGE);
	assert_non_null(strstr(problem, "cannot access ./kedge.db"));
	assert_true(readlink("kedge.db", target, sizeof(target)) > 0);
}

/* The notice is an empty directory.  On Btrfs its size is 0, like that of a FIFO. */
static void test_the_notice_of_an_interrupted_repair_is_no_empty_database(void **state)
{
	(void)state;
	failing_new_directory();
	begin(SITE);
	assert_false(mkfifo(WAL_REPAIR_NOTICE, 0600) || symlink(WAL_REPAIR_NOTICE, "kedge.db"));
	assert_int_equal(sync_recovery_check_lost(".", problem), ERR_OK);
}

static void test_a_member_without_its_state_is_still_a_member(void **state)
{
	(void)state;
	failing_new_directory();
	begin(SITE);
	assert_true(sync_recovery_is_single_site("."));
	text_write("pair/member", "");
	assert_false(sync_recovery_is_single_site("."));
	assert_int_equal(recover(LOSS_VALUES), ERR_OK);
	assert_int_equal(options.accepted, 0);
}

static void test_a_lost_tail_needs_no_copy_of_the_users(void **state)
{
	(void)state;
	failing_new_directory();
	begin(NULL);
	assert_false(unlink(USERS_COPY_NAME));
	assert_int_equal(recover(LOSS_TAIL), ERR_OK);
	assert_int_equal(recover(LOSS_OUTDATED), ERR_DAMAGED);
}

/* The hub has all rows of its fleet, but the lost commits may have added a shared site. */
static void test_a_hub_with_outdated_records_recovers_only_if_it_shares_nothing(void **state)
{
	(void)state;
	failing_new_directory();
	begin(HUB);
	assert_int_equal(recover(LOSS_OUTDATED), ERR_OK);
	set("/clock/0/a", "1");
	options.accepted = 0;
	assert_int_equal(recover(LOSS_OUTDATED), ERR_DAMAGED);
}

static void test_giving_up_all_lost_keys_recovers_every_key(void **state)
{
	struct recovery_record record;

	(void)state;
	failing_new_directory();
	begin(SITE);
	set("clock/0/a", "1");
	set("/k0s/clock/0/a", "1");
	options.accepted = ~0U;
	options.gives_up_all = true;
	assert_int_equal(recover(LOSS_GIVEN_UP), ERR_OK);
	assert_false(recovery_record_decode(get("/k0s/" RECOVERY_RECORD), &record));
	assert_true(record.affects_all && !record.blocks_clients);
	vector_fini(&record.own);
	/* The site no longer uses the default prefix, so that recovery would never end. */
	assert_int_equal(get(RECOVERY_RECORD).size, 0);
}

static void test_a_database_of_one_page_is_lost_only_without_its_wal(void **state)
{
	(void)state;
	failing_new_directory();
	begin(SITE);
	text_write("kedge.db", "");
	assert_false(truncate("kedge.db", DB_PAGE_BYTES));
	text_write("kedge.db-wal", "the tables");
	assert_int_equal(sync_recovery_check_lost(".", problem), ERR_OK);
	assert_false(unlink("kedge.db-wal"));
	assert_int_equal(sync_recovery_check_lost(".", problem), ERR_DAMAGED);
}

static void test_a_copy_of_the_users_shows_that_a_site_had_a_database(void **state)
{
	(void)state;
	failing_new_directory();
	begin(SITE);
	assert_false(unlink(SEEN_NAME));
	assert_int_equal(sync_recovery_check_lost(".", problem), ERR_DAMAGED);
}

static void test_only_a_hub_starts_empty_although_it_has_a_snapshot(void **state)
{
	(void)state;
	failing_new_directory();
	begin(HUB);
	assert_false(unlink(USERS_COPY_NAME));
	text_write("snapshot", "data");
	local_snapshots_remember(".", "snapshot");
	assert_int_equal(sync_recovery_check_lost(".", problem), ERR_OK);
	assert_false(unlink(HUB));
	assert_int_equal(sync_recovery_check_lost(".", problem), ERR_DAMAGED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		failing_test(test_a_site_gets_its_users_back_and_waits_for_its_hub),
		failing_test(test_a_lack_of_memory_does_not_bring_older_users_back),
		failing_test(test_only_an_operator_gives_up_the_users_and_the_wait),
		failing_test(test_a_server_without_sync_and_a_member_never_accept_lost_rows),
		failing_test(test_a_hub_does_not_recover_the_fleet_from_its_sites),
		failing_test(test_a_hub_recovers_twins_but_not_shared_sites),
		failing_test(test_a_lost_database_never_starts_empty),
		failing_test(test_a_database_that_cannot_be_examined_is_not_lost),
		failing_test(test_the_notice_of_an_interrupted_repair_is_no_empty_database),
		failing_test(test_a_member_without_its_state_is_still_a_member),
		failing_test(test_a_lost_tail_needs_no_copy_of_the_users),
		failing_test(test_a_hub_with_outdated_records_recovers_only_if_it_shares_nothing),
		failing_test(test_giving_up_all_lost_keys_recovers_every_key),
		failing_test(test_a_database_of_one_page_is_lost_only_without_its_wal),
		failing_test(test_a_copy_of_the_users_shows_that_a_site_had_a_database),
		failing_test(test_only_a_hub_starts_empty_although_it_has_a_snapshot),
	};

	return cmocka_run_group_tests(tests, source_setup, source_teardown);
}
