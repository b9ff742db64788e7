/* SPDX-License-Identifier: Apache-2.0 */
/* test_enrol_crash.c - a process that ends at any step that touches the disk: what is there then
 * is whole, and the same commands go on from it.
 *
 * This program has the calls that change the disk itself: they count, end the process in the middle
 * of the chosen one, and note whether what is renamed was synced. */
#include "tests/unit/enrol/enrol_rig.h"

#include <errno.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#define ENDED 42

static int step_to_die_at; /* 0: none */
static int steps;
static bool is_file_dirty;   /* written and not synced */
static bool is_folder_dirty; /* renamed in, or unlinked from, and not synced */
static bool was_careless;

/* True: the process ends in this step. */
static bool step(void)
{
	return ++steps == step_to_die_at;
}

ssize_t write(int fd, const void *data, size_t size)
{
	if (fd <= 2)
		return syscall(SYS_write, fd, data, size);
	if (step()) {
		syscall(SYS_write, fd, data, size / 2);
		_exit(ENDED);
	}
	is_file_dirty = true;
	return syscall(SYS_write, fd, data, size);
}

int fsync(int fd)
{
	if (step())
		_exit(ENDED);
	is_file_dirty = is_folder_dirty = false;
	return (int)syscall(SYS_fsync, fd);
}

int rename(const char *from, const char *to)
{
	if (step())
		_exit(ENDED);
	was_careless = was_careless || is_file_dirty;
	is_folder_dirty = true;
	return (int)syscall(SYS_renameat, -100, from, -100, to);
}

int unlink(const char *path)
{
	if (step())
		_exit(ENDED);
	is_folder_dirty = true;
	return (int)syscall(SYS_unlinkat, -100, path, 0);
}

int mkdir(const char *path, mode_t mode)
{
	if (step())
		_exit(ENDED);
	return (int)syscall(SYS_mkdirat, -100, path, mode);
}

/* --- one life, in steps ----------------------------------------------------------------------- */

enum stage { STAGE_NOTHING, STAGE_OPEN, STAGE_ADDED, STAGE_JOINED, STAGE_RENEWED, STAGE_REMOVED };

/* What is done and will be there after any end: told to the parent through a pipe. */
static int report_fd = -1;

static void reached(enum stage stage)
{
	char letter = (char)('0' + stage);

	if (is_folder_dirty || is_file_dirty)
		was_careless = true;
	if (report_fd >= 0)
		syscall(SYS_write, report_fd, &letter, 1);
}

static void must(enum err e, const struct enrol_rig *rig)
{
	if (e)
		fail_msg("%s", rig->problem);
}

static bool is_site(struct enrol_rig *rig)
{
	struct enrol_self *self = enrol_rig_self(rig);
	bool ok = self != NULL;

	enrol_self_close(self);
	return ok;
}

/* From wherever it is; each run of it ends with a site that is renewed and then removed. */
static void live(struct enrol_rig *rig)
{
	struct enrol_self *self;
	struct enrol_site site = {0};
	struct token token;

	is_file_dirty = is_folder_dirty = was_careless = false;
	enrol_rig_reopen(rig);
	reached(STAGE_OPEN);
	if (!is_site(rig)) {
		/* A person who has lost the token. */
		if (enrol_rig_find(rig, "berlin", &site) && site.state == SITE_JOINED)
			must(enrol_hub_remove(rig->hub, "berlin", rig->now_s, rig->problem), rig);
		must(enrol_rig_add(rig, "berlin", &token), rig);
		reached(STAGE_ADDED);
		must(enrol_rig_join(rig, &token, false), rig);
	}
	reached(STAGE_JOINED);
	self = enrol_rig_self(rig);
	assert_non_null(self);
	must(enrol_rig_renew(rig, self), rig);
	enrol_self_close(self);
	reached(STAGE_RENEWED);
	must(enrol_hub_remove(rig->hub, "berlin", rig->now_s, rig->problem), rig);
	reached(STAGE_REMOVED);
}

/* --- ends ------------------------------------------------------------------------------------- */

/* Lives until it ends at that step; false: it lived through. */
static bool live_until(struct enrol_rig *rig, int end_at, enum stage *ret_reached)
{
	int pipes[2], status = -1;
	char letter;
	pid_t child;

	assert_int_equal(pipe(pipes), 0);
	child = fork();
	if (!child) {
		report_fd = pipes[1];
		steps = 0;
		step_to_die_at = end_at;
		live(rig);
		_exit(was_careless ? 1 : 0);
	}
	close(pipes[1]);
	*ret_reached = STAGE_NOTHING;
	while (read(pipes[0], &letter, 1) == 1)
		*ret_reached = (enum stage)(letter - '0');
	close(pipes[0]);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status));
	assert_true(WEXITSTATUS(status) == 0 || WEXITSTATUS(status) == ENDED);
	return WEXITSTATUS(status) == ENDED;
}

/* What was reached is there, and what is there is whole. */
static void check_reached(struct enrol_rig *rig, enum stage stage)
{
	struct enrol_site site = {0};
	bool found;

	enrol_rig_reopen(rig);
	found = enrol_rig_find(rig, "berlin", &site);
	if (stage >= STAGE_ADDED)
		assert_true(found);
	if (stage == STAGE_JOINED || stage == STAGE_RENEWED)
		assert_true(is_site(rig) && site.state != SITE_INVITED);
	if (stage == STAGE_REMOVED)
		assert_int_equal(site.state, SITE_REMOVED);
	/* Who is a site is one that the hub knows. */
	if (is_site(rig))
		assert_true(found && site.state != SITE_INVITED);
}

static void test_an_end_at_any_step_can_be_gone_on_from(void **state)
{
	int ends = 0;
	bool ended = true;

	(void)state;
	for (int at = 1; ended; at++) {
		struct enrol_rig rig;
		enum stage stage;

		enrol_rig_folders(&rig);
		ended = live_until(&rig, at, &stage);
		check_reached(&rig, stage);
		ends += ended;
		/* What was removed must join anew; that is not what is looked at here. */
		if (stage < STAGE_RENEWED) {
			enrol_hub_close(rig.hub);
			rig.hub = NULL;
			live(&rig);
			assert_false(was_careless);
		}
		enrol_rig_close(&rig);
	}
	print_message("%d ends\n", ends);
	assert_true(ends > 30);
}

/* The answer to a join came when the site was gone: with the same token it goes on, key and all. */
static void test_a_join_goes_on_with_its_token_after_an_end(void **state)
{
	bool ended = true;

	(void)state;
	for (int at = 1; ended; at++) {
		struct enrol_rig rig;
		struct enrol_site site;
		struct token token;
		int status = -1;
		pid_t child;

		enrol_rig_open(&rig);
		must(enrol_rig_add(&rig, "berlin", &token), &rig);
		child = fork();
		if (!child) {
			steps = 0;
			step_to_die_at = at;
			_exit(enrol_rig_join(&rig, &token, false) ? 1 : 0);
		}
		assert_int_equal(waitpid(child, &status, 0), child);
		assert_true(WIFEXITED(status));
		ended = WEXITSTATUS(status) == ENDED;
		assert_true(ended || !WEXITSTATUS(status));
		enrol_rig_reopen(&rig);
		if (!is_site(&rig))
			must(enrol_rig_join(&rig, &token, false), &rig);
		assert_true(enrol_rig_find(&rig, "berlin", &site));
		assert_int_equal(site.state, SITE_JOINED);
		enrol_rig_close(&rig);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_end_at_any_step_can_be_gone_on_from),
		cmocka_unit_test(test_a_join_goes_on_with_its_token_after_an_end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
