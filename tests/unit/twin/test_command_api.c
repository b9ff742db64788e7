/* SPDX-License-Identifier: Apache-2.0 */
/* test_command_api.c - only the API server can run fleet commands in the name of a user. */
#define command_execute fake_command_execute
#include "shim/base/x509_build.h"
#include "sync/fleet/service/command_api.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#define CONNECTED "HTTP/1.1 200 OK\r\n\r\n"
#define REQUEST "POST " COMMAND_ROOT "/placements/a/approve HTTP/1.1\r\nX-Remote-User: ada\r\n\r\n"

static SSL_CTX *server, *api_server;
static unsigned commands;

struct command_result fake_command_execute(struct etcd_client *etcd, const struct invocation *call,
					   const char *user)
{
	(void)etcd, (void)call, (void)user;
	commands++;
	return (struct command_result){.report = json_object()};
}

/* All certificates have the same name. */
static SSL_CTX *new_identity(void)
{
	SSL_CTX *identity = SSL_CTX_new(TLS_method());
	EVP_PKEY *key = EVP_EC_gen("P-256");
	X509 *certificate = x509_build(&(struct x509_template){
		.key = key, .common_name = "client", .until_s = X509_NO_EXPIRY_S});

	assert_true(SSL_CTX_use_certificate(identity, certificate));
	assert_true(SSL_CTX_use_PrivateKey(identity, key));
	X509_free(certificate);
	EVP_PKEY_free(key);
	return identity;
}

/* The egress socket also leaves the verification to egress_connection.c. */
static int accept_any(int is_valid, X509_STORE_CTX *chain)
{
	(void)is_valid, (void)chain;
	return 1;
}

static void *serve_socket(void *fd)
{
	struct command_queue queues[QUEUES] = {
		[CHANGES] = {.client_lock = PTHREAD_MUTEX_INITIALIZER,
			     .users_lock = PTHREAD_MUTEX_INITIALIZER}};
	const struct egress_service service = {
		.context = queues, .has_port = has_port, .serve = serve};

	egress_connection_serve(&service, server, SSL_CTX_get0_certificate(api_server), *(int *)fd);
	close(*(int *)fd);
	return NULL;
}

/* Returns the HTTP status, and frees the identity. */
static long approve_as(SSL_CTX *identity)
{
	SSL *tls = SSL_new(identity);
	char response[64] = "";
	pthread_t thread;
	int fds[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	assert_int_equal(pthread_create(&thread, NULL, serve_socket, &fds[1]), 0);
	dprintf(fds[0], "CONNECT commands:%d HTTP/1.1\r\n\r\n", COMMAND_API_PORT);
	assert_true(recv(fds[0], response, strlen(CONNECTED), MSG_WAITALL) > 0);
	assert_true(SSL_set_fd(tls, fds[0]) == 1 && SSL_connect(tls) == 1);
	assert_true(SSL_write(tls, REQUEST, strlen(REQUEST)) > 0);
	assert_true(SSL_read(tls, response, sizeof(response) - 1) > 0);
	shutdown(fds[0], SHUT_WR);
	pthread_join(thread, NULL);
	close(fds[0]);
	SSL_free(tls);
	SSL_CTX_free(identity);
	return strtol(response + strlen("HTTP/1.1"), NULL, 10);
}

static void only_the_certificate_of_the_api_server_runs_commands(void **state)
{
	(void)state;
	server = new_identity();
	api_server = new_identity();
	SSL_CTX_set_verify(server, SSL_VERIFY_PEER, accept_any);
	assert_int_equal(approve_as(SSL_CTX_new(TLS_method())), 403);
	assert_int_equal(approve_as(new_identity()), 403);
	assert_int_equal(commands, 0);
	assert_int_equal(approve_as(api_server), 200);
	assert_int_equal(commands, 1);
	SSL_CTX_free(server);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_certificate_of_the_api_server_runs_commands),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
