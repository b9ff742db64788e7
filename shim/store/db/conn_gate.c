/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/conn_gate.h"

#include "shim/base/clock.h"
#include "shim/store/db/conn.h"

#include <assert.h>
#include <time.h>

void conn_gate_init(struct conn_gate *gate)
{
	pthread_condattr_t attributes;

	*gate = (struct conn_gate){0};
	pthread_mutex_init(&gate->lock, NULL);
	pthread_condattr_init(&attributes);
	pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	pthread_cond_init(&gate->changed, &attributes);
	pthread_condattr_destroy(&attributes);
	list_init(&gate->conns);
}

void conn_gate_fini(struct conn_gate *gate)
{
	pthread_cond_destroy(&gate->changed);
	pthread_mutex_destroy(&gate->lock);
}

void conn_gate_add(struct conn_gate *gate, struct conn *conn)
{
	assert(!conn->db && !conn->gate);
	conn->gate = gate;
	pthread_mutex_lock(&gate->lock);
	list_append(&gate->conns, &conn->gate_node);
	pthread_mutex_unlock(&gate->lock);
}

void conn_gate_remove(struct conn *conn)
{
	struct conn_gate *gate = conn->gate;

	if (!gate)
		return;
	pthread_mutex_lock(&gate->lock);
	list_remove(&conn->gate_node);
	pthread_mutex_unlock(&gate->lock);
	if (conn->is_inside)
		conn_gate_leave(conn);
	conn->gate = NULL;
}

void conn_gate_enter(struct conn *conn)
{
	struct conn_gate *gate = conn->gate;

	pthread_mutex_lock(&gate->lock);
	while (gate->is_closed)
		pthread_cond_wait(&gate->changed, &gate->lock);
	gate->inside_count++;
	pthread_mutex_unlock(&gate->lock);
	conn->is_inside = true;
}

void conn_gate_leave(struct conn *conn)
{
	struct conn_gate *gate = conn->gate;

	conn->is_inside = false;
	pthread_mutex_lock(&gate->lock);
	if (!--gate->inside_count && gate->is_closed)
		pthread_cond_broadcast(&gate->changed);
	pthread_mutex_unlock(&gate->lock);
}

static struct timespec deadline_after(int timeout_ms)
{
	struct timespec now;
	int64_t ns;

	clock_gettime(CLOCK_MONOTONIC, &now);
	ns = now.tv_nsec + timeout_ms * NS_PER_MS;
	return (struct timespec){now.tv_sec + ns / NS_PER_SECOND, ns % NS_PER_SECOND};
}

bool conn_gate_close(struct conn_gate *gate, int timeout_ms)
{
	const struct timespec deadline = deadline_after(timeout_ms);
	bool is_empty;

	pthread_mutex_lock(&gate->lock);
	gate->is_closed = true;
	while (gate->inside_count &&
	       !pthread_cond_timedwait(&gate->changed, &gate->lock, &deadline))
		;
	is_empty = !gate->inside_count;
	if (is_empty) {
		list_for_each (node, &gate->conns)
			conn_suspend(container_of(node, struct conn, gate_node));
	}
	pthread_mutex_unlock(&gate->lock);
	if (!is_empty)
		conn_gate_open(gate);
	return is_empty;
}

void conn_gate_open(struct conn_gate *gate)
{
	pthread_mutex_lock(&gate->lock);
	gate->is_closed = false;
	pthread_cond_broadcast(&gate->changed);
	pthread_mutex_unlock(&gate->lock);
}
