/* SPDX-License-Identifier: Apache-2.0 */
/* A hub that swallows what it is sent: who stops meanwhile does not wait for it. */
#include "tests/unit/enrol/enrol_rig.h"

#include "sync/host/join_call.h"
#include "tests/lib/uses_grpc.h"

#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#define FOR_EVER_MS (3600 * (int64_t)1000)

static int listen_silently(char address[32])
{
	struct sockaddr_in name = {.sin_family = AF_INET,
				   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof(name);
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	assert_int_equal(bind(fd, (struct sockaddr *)&name, size) | listen(fd, 5), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&name, &size), 0);
	snprintf(address, 32, "127.0.0.1:%d", ntohs(name.sin_port));
	return fd;
}

static atomic_bool is_over;

static void *stop_at_connection(void *listener)
{
	poll(&(struct pollfd){.fd = *(int *)listener, .events = POLLIN}, 1, -1);
	is_over = true;
	return NULL;
}

static void test_who_stops_does_not_wait(void **state)
{
	struct buffer answer = BUFFER_INIT(1000);
	char address[32], problem[ENROL_PROBLEM_BYTES] = "";
	struct enrol_credentials pem;
	pthread_t stopper;
	struct enrol_rig rig;
	int fd = listen_silently(address);

	(void)state;
	enrol_rig_open(&rig);
	assert_true(enrol_hub_credentials(rig.hub, &pem));
	assert_int_equal(pthread_create(&stopper, NULL, stop_at_connection, &fd), 0);
	assert_int_not_equal(join_call_within(FOR_EVER_MS, &is_over, address,
					      bytes_of_string(pem.ca), BYTES_LITERAL("x"), &answer,
					      problem),
			     ERR_OK);
	pthread_join(stopper, NULL);
	assert_string_not_equal(problem, "");
	buffer_fini(&answer);
	free(pem.ca);
	free(pem.certificate);
	free(pem.key);
	enrol_rig_close(&rig);
	close(fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_who_stops_does_not_wait),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
