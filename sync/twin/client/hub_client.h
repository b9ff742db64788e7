/* SPDX-License-Identifier: Apache-2.0 */
/* hub_client.h - connects a command with the trait CONNECTS_TO_HUB to the store that has the twins:
 * a hub's client port, or the etcd of hubs that use --sync-etcd.
 *
 * The endpoints come from the first of these:
 *   1. --endpoints
 *   2. the hub's configuration file, if --config-file names one
 *   3. $ETCDCTL_ENDPOINTS
 *   4. the configuration file of the installed service, if it exists
 *   5. 127.0.0.1:2379, as in etcdctl
 * A configuration file also provides the certificates: those of sync-etcd, or those in cert-dir.
 * Flags replace them.  The other ETCDCTL_* variables apply only without a configuration file.
 *
 * Ownership: hub_client_open() .. hub_client_close(); the struct must not move in between.
 * Threads: one at a time.  Another thread gets its own client with etcd_client_new(&hub->access).
 */
#ifndef SYNC_TWIN_CLIENT_HUB_CLIENT_H
#define SYNC_TWIN_CLIENT_HUB_CLIENT_H

#include "shim/app/cli/invocation.h"
#include "shim/app/config/config.h"
#include "sync/etcd/client.h"

#define TWINS_PREFIX "/sites/"	     /* a twin's keys begin with /sites/NAME/ */
#define FLEET_PREFIX "/sites.fleet/" /* in no twin, and within the range of a hub's etcd user */
#define HUB_ENDPOINTS_BYTES (16 * 1024) /* more than the longest list that the client accepts */

struct hub_client {
	struct etcd_client *etcd;
	struct etcd_access access;
	int64_t revision;	 /* of the store, when it was opened */
	const char *config_file; /* that provided the endpoints, or NULL */
	/* The texts that `access` refers to. */
	char endpoints[HUB_ENDPOINTS_BYTES];
	char ca_file[PATH_MAX];
	char certificate_file[PATH_MAX];
	char key_file[PATH_MAX];
};

/* Connects, and reads once to check the credentials.  Returns an exit status; errors go to stderr.
 * After a failure, there is nothing to close. */
int hub_client_open(struct hub_client *hub, const struct invocation *call);
void hub_client_close(struct hub_client *hub);

/* A command that acts on a data directory must use the store of that hub, whatever the defaults
 * above are.  The hub describes its store in its status, and the command connects with that
 * description, which may be NULL.  Flags replace its parts. */
void hub_client_describe(const struct config *config, struct out *status);
int hub_client_open_described(struct hub_client *hub, const struct invocation *call,
			      const json_t *status);

#endif
