/* SPDX-License-Identifier: Apache-2.0 */
/* paired.h - `kedge serve` as a box of a pair (shim/pair/pair.h): what the conductor calls back,
 * and how the process begins anew.  In a folder that is in no pair all of it does nothing.
 *
 * Threads: that of serve.c, but for paired_answer(), which is the control socket's loop's. */
#ifndef SHIM_SERVE_PAIRED_H
#define SHIM_SERVE_PAIRED_H

#include "shim/program/answer.h"
#include "shim/program/program.h"
#include "shim/serve/pair_settings.h"

/* Before the store is opened; false: program->problem says why. */
bool paired_open(struct program *program);
/* For rpc_config; zeroed without a pair. */
struct lead_port paired_port(struct program *program);
bool paired_may_pause(void *context); /* the same; its context is the program */
/* After the clients' port was made, and before the loops run. */
void paired_meet_clients(struct program *program);
/* The store stopped because nobody knows who has its newest writes, and a start finds that out. */
bool paired_takes(struct program *program, enum err e);

/* Whether this box leads without a yes, so that the other one may lead, too. */
bool paired_is_unsure(const struct program *program);
/* Who leads, as clients see it.  False: this server is in no pair.  Any thread. */
bool paired_leader(const struct program *program, struct leader_metrics *ret_leader);
/* The settings that differed when the other member last reported its own; returns how many.  Any
 * thread. */
size_t paired_mismatches(const struct program *program,
			 struct setting_mismatch ret_mismatches[PAIR_SETTINGS_MAX]);
/* On SIGHUP: reads --sync-rules again. */
void paired_reload(struct program *program);
/* Tells the watchdog of the pair. */
void paired_watch(struct program *program);
/* kedge_pair_*, for the metrics page; nothing without a pair. */
bool paired_write_metrics(const struct program *program, struct buffer *out);

/* After everything has ended: the same program with the same arguments, where the pair wants that.
 * Else the exit status, which says where only a supervisor can start it again. */
int paired_begin_anew(const struct program *program, int status);

/* Before any thread starts: after such a restart, gives the process its name back. */
void paired_restore_name(void);

/* `kedge pair status` and its like; words[0] is "pair". */
void paired_answer(struct program *program, const struct answer_to *to, char **words,
		   int word_count);

#endif
