/* SPDX-License-Identifier: Apache-2.0 */
/* internal.h - the functions that the files of `kedge serve` call in each other. */
#ifndef SHIM_APP_SERVE_INTERNAL_H
#define SHIM_APP_SERVE_INTERNAL_H

#include "shim/app/runtime/program.h"
#include "shim/app/runtime/request.h"
#include "shim/net/cert_dir.h"

/* --- start.c ---------------------------------------------------------------------------------- */

/* Creates and starts the server's components, bottom-up.  On false, program->problem has the cause,
 * and serve.c tears down what was created. */
bool serve_start(struct program *program);
/* The TLS settings of all listeners; the strings belong to the configuration. */
struct tls_config serve_tls_config(const struct config *config);

/* --- hosting.c: a hub that stores its sites in etcd (--sync-etcd) ----------------------------- */

/* Sets program->mirrors, which stays NULL without the flag.  If etcd is unreachable, the hub waits
 * for it.  On false, program->problem has the cause. */
bool hosting_open(struct program *program);
void hosting_close(struct program *program);
/* Checks the endpoints and certificates of --sync-etcd, without connecting. */
enum err hosting_check(const struct config *config, char problem[PROBLEM_BYTES]);

/* --- hooks.c ------------------------------------------------------------------------------- */

struct store_listener program_listener(struct program *program);
/* Sets the network server's hooks.  Their context is that of the handlers, the rpc_server. */
void program_hook(struct server_config *server);

/* --- certs.c ------------------------------------------------------------------------------- */

/* Issues the certificates of --cert-dir for the hosts of all URLs.  With a plan, nothing is written
 * (cert_dir.h). */
enum err serve_prepare_certificates(const struct config *config, struct cert_dir_plan *plan,
				    char problem[PROBLEM_BYTES]);

/* --- reload.c ------------------------------------------------------------------------------ */

/* On SIGHUP, reloads the log level and the sync rules, and logs the other changed options, which
 * need a restart. */
void program_reload(struct program *program);

/* --- trace_answer.c --------------------------------------------------------------------------- */

/* Streams the output of `kedge trace` until the client disconnects, or answers with an error.  Runs
 * on sync's loop, which also serves the control socket. */
request_fn trace_answer;

#endif
