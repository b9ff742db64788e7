/* SPDX-License-Identifier: Apache-2.0 */
/* conn_gate.h - lets the writer close the connections of other threads, to replace their file.
 *
 * A connection is "inside" from conn_stmt() to conn_done(), and during a transaction.  At any other
 * time the writer may suspend it.  Its `before_use` hook reopens it.
 *
 * Ownership: conn_gate_init() .. conn_gate_fini(), after all connections have been removed.
 * Threads: only the writer closes and opens the gate.  It holds the lock while it suspends and
 * reopens the connections, which only read and so never wait for a sync. */
#ifndef SHIM_STORE_DB_CONN_GATE_H
#define SHIM_STORE_DB_CONN_GATE_H

#include "shim/base/list.h"

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

struct conn;

struct conn_gate {
	pthread_mutex_t lock; /* guards the following fields */
	pthread_cond_t changed;
	struct list conns;
	size_t inside_count;
	bool is_closed;
};

void conn_gate_init(struct conn_gate *gate);
void conn_gate_fini(struct conn_gate *gate);

/* Adds a connection that is not open yet. */
void conn_gate_add(struct conn_gate *gate, struct conn *conn);
/* Call it before conn_close().  It accepts a connection that has no gate. */
void conn_gate_remove(struct conn *conn);

/* For conn.c.  Entering blocks while the gate is closed. */
void conn_gate_enter(struct conn *conn);
void conn_gate_leave(struct conn *conn);

/* Waits until no connection is inside, and suspends all of them.  Returns false, with the gate
 * open, if a connection is still inside after the timeout. */
bool conn_gate_close(struct conn_gate *gate, int timeout_ms);
/* Reopens the connections after a successful conn_gate_close(). */
void conn_gate_open(struct conn_gate *gate);

#endif
