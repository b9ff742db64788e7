/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/apiclient/connection.h"

#include "shim/base/slice.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <unistd.h>

bool api_server_parse(const char *url, struct api_server *ret_server)
{
	struct bytes rest = bytes_of_string(url);
	struct api_server server = {0};
	struct host_port parts;

	if (!slice_skip(&rest, "https://"))
		return false;
	parts = host_port_split(slice_cut(&rest, '/'));
	if (slice_is(parts.host, "localhost"))
		parts.host = BYTES_LITERAL("127.0.0.1");
	if (rest.size || parts.is_ambiguous || parts.number <= 0 ||
	    parts.host.size >= sizeof(server.ip))
		return false;
	memcpy(server.ip, parts.host.data, parts.host.size);
	if (uv_ip4_addr(server.ip, parts.number, (struct sockaddr_in *)&server.address) &&
	    uv_ip6_addr(server.ip, parts.number, (struct sockaddr_in6 *)&server.address))
		return false;
	host_port_join(server.ip, (unsigned)parts.number, server.host_port,
		       sizeof(server.host_port));
	*ret_server = server;
	return true;
}

/* Not every API server has its loopback address in its certificate, but all have this name. */
static int verify_server(int is_valid, X509_STORE_CTX *chain)
{
	if (is_valid || X509_STORE_CTX_get_error(chain) != X509_V_ERR_IP_ADDRESS_MISMATCH ||
	    X509_check_host(X509_STORE_CTX_get0_cert(chain), "kubernetes.default.svc", 0, 0,
			    NULL) != 1)
		return is_valid;
	X509_STORE_CTX_set_error(chain, X509_V_OK);
	return 1;
}

SSL_CTX *api_tls_new(struct bytes ca)
{
	BIO *input = BIO_new_mem_buf(ca.data, (int)ca.size);
	SSL_CTX *tls = input ? SSL_CTX_new(TLS_client_method()) : NULL;
	char no_password[] = "";
	bool has_any = false;
	X509 *root;

	while (tls && (root = PEM_read_bio_X509(input, NULL, NULL, no_password))) {
		has_any |= X509_STORE_add_cert(SSL_CTX_get_cert_store(tls), root) == 1;
		X509_free(root);
	}
	BIO_free(input);
	ERR_clear_error();
	if (!has_any || SSL_CTX_set_min_proto_version(tls, TLS1_2_VERSION) != 1) {
		SSL_CTX_free(tls);
		return NULL;
	}
	SSL_CTX_set_verify(tls, SSL_VERIFY_PEER, verify_server);
	/* As in Kubernetes' own clients, the cluster's CA may be an intermediate one. */
	X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(tls), X509_V_FLAG_PARTIAL_CHAIN);
	return tls;
}

bool api_connection_open(struct api_connection *connection, struct loop *loop,
			 const struct api_server *server, SSL_CTX *tls)
{
	const struct sockaddr_storage *address = &server->address;
	int fd = socket(address->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return false;
	connection->tls = SSL_new(tls);
	if (!connection->tls || SSL_set_fd(connection->tls, fd) != 1) {
		close(fd);
		errno = ENOMEM;
		return false;
	}
	(void)BIO_set_close(SSL_get_rbio(connection->tls), BIO_CLOSE);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
	if (connect(fd, (const struct sockaddr *)address, sizeof(*address)) && errno != EINPROGRESS)
		return false;
	SSL_set_mode(connection->tls, SSL_MODE_ENABLE_PARTIAL_WRITE |
					      SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
					      SSL_MODE_RELEASE_BUFFERS);
	SSL_set_connect_state(connection->tls);
	errno = ENOMEM;
	return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(connection->tls), server->ip) == 1 &&
	       !uv_poll_init(loop_uv(loop), &connection->poll, fd);
}

void api_connection_fini(struct api_connection *connection)
{
	if (!connection)
		return;
	SSL_free(connection->tls);
	connection->tls = NULL;
	ERR_clear_error();
}

static ssize_t result_of(const struct api_connection *connection, int size)
{
	int reason = SSL_get_error(connection->tls, size);

	if (size > 0)
		return size;
	return reason == SSL_ERROR_WANT_READ || reason == SSL_ERROR_WANT_WRITE ? API_AGAIN : 0;
}

ssize_t api_connection_read(struct api_connection *connection, void *to, size_t size)
{
	ERR_clear_error();
	errno = 0;
	return result_of(connection, SSL_read(connection->tls, to, (int)size));
}

ssize_t api_connection_write(struct api_connection *connection, struct bytes data)
{
	ERR_clear_error();
	errno = 0;
	return result_of(connection, SSL_write(connection->tls, data.data, (int)data.size));
}

const char *api_connection_cause(const struct api_connection *connection)
{
	if (connection->tls && SSL_get_verify_result(connection->tls) != X509_V_OK)
		return X509_verify_cert_error_string(SSL_get_verify_result(connection->tls));
	if (errno)
		return strerror(errno);
	return connection->tls && SSL_get0_peer_certificate(connection->tls)
		       ? "the server closed the connection"
		       : "the TLS handshake failed";
}
