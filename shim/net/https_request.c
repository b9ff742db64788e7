/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/https_request.h"

#include "shim/net/connect.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <unistd.h>

#define HEAD_BYTES 2048

static bool load_files(SSL_CTX *context, const struct https_client *client)
{
	SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
	return SSL_CTX_load_verify_file(context, client->ca_file) == 1 &&
	       SSL_CTX_use_certificate_chain_file(context, client->cert_file) == 1 &&
	       SSL_CTX_use_PrivateKey_file(context, client->key_file, SSL_FILETYPE_PEM) == 1;
}

/* With HTTP/1.0, the response is not chunked, and ends with the connection. */
static int exchange(SSL *tls, const struct https_client *client, const char *target,
		    struct bytes json, struct buffer *response)
{
	const char *method = client->method ? client->method : json.size ? "POST" : "GET";
	char text[HEAD_BYTES], status[sizeof("HTTP/1.0 200")] = "";
	int size = snprintf(text, sizeof(text),
			    "%s %s HTTP/1.0\r\nHost: localhost\r\nUser-Agent: %s\r\n"
			    "Content-Type: application/%s\r\nContent-Length: %zu\r\n\r\n",
			    method, target, client->user_agent ? client->user_agent : "kedge",
			    strcmp(method, "PATCH") ? "json" : "apply-patch+yaml", json.size);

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

static const char *explain(const SSL *tls)
{
	if (!tls)
		return "the client's certificates or key cannot be loaded";
	if (SSL_get_verify_result(tls) != X509_V_OK)
		return X509_verify_cert_error_string(SSL_get_verify_result(tls));
	return "no response";
}

int https_request(const struct https_client *client, const char *target, struct bytes json,
		  struct buffer *response, const char **ret_why)
{
	int fd = connect_tcp(client->address, client->wait_ms, ret_why), status;
	SSL_CTX *context;
	SSL *tls;

	if (fd < 0)
		return 0;
	context = SSL_CTX_new(TLS_client_method());
	tls = context && load_files(context, client) ? SSL_new(context) : NULL;
	if (client->before_handshake)
		client->before_handshake();
	status =
		tls && SSL_set_fd(tls, fd) == 1 ? exchange(tls, client, target, json, response) : 0;
	if (!status)
		*ret_why = explain(tls);
	SSL_free(tls);
	SSL_CTX_free(context);
	ERR_clear_error();
	close(fd);
	return status;
}

struct bytes https_response_body(const struct buffer *response)
{
	struct bytes all = buffer_bytes(response);
	const uint8_t *gap = memmem(all.data, all.size, "\r\n\r\n", 4);

	return gap ? bytes_of(gap + 4, all.size - (size_t)(gap + 4 - all.data)) : BYTES_LITERAL("");
}
