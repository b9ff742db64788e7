/* SPDX-License-Identifier: Apache-2.0 */
/* test_local_snapshots.c - a data directory records where its snapshots are. */
#include "shim/snapshot/local_snapshots.h"

#include "shim/snapshot/save.h"
#include "shim/store/files/datadir.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>
#include <utime.h>

#include <cmocka.h>

#define FUTURE_S 2100000000 /* later than the snapshots of an installed kedge */
#define PATHS_MAX (LOCAL_SNAPSHOT_PLACES_MAX + 1)

static struct rig rig;
static char paths[PATHS_MAX][PATH_MAX];

static void save(const char *name, int time_s)
{
	char path[PATH_MAX], problem[STORE_PROBLEM_BYTES];
	struct snapshot_status status;

	snprintf(path, sizeof(path), "%s/%s", rig.dir, name);
	assert_int_equal(save_snapshot(rig.config.data_dir, path, &status, problem), ERR_OK);
	assert_int_equal(utime(path, &(struct utimbuf){0, FUTURE_S + time_s}), 0);
}

static void test_the_newest_existing_snapshots_are_listed_once(void **state)
{
	(void)state;
	rig_open(&rig);
	save("kedge-20260101T030000Z.db", 3);
	save("kedge-20260102T030000Z.db", 1);
	save("manual.db", 2);
	save("manual.db", 2);
	datadir_mark_backup(rig.config.data_dir); /* as etcdctl's snapshot does */
	assert_int_equal(local_snapshots(rig.config.data_dir, paths, 2), 2);
	assert_string_equal(basename(paths[0]), "kedge-20260101T030000Z.db");
	assert_string_equal(basename(paths[1]), "manual.db");
	assert_int_equal(unlink(paths[1]), 0);
	assert_int_equal(local_snapshots(rig.config.data_dir, paths, 2), 2);
	assert_string_equal(basename(paths[1]), "kedge-20260102T030000Z.db");
	rig_close(&rig);
}

static void test_the_oldest_place_is_forgotten(void **state)
{
	char name[16];

	(void)state;
	rig_open(&rig);
	for (int i = 0; i < PATHS_MAX; i++) {
		snprintf(name, sizeof(name), "%d.db", i);
		save(name, -i);
	}
	assert_int_equal(local_snapshots(rig.config.data_dir, paths, 1), 1);
	assert_string_equal(basename(paths[0]), "1.db");
	rig_close(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_newest_existing_snapshots_are_listed_once),
		cmocka_unit_test(test_the_oldest_place_is_forgotten),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
