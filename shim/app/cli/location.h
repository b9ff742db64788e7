/* SPDX-License-Identifier: Apache-2.0 */
/* location.h - the one rule by which commands find the data directory and the control socket.
 *
 * The first of these counts:
 *   1. --data-dir, or the data-dir of --config-file
 *   2. $ETCD_DATA_DIR
 *   3. ./default.kedge, if it exists
 *   4. the data-dir of SERVICE_CONFIG_FILE, or else SERVICE_DATA_DIR, if that exists
 *   5. ./default.kedge
 * If the server of 4 is running and that of 3 is not, a command that asks a server uses 4, and a
 * command that works on files refuses to guess.
 * A command that works on files warns if it may have missed the directory of the service.
 * The control socket is --control-socket; else $KEDGE_CONTROL_SOCKET, unless 1 applies; else the
 * one that the configuration names; else kedge.sock in the data directory. */
#ifndef SHIM_APP_CLI_LOCATION_H
#define SHIM_APP_CLI_LOCATION_H

#include "shim/app/cli/invocation.h"

#define DEFAULT_DATA_DIR "default.kedge" /* if neither --name nor --data-dir is set */
#define SERVICE_CONFIG_FILE "/etc/kedge/kedge.yaml"
#define SERVICE_TOKEN_FILE "/etc/kedge/join-token" /* of kedge-join.service */
#define SERVICE_DATA_DIR "/var/lib/kedge/data"

/* NULL: the flag was not given. */
struct location_flags {
	const char *data_dir;
	const char *config_file;
	const char *control_socket;
	bool asks_server;
	bool uses_data_dir;   /* even if the control socket is given */
	bool needs_no_access; /* only the paths are wanted, so the directory may be hidden */
};

/* Returns an exit status; errors go to stderr. */
int location_find(const struct location_flags *flags, struct location *location);
/* For a command that declares an optional --data-dir itself. */
int location_find_target(const struct invocation *call, struct location *location);
/* Whether the installed service is configured to use this existing directory. */
bool location_is_of_service(const char *data_dir);

#endif
