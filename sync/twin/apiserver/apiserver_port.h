/* SPDX-License-Identifier: Apache-2.0 */
/* apiserver_port.h - the address of an API server: reserves its port, and asks whether it is ready.
 *
 * Without --address, the API server listens on a free port of 127.0.0.1.  With a loopback --address
 * it listens there, and with any other on all interfaces, unless --bind-address names one.
 * Ownership: apiserver_port_open() .. apiserver_port_close(). */
#ifndef SYNC_TWIN_APISERVER_APISERVER_PORT_H
#define SYNC_TWIN_APISERVER_APISERVER_PORT_H

#include "shim/app/cli/invocation.h"
#include "shim/net/url.h"
#include "sync/twin/apiserver/apiserver_files.h"

#include <netinet/in.h>

struct apiserver_port {
	char host[URL_HOST_BYTES]; /* that clients use */
	char url[URL_HOST_BYTES + 32];
	char bind_address[INET6_ADDRSTRLEN];
	/* Marks this process's requests for the audit log.  Clients cannot guess it. */
	char user_agent[32];
	uint16_t number;
	int fd; /* bound, but not listening; 0: none */
};

/* A listener of the caller, which forwards the connections of clients to the API server. */
struct apiserver_front {
	void *context;
	int (*start)(void *context); /* once the API server is ready; returns an exit status */
	/* Finds the client behind an address that the API server has seen.  Any thread. */
	bool (*name_client)(void *context, const char *source, char ret_address[INET6_ADDRSTRLEN]);
};

/* These two return an exit status; errors go to stderr.  The first reserves nothing. */
int apiserver_port_parse(struct apiserver_port *port, const struct invocation *call);
int apiserver_port_open(struct apiserver_port *port, const struct invocation *call);
/* Gives the bound socket to a front, and reserves a free port of 127.0.0.1 for the API server.  The
 * host and the URL stay.  Returns false with errno. */
bool apiserver_port_hand_over(struct apiserver_port *port, int *ret_fd);
void apiserver_port_close(struct apiserver_port *port);
/* Whether the server has the certificate from `files` and answers the GET request with 200. */
bool apiserver_port_answers(const struct apiserver_port *port, const struct apiserver_files *files,
			    const char *target);

#endif
