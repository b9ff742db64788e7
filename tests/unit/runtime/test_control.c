/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/control.h"

#include "shim/base/limits.h"
#include "shim/base/list.h"

#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

struct fixture {
	char dir[64];
	char folder[256]; /* of the socket; inside dir or the same */
	char path[300];
	struct loop *loop;
	struct control *control;
	struct control_call *waiting;		      /* of "wait": answered when its client goes */
	struct control_call *kept[CONTROL_CALLS_MAX]; /* of "keep": answered at the end */
	int kept_count;
	struct loop_task stop;
	atomic_int calls;
	atomic_int gone;
	struct control_peer peer; /* of the last call, and how it was answered */
	atomic_int exit_status;
	atomic_size_t answer_bytes;
	atomic_int left_out; /* of what "flood" said */
};

static void on_gone(void *context)
{
	struct fixture *f = context;

	f->gone++;
	control_answer(f->waiting, 1, bytes_of_string("too late\n"));
	f->waiting = NULL;
}

static void on_answered(void *context, int exit_status, struct bytes text)
{
	struct fixture *f = context;

	f->exit_status = exit_status;
	f->answer_bytes = text.size;
}

static void say_parts(struct fixture *f, struct control_call *call, const char *verb)
{
	static char much[64 * KIB];

	memset(much, 'x', sizeof(much));
	if (!strcmp(verb, "parts")) {
		assert_true(control_say(call, bytes_of_string("one\n")));
		assert_true(control_say(call, bytes_of_string("two\n")));
	}
	for (int i = 0; !strcmp(verb, "flood") && i < 100; i++)
		f->left_out += !control_say(call, bytes_of(much, sizeof(much)));
}

static void on_call(void *context, struct control_call *call, char **words, int word_count)
{
	struct fixture *f = context;
	struct buffer out = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);

	f->calls++;
	f->peer = control_peer(call);
	if (!strcmp(words[0], "wait")) {
		f->waiting = call;
		control_on_gone(call, on_gone, f);
		return;
	}
	if (!strcmp(words[0], "keep")) {
		f->kept[f->kept_count++] = call;
		return;
	}
	say_parts(f, call, words[0]);
	control_on_answered(call, on_answered, f);
	if (!strcmp(words[0], "big"))
		for (int i = 0; i < 200000; i++)
			buffer_append_format(&out, "line %d\n", i);
	for (int i = 0; i < word_count; i++)
		buffer_append_format(&out, "[%s]", words[i]);
	control_answer(call, !strcmp(words[0], "fail") ? 3 : 0, buffer_bytes(&out));
	buffer_fini(&out);
}

static struct control_config config_of(struct fixture *f)
{
	return (struct control_config){
		.loop = f->loop, .path = f->path, .on_call = on_call, .context = f};
}

static int setup_in(void **state, const char *below)
{
	struct fixture *f = calloc(1, sizeof(*f));
	struct control_config config;
	char problem[CONTROL_PROBLEM_BYTES] = "";

	if (!f)
		return -1;
	snprintf(f->dir, sizeof(f->dir), "/tmp/kedge-control-XXXXXX");
	assert_non_null(mkdtemp(f->dir));
	snprintf(f->folder, sizeof(f->folder), "%s%s", f->dir, below);
	assert_true(!below[0] || !mkdir(f->folder, 0700));
	snprintf(f->path, sizeof(f->path), "%s/s", f->folder);
	assert_int_equal(loop_new(&f->loop), ERR_OK);
	config = config_of(f);
	assert_int_equal(control_new(&config, &f->control, problem), ERR_OK);
	assert_int_equal(loop_start(f->loop), ERR_OK);
	*state = f;
	return 0;
}

static int setup(void **state)
{
	return setup_in(state, "");
}

/* Longer than the path of a socket may be: 107 bytes. */
static int setup_deep(void **state)
{
	return setup_in(state, "/a-folder-with-a-name-as-those-that-tests-make"
			       "-and-as-those-where-somebody-keeps-his-data-in-good-order");
}

static void on_stop_task(struct loop_task *task)
{
	struct fixture *f = container_of(task, struct fixture, stop);

	while (f->kept_count)
		control_answer(f->kept[--f->kept_count], 0, bytes_of_string(""));
	control_stop(f->control);
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	f->stop.fn = on_stop_task;
	loop_post(f->loop, &f->stop);
	loop_join(f->loop);
	loop_free(f->loop);
	control_free(f->control);
	assert_int_equal(access(f->path, F_OK), -1); /* the server took it away */
	assert_int_equal(rmdir(f->folder), 0);
	if (strcmp(f->folder, f->dir))
		assert_int_equal(rmdir(f->dir), 0);
	free(f);
	return 0;
}

/* Words with a space between; the exit status.  What was printed is in *ret_text, the caller's. */
static int ask(struct fixture *f, const char *line, char **ret_text)
{
	char path[128], copy[128], *words[8], *rest = copy;
	int count = 0, status, saved = dup(STDOUT_FILENO);
	FILE *file;
	long size;

	snprintf(copy, sizeof(copy), "%s", line);
	while ((words[count] = strsep(&rest, " ")))
		count++;
	snprintf(path, sizeof(path), "%s/out", f->dir);
	fflush(stdout);
	file = fopen(path, "w+");
	assert_non_null(file);
	unlink(path);
	assert_true(dup2(fileno(file), STDOUT_FILENO) >= 0);
	status = control_request(f->path, (const char *const *)words, count, control_print, NULL);
	fflush(stdout);
	assert_true(dup2(saved, STDOUT_FILENO) >= 0);
	close(saved);
	fseek(file, 0, SEEK_END);
	size = ftell(file);
	rewind(file);
	*ret_text = calloc(1, (size_t)size + 1);
	assert_int_equal(fread(*ret_text, 1, (size_t)size, file), size);
	fclose(file);
	return status;
}

static void words_go_there_and_text_comes_back(void **state)
{
	struct fixture *f = *state;
	struct stat stat_of;
	char *text;

	assert_int_equal(ask(f, "status --output json", &text), 0);
	assert_string_equal(text, "[status][--output][json]");
	free(text);
	assert_int_equal(stat(f->path, &stat_of), 0);
	assert_int_equal(stat_of.st_mode & 0777, 0600);
}

static void a_failure_is_an_exit_status_and_goes_to_stderr(void **state)
{
	struct fixture *f = *state;
	char *text;

	assert_int_equal(ask(f, "fail", &text), 3);
	assert_string_equal(text, "");
	free(text);
}

static void who_asks_and_what_he_was_told_is_known(void **state)
{
	struct fixture *f = *state;
	char *text;

	assert_int_equal(ask(f, "fail", &text), 3);
	free(text);
	assert_int_equal(f->peer.uid, getuid());
	assert_int_equal(f->peer.pid, getpid());
	assert_int_equal(f->exit_status, 3);
	assert_int_equal(f->answer_bytes, strlen("[fail]"));
}

static void a_long_answer_comes_whole(void **state)
{
	struct fixture *f = *state;
	char *text;

	assert_int_equal(ask(f, "big", &text), 0);
	assert_true(strlen(text) > 2000000);
	assert_string_equal(text + strlen(text) - 5, "[big]");
	free(text);
}

static void an_answer_may_come_in_parts(void **state)
{
	struct fixture *f = *state;
	char *text;

	assert_int_equal(ask(f, "parts", &text), 0);
	assert_string_equal(text, "one\ntwo\n[parts]");
	free(text);
}

static void parts_that_nobody_takes_are_left_out(void **state)
{
	struct fixture *f = *state;
	char *text;

	assert_int_equal(ask(f, "flood", &text), 0);
	assert_true(f->left_out > 0);
	assert_true(strlen(text) <= 2 * CONTROL_SAID_BYTES_MAX);
	assert_true(strlen(text) >= (size_t)(100 - f->left_out) * 64 * KIB);
	free(text);
}

static int connect_raw(struct fixture *f)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM, 0);

	memcpy(address.sun_path, f->path, strlen(f->path));
	assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	return fd;
}

static void a_client_that_goes_is_noticed(void **state)
{
	struct fixture *f = *state;
	int fd = connect_raw(f);
	char *text;

	assert_int_equal(send(fd, "wait\0", 6, 0), 6);
	while (!f->calls)
		usleep(1000);
	close(fd);
	while (!f->gone)
		usleep(1000);
	assert_int_equal(ask(f, "status", &text), 0); /* it lives on */
	free(text);
}

static void who_has_gone_keeps_nobody_out(void **state)
{
	struct fixture *f = *state;
	int status = -1, tries = 60000;
	char *text = NULL;

	for (int i = 0; i < CONTROL_CALLS_MAX; i++) {
		int fd = connect_raw(f);

		assert_int_equal(send(fd, "keep\0", 6, 0), 6);
		while (f->calls <= i)
			usleep(1000);
		close(fd);
	}
	while (tries-- && (status = ask(f, "status", &text))) { /* it may not know of it yet */
		free(text);
		usleep(1000);
	}
	assert_int_equal(status, 0);
	free(text);
}

static void too_long_a_request_is_hung_up_on(void **state)
{
	struct fixture *f = *state;
	int fd = connect_raw(f);
	static char much[CONTROL_REQUEST_BYTES_MAX + 1];
	char answer[8];

	memset(much, 'x', sizeof(much));
	for (size_t done = 0; done < sizeof(much);) {
		ssize_t size = send(fd, much + done, sizeof(much) - done, MSG_NOSIGNAL);

		if (size < 0)
			break;
		done += (size_t)size;
	}
	assert_true(recv(fd, answer, sizeof(answer), 0) <= 0);
	close(fd);
	assert_int_equal(f->calls, 0);
}

static void a_second_server_is_told(void **state)
{
	struct fixture *f = *state;
	char problem[CONTROL_PROBLEM_BYTES] = "";
	struct control_config config = config_of(f);
	struct control *control;
	struct loop *loop;

	assert_int_equal(loop_new(&loop), ERR_OK);
	config.loop = loop;
	assert_int_not_equal(control_new(&config, &control, problem), ERR_OK);
	assert_non_null(strstr(problem, "another server answers"));
	control_stop(control);
	while (loop_turn(loop))
		;
	loop_free(loop);
	control_free(control);
}

static void a_name_that_no_address_holds_is_told(void **state)
{
	struct fixture *f = *state;
	struct control_config config = config_of(f);
	char path[400], name[121], problem[CONTROL_PROBLEM_BYTES] = "";
	struct control *control;

	memset(name, 'n', sizeof(name) - 1);
	name[sizeof(name) - 1] = 0;
	assert_int_equal(loop_new(&config.loop), ERR_OK);
	for (int bare = 0; bare < 2; bare++) {
		snprintf(path, sizeof(path), "%s%s%s", bare ? "" : f->dir, bare ? "" : "/", name);
		config.path = path;
		assert_int_not_equal(control_new(&config, &control, problem), ERR_OK);
		assert_non_null(strstr(problem, "a shorter one with --control-socket"));
		control_stop(control);
		while (loop_turn(config.loop))
			;
		control_free(control);
	}
	loop_free(config.loop);
}

static void nobody_there_is_said_with_the_mend(void **state)
{
	struct fixture *f = *state;
	char none[96], verb[] = "status", *words[] = {verb};

	snprintf(none, sizeof(none), "%s/none", f->dir);
	assert_int_equal(control_request(none, (const char *const *)words, 1, control_print, NULL),
			 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		TEST(words_go_there_and_text_comes_back),
		TEST(who_asks_and_what_he_was_told_is_known),
		TEST(a_failure_is_an_exit_status_and_goes_to_stderr),
		TEST(a_long_answer_comes_whole),
		TEST(an_answer_may_come_in_parts),
		TEST(parts_that_nobody_takes_are_left_out),
		TEST(a_client_that_goes_is_noticed),
		TEST(who_has_gone_keeps_nobody_out),
		TEST(too_long_a_request_is_hung_up_on),
		TEST(a_second_server_is_told),
		TEST(a_name_that_no_address_holds_is_told),
		TEST(nobody_there_is_said_with_the_mend),
#define TEST_DEEP(name) cmocka_unit_test_setup_teardown(name, setup_deep, teardown)
		TEST_DEEP(words_go_there_and_text_comes_back),
		TEST_DEEP(a_second_server_is_told),
		TEST_DEEP(nobody_there_is_said_with_the_mend),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
