/* SPDX-License-Identifier: Apache-2.0 */
/* A real store and loop; systemd is a socket pair. */
#include "shim/app/runtime/watchdog.h"

#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/base/pulse.h"
#include "tests/lib/store_rig.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#define WATCHDOG_NS (200 * NS_PER_MS)
#define SILENCE_MS 700 /* more than three watchdogs */
#define PATIENCE_MS 20000
#define TIMEOUT_MS 100 /* for requests that cannot be answered */

struct fixture {
	struct rig rig;
	struct loop *loop;
	struct watchdog watchdog;
	struct systemd systemd;
	struct loop_task stop;
	int fd;
	char dir[64];
	atomic_int described;
	atomic_bool hold; /* the writer waits in hold_writer() */
	atomic_bool is_holding;
	atomic_bool uses_disk; /* while it is held */
	struct loop_task ask;
	int64_t ask_timeout_ms;
	struct watchdog_wait wait;
	atomic_int told; /* enum err of the newest answer, -1: none yet */
};

static void describe(void *context, struct buffer *out)
{
	struct fixture *f = context;

	atomic_fetch_add(&f->described, 1);
	buffer_append(out, BYTES_LITERAL("\nfine"));
}

static int setup(void **state)
{
	struct fixture *f = calloc(1, sizeof *f);
	struct sockaddr_un *address;

	if (!f)
		return -1;
	log_configure(LOG_ERROR, true);
	rig_open(&f->rig);
	snprintf(f->dir, sizeof f->dir, "/tmp/kedge-watchdog-");
	memset(f->dir + strlen(f->dir), 'X', 6);
	if (!mkdtemp(f->dir) || loop_new(&f->loop))
		return -1;
	address = &f->systemd.address;
	address->sun_family = AF_UNIX;
	snprintf(address->sun_path, sizeof address->sun_path, "%s/s", f->dir);
	f->systemd.address_size = sizeof *address;
	f->systemd.watchdog_ns = WATCHDOG_NS;
	f->systemd.fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	f->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (bind(f->fd, (struct sockaddr *)address, sizeof *address))
		return -1;
	f->watchdog = (struct watchdog){.describe = describe, .context = f};
	*state = f;
	return 0;
}

static void begin(struct fixture *f)
{
	watchdog_start(&f->watchdog, f->loop, f->rig.store, &f->systemd);
	assert_false(loop_start(f->loop));
}

static void on_stop(struct loop_task *task)
{
	watchdog_stop(&container_of(task, struct fixture, stop)->watchdog);
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	f->stop.fn = on_stop;
	loop_post(f->loop, &f->stop);
	loop_join(f->loop);
	store_stop(f->rig.store);
	loop_free(f->loop);
	rig_close(&f->rig);
	unlink(f->systemd.address.sun_path);
	rmdir(f->dir);
	close(f->fd);
	systemd_fini(&f->systemd);
	free(f);
	return 0;
}

/* The next message within the time, or "". */
static const char *message(struct fixture *f, int wait_ms, char text[SYSTEMD_MESSAGE_BYTES_MAX])
{
	struct pollfd wait = {.fd = f->fd, .events = POLLIN};
	ssize_t size = 0;

	if (poll(&wait, 1, wait_ms) == 1)
		size = recv(f->fd, text, SYSTEMD_MESSAGE_BYTES_MAX - 1, 0);
	text[size < 0 ? 0 : size] = 0;
	return text;
}

static void drain(struct fixture *f)
{
	char text[SYSTEMD_MESSAGE_BYTES_MAX];

	while (recv(f->fd, text, sizeof text, MSG_DONTWAIT) > 0)
		;
}

static void test_it_is_fed_while_the_writer_answers(void **state)
{
	struct fixture *f = *state;
	char text[SYSTEMD_MESSAGE_BYTES_MAX];

	begin(f);
	message(f, PATIENCE_MS, text);
	assert_memory_equal(text, "WATCHDOG=1\nSTATUS=revision 1, 0 keys, ", 38);
	assert_string_equal(text + strlen(text) - 8, "MiB fine");
	for (int i = 0; i < 5; i++) /* the same words are not said again */
		assert_string_equal(message(f, PATIENCE_MS, text), "WATCHDOG=1\n");
	rig_put(&f->rig, "a", "1");
	do { /* what was on its way */
		message(f, PATIENCE_MS, text);
	} while (!strcmp(text, "WATCHDOG=1\n"));
	assert_memory_equal(text, "WATCHDOG=1\nSTATUS=revision 2, 1 key, ", 37);
}

static enum err hold_writer(struct apply *apply, void *context)
{
	struct fixture *f = context;

	(void)apply;
	atomic_store(&f->is_holding, true);
	while (atomic_load(&f->hold)) {
		if (atomic_load(&f->uses_disk))
			pulse_note_access(0);
		usleep(1000);
	}
	return ERR_OK;
}

static void on_told(struct watchdog_wait *wait, enum err e)
{
	atomic_store(&container_of(wait, struct fixture, wait)->told, (int)e);
}

static void on_ask(struct loop_task *task)
{
	struct fixture *f = container_of(task, struct fixture, ask);

	f->watchdog.request_timeout_ms = f->ask_timeout_ms;
	watchdog_ask(&f->watchdog, &f->wait);
}

static enum err ask(struct fixture *f, int64_t timeout_ms)
{
	f->ask_timeout_ms = timeout_ms;
	f->ask.fn = on_ask;
	f->wait.fn = on_told;
	atomic_store(&f->told, -1);
	loop_post(f->loop, &f->ask);
	while (atomic_load(&f->told) < 0)
		usleep(1000);
	return (enum err)atomic_load(&f->told);
}

/* Returns when the writer hangs, and the loop has handled the answers to all earlier probes. */
static void hang_writer(struct fixture *f, struct rig_op *hang)
{
	atomic_store(&f->hold, true);
	assert_false(rig_submit(&f->rig, hang));
	while (!atomic_load(&f->is_holding))
		usleep(1000);
	ask(f, TIMEOUT_MS);
}

static void test_it_starves_while_the_writer_hangs(void **state)
{
	struct fixture *f = *state;
	char text[SYSTEMD_MESSAGE_BYTES_MAX];
	struct rig_op hang = {
		.op = {.kind = OP_APPLY, .in.apply.fn = hold_writer, .in.apply.context = f}};

	begin(f);
	message(f, PATIENCE_MS, text);
	hang_writer(f, &hang);
	drain(f);
	assert_string_equal(message(f, SILENCE_MS, text), "");
	atomic_store(&f->hold, false);
	assert_false(rig_wait(&hang));
	assert_string_equal(message(f, PATIENCE_MS, text), "WATCHDOG=1\n");
}

static void test_it_is_fed_while_a_slow_writer_makes_progress(void **state)
{
	struct fixture *f = *state;
	char text[SYSTEMD_MESSAGE_BYTES_MAX];
	struct rig_op hang = {
		.op = {.kind = OP_APPLY, .in.apply.fn = hold_writer, .in.apply.context = f}};

	begin(f);
	message(f, PATIENCE_MS, text);
	hang_writer(f, &hang);
	drain(f);
	atomic_store(&f->uses_disk, true);
	message(f, PATIENCE_MS, text);
	atomic_store(&f->hold, false);
	assert_false(rig_wait(&hang));
	assert_string_equal(text, "WATCHDOG=1\n");
}

/* It may be asking at this very moment. */
static bool becomes_content(const struct fixture *f)
{
	bool is_content = false;

	for (int ms = 0; !is_content && ms < PATIENCE_MS; ms++) {
		is_content = watchdog_is_content(&f->watchdog);
		usleep(1000);
	}
	return is_content;
}

static void test_who_asks_is_told_whether_the_writer_answers_in_time(void **state)
{
	struct fixture *f = *state;
	struct rig_op hang = {
		.op = {.kind = OP_APPLY, .in.apply.fn = hold_writer, .in.apply.context = f}};

	f->systemd.watchdog_ns = 0; /* the next beat is far away */
	begin(f);
	assert_int_equal(ask(f, PATIENCE_MS), ERR_OK);
	assert_true(becomes_content(f));
	hang_writer(f, &hang);
	assert_false(watchdog_is_content(&f->watchdog));
	assert_int_equal(ask(f, TIMEOUT_MS), ERR_TIMEOUT);
	assert_int_equal(ask(f, TIMEOUT_MS), ERR_TIMEOUT); /* with the same probe */
	atomic_store(&f->hold, false);
	assert_int_equal(ask(f, PATIENCE_MS), ERR_OK);
	assert_false(rig_wait(&hang));
}

static void test_who_waits_is_told_of_the_end(void **state)
{
	struct fixture *f = *state;
	struct rig_op hang = {
		.op = {.kind = OP_APPLY, .in.apply.fn = hold_writer, .in.apply.context = f}};

	begin(f);
	hang_writer(f, &hang);
	f->ask_timeout_ms = PATIENCE_MS;
	f->ask.fn = on_ask;
	f->wait.fn = on_told;
	f->stop.fn = on_stop;
	atomic_store(&f->told, -1);
	loop_post(f->loop, &f->ask);
	loop_post(f->loop, &f->stop);
	while (atomic_load(&f->told) < 0)
		usleep(1000);
	assert_int_equal(atomic_load(&f->told), ERR_STOPPED);
	atomic_store(&f->hold, false);
	assert_false(rig_wait(&hang));
}

static void test_without_a_watchdog_only_the_status_is_told(void **state)
{
	struct fixture *f = *state;
	char text[SYSTEMD_MESSAGE_BYTES_MAX];

	f->systemd.watchdog_ns = 0;
	begin(f);
	assert_memory_equal(message(f, PATIENCE_MS, text), "STATUS=revision 1, ", 19);
	assert_string_equal(message(f, SILENCE_MS, text), "");
}

static void test_without_systemd_nobody_is_told(void **state)
{
	struct fixture *f = *state;

	close(f->systemd.fd);
	f->systemd.fd = -1;
	begin(f);
	usleep(SILENCE_MS * 1000);
	assert_int_equal(atomic_load(&f->described), 0);
}

static void test_a_defragmentation_has_time_by_its_size(void **state)
{
	(void)state;
	assert_true(watchdog_defragment_max_ns(0) == 60 * NS_PER_SECOND);
	assert_true(watchdog_defragment_max_ns(INT64_C(2048) * 1024 * 1024) ==
		    (60 + 2048) * NS_PER_SECOND);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_it_is_fed_while_the_writer_answers),
		TEST(test_it_starves_while_the_writer_hangs),
		TEST(test_it_is_fed_while_a_slow_writer_makes_progress),
		TEST(test_without_a_watchdog_only_the_status_is_told),
		TEST(test_without_systemd_nobody_is_told),
		TEST(test_who_asks_is_told_whether_the_writer_answers_in_time),
		TEST(test_who_waits_is_told_of_the_end),
		cmocka_unit_test(test_a_defragmentation_has_time_by_its_size),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
