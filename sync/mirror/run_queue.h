/* SPDX-License-Identifier: Apache-2.0 */
/* run_queue.h - decides which of a hub's mirrors a worker runs next.
 *
 * Each mirror has a ticket.  The ticket that has been due longest is taken first, and a ticket is
 * not taken again before its run has finished.  Every operation costs O(log tickets).
 *
 * Ownership: the queue owns no ticket.  Threads: the caller holds one lock for the queue and all
 * its tickets.  Errors: only run_queue_add() can fail. */
#ifndef SYNC_MIRROR_RUN_QUEUE_H
#define SYNC_MIRROR_RUN_QUEUE_H

#include "shim/base/heap.h"

#include <stdint.h>

/* A zeroed ticket is ready for run_queue_add(). */
struct run_ticket {
	struct heap_node node;
	int64_t due_ns; /* valid while is_requested */
	bool is_requested;
	bool is_queued; /* requested, and neither running nor stopped */
	bool is_running;
	bool is_stopped;
};

struct run_queue {
	struct heap queued; /* has room for all tickets */
	size_t ticket_count;
	size_t running_count;
};

void run_queue_init(struct run_queue *queue);
void run_queue_fini(struct run_queue *queue);

/* Makes room for one more ticket.  Returns false if memory is exhausted. */
bool run_queue_add(struct run_queue *queue);
/* The ticket must not be running. */
void run_queue_remove(struct run_queue *queue, struct run_ticket *ticket);

/* Requests a run at `due_ns`.  An earlier request stays, or a site with constant work would lose
 * its place each time and starve.  Returns whether a worker may have something new to take. */
bool run_queue_request(struct run_queue *queue, struct run_ticket *ticket, int64_t due_ns);
/* Withdraws the ticket's request, if it has one. */
void run_queue_cancel(struct run_queue *queue, struct run_ticket *ticket);
/* The ticket is never taken again. */
void run_queue_stop(struct run_queue *queue, struct run_ticket *ticket);

/* Returns when the first ticket is due, or INT64_MAX if none is queued. */
int64_t run_queue_next_ns(const struct run_queue *queue);
/* Begins the run of the first ticket, which must exist. */
struct run_ticket *run_queue_take(struct run_queue *queue);
/* Ends the run.  A request that arrived during the run now queues the ticket. */
void run_queue_finish(struct run_queue *queue, struct run_ticket *ticket);

#endif
