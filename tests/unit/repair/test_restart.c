/* SPDX-License-Identifier: Apache-2.0 */
/* Starts and commands that meet a damaged data directory before its repair is complete. */
#include "tests/unit/repair/rig.h"

#include "shim/base/crc32c.h"
#include "shim/base/small_file.h"
#include "shim/pair/membership/unused_store.h"
#include "shim/repair/install.h"
#include "shim/snapshot/local_snapshots.h"
#include "shim/snapshot/save.h"
#include "shim/store/db/schema.h"
#include "shim/store/db/wal_index.h"
#include "shim/store/files/users_copy.h"
#include "sync/core/rules/heartbeat.h"
#include "sync/kube/takeover_guard.h"

#include <endian.h>

#define TEST(name) cmocka_unit_test_setup_teardown(name, site_setup, site_teardown)
#define WAL STORE_DB_NAME "-wal"
#define SHM STORE_DB_NAME "-shm"

static char problem[PROBLEM_BYTES];

static void copy_files(const char *from, const char *to)
{
	const char *const names[] = {STORE_DB_NAME, WAL, SHM, SEEN_NAME};

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		rig_copy_file(from, to, names[i]);
}

/* Stops the store, and leaves the files as a kill would, with a second copy in copy_dir. */
static void kill_store(struct site *site, bool keeps_index)
{
	copy_files(site->rig.dir, site->copy_dir);
	if (keeps_index)
		site_stop_with_index(site);
	else
		rig_down(&site->rig);
	copy_files(site->copy_dir, site->rig.dir);
}

/* Most keys are then only in the database file, but the WAL has more frames than that has pages. */
static void fill_file_and_wal(struct site *site)
{
	fill(site);
	rig_reopen(&site->rig);
	for (int i = 0; i < KEYS; i++)
		site_write(site, 0, 300);
}

static void cut_last_commit(struct site *site)
{
	off_t frames = wal_index_read(site->db).frames - 1;
	off_t size = WAL_HEADER_BYTES + frames * (FRAME_HEADER_BYTES + DB_PAGE_BYTES);

	assert_int_equal(truncate(inside(site, WAL), size), 0);
}

static void test_a_replacement_that_was_interrupted_before_the_wal_was_removed(void **state)
{
	struct site *site = *state;
	char repaired[PATH_BYTES];

	fill_file_and_wal(site);
	copy_files(site->rig.dir, site->copy_dir);
	rig_down(&site->rig);
	snprintf(repaired, sizeof(repaired), "%s", inside(site, "repaired"));
	assert_int_equal(rename(site->db, repaired), 0);
	assert_int_equal(install_replace(site->rig.dir, problem), ERR_STORAGE);
	assert_int_equal(rename(repaired, inside(site, INSTALL_NEW_NAME)), 0);
	rig_copy_file(site->copy_dir, site->rig.dir, WAL);
	assert_int_equal(rig_up(&site->rig, problem), ERR_DAMAGED);
	/* Earlier releases let SQLite open the database without looking for the notice. */
	assert_int_equal(schema_probe(site->db, &(bool){false}, problem), ERR_STORAGE);
	assert_true(install_was_interrupted(site->rig.dir));
	assert_exact(site);
}

static void test_a_check_keeps_the_evidence_of_lost_commits(void **state)
{
	struct site *site = *state;

	fill_file_and_wal(site);
	kill_store(site, false);
	cut_last_commit(site);
	assert_int_equal(store_check(site->rig.dir, &site->report, problem), ERR_DAMAGED);
	assert_int_equal(rig_up(&site->rig, problem), ERR_DAMAGED);
}

static void test_a_join_or_a_backup_does_not_discard_a_damaged_wal(void **state)
{
	struct site *site = *state;
	struct snapshot_status status;
	enum err e;

	fill_file_and_wal(site);
	kill_store(site, false);
	overwrite(inside(site, WAL), find(inside(site, WAL), "value-70-"), "w", 1);
	assert_false(unused_store_is_in(site->rig.dir));
	assert_true(unused_store_may_have_data(site->rig.dir));
	e = save_snapshot(site->rig.dir, inside(site, "backup"), &status, problem);
	find(inside(site, WAL), "walue-70-");
	assert_int_equal(e, ERR_DAMAGED);
	assert_exact(site);
}

static void test_a_key_whose_lease_was_lost_with_the_wal_still_expires(void **state)
{
	struct site *site = *state;
	struct op put = {.kind = OP_PUT, .in.put = {.key = BYTES_LITERAL("leased"), .lease = 7}};

	fill(site);
	rig_reopen(&site->rig);
	assert_int_equal(rig_grant(&site->rig, 7, 60), ERR_OK);
	assert_int_equal(rig_do(&site->rig, &put), ERR_OK);
	site->head++;
	kill_store(site, true);
	assert_int_equal(truncate(inside(site, WAL), 0), 0);
	site->options.accepted = LOSS_TAIL;
	assert_int_equal(site_rebuild(site), ERR_OK);
	site_up(site);
	assert_non_null(rig_get(&site->rig, "leased", 0));
	rig_advance(&site->rig, 3700 * NS_PER_SECOND);
	assert_null(rig_get(&site->rig, "leased", 0));
}

static enum err put_lease(struct site *site, const char *holder, int time)
{
	char value[KIB];
	struct op put = {.kind = OP_PUT, .in.put.key = BYTES_LITERAL("/registry/leases/shop/x")};

	snprintf(value, sizeof(value),
		 "{\"kind\":\"Lease\",\"apiVersion\":\"coordination.k8s.io/v1\","
		 "\"metadata\":{\"name\":\"x\"},\"spec\":{\"holderIdentity\":\"%s\","
		 "\"leaseDurationSeconds\":15,\"renewTime\":\"%d\"}}\n",
		 holder, time);
	put.in.put.value = bytes_of_string(value);
	return rig_do(&site->rig, &put);
}

static enum err check_put(void *context, struct apply *apply, struct bytes key, struct bytes value)
{
	(void)context;
	return takeover_guard_check(apply, key, value);
}

static void test_a_lease_is_protected_after_a_repair_with_new_revisions(void **state)
{
	struct site *site = *state;

	site->rig.config.light = heartbeat_judge;
	site->rig.config.check_put = check_put;
	fill_file_and_wal(site);
	assert_int_equal(put_lease(site, "one", 1), ERR_OK);
	assert_int_equal(put_lease(site, "one", 2), ERR_OK);
	site->head += 2;
	site_write(site, 0, 300);
	site_write(site, 0, 300);
	kill_store(site, false);
	cut_last_commit(site);
	site->options.accepted = LOSSES_SERVED;
	assert_int_equal(site_rebuild(site), ERR_OK);
	site_up(site);
	assert_int_equal(put_lease(site, "two", 3), ERR_OVERTAKEN);
	rig_advance(&site->rig, 15 * NS_PER_SECOND);
	assert_int_equal(put_lease(site, "two", 3), ERR_OK);
}

static void test_a_dry_run_creates_no_database(void **state)
{
	struct site *site = *state;

	fill(site);
	rig_down(&site->rig);
	assert_int_equal(unlink(site->db), 0);
	site->options.is_automatic = false;
	site->options.is_dry_run = true;
	assert_int_equal(site_rebuild(site), ERR_DAMAGED);
	assert_int_equal(access(site->db, F_OK), -1);
}

static void test_a_dry_run_does_not_complete_a_replacement(void **state)
{
	struct site *site = *state;

	fill(site);
	site_copy(site);
	rig_down(&site->rig);
	assert_int_equal(install_replace(site->rig.dir, problem), ERR_STORAGE);
	assert_int_equal(rename(site->copy, inside(site, INSTALL_NEW_NAME)), 0);
	site->options.is_automatic = false;
	site->options.is_dry_run = true;
	assert_int_equal(site_rebuild(site), ERR_DAMAGED);
	assert_true(install_was_interrupted(site->rig.dir));
	site->options.is_dry_run = false;
	assert_exact(site);
}

/* Leaves a valid older database in the data directory, and the current one as the donor. */
static void lose_commits_without_a_trace(struct site *site)
{
	fill(site);
	site_copy(site);
	site_write(site, 5, 0);
	site_write(site, 6, 300);
	rig_down(&site->rig);
	assert_int_equal(renameat2(AT_FDCWD, site->db, AT_FDCWD, site->copy, RENAME_EXCHANGE), 0);
	site->options.is_automatic = false;
	site->options.accepted = LOSS_TAIL;
}

static void test_a_donor_supplies_commits_that_only_clients_have_seen(void **state)
{
	struct site *site = *state;

	lose_commits_without_a_trace(site);
	assert_int_equal(site_rebuild(site), ERR_OK);
	assert_int_equal(site->outcome.lost_from, site->head + 1);
	site_verify(site);
}

static void test_a_local_snapshot_supplies_commits_that_only_clients_have_seen(void **state)
{
	struct site *site = *state;

	lose_commits_without_a_trace(site);
	site->options.donor_count = 0;
	local_snapshots_remember(site->rig.dir, site->copy);
	assert_int_equal(site_rebuild(site), ERR_OK);
	site_verify(site);
}

static void test_a_newer_donor_is_ignored_if_the_revision_was_seen_in_another_cluster(void **state)
{
	struct site *site = *state;
	struct seen seen;

	lose_commits_without_a_trace(site);
	seen_open(&seen, site->rig.dir);
	seen_set(&seen, seen.cluster_id + 1, seen.revision);
	seen_close(&seen);
	assert_int_equal(site_rebuild(site), ERR_OK);
	assert_int_equal(site->outcome.losses, 0);
	assert_int_equal(site->outcome.head, site->head - 2);
}

static int deny_records(void *context, int action, const char *table, const char *column,
			const char *database, const char *trigger)
{
	(void)context, (void)column, (void)database, (void)trigger;
	return action == SQLITE_INSERT && !strcmp(table, "state") ? SQLITE_DENY : SQLITE_OK;
}

static int fail_record_writes(sqlite3 *db, char **error, const sqlite3_api_routines *api)
{
	(void)error, (void)api;
	return sqlite3_set_authorizer(db, deny_records, NULL);
}

static void test_an_older_database_gets_its_users_even_after_a_failed_start(void **state)
{
	struct site *site = *state;
	struct {
		uint8_t record[8];
		uint32_t sum;
	} users = {"ACCOUNT", htole32(crc32c(0, BYTES_LITERAL("usersACCOUNT\0")))};
	enum err e;

	site_copy(site);
	fill(site);
	rig_down(&site->rig);
	assert_int_equal(rename(site->copy, site->db), 0);
	assert_true(small_file_replace(inside(site, USERS_COPY_NAME),
				       bytes_of(&users, sizeof(users)), 0600));
	sqlite3_auto_extension((void (*)(void))fail_record_writes);
	e = rig_up(&site->rig, problem);
	sqlite3_cancel_auto_extension((void (*)(void))fail_record_writes);
	assert_int_not_equal(e, ERR_OK);
	site_up(site);
	rig_down(&site->rig);
	find(site->db, "ACCOUNT");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_replacement_that_was_interrupted_before_the_wal_was_removed),
		TEST(test_a_check_keeps_the_evidence_of_lost_commits),
		TEST(test_a_join_or_a_backup_does_not_discard_a_damaged_wal),
		TEST(test_a_key_whose_lease_was_lost_with_the_wal_still_expires),
		TEST(test_a_lease_is_protected_after_a_repair_with_new_revisions),
		TEST(test_a_dry_run_creates_no_database),
		TEST(test_a_dry_run_does_not_complete_a_replacement),
		TEST(test_a_donor_supplies_commits_that_only_clients_have_seen),
		TEST(test_a_local_snapshot_supplies_commits_that_only_clients_have_seen),
		TEST(test_a_newer_donor_is_ignored_if_the_revision_was_seen_in_another_cluster),
		TEST(test_an_older_database_gets_its_users_even_after_a_failed_start),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
