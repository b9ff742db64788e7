/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/run_queue.h"

#include "shim/base/list.h"

#include <assert.h>

static struct run_ticket *ticket_of(const struct heap_node *node)
{
	return container_of(node, struct run_ticket, node);
}

static bool is_due_before(const struct heap_node *a, const struct heap_node *b)
{
	return ticket_of(a)->due_ns < ticket_of(b)->due_ns;
}

/* Call after any change to the ticket. */
static void requeue(struct run_queue *queue, struct run_ticket *ticket)
{
	if (ticket->is_queued)
		heap_remove(&queue->queued, &ticket->node);
	assert(queue->queued.count < queue->queued.capacity);
	ticket->is_queued = ticket->is_requested && !ticket->is_running && !ticket->is_stopped &&
			    heap_push(&queue->queued, &ticket->node);
}

void run_queue_init(struct run_queue *queue)
{
	*queue = (struct run_queue){0};
	heap_init(&queue->queued, is_due_before);
}

void run_queue_fini(struct run_queue *queue)
{
	heap_fini(&queue->queued);
}

bool run_queue_add(struct run_queue *queue)
{
	if (!heap_reserve(&queue->queued, queue->ticket_count + 1 - queue->queued.count))
		return false;
	queue->ticket_count++;
	return true;
}

void run_queue_remove(struct run_queue *queue, struct run_ticket *ticket)
{
	assert(!ticket->is_running);
	run_queue_stop(queue, ticket);
	queue->ticket_count--;
}

bool run_queue_request(struct run_queue *queue, struct run_ticket *ticket, int64_t due_ns)
{
	if (ticket->is_requested && ticket->due_ns <= due_ns)
		return false;
	ticket->is_requested = true;
	ticket->due_ns = due_ns;
	requeue(queue, ticket);
	return ticket->is_queued;
}

void run_queue_cancel(struct run_queue *queue, struct run_ticket *ticket)
{
	ticket->is_requested = false;
	requeue(queue, ticket);
}

void run_queue_stop(struct run_queue *queue, struct run_ticket *ticket)
{
	ticket->is_stopped = true;
	requeue(queue, ticket);
}

int64_t run_queue_next_ns(const struct run_queue *queue)
{
	const struct heap_node *first = heap_first(&queue->queued);

	return first ? ticket_of(first)->due_ns : INT64_MAX;
}

struct run_ticket *run_queue_take(struct run_queue *queue)
{
	struct run_ticket *ticket;

	assert(queue->queued.count);
	ticket = ticket_of(heap_first(&queue->queued));
	ticket->is_running = true;
	queue->running_count++;
	run_queue_cancel(queue, ticket);
	return ticket;
}

void run_queue_finish(struct run_queue *queue, struct run_ticket *ticket)
{
	assert(ticket->is_running);
	ticket->is_running = false;
	queue->running_count--;
	requeue(queue, ticket);
}
