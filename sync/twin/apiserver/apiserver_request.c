/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/apiserver_request.h"

#include "shim/net/cert_dir.h"
#include "shim/net/host_port.h"

#define ANSWER_WAIT_MS 3000

int apiserver_request(const struct apiserver_port *port, const struct apiserver_files *files,
		      const struct apiserver_call *call, struct buffer *response)
{
	char ca[APISERVER_PATH_BYTES], cert[APISERVER_PATH_BYTES], key[APISERVER_PATH_BYTES];
	char address[HOST_PORT_BYTES];
	const struct https_client client = {
		.address = address,
		.ca_file = apiserver_files_path(files, CERT_DIR_CA, ca),
		.cert_file = apiserver_files_path(files, APISERVER_ADMIN ".crt", cert),
		.key_file = apiserver_files_path(files, APISERVER_ADMIN ".key", key),
		.wait_ms = ANSWER_WAIT_MS,
		.method = call->method,
		.user_agent = port->user_agent,
	};
	const char *why;

	/* On Linux, a connection to the wildcard address goes to the loopback interface. */
	host_port_join(port->bind_address, port->number, address, sizeof(address));
	return https_request(&client, call->target, call->body, response, &why);
}
