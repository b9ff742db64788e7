/* SPDX-License-Identifier: Apache-2.0 */
/* twin_process.h - one child process `kedge twin SITE --serve` of the fleet server.
 *
 * It listens on a free loopback port, and has its own CA in a temporary directory.  Its API server
 * accepts a user's name and groups in headers from the one client certificate that is in `tls`.
 * Ownership: twin_process_start() .. twin_process_stop(), also if the first fails.
 * Threads: one, which must not be the main thread.  The child dies with that thread.
 * Errors: described in `problem`. */
#ifndef SYNC_FLEET_SERVICE_TWIN_PROCESS_H
#define SYNC_FLEET_SERVICE_TWIN_PROCESS_H

#include "shim/base/problem.h"
#include "sync/twin/apiserver/apiserver_port.h"
#include "sync/twin/apiserver/child.h"

#include <openssl/ssl.h>

#define TWIN_AUDIT_DIR "twins" /* in the fleet's directory */

struct twin_process {
	const char *site;
	struct apiserver_files files;
	struct apiserver_port port;
	struct child child;
	SSL_CTX *tls;
	int output_fd; /* the child's standard error; 0: none */
	bool is_ready;
	char line[PROBLEM_BYTES]; /* the start of the line that is being read */
	size_t line_size;
	char problem[PROBLEM_BYTES]; /* why the process has failed */
};

/* `call` is the command line of the fleet server, from which the child gets its way to the hub. */
bool twin_process_start(struct twin_process *process, const struct invocation *call,
			const char *site);
/* Waits for the child's messages, and logs those of kedge.  Returns false once it has exited. */
bool twin_process_watch(struct twin_process *process, int wait_ms);
/* Kills the child, because an API server has no state to lose. */
void twin_process_stop(struct twin_process *process);

#endif
