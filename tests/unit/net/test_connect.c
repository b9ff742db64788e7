/* SPDX-License-Identifier: Apache-2.0 */
/* test_connect.c - the sockets of blocking clients. */
#include "shim/net/connect.h"

#include <netinet/tcp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

/* With Nagle's algorithm, a witness request times out at a round trip of 500 ms. */
static void test_small_writes_are_not_delayed(void **state)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int listener = socket(AF_INET, SOCK_STREAM, 0), fd, is_set = 0;
	socklen_t size = sizeof(at);
	char address[32];
	const char *why;

	(void)state;
	assert_int_equal(bind(listener, (struct sockaddr *)&at, size), 0);
	assert_int_equal(listen(listener, 1), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &size), 0);
	snprintf(address, sizeof(address), "127.0.0.1:%d", ntohs(at.sin_port));
	fd = connect_tcp(address, 60000, &why);
	size = sizeof(is_set);
	assert_int_equal(getsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &is_set, &size), 0);
	assert_true(is_set);
	close(fd);
	close(listener);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_small_writes_are_not_delayed)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
