/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/conn_gate.h"

#include "shim/base/clock.h"
#include "shim/base/condition.h"
#include "shim/store/db/conn.h"

#include <assert.h>

void conn_gate_init(struct conn_gate *gate)
{
	*gate = (struct conn_gate){0};
	pthread_mutex_init(&gate->lock, NULL);
	condition_init(&gate->changed);
	list_init(&gate->conns);
}

void conn_gate_fini(struct conn_gate *gate)
{
	assert(list_is_empty(&gate->conns) && !gate->inside_count && !gate->is_closed);
	pthread_cond_destroy(&gate->changed);
	pthread_mutex_destroy(&gate->lock);
}

void conn_gate_add(struct conn_gate *gate, struct conn *conn)
{
	assert(!conn->db && !conn->gate && conn->before_use);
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

	assert(conn->is_inside);
	conn->is_inside = false;
	pthread_mutex_lock(&gate->lock);
	if (!--gate->inside_count && gate->is_closed)
		pthread_cond_broadcast(&gate->changed);
	pthread_mutex_unlock(&gate->lock);
}

static void admit(struct conn_gate *gate)
{
	gate->is_closed = false;
	pthread_cond_broadcast(&gate->changed);
}

bool conn_gate_close(struct conn_gate *gate, int timeout_ms)
{
	const int64_t deadline_ns = clock_now_ns(&clock_system) + timeout_ms * NS_PER_MS;
	bool is_empty;

	pthread_mutex_lock(&gate->lock);
	assert(!gate->is_closed);
	gate->is_closed = true;
	while (gate->inside_count && condition_wait_until(&gate->changed, &gate->lock, deadline_ns))
		;
	is_empty = !gate->inside_count;
	if (is_empty) {
		list_for_each (node, &gate->conns)
			conn_suspend(container_of(node, struct conn, gate_node));
	} else {
		admit(gate);
	}
	pthread_mutex_unlock(&gate->lock);
	return is_empty;
}

/* A connection that stayed closed could not read any more once the database is deleted or moved. */
void conn_gate_open(struct conn_gate *gate)
{
	pthread_mutex_lock(&gate->lock);
	assert(gate->is_closed && !gate->inside_count);
	list_for_each (node, &gate->conns) {
		struct conn *conn = container_of(node, struct conn, gate_node);

		(void)conn->before_use(conn); /* After a failure, its next use tries again. */
	}
	admit(gate);
	pthread_mutex_unlock(&gate->lock);
}
