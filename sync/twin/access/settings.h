/* SPDX-License-Identifier: Apache-2.0 */
/* settings.h - the options of a site that begin with `pod-access`.  Pure values. */
#ifndef SYNC_TWIN_ACCESS_SETTINGS_H
#define SYNC_TWIN_ACCESS_SETTINGS_H

#include "shim/net/host_port.h"
#include "sync/twin/access/request.h"

#include <limits.h>

struct access_server {
	struct sockaddr_storage address;
	char ip[INET6_ADDRSTRLEN];
	char host_port[HOST_PORT_BYTES];
};

struct access_settings {
	struct access_policy policy;
	struct access_server server;
	char token_dir[PATH_MAX]; /* If it is empty, the token comes from the store. */
};

/* Accepts https://IP:PORT, and localhost for 127.0.0.1.  Other names are refused, because the DNS
 * of a cluster is among the things that a hub can change. */
bool access_server_parse(const char *url, struct access_server *ret_server);

#endif
