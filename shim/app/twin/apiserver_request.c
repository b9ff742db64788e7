/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/twin/apiserver_request.h"

#include "shim/net/cert_dir.h"
#include "shim/net/connect.h"
#include "shim/net/host_port.h"

#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <unistd.h>

#define ANSWER_WAIT_MS 3000
#define HEAD_BYTES 2048

/* On Linux, a connection to the wildcard address goes to the loopback interface. */
static int dial(const struct apiserver_port *port)
{
	char address[HOST_PORT_BYTES];
	const char *why;
	int fd;

	host_port_join(port->bind_address, port->number, address, sizeof(address));
	fd = connect_tcp(address, ANSWER_WAIT_MS, &why);
	if (fd >= 0)
		setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
	return fd;
}

static bool load_admin(SSL_CTX *context, const struct apiserver_files *files)
{
	char path[APISERVER_PATH_BYTES];

	SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
	return SSL_CTX_load_verify_file(context, apiserver_files_path(files, CERT_DIR_CA, path)) ==
		       1 &&
	       SSL_CTX_use_certificate_chain_file(
		       context, apiserver_files_path(files, APISERVER_ADMIN ".crt", path)) == 1 &&
	       SSL_CTX_use_PrivateKey_file(
		       context, apiserver_files_path(files, APISERVER_ADMIN ".key", path),
		       SSL_FILETYPE_PEM) == 1;
}

/* With HTTP/1.0, the response is not chunked, and ends with the connection. */
static int exchange(SSL *tls, const char *target, struct bytes json, struct buffer *response)
{
	char text[HEAD_BYTES], status[sizeof("HTTP/1.0 200")] = "";
	int size = snprintf(text, sizeof(text),
			    "%s %s HTTP/1.0\r\nHost: localhost\r\nUser-Agent: kedge\r\n"
			    "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n",
			    json.size ? "POST" : "GET", target, json.size);

	if (size >= HEAD_BYTES || SSL_connect(tls) != 1 || SSL_write(tls, text, size) != size)
		return 0;
	/* The server may respond without reading the whole body. */
	if (json.size)
		(void)SSL_write(tls, json.data, (int)json.size);
	if (SSL_read(tls, status, sizeof(status) - 1) != sizeof(status) - 1)
		return 0;
	do
		size = SSL_read(tls, text, sizeof(text));
	while (size > 0 && buffer_append(response, bytes_of(text, (size_t)size)));
	return (int)strtol(status + strlen("HTTP/1.0"), NULL, 10);
}

int apiserver_request(const struct apiserver_port *port, const struct apiserver_files *files,
		      const char *target, struct bytes json, struct buffer *response)
{
	int fd = dial(port);
	SSL_CTX *context = fd < 0 ? NULL : SSL_CTX_new(TLS_client_method());
	SSL *tls = context && load_admin(context, files) ? SSL_new(context) : NULL;
	int status = tls && SSL_set_fd(tls, fd) == 1 ? exchange(tls, target, json, response) : 0;

	SSL_free(tls);
	SSL_CTX_free(context);
	ERR_clear_error();
	if (fd >= 0)
		close(fd);
	return status;
}

struct bytes apiserver_response_body(const struct buffer *response)
{
	struct bytes all = buffer_bytes(response);
	const uint8_t *gap = memmem(all.data, all.size, "\r\n\r\n", 4);

	return gap ? bytes_of(gap + 4, all.size - (size_t)(gap + 4 - all.data)) : BYTES_LITERAL("");
}
