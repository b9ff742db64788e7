/* SPDX-License-Identifier: Apache-2.0 */
/* core.h - the state that all parts of a running member share, and the operations that store and
 * publish that state.  Internal to shim/pair.
 *
 *     pair.c        the public interface; starts and stops everything
 *     requests.c    executes an operator's requests
 *     driver.c      executes the decisions of the election
 *     the parts     reconfigure.h, pair_witness.h, low_disk.h, repair.h, demote.h,
 *                   divergence_send.h, divergence_apply.h
 *     core.c        stores the election facts and publishes the status
 *     ancestry.c    describes the history of the database
 *
 * Calls go down this list.  Each part has its own struct with a pointer to the core.  A part that
 * has reported an event to the election calls core_decide(), which is the only call upward.
 *
 * Threads: the pair's loop, except for the fields that `lock` guards. */
#ifndef SHIM_PAIR_CORE_H
#define SHIM_PAIR_CORE_H

#include "shim/pair/divergence/divergence_log.h"
#include "shim/pair/lineage/ancestry.h"
#include "shim/pair/pair.h"

#include <pthread.h>
#include <stdatomic.h>

struct pair_core {
	struct pair_hooks hooks;
	char *data_dir;
	struct pair_state state;
	struct election election;
	struct ancestry ancestry;
	struct divergence_log divergence_log;
	struct store *store;
	struct loop *loop;
	struct transport *transport;
	struct replication *stream;
	void (*decide)(struct pair_core *core);

	bool is_suspended; /* `store` is only a stand-in (repair.h) */
	bool is_stopping;
	bool is_fatal;	     /* the process is about to end, and makes no more decisions */
	bool must_listen;    /* see election_listen_first() */
	bool is_jumping;     /* the driver is moving the head to election_facts.floor */
	bool accepts_writes; /* clients have been told that this member leads */
	/* The divergence log lacks the writes that were in progress at the split.  The status
	 * reports this until the members share one history again. */
	bool has_unrecorded;
	bool cannot_save;	 /* the latest attempt of demote.c to save the database failed */
	bool must_withdraw;	 /* repair.c wants low_disk.c to keep this member out of service */
	unsigned peer_incidents; /* from the peer's latest state */

	pthread_mutex_t lock; /* guards the following fields */
	pthread_cond_t left;  /* signals is_free */
	bool is_free;	      /* the member has no role left to hand over, so it may stop */
	struct pair_status status;
};

/* Runs the election until no action is due.  Call it after reporting an event to the election. */
static inline void core_decide(struct pair_core *core)
{
	core->decide(core);
}

/* Makes the election facts durable.  False: the write failed, and the process is about to end. */
bool core_write_facts(struct pair_core *core);
/* See pair_hooks.stalled_ms. */
int64_t core_stalled_ms(const struct pair_core *core);
/* Turns the divergence log on while the peer may also accept writes, and off otherwise. */
void core_update_divergence_log(struct pair_core *core);
void core_set_incidents(struct pair_core *core, unsigned incidents);
void core_raise_incident(struct pair_core *core, enum pair_incident incident);
void core_publish_status(struct pair_core *core);
/* Gives the stored policy to the election.  While a change of it is pending, `safe` applies. */
void core_apply_policy(struct pair_core *core);
/* Reports a problem that needs an operator; "" clears it. */
void core_set_problem(struct pair_core *core, const char *problem);
/* Asks the process to restart. */
void core_restart(struct pair_core *core, const char *why);

#endif
