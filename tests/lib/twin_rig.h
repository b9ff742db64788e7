/* SPDX-License-Identifier: Apache-2.0 */
/* twin_rig.h - two members, each with a store, that replicate over a simulated cable.
 *
 * There is no election.  The leader is DEGRADED, the member that connects to it is CATCHING_UP, and
 * both keep their roles until the test changes them.
 *
 * Ownership: twins_open(), then twins_close().  Threads: the test's. */
#ifndef TESTS_LIB_TWIN_RIG_H
#define TESTS_LIB_TWIN_RIG_H

#include "shim/pair/replication/replication.h"
#include "tests/lib/pair_rig.h"
#include "tests/lib/store_rig.h"

struct twins;

struct twin {
	struct twins *twins;
	int which;
	struct member member;
	struct rig rig;
	struct replication *stream;
	atomic_bool leads;
	atomic_bool is_up;
	_Atomic uint64_t epoch;
	atomic_uint in_steps, rests, copies, doubts;
	_Atomic int64_t rest_head;
	int64_t foreign_from; /* for the next start: see replication_set_foreign_from() */
};

struct twins {
	struct pair_keys keys;
	struct cable cable;
	uint16_t port;
	uint16_t calls; /* the port to dial: `port`, or that of the cable */
	struct twin twin[2];
};

/* The first member leads.  The second has caught up when the function returns. */
void twins_open(struct twins *twins, bool no_fsync);
/* The same with a direct connection instead of a cable, and with fsync. */
void twins_open_directly(struct twins *twins);
void twins_close(struct twins *twins);

/* Stops the member abruptly, like a process that ends. */
void twin_stop(struct twin *twin);
/* Starts the member again, and installs a full copy if it has received one. */
void twin_start(struct twin *twin);
void twin_set_role(struct twin *twin, enum pair_role role, uint64_t epoch);
/* Waits until the leader has called on_caught_up() more than `before` times. */
void twin_until_in_step(struct twin *leader, unsigned before);
/* Waits until both members have published the same head, and compares their stores. */
void twins_compare(struct twins *twins);

#endif
