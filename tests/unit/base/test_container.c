/* SPDX-License-Identifier: Apache-2.0 */
/* The memory that a container or unit may use, from trees of files as the kernel shows them. */
#include "shim/base/container.h"

#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

static char root[PATH_MAX / 2];

static int set_up(void **state)
{
	const char *base = getenv("TMPDIR");

	(void)state;
	snprintf(root, sizeof(root), "%s/kedge-container-XXXXXX", base ? base : "/tmp");
	return mkdtemp(root) ? 0 : -1;
}

static int tear_down(void **state)
{
	char command[PATH_MAX];

	(void)state;
	snprintf(command, sizeof(command), "rm -rf '%s'", root);
	return system(command);
}

/* Writes below the root, with the folders on the way. */
static void is_there(const char *path, const char *text)
{
	char full[PATH_MAX];
	FILE *file;

	snprintf(full, sizeof(full), "%s%s", root, path);
	for (char *at = full + strlen(root) + 1; (at = strchr(at, '/')); *at++ = '/') {
		*at = '\0';
		mkdir(full, 0755);
	}
	file = fopen(full, "w");
	assert_non_null(file);
	fputs(text, file);
	fclose(file);
}

static void test_a_machine_without_groups_has_no_limit(void **state)
{
	(void)state;
	assert_true(container_memory_bytes(root) == UINT64_MAX);
	is_there("/proc/self/cgroup", "0::/\n");
	assert_true(container_memory_bytes(root) == UINT64_MAX);
}

static void test_the_lowest_limit_around_a_unit_counts(void **state)
{
	(void)state;
	is_there("/proc/self/cgroup", "0::/system.slice/kedge.service\n");
	is_there("/sys/fs/cgroup/system.slice/kedge.service/memory.max", "max\n");
	is_there("/sys/fs/cgroup/system.slice/memory.max", "1073741824\n");
	assert_int_equal(container_memory_bytes(root), 1073741824);
	is_there("/sys/fs/cgroup/system.slice/kedge.service/memory.max", "536870912\n");
	assert_int_equal(container_memory_bytes(root), 536870912);
}

static void test_a_container_sees_itself_outermost(void **state)
{
	(void)state;
	is_there("/proc/self/cgroup", "0::/\n");
	is_there("/sys/fs/cgroup/memory.max", "268435456\n");
	assert_int_equal(container_memory_bytes(root), 268435456);
	/* ... and in the first version may be told a name that is not there. */
	is_there("/proc/self/cgroup",
		 "5:cpu,cpuacct:/docker/x\n4:memory:/docker/x\n1:name=systemd:/docker/x\n");
	is_there("/sys/fs/cgroup/memory/memory.limit_in_bytes", "134217728\n");
	assert_int_equal(container_memory_bytes(root), 134217728);
}

static void test_lines_that_are_none_are_passed_over(void **state)
{
	(void)state;
	is_there("/proc/self/cgroup", "\nnothing\n1:memory\n2:memory:relative\n:::\n");
	is_there("/sys/fs/cgroup/memory/memory.limit_in_bytes", "1\n");
	assert_true(container_memory_bytes(root) == UINT64_MAX);
}

static void test_usable_memory_is_the_lower_of_container_and_machine(void **state)
{
	(void)state;
	is_there("/proc/self/cgroup", "0::/\n");
	is_there("/sys/fs/cgroup/memory.max", "1048576\n");
	assert_int_equal(usable_memory_bytes(root), 1048576);
	is_there("/sys/fs/cgroup/memory.max", "1152921504606846976\n");
	assert_in_range(usable_memory_bytes(root), UINT64_C(1) << 24, UINT64_C(1) << 50);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_a_machine_without_groups_has_no_limit, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_the_lowest_limit_around_a_unit_counts, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_a_container_sees_itself_outermost, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_lines_that_are_none_are_passed_over, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(
			test_usable_memory_is_the_lower_of_container_and_machine, set_up,
			tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
