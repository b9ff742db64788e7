/* SPDX-License-Identifier: Apache-2.0 */
/* stopped_server.h - the checks of a command that needs a server, and its peer, to be stopped.
 *
 * Threads: any; both functions block.  Errors: in `problem`. */
#ifndef SHIM_APP_CLI_STOPPED_SERVER_H
#define SHIM_APP_CLI_STOPPED_SERVER_H

#include "shim/pair/state.h"

/* Like datadir_lock(), but the message for a running server says how to stop it. */
enum err stopped_server_lock(const char *data_dir, int *ret_lock_fd, char problem[PROBLEM_BYTES]);
/* Fails if the other member accepts or makes a connection.  A silent member may still be
 * running, so that also needs the operator's --peer-is-stopped. */
enum err stopped_server_check_peer(const struct member_record *member, bool is_confirmed,
				   char problem[PROBLEM_BYTES]);

#endif
