/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/systemd.h"

#include "shim/base/log.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

struct fixture {
	char dir[64];
	char path[96];
	int fd; /* systemd's end */
	struct systemd systemd;
};

static int setup(void **state)
{
	struct fixture *f = calloc(1, sizeof *f);
	struct sockaddr_un address = {.sun_family = AF_UNIX};

	if (!f)
		return -1;
	log_configure(LOG_ERROR, true);
	snprintf(f->dir, sizeof f->dir, "/tmp/kedge-systemd-");
	memset(f->dir + strlen(f->dir), 'X', 6);
	if (!mkdtemp(f->dir))
		return -1;
	snprintf(f->path, sizeof f->path, "%s/notify", f->dir);
	snprintf(address.sun_path, sizeof address.sun_path, "%s", f->path);
	f->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (f->fd < 0 || bind(f->fd, (struct sockaddr *)&address, sizeof address))
		return -1;
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	systemd_fini(&f->systemd);
	close(f->fd);
	unlink(f->path);
	rmdir(f->dir);
	free(f);
	return 0;
}

static const char *received(struct fixture *f, char text[SYSTEMD_MESSAGE_BYTES_MAX])
{
	ssize_t size = recv(f->fd, text, SYSTEMD_MESSAGE_BYTES_MAX - 1, 0);

	text[size < 0 ? 0 : size] = 0;
	return text;
}

static void test_without_systemd_nothing_happens(void **state)
{
	struct fixture *f = *state;

	unsetenv("NOTIFY_SOCKET");
	setenv("WATCHDOG_USEC", "1000000", 1);
	systemd_init(&f->systemd);
	assert_int_equal(f->systemd.fd, -1);
	assert_int_equal(f->systemd.watchdog_ns, 0);
	assert_int_equal(f->systemd.sockets.count, 0);
	systemd_notify(&f->systemd, "READY=1");
}

static void test_messages_arrive_and_the_environment_is_emptied(void **state)
{
	struct fixture *f = *state;
	char text[SYSTEMD_MESSAGE_BYTES_MAX];

	setenv("NOTIFY_SOCKET", f->path, 1);
	setenv("WATCHDOG_USEC", "1500000", 1);
	systemd_init(&f->systemd);
	assert_null(getenv("NOTIFY_SOCKET"));
	assert_null(getenv("WATCHDOG_USEC"));
	assert_true(f->systemd.watchdog_ns == 1500000000);
	systemd_notify(&f->systemd, "READY=1\nSTATUS=%d keys", 3);
	assert_string_equal(received(f, text), "READY=1\nSTATUS=3 keys");
	systemd_reloading(&f->systemd);
	assert_memory_equal(received(f, text), "RELOADING=1\nMONOTONIC_USEC=", 27);
	assert_true(strtoll(text + 27, NULL, 10) > 0);
}

static void *notify_often(void *systemd)
{
	for (int i = 0; i < 10000; i++)
		systemd_notify(systemd, "WATCHDOG=1");
	return NULL;
}

static void test_a_manager_that_does_not_read_holds_up_no_loop(void **state)
{
	struct fixture *f = *state;
	char text[SYSTEMD_MESSAGE_BYTES_MAX];
	pthread_t thread;

	setenv("NOTIFY_SOCKET", f->path, 1);
	systemd_init(&f->systemd);
	assert_int_equal(pthread_create(&thread, NULL, notify_often, &f->systemd), 0);
	pthread_join(thread, NULL);
	assert_string_equal(received(f, text), "WATCHDOG=1");
}

static void test_an_abstract_address_works(void **state)
{
	struct fixture *f = *state;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	char name[64], text[SYSTEMD_MESSAGE_BYTES_MAX];
	size_t size;

	snprintf(name, sizeof name, "@kedge-test-%d", getpid());
	size = strlen(name);
	memcpy(address.sun_path + 1, name + 1, size - 1);
	close(f->fd);
	f->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	assert_false(bind(f->fd, (struct sockaddr *)&address,
			  (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size)));
	setenv("NOTIFY_SOCKET", name, 1);
	systemd_init(&f->systemd);
	systemd_notify(&f->systemd, "STOPPING=1");
	assert_string_equal(received(f, text), "STOPPING=1");
}

static void test_a_watchdog_or_sockets_for_another_process_are_not_ours(void **state)
{
	struct fixture *f = *state;

	setenv("NOTIFY_SOCKET", f->path, 1);
	setenv("WATCHDOG_USEC", "1500000", 1);
	setenv("WATCHDOG_PID", "1", 1);
	setenv("LISTEN_FDS", "1", 1);
	setenv("LISTEN_PID", "1", 1);
	systemd_init(&f->systemd);
	assert_int_equal(f->systemd.watchdog_ns, 0);
	assert_int_equal(f->systemd.sockets.count, 0);
	assert_null(getenv("LISTEN_FDS"));
}

static void test_rubbish_in_the_environment_is_no_crash(void **state)
{
	static const char *const sockets[] = {"",
					      "@",
					      "/",
					      "relative",
					      "vsock:2:1",
					      "/a/path/that/is/far/too/long/for/a/unix/socket/as/"
					      "linux/knows/it/which/ends/after/one/hundred/and/"
					      "eight/bytes"};
	static const char *const numbers[] = {"", "x", "-1", "1x", "99999999999999999999"};
	struct fixture *f = *state;

	log_configure(LOG_ERROR, true);
	for (size_t i = 0; i < sizeof sockets / sizeof *sockets; i++) {
		setenv("NOTIFY_SOCKET", sockets[i], 1);
		systemd_init(&f->systemd);
		systemd_notify(&f->systemd, "READY=1");
		systemd_fini(&f->systemd);
	}
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
		char pid[16];

		snprintf(pid, sizeof pid, "%d", getpid());
		setenv("NOTIFY_SOCKET", f->path, 1);
		setenv("WATCHDOG_USEC", numbers[i], 1);
		setenv("LISTEN_FDS", numbers[i], 1);
		setenv("LISTEN_PID", pid, 1);
		systemd_init(&f->systemd);
		assert_int_equal(f->systemd.watchdog_ns, 0);
		assert_int_equal(f->systemd.sockets.count, 0);
		systemd_fini(&f->systemd);
	}
}

/* In a child, whose descriptors from 3 on are set up as systemd does. */
static int in_child(void)
{
	struct sockaddr_in in = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int tcp = socket(AF_INET, SOCK_STREAM, 0);
	int datagram = socket(AF_INET, SOCK_DGRAM, 0);
	struct systemd systemd;
	char pid[16];

	if (bind(tcp, (struct sockaddr *)&in, sizeof in) || listen(tcp, 1))
		return 1;
	tcp = fcntl(tcp, F_DUPFD, 20);
	datagram = fcntl(datagram, F_DUPFD, 20);
	if (dup2(tcp, 3) != 3 || dup2(datagram, 4) != 4)
		return 2;
	for (int fd = 5; fd < 20; fd++)
		close(fd);
	snprintf(pid, sizeof pid, "%d", getpid());
	setenv("LISTEN_FDS", "9", 1); /* more than there are */
	setenv("LISTEN_PID", pid, 1);
	setenv("LISTEN_FDNAMES", "a:b", 1);
	systemd_init(&systemd);
	if (systemd.sockets.count != 1 || systemd.sockets.fds[0] != 3)
		return 3;
	if (!(fcntl(3, F_GETFD) & FD_CLOEXEC) || fcntl(4, F_GETFD) != -1)
		return 4;
	if (getenv("LISTEN_FDS") || getenv("LISTEN_PID") || getenv("LISTEN_FDNAMES"))
		return 5;
	systemd_fini(&systemd);
	return fcntl(3, F_GETFD) == -1 ? 0 : 6;
}

static void test_sockets_are_taken_and_others_closed(void **state)
{
	int status = -1;
	pid_t child = fork();

	(void)state;
	if (!child)
		_exit(in_child());
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_without_systemd_nothing_happens),
		TEST(test_messages_arrive_and_the_environment_is_emptied),
		TEST(test_a_manager_that_does_not_read_holds_up_no_loop),
		TEST(test_an_abstract_address_works),
		TEST(test_a_watchdog_or_sockets_for_another_process_are_not_ours),
		TEST(test_rubbish_in_the_environment_is_no_crash),
		TEST(test_sockets_are_taken_and_others_closed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
