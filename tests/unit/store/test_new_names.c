/* SPDX-License-Identifier: Apache-2.0 */
/* test_new_names.c - a new data directory and a finished file survive a power cut. */
#include "shim/store/files/backup.h"
#include "tests/lib/store_rig.h"

#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static struct rig rig;
static char directory[PATH_MAX];
static _Thread_local char synced[8 * PATH_MAX]; /* one line for each call */

/* This replaces the function of libc. */
int fsync(int fd)
{
	char name[64], path[PATH_MAX] = "";
	size_t used = strlen(synced);

	snprintf(name, sizeof(name), "/proc/self/fd/%d", fd);
	if (readlink(name, path, sizeof(path) - 1) < 0)
		return -1;
	return snprintf(synced + used, sizeof(synced) - used, "%s\n", path) < 0 ? -1 : 0;
}

static int set_up(void **state)
{
	(void)state;
	rig_open(&rig);
	rig_down(&rig);
	synced[0] = 0;
	return !realpath(rig.dir, directory);
}

static int tear_down(void **state)
{
	(void)state;
	rig_close(&rig);
	return 0;
}

static void a_first_start_syncs_the_data_directory_and_its_parent(void **state)
{
	char wanted[3 * PATH_MAX];

	(void)state;
	rig_remove_folder(rig.dir);
	rig.config.no_fsync = false;
	rig_reopen(&rig);
	snprintf(wanted, sizeof(wanted), "%s\n%.*s\n", directory,
		 (int)(strrchr(directory, '/') - directory), directory);
	assert_non_null(strstr(synced, wanted));
}

static void a_file_is_synced_before_it_gets_its_name(void **state)
{
	char part[PATH_MAX + 8], path[PATH_MAX + 8], wanted[3 * PATH_MAX];

	(void)state;
	snprintf(part, sizeof(part), "%s/part", directory);
	snprintf(path, sizeof(path), "%s/whole", directory);
	assert_int_equal(part_create(part), ERR_OK);
	assert_int_equal(part_finish(part, path), ERR_OK);
	snprintf(wanted, sizeof(wanted), "%s\n%s\n", part, directory);
	assert_string_equal(synced, wanted);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			a_first_start_syncs_the_data_directory_and_its_parent, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_file_is_synced_before_it_gets_its_name, set_up,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
