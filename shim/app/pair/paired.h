/* SPDX-License-Identifier: Apache-2.0 */
/* paired.h - `kedge serve` as a member of a pair (shim/pair/pair.h): the pair's hooks, and the
 * restart of the process.  If the data directory is in no pair, these functions do nothing.
 *
 * Threads: that of serve.c, except that paired_answer_*() run on the control socket's loop. */
#ifndef SHIM_APP_PAIR_PAIRED_H
#define SHIM_APP_PAIR_PAIRED_H

#include "shim/app/runtime/program.h"
#include "shim/app/runtime/request.h"
#include "shim/pair/forward/pair_settings.h"

/* Sets program->stand_in if the member is suspended.  Call it first. */
void paired_choose_store(struct program *program);
/* Opens the pair.  Call it before the store is opened.  On false, program->problem has the
 * cause. */
bool paired_open(struct program *program);
/* Starts to listen for the peer.  Call it after the store is opened. */
enum err paired_link(struct program *program);
/* Returns the value for rpc_config.lead, which is zeroed if this server is in no pair. */
struct lead_port paired_port(struct program *program);
bool paired_may_pause(void *context); /* a hook of rpc_config; context is the program */
/* Connects request forwarding to the client port.  Call it after that port is created, and before
 * the loops run. */
void paired_attach_port(struct program *program);
/* Handles a store that stopped because the outcome of its last write is unknown: restarts the
 * process to find out.  False: the error is of another kind. */
bool paired_handle_fault(struct program *program, enum err e);

/* Whether this member leads without a vote, so that its peer may lead too. */
bool paired_is_unfenced(const struct program *program);
/* The leader, as clients see it.  False: this server is in no pair.  Any thread. */
bool paired_leader(const struct program *program, struct leader_metrics *ret_leader);
/* The settings that differed when the other member last reported its own; returns how many.  Any
 * thread. */
size_t paired_mismatches(const struct program *program,
			 struct setting_mismatch ret_mismatches[PAIR_SETTINGS_MAX]);
/* On SIGHUP: reads --sync-rules again. */
void paired_reload(struct program *program);
/* Gives the watchdog access to the pair's state. */
void paired_watch(struct program *program);
/* Writes the kedge_pair_* metrics, or nothing if this server is in no pair. */
bool paired_write_metrics(const struct program *program, struct buffer *out);

/* Call it after everything has stopped.  If the pair requested a restart, executes the same program
 * with the same arguments.  Otherwise, or if only a supervisor can restart the program, returns the
 * exit status. */
int paired_restart(struct program *program, int status);

/* Restores the process name after such a restart.  Call it before any thread starts. */
void paired_restore_name(void);

/* The handlers of the pair commands.  The server must be in a pair. */
request_fn paired_answer_status, paired_answer_acknowledge, paired_answer_switchover,
	paired_answer_promote;

/* Call it when the server has stopped with this exit status.  A member whose database is corrupt
 * takes the next step of its repair, and then restarts.  Returns the new exit status.  For
 * `recovery`, see struct repair_handoff. */
struct rebuild_options;
int paired_repair(struct program *program, int status, const struct rebuild_options *recovery);

#endif
