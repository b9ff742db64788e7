/* SPDX-License-Identifier: Apache-2.0 */
/* Imports from files: what an etcd's database and a kine's file become, and how damage is told. */
#include "shim/app/migrate/import.h"
#include "shim/store/files/trailer.h"
#include "tests/lib/bolt_file.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define PATH_BYTES 160
#define MANY 60 /* changes: several leaves under a branch */

struct place {
	char dir[PATH_BYTES / 2];
	char file[PATH_BYTES];
	char data_dir[PATH_BYTES];
	char problem[STORE_PROBLEM_BYTES];
	struct imported imported;
	int64_t revision;
	enum extent extent;
	char remark[STORE_PROBLEM_BYTES];
};

static int setup(void **state)
{
	struct place *place = calloc(1, sizeof(*place));
	const char *base = getenv("TMPDIR");

	assert_non_null(place);
	snprintf(place->dir, sizeof(place->dir), "%s/kedge-import-XXXXXX", base ? base : "/tmp");
	assert_non_null(mkdtemp(place->dir));
	snprintf(place->file, sizeof(place->file), "%s/source", place->dir);
	snprintf(place->data_dir, sizeof(place->data_dir), "%s/data", place->dir);
	*state = place;
	return 0;
}

static int teardown(void **state)
{
	struct place *place = *state;

	rig_remove_folder(place->dir);
	free(place);
	return 0;
}

static enum err import(struct place *place, const char *prefix, int64_t bump)
{
	struct source *source = NULL;
	enum err e = source_open_file(place->file, prefix, &source, place->problem);

	if (e)
		return e;
	place->revision = source->revision;
	e = import_run(source, place->data_dir, bump, &place->imported, place->problem);
	place->extent = source->extent;
	memcpy(place->remark, source->remark, sizeof(place->remark));
	source->close(source);
	return e;
}

static void refused(struct place *place, const char *words)
{
	assert_int_not_equal(import(place, "", 0), ERR_OK);
	if (!strstr(place->problem, words))
		fail_msg("no \"%s\" in: %s", words, place->problem);
	assert_int_not_equal(access(place->data_dir, F_OK), 0);
	place->problem[0] = 0;
}

static void serve(struct place *place, struct rig *rig)
{
	char problem[STORE_PROBLEM_BYTES] = "";

	*rig = (struct rig){
		.config = {.data_dir = place->data_dir, .clock = &clock_system, .no_fsync = true}};
	arena_init(&rig->arena, 1 << 20);
	if (rig_up(rig, problem))
		fail_msg("%s", problem);
}

static void serve_end(struct rig *rig)
{
	rig_down(rig);
	arena_fini(&rig->arena);
}

/* --- an etcd's database ----------------------------------------------------------------------- */

/* Keys k0 to k4 are written again and again; k3 is deleted, and gone is too; k1 has a lease. */
static void fill(struct bolt_file *file)
{
	int64_t versions[5] = {0};

	bolt_file_init(file);
	for (int64_t revision = 2; revision < 2 + MANY; revision++) {
		size_t which = (size_t)(revision % 5);
		char key[16], value[64];
		struct kv kv = {.create_revision = 2 + (revision - 2) % 5,
				.mod_revision = revision,
				.version = ++versions[which],
				.lease = which == 1 ? 77 : 0};

		snprintf(key, sizeof(key), "k%zu", which);
		snprintf(value, sizeof(value), "value of revision %lld", (long long)revision);
		kv.key = bytes_of_string(key);
		kv.value = bytes_of_string(value);
		bolt_file_change(file, &kv, 0, false);
	}
	bolt_file_change(file, &(struct kv){.key = BYTES_LITERAL("k3"), .mod_revision = 62}, 0,
			 true);
	bolt_file_change(file, &(struct kv){.key = BYTES_LITERAL("gone"), .mod_revision = 62}, 1,
			 true);
	bolt_file_lease(file, 77, 600);
	bolt_file_lease(file, 78, 60);
	bolt_file_end(file);
}

static void a_database_keeps_its_revisions(void **state)
{
	struct place *place = *state;
	struct bolt_file file;
	const struct kv *kv;
	struct rig rig;

	fill(&file);
	bolt_file_write(place->file, bytes_of(file.data, file.size), true);
	bolt_file_fini(&file);
	if (import(place, "", 100))
		fail_msg("%s", place->problem);
	assert_int_equal(place->imported.tally.keys, 4);
	assert_int_equal(place->imported.leases, 2);
	assert_int_equal(place->imported.head, 162);
	serve(place, &rig);
	assert_int_equal(store_head(rig.store), 162);
	assert_int_equal(store_compacted(rig.store), 162);
	kv = rig_get(&rig, "k1", 0);
	assert_non_null(kv);
	assert_int_equal(kv->mod_revision, 61);
	assert_int_equal(kv->create_revision, 6);
	assert_int_equal(kv->version, 12);
	assert_int_equal(kv->lease, 77);
	assert_memory_equal(kv->value.data, "value of revision 61", kv->value.size);
	assert_null(rig_get(&rig, "k3", 0));
	assert_int_equal(rig_put(&rig, "k1", "new"), 163);
	serve_end(&rig);
}

static void users_of_an_etcd_come_along(void **state)
{
	struct place *place = *state;

	for (int has_users = 0; has_users < 2; has_users++) {
		struct source *source = NULL;
		struct bolt_file file;

		bolt_file_init(&file);
		file.has_users = has_users;
		bolt_file_change(&file,
				 &(struct kv){.key = BYTES_LITERAL("a"),
					      .create_revision = 2,
					      .mod_revision = 2,
					      .version = 1},
				 0, false);
		bolt_file_end(&file);
		bolt_file_write(place->file, bytes_of(file.data, file.size), true);
		bolt_file_fini(&file);
		assert_int_equal(source_open_file(place->file, "", &source, place->problem),
				 ERR_OK);
		assert_int_equal(source->users.size > 0, has_users);
		source->close(source);
	}
}

static void a_prefix_takes_its_keys_and_their_leases(void **state)
{
	struct place *place = *state;
	struct bolt_file file;

	fill(&file);
	bolt_file_write(place->file, bytes_of(file.data, file.size), true);
	bolt_file_fini(&file);
	assert_int_equal(import(place, "k1", 0), ERR_OK);
	assert_int_equal(place->imported.tally.keys, 1);
	assert_int_equal(place->imported.leases, 1);
	assert_int_equal(place->imported.head, 1000000062);
}

/* Of a lease that is gone at the source: what hangs on it must not stay for ever. */
static void a_lease_that_ended_ends_here(void **state)
{
	struct place *place = *state;
	struct bolt_file file;
	struct rig rig;
	int64_t ttl_seconds = 0;

	bolt_file_init(&file);
	bolt_file_change(&file,
			 &(struct kv){.key = BYTES_LITERAL("a"),
				      .create_revision = 2,
				      .mod_revision = 2,
				      .version = 1,
				      .lease = 5},
			 0, false);
	bolt_file_end(&file);
	bolt_file_write(place->file, bytes_of(file.data, file.size), true);
	bolt_file_fini(&file);
	assert_int_equal(import(place, "", 0), ERR_OK);
	serve(place, &rig);
	assert_int_equal(store_lease_renew(rig.store, 5, &ttl_seconds), ERR_OK);
	assert_int_equal(ttl_seconds, 2);
	serve_end(&rig);
}

static void damage_is_told_and_leaves_nothing(void **state)
{
	struct place *place = *state;
	struct bolt_file file;
	struct bytes all;

	fill(&file);
	all = bytes_of(file.data, file.size);
	bolt_file_write(place->file, bytes_of(file.data, file.size - BOLT_FILE_PAGE), true);
	refused(place, "it is truncated");
	file.data[16 + 20] ^= 1;
	file.data[BOLT_FILE_PAGE + 16 + 20] ^= 1;
	bolt_file_write(place->file, all, true);
	refused(place, "both meta pages are invalid");
	bolt_file_mend(file.data, file.size);
	file.data[16 + 20] ^= 1;
	file.data[BOLT_FILE_PAGE + 16 + 20] ^= 1;
	bolt_file_mend(file.data, file.size);
	file.data[4 * BOLT_FILE_PAGE] ^= 1;
	bolt_file_write(place->file, all, true);
	refused(place, "a page header is invalid");
	file.data[4 * BOLT_FILE_PAGE] ^= 1;
	file.data[4 * BOLT_FILE_PAGE + 16 + 14] = 0xff;
	bolt_file_write(place->file, all, false);
	refused(place, "a value extends past its page");
	bolt_file_fini(&file);
}

static void a_flipped_bit_in_a_snapshot_is_found(void **state)
{
	struct place *place = *state;
	struct bolt_file file;
	FILE *out;

	fill(&file);
	bolt_file_write(place->file, bytes_of(file.data, file.size), true);
	out = fopen(place->file, "r+b");
	assert_non_null(out);
	assert_int_equal(fseek(out, (long)file.size - 3, SEEK_SET), 0);
	fputc(file.data[file.size - 3] ^ 0x10, out);
	fclose(out);
	bolt_file_fini(&file);
	refused(place, "its SHA-256 does not match");
}

static void other_files_are_told_apart(void **state)
{
	struct place *place = *state;

	refused(place, "No such file");
	bolt_file_write(place->file, BYTES_LITERAL("hello"), false);
	refused(place, "neither an etcd snapshot nor");
	bolt_file_write(place->file, bytes_of(NULL, 0), false);
	refused(place, "neither an etcd snapshot nor");
}

static void a_folder_with_data_is_left_alone(void **state)
{
	struct place *place = *state;
	struct bolt_file file;
	char path[PATH_BYTES + 16];

	fill(&file);
	bolt_file_write(place->file, bytes_of(file.data, file.size), true);
	bolt_file_fini(&file);
	assert_int_equal(mkdir(place->data_dir, 0700), 0);
	snprintf(path, sizeof(path), "%s/mine", place->data_dir);
	bolt_file_write(path, BYTES_LITERAL("x"), false);
	assert_int_not_equal(import(place, "", 0), ERR_OK);
	assert_non_null(strstr(place->problem, "is not empty (it contains mine)"));
	assert_int_equal(access(path, F_OK), 0);
}

/* --- what an etcd's database lacks --------------------------------------------------------- */

static void imports(struct place *place, enum extent extent, const char *remark)
{
	if (import(place, "", 0))
		fail_msg("%s", place->problem);
	assert_int_equal(place->extent, extent);
	if (!strstr(place->remark, remark))
		fail_msg("no \"%s\" in: %s", remark, place->remark);
	rig_remove_folder(place->data_dir);
}

static void puts_at(struct bolt_file *file, int64_t revision)
{
	bolt_file_change(file,
			 &(struct kv){.key = BYTES_LITERAL("a"),
				      .create_revision = 2,
				      .mod_revision = revision,
				      .version = revision - 1},
			 0, false);
}

/* Each revision changed something: a copy of pages of different moments may lack some. */
static void a_file_that_lacks_a_revision_is_refused(void **state)
{
	struct place *place = *state;
	struct bolt_file file;

	for (int64_t missing = 0; missing <= 1; missing++) {
		bolt_file_init(&file);
		puts_at(&file, 2);
		puts_at(&file, 3);
		puts_at(&file, 4 + missing);
		bolt_file_end(&file);
		bolt_file_write(place->file, bytes_of(file.data, file.size), true);
		bolt_file_fini(&file);
		if (missing)
			refused(place, "revision 4 is missing");
		else
			imports(place, EXTENT_WHOLE, "");
	}
}

/* As `etcdutl snapshot restore --bump-revision` leaves it: an empty change, and all before it
 * compacted. */
static void a_bumped_database_goes_on_from_there(void **state)
{
	struct place *place = *state;
	struct bolt_file file;

	bolt_file_init(&file);
	puts_at(&file, 2);
	bolt_file_change(&file, &(struct kv){.mod_revision = 1002}, 0, false);
	puts_at(&file, 1003);
	file.compacted = 1002;
	bolt_file_end(&file);
	bolt_file_write(place->file, bytes_of(file.data, file.size), true);
	bolt_file_fini(&file);
	imports(place, EXTENT_WHOLE, "");
	assert_int_equal(place->imported.tally.keys, 1);
	assert_int_equal(place->revision, 1003);
}

/* .../member/snap/db and the log beside it. */
static void other_members_and_a_log_may_have_more(void **state)
{
	struct place *place = *state;
	char snap[PATH_BYTES], wal[PATH_BYTES], log[PATH_BYTES + 64];
	struct bolt_file file;

	snprintf(snap, sizeof(snap), "%s/snap", place->dir);
	snprintf(wal, sizeof(wal), "%s/wal", place->dir);
	snprintf(place->file, sizeof(place->file), "%s/snap/db", place->dir);
	assert_int_equal(mkdir(snap, 0700) + mkdir(wal, 0700), 0);
	for (size_t members = 1; members <= 3; members += 2) {
		bolt_file_init(&file);
		file.members = members;
		puts_at(&file, 2);
		bolt_file_end(&file);
		bolt_file_write(place->file, bytes_of(file.data, file.size), false);
		bolt_file_fini(&file);
		snprintf(log, sizeof(log), "%s/%016x-%016x.wal", wal, 0, 0);
		bolt_file_write(log, bytes_of(NULL, 0), false);
		imports(place, members > 1 ? EXTENT_UNSURE : EXTENT_WHOLE,
			members > 1 ? "one of 3 etcd members" : "");
	}
	/* Begun just now, behind entries that are in the file before it. */
	snprintf(log, sizeof(log), "%s/%016x-%016x.wal", wal, 1, 0x12);
	bolt_file_write(log, bytes_of(NULL, 0), false);
	imports(place, EXTENT_SHORT, "the last 17 entries");
}

/* --- a kine's file ---------------------------------------------------------------------------- */

static void kine_make(const char *path, const char *rows)
{
	sqlite3 *db;

	assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
	assert_int_equal(
		sqlite3_exec(db,
			     "CREATE TABLE kine(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT,"
			     " created INTEGER, deleted INTEGER, create_revision INTEGER,"
			     " prev_revision INTEGER, lease INTEGER, value BLOB, old_value BLOB)",
			     NULL, NULL, NULL),
		SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, rows, NULL, NULL, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

static void a_kine_keeps_its_revisions(void **state)
{
	struct place *place = *state;
	const struct kv *kv;
	struct rig rig;

	kine_make(place->file,
		  "INSERT INTO kine VALUES"
		  "(1, 'compact_rev_key', 1, 0, 0, 0, 0, x'', NULL),"
		  "(2, '/a', 1, 0, 0, 0, 0, x'31', NULL), (3, '/b', 1, 0, 0, 0, 15, x'32', NULL),"
		  "(4, '/a', 0, 0, 2, 2, 0, x'0033', NULL), (5, '/c', 1, 0, 0, 0, 0, x'34', NULL),"
		  "(6, '/c', 0, 1, 5, 5, 0, x'34', NULL), (7, 'gap-7', 0, 1, 0, 0, 0, NULL, NULL)");
	if (import(place, "", 1))
		fail_msg("%s", place->problem);
	assert_int_equal(place->imported.tally.keys, 2);
	assert_int_equal(place->imported.leases, 1);
	assert_int_equal(place->imported.head, 8);
	serve(place, &rig);
	kv = rig_get(&rig, "/a", 0);
	assert_non_null(kv);
	assert_int_equal(kv->create_revision, 2);
	assert_int_equal(kv->mod_revision, 4);
	assert_int_equal(kv->value.size, 2);
	kv = rig_get(&rig, "/b", 0);
	assert_non_null(kv);
	assert_int_equal(kv->lease, 15);
	assert_null(rig_get(&rig, "/c", 0));
	serve_end(&rig);
}

static void a_foreign_sqlite_file_is_refused(void **state)
{
	struct place *place = *state;
	sqlite3 *db;

	assert_int_equal(sqlite3_open(place->file, &db), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, "CREATE TABLE t(a)", NULL, NULL, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
	refused(place, "has no kine table");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_database_keeps_its_revisions, setup, teardown),
		cmocka_unit_test_setup_teardown(users_of_an_etcd_come_along, setup, teardown),
		cmocka_unit_test_setup_teardown(a_prefix_takes_its_keys_and_their_leases, setup,
						teardown),
		cmocka_unit_test_setup_teardown(a_lease_that_ended_ends_here, setup, teardown),
		cmocka_unit_test_setup_teardown(damage_is_told_and_leaves_nothing, setup, teardown),
		cmocka_unit_test_setup_teardown(a_flipped_bit_in_a_snapshot_is_found, setup,
						teardown),
		cmocka_unit_test_setup_teardown(other_files_are_told_apart, setup, teardown),
		cmocka_unit_test_setup_teardown(a_folder_with_data_is_left_alone, setup, teardown),
		cmocka_unit_test_setup_teardown(a_file_that_lacks_a_revision_is_refused, setup,
						teardown),
		cmocka_unit_test_setup_teardown(a_bumped_database_goes_on_from_there, setup,
						teardown),
		cmocka_unit_test_setup_teardown(other_members_and_a_log_may_have_more, setup,
						teardown),
		cmocka_unit_test_setup_teardown(a_kine_keeps_its_revisions, setup, teardown),
		cmocka_unit_test_setup_teardown(a_foreign_sqlite_file_is_refused, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
