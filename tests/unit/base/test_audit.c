/* SPDX-License-Identifier: Apache-2.0 */
/* The audit trail: what is put is there, as text, and nobody waits for who takes it. */
#include "shim/base/audit.h"

#include "shim/base/audit_file.h"
#include "tests/unit/base/patient_writer.h"

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static char folder[64];
static char trail[128];

static int make_folder(void **state)
{
	char path[128];

	(void)state;
	snprintf(folder, sizeof(folder), "/tmp/kedge-audit.XXXXXX");
	assert_non_null(mkdtemp(folder));
	snprintf(path, sizeof(path), "%s/sync", folder);
	assert_int_equal(mkdir(path, 0700), 0);
	snprintf(trail, sizeof(trail), "%s/trail", folder);
	return 0;
}

static int remove_folder(void **state)
{
	char command[128];

	(void)state;
	snprintf(command, sizeof(command), "rm -r %s", folder);
	return system(command);
}

static void open_trail(const char *path, int64_t bytes_max, int64_t kept_max)
{
	const struct audit_file_config config = {path, bytes_max, kept_max};
	char problem[AUDIT_PROBLEM_BYTES] = "";

	if (audit_file_open(&config, problem))
		fail_msg("%s", problem);
}

/* Of a file; valid until the next call. */
static const char *text_of(const char *path)
{
	static char text[65536];
	FILE *file = fopen(path, "r");
	size_t size = file ? fread(text, 1, sizeof(text) - 1, file) : 0;

	if (file)
		fclose(file);
	text[size] = 0;
	return text;
}

static int lines_of(const char *path)
{
	int count = 0;

	for (const char *at = text_of(path); (at = strchr(at, '\n')); at++)
		count++;
	return count;
}

static void test_an_entry_is_one_line_with_its_fields(void **state)
{
	const struct audit_entry entry = {
		.verb = "put",
		.object = BYTES_LITERAL("/a\"b\n\x1b[31m"),
		.user = "till\n{\"verb\":\"forged\"}",
		.groups = "system:masters",
		.source = "127.0.0.1:4711",
		.revision = 12,
	};

	(void)state;
	open_trail(trail, 0, 0);
	audit_put(&entry);
	audit_file_close();
	assert_int_equal(lines_of(trail), 1);
	assert_non_null(
		strstr(text_of(trail),
		       "\"msg\":\"audit\",\"verb\":\"put\",\"object\":\"/a\\\"b\\n\\u001b[31m\","
		       "\"user\":\"till\\n{\\\"verb\\\":\\\"forged\\\"}\",\"groups\":"
		       "\"system:masters\",\"source\":\"127.0.0.1:4711\",\"result\":\"done\","
		       "\"revision\":12}\n"));
}

static void leave(const char *verb, const char *site)
{
	const struct audit_entry entry = {.verb = verb, .object = bytes_of_string(site)};

	audit_leave(folder, &entry);
}

static void test_what_a_verb_leaves_is_told_once(void **state)
{
	char who[AUDIT_USER_BYTES + 16], user[AUDIT_USER_BYTES];

	(void)state;
	leave("site add", "oslo\n");
	leave("site remove", "berlin");
	open_trail(trail, 0, 0);
	audit_take(folder);
	audit_take(folder);
	audit_file_close();
	assert_int_equal(lines_of(trail), 2);
	audit_user(getuid(), getpid(), user);
	snprintf(who, sizeof(who), "\"user\":\"%s\"", user);
	assert_non_null(strstr(text_of(trail), who));
	assert_non_null(strstr(text_of(trail), "\"verb\":\"site add\",\"object\":\"oslo\\n\""));
	assert_non_null(strstr(text_of(trail), "\"verb\":\"site remove\",\"object\":\"berlin\""));
}

/* As after a crash. */
static void test_an_entry_that_was_cut_off_costs_itself_alone(void **state)
{
	char path[128];
	struct stat is;

	(void)state;
	snprintf(path, sizeof(path), "%s/sync/audit.left", folder);
	leave("site add", "oslo");
	assert_int_equal(stat(path, &is), 0);
	assert_int_equal(truncate(path, is.st_size - 10), 0);
	leave("site remove", "berlin");
	open_trail(trail, 0, 0);
	audit_take(folder);
	audit_file_close();
	assert_int_equal(lines_of(trail), 1);
	assert_non_null(strstr(text_of(trail), "berlin"));
}

/* Root must not write where the folder's owner leads it. */
static void test_a_link_is_not_followed(void **state)
{
	char path[128], other[128];

	(void)state;
	snprintf(path, sizeof(path), "%s/sync/audit.left", folder);
	snprintf(other, sizeof(other), "%s/other", folder);
	assert_int_equal(symlink(other, path), 0);
	leave("site add", "oslo");
	assert_int_not_equal(access(other, F_OK), 0);
}

static void put_numbers(int count)
{
	for (int i = 0; i < count; i++) {
		const struct audit_entry entry = {.verb = "put", .revision = i + 1};

		audit_put(&entry);
	}
}

static void test_a_full_file_moves_on_and_the_oldest_goes(void **state)
{
	const char *const names[] = {"", ".1", ".2", ".3"};
	char path[140];
	int count = 0;

	(void)state;
	open_trail(trail, 1000, 2);
	put_numbers(50); /* of more than 100 bytes each */
	audit_file_close();
	for (int i = 0; i < 3; i++) {
		snprintf(path, sizeof(path), "%s%s", trail, names[i]);
		assert_in_range(strlen(text_of(path)), 1, 1000);
		count += lines_of(path);
	}
	assert_true(count < 50);
	assert_non_null(strstr(text_of(trail), "\"revision\":50}"));
	snprintf(path, sizeof(path), "%s%s", trail, names[3]);
	assert_int_not_equal(access(path, F_OK), 0);
}

static void test_a_file_that_is_moved_away_is_made_anew(void **state)
{
	char moved[140];

	(void)state;
	snprintf(moved, sizeof(moved), "%s.moved", trail);
	open_trail(trail, 0, 0);
	put_numbers(1);
	for (int ms = 0; ms < 60000 && !lines_of(trail); ms++)
		usleep(1000);
	assert_int_equal(rename(trail, moved), 0);
	put_numbers(1);
	audit_file_close();
	assert_int_equal(lines_of(moved), 1);
	assert_int_equal(lines_of(trail), 1);
}

static void test_a_full_disk_costs_lines_and_nothing_else(void **state)
{
	uint64_t lost = audit_file_lost();
	struct rlimit before;

	(void)state;
	open_trail(trail, 0, 0);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){0, before.rlim_max}), 0);
	put_numbers(10);
	audit_file_close();
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
	assert_int_equal(audit_file_lost() - lost, 10);
}

/* More than the pipe and the queue hold: who puts is never held up, or this does not end. */
static void test_a_reader_that_hangs_holds_up_nobody(void **state)
{
	uint64_t lost = audit_file_lost();
	int end;

	(void)state;
	assert_int_equal(mkfifo(trail, 0600), 0);
	end = open(trail, O_RDONLY | O_NONBLOCK);
	open_trail(trail, 0, 0);
	put_numbers(4 * LOG_QUEUE_BYTES / 100);
	assert_true(audit_file_lost() > lost);
	close(end); /* its writer gets SIGPIPE, as the server's, which ignores it */
	audit_file_close();
}

static void test_a_fifo_without_a_reader_is_refused_at_once(void **state)
{
	const struct audit_file_config config = {.path = trail};
	char problem[AUDIT_PROBLEM_BYTES] = "";

	(void)state;
	assert_int_equal(mkfifo(trail, 0600), 0);
	assert_int_not_equal(audit_file_open(&config, problem), ERR_OK);
	assert_non_null(strstr(problem, trail));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_folder, remove_folder)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_an_entry_is_one_line_with_its_fields),
		TEST(test_what_a_verb_leaves_is_told_once),
		TEST(test_an_entry_that_was_cut_off_costs_itself_alone),
		TEST(test_a_link_is_not_followed),
		TEST(test_a_full_file_moves_on_and_the_oldest_goes),
		TEST(test_a_file_that_is_moved_away_is_made_anew),
		TEST(test_a_full_disk_costs_lines_and_nothing_else),
		TEST(test_a_reader_that_hangs_holds_up_nobody),
		TEST(test_a_fifo_without_a_reader_is_refused_at_once),
	};

	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
