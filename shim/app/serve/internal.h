/* SPDX-License-Identifier: Apache-2.0 */
/* internal.h - what the files of `kedge serve` that work on the whole graph call of each other. */
#ifndef SHIM_SERVE_INTERNAL_H
#define SHIM_SERVE_INTERNAL_H

#include "shim/net/cert_dir.h"
#include "shim/program/answer.h"
#include "shim/program/program.h"

/* --- up.c ------------------------------------------------------------------------------------- */

/* Builds the graph bottom-up.  False: program->problem says why; what was built is there, and
 * serve.c takes it down. */
bool serve_up(struct program *program);
/* The TLS settings of all listeners; the strings belong to the configuration. */
struct tls_config serve_tls_config(const struct config *config);

/* --- hosting.c: a hub that keeps its sites in an etcd (--sync-etcd) --------------------------- */

/* program->mirrors: NULL without the flag.  The etcd may be away: its hub waits for it.  On an
 * error program->problem says why. */
bool hosting_open(struct program *program);
void hosting_close(struct program *program);
/* Checks the endpoints and certificates of --sync-etcd, without connecting. */
enum err hosting_check(const struct config *config, char problem[PROBLEM_BYTES]);

/* --- hooks.c ------------------------------------------------------------------------------- */

struct store_listener program_listener(struct program *program);
/* Sets what the server calls: net hands its hooks the context of the handlers, the rpc_server. */
void program_hook(struct server_config *server);

/* --- certs.c ------------------------------------------------------------------------------- */

/* Those of --cert-dir, for the hosts of all URLs.  With a plan nothing is written: cert_dir.h. */
enum err serve_prepare_certificates(const struct config *config, struct cert_dir_plan *plan,
				    char problem[PROBLEM_BYTES]);

/* --- reload.c ------------------------------------------------------------------------------ */

/* What SIGHUP asks for: log level and sync's rules; names what else changed and takes a restart. */
void program_reload(struct program *program);

/* --- answers.c ----------------------------------------------------------------------------- */

/* What `kedge status` and its like ask; context is the program. */
void answers_on_call(void *context, struct control_call *call, char **words, int word_count);

/* --- trace_answer.c --------------------------------------------------------------------------- */

/* `kedge trace`: an answer that goes on until its client hangs up; at once where there is a
 * problem.  On the loop of sync, which is the control socket's. */
void trace_answer(struct sync_daemon *sync, const struct answer_to *to);

#endif
