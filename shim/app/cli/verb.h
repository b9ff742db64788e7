/* SPDX-License-Identifier: Apache-2.0 */
/* verb.h - the handlers of the commands in shim/app/commands, and their shared output functions.
 *
 * A handler receives a validated command line and returns an exit status.  Results go to stdout in
 * the requested format.  Errors go to stderr as "kedge: cannot OPERATION OBJECT: CAUSE. REMEDY". */
#ifndef SHIM_APP_CLI_VERB_H
#define SHIM_APP_CLI_VERB_H

#include "shim/app/cli/invocation.h"
#include "shim/output/out.h"

/* --- commands that the running server answers ------------------------------------------------- */

/* Sends the request, the argument and the flags to the control socket, and prints the answer. */
int ask_server(const struct invocation *call);
/* The same, but the command fails after it has printed an incomplete answer. */
int query_server(const struct invocation *call);
int status_run(const struct invocation *call);
/* Waits until the other member or the etcd has a change to the sync files, or prints a warning. */
void verb_await_copies(const char *data_dir);
int pause_or_resume_run(const struct invocation *call);
int site_doctor_run(const struct invocation *call);
int trace_run(const struct invocation *call);
int pending_decide_run(const struct invocation *call);
int pair_promote_run(const struct invocation *call);
int pair_replace_run(const struct invocation *call);

/* --- commands that work on files -------------------------------------------------------------- */

int auth_reset_run(const struct invocation *call);
int check_run(const struct invocation *call);
#define GIVEN_UP_MAX 32 /* keys in one `kedge repair` */
int repair_run(const struct invocation *call);
int config_check_run(const struct invocation *call);
int config_show_run(const struct invocation *call);
int doctor_run(const struct invocation *call);
int image_prepare_run(const struct invocation *call);
int import_command_run(const struct invocation *call);
int export_command_run(const struct invocation *call);
int join_run(const struct invocation *call);
int leave_run(const struct invocation *call);
int pair_create_run(const struct invocation *call);
int pair_join_run(const struct invocation *call);
int pair_set_run(const struct invocation *call);
int pair_leave_run(const struct invocation *call);
int rules_check_run(const struct invocation *call);
int rules_explain_run(const struct invocation *call);
int rules_show_run(const struct invocation *call);
/* A running hub notices changes to its list of sites within a second. */
int site_add_run(const struct invocation *call);
int site_list_run(const struct invocation *call);
int site_set_run(const struct invocation *call);
int site_replace_run(const struct invocation *call);
int site_remove_run(const struct invocation *call);
int site_rotate_ca_run(const struct invocation *call);
int snapshot_save_run(const struct invocation *call);
int snapshot_restore_run(const struct invocation *call);
int snapshot_status_run(const struct invocation *call);
int version_run(const struct invocation *call);
int witness_run(const struct invocation *call);

/* --- output ----------------------------------------------------------------------------------- */

/* Prints "kedge: cannot OPERATION: PROBLEM", and returns EXIT_FAILED.  A problem that begins with
 * "cannot" names its own operation. */
int verb_cannot(const char *problem, const char *operation_format, ...)
	__attribute__((format(printf, 2, 3)));
/* Prints the sentence with a pointer to the command's help, and returns EXIT_USAGE. */
int verb_usage_error(const struct invocation *call, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* Prints the result in the requested format, frees it, and returns an exit status. */
int verb_print(const struct invocation *call, struct out *out);
/* The same for JSON text, if JSON or YAML was requested. */
int verb_print_json(const struct invocation *call, struct bytes json);
/* Prints `before`, then the data directory as a flag, quoted for a shell. */
void verb_print_command(const char *before, const char *data_dir);
/* Prints the command that starts a server on a new data directory. */
void verb_print_start(const char *data_dir);
/* Prints the command that restarts the server of the data directory. */
void verb_print_restart(const struct location *location);

#endif
