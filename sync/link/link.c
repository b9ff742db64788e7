/* SPDX-License-Identifier: Apache-2.0 */
/* A link as the loop sees it, and what loop and io share under its lock. */
#include "sync/link/link.h"

#include "shim/base/clock.h"
#include "shim/base/log.h"
#include "sync/link/internal.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define BIG_FRAME_BYTES 4096   /* half a second of 64 kbit/s */
#define SLOW_LINE_MS 20000     /* for what was given to the network: 128 KiB of it */
#define DELIVERIES_PER_TURN 64 /* messages; then other links and sockets get their turn */

static void on_arrive(struct loop_task *task);
static void on_close(struct loop_task *task);
static void on_release(struct loop_task *task);

struct link *link_new(struct links *links, const char *hub)
{
	struct link *link = calloc(1, sizeof(*link));

	if (!link)
		return NULL;
	link->links = links;
	link->hub = hub;
	list_init(&link->at);
	pthread_mutex_init(&link->lock, NULL);
	list_init(&link->queues[LINK_URGENT]);
	list_init(&link->queues[LINK_BULK]);
	list_init(&link->arrivals);
	link->arrive.fn = on_arrive;
	link->open.fn = caller_open;
	link->answer.fn = port_answer;
	link->pump.fn = send_pump;
	link->close.fn = on_close;
	link->resume.fn = stream_resume;
	link->release.fn = on_release;
	stream_init(link, hub ? &caller_carrier : &callee_carrier);
	return link;
}

/* --- reasons ---------------------------------------------------------------------------------- */

void link_keep_why(struct link *link, const char *why)
{
	pthread_mutex_lock(&link->lock);
	if (!link->why[0])
		snprintf(link->why, sizeof(link->why), "%s", why);
	pthread_mutex_unlock(&link->lock);
}

void link_read_why(struct link *link, char why[LINK_PROBLEM_BYTES])
{
	pthread_mutex_lock(&link->lock);
	memcpy(why, link->why, sizeof(link->why));
	pthread_mutex_unlock(&link->lock);
}

/* --- sending ---------------------------------------------------------------------------------- */

static struct outgoing *outgoing_new(struct bytes message)
{
	struct outgoing *outgoing = malloc(sizeof(*outgoing) + message.size);

	if (!outgoing)
		return NULL;
	outgoing->size = message.size;
	if (message.size)
		memcpy(outgoing->data, message.data, message.size);
	return outgoing;
}

static void overflow(struct link *link)
{
	char why[LINK_PROBLEM_BYTES];

	count(&link->links->counters.queues_overflowed, 1);
	snprintf(why, sizeof(why),
		 "the send queue exceeded %d MiB: the peer or the network is too slow",
		 LINK_QUEUE_BYTES_MAX / MIB);
	link_close(link, why);
}

enum err link_send(struct link *link, enum link_priority priority, struct bytes message)
{
	struct outgoing *outgoing;
	bool is_full, must_pump = false;

	if (message.size > MESSAGE_BYTES_MAX)
		return ERR_REQUEST_TOO_LARGE;
	outgoing = outgoing_new(message);
	if (!outgoing)
		return fault(ERR_NOMEM, "a message of %zu bytes", message.size);
	pthread_mutex_lock(&link->lock);
	is_full = !link->is_closed && link->queued_bytes + message.size > LINK_QUEUE_BYTES_MAX;
	if (!is_full && !link->is_closed) {
		list_append(&link->queues[priority], &outgoing->node);
		link->queued_bytes += message.size;
		if (priority == LINK_URGENT)
			link->urgent_bytes += message.size;
		outgoing = NULL;
		must_pump = !link->is_pumping;
		link->is_pumping = true;
	}
	pthread_mutex_unlock(&link->lock);
	if (!outgoing)
		links_show(link, true, message);
	free(outgoing);
	if (must_pump)
		loop_post(io_of(link), &link->pump);
	if (is_full)
		overflow(link);
	return ERR_OK;
}

struct outgoing *link_take_outgoing(struct link *link, enum link_priority priority)
{
	struct list *queue = &link->queues[priority], *first;

	pthread_mutex_lock(&link->lock);
	first = queue->next;
	list_remove(first);
	pthread_mutex_unlock(&link->lock);
	return first == queue ? NULL : container_of(first, struct outgoing, node);
}

void link_is_sent(struct link *link, size_t size)
{
	pthread_mutex_lock(&link->lock);
	link->queued_bytes -= size;
	if (link->stream.sending == LINK_URGENT)
		link->urgent_bytes -= size;
	pthread_mutex_unlock(&link->lock);
}

bool link_rest_pump(struct link *link)
{
	bool is_empty;

	pthread_mutex_lock(&link->lock);
	is_empty = list_is_empty(&link->queues[LINK_URGENT]) &&
		   list_is_empty(&link->queues[LINK_BULK]);
	if (is_empty)
		link->is_pumping = false;
	pthread_mutex_unlock(&link->lock);
	return is_empty;
}

void link_drop_queue(struct link *link)
{
	struct outgoing *message;

	pthread_mutex_lock(&link->lock);
	link->is_closed = true;
	link->queued_bytes = 0;
	link->urgent_bytes = 0;
	pthread_mutex_unlock(&link->lock);
	for (int i = 0; i < LINK_PRIORITIES; i++)
		while ((message = link_take_outgoing(link, (enum link_priority)i)))
			free(message);
}

size_t link_queued(const struct link *link)
{
	struct link *mine = (struct link *)(uintptr_t)link; /* the lock is no part of the value */
	size_t bytes;

	pthread_mutex_lock(&mine->lock);
	bytes = link->queued_bytes;
	pthread_mutex_unlock(&mine->lock);
	return bytes;
}

void link_is_busy(struct link *link, size_t frame_bytes)
{
	if (frame_bytes >= BIG_FRAME_BYTES)
		atomic_store(&link->busy_ms, clock_now_ns(&clock_system) / NS_PER_MS);
}

int64_t link_quiet_ms(const struct link *link)
{
	int64_t quiet_ms = clock_now_ns(&clock_system) / NS_PER_MS - link->busy_ms - SLOW_LINE_MS;

	return quiet_ms < 0 || link->urgent_bytes >= BIG_FRAME_BYTES ? 0 : quiet_ms;
}

/* --- closing ---------------------------------------------------------------------------------- */

static void on_close(struct loop_task *task)
{
	struct link *link = container_of(task, struct link, close);
	enum status status =
		link->stream.is_open ? route_refusal_status(link->closing) : STATUS_UNAVAILABLE;

	stream_end(link, status, link->closing_why);
}

/* `close` is posted once: by the loop alone, and is_shut is the loop's. */
void link_close(struct link *link, const char *why)
{
	if (link->is_shut)
		return;
	link->is_shut = true;
	snprintf(link->closing_why, sizeof(link->closing_why), "%s", why);
	pthread_mutex_lock(&link->lock);
	link->is_closed = true;
	pthread_mutex_unlock(&link->lock);
	loop_post(io_of(link), &link->close);
}

void link_revoke(struct link *link, const char *why)
{
	if (!link->is_shut)
		link->closing = LINK_REVOKED;
	link_close(link, why);
}

/* --- what comes from io ----------------------------------------------------------------------- */

void link_arrive(struct link *link, struct arrival *arrival, enum arrival_kind kind)
{
	bool must_post;

	arrival->kind = kind;
	pthread_mutex_lock(&link->lock);
	list_append(&link->arrivals, &arrival->node);
	if (kind == ARRIVAL_MESSAGE)
		link->unread_bytes += arrival->size + LINK_UNREAD_OVERHEAD_BYTES;
	must_post = !link->is_arriving;
	link->is_arriving = true;
	pthread_mutex_unlock(&link->lock);
	if (must_post)
		loop_post(link->links->loop, &link->arrive);
}

bool link_may_read(struct link *link)
{
	bool may;

	pthread_mutex_lock(&link->lock);
	may = link->unread_bytes <= LINK_UNREAD_BYTES_MAX;
	if (!may)
		link->is_held = true;
	pthread_mutex_unlock(&link->lock);
	return may;
}

/* The next thing that came, or NULL, and then io posts again. */
static struct arrival *next_arrival(struct link *link)
{
	struct list *first;

	pthread_mutex_lock(&link->lock);
	first = link->arrivals.next;
	link->is_arriving = first != &link->arrivals;
	list_remove(first);
	pthread_mutex_unlock(&link->lock);
	return first == &link->arrivals ? NULL : container_of(first, struct arrival, node);
}

static void is_read(struct link *link, size_t size)
{
	bool must_resume;

	pthread_mutex_lock(&link->lock);
	link->unread_bytes -= size + LINK_UNREAD_OVERHEAD_BYTES;
	must_resume = link->is_held && link->unread_bytes <= LINK_UNREAD_BYTES_MAX / 2;
	if (must_resume)
		link->is_held = false;
	pthread_mutex_unlock(&link->lock);
	if (must_resume)
		loop_post(io_of(link), &link->resume);
}

static void take_message(struct link *link, struct arrival *arrival)
{
	const struct link_events *events = &link->links->events;

	/* Its owner has closed it and wants to hear no more. */
	if (!link->is_shut)
		links_show(link, false, bytes_of(arrival->data, arrival->size));
	if (!link->is_shut)
		events->message(events->context, link, bytes_of(arrival->data, arrival->size));
	is_read(link, arrival->size);
	free(arrival->data);
	free(arrival);
}

static void on_release(struct loop_task *task)
{
	struct link *link = container_of(task, struct link, release);
	struct links *links = link->links;

	pthread_mutex_destroy(&link->lock);
	free(link->caller.route);
	free(link);
	links->streams--;
	links_settle(links);
}

/* The last task of the link, so io has run all others by then. */
static void take_down(struct link *link)
{
	char why[LINK_PROBLEM_BYTES];

	link_read_why(link, why);
	links_down(link, why);
	list_remove(&link->at);
	loop_post(io_of(link), &link->release);
}

static void on_arrive(struct loop_task *task)
{
	struct link *link = container_of(task, struct link, arrive);
	struct arrival *arrival;

	for (int i = 0; i < DELIVERIES_PER_TURN; i++) {
		arrival = next_arrival(link);
		if (!arrival)
			return;
		switch (arrival->kind) {
		case ARRIVAL_ADMIT:
			links_admit(link);
			break;
		case ARRIVAL_UP:
			links_up(link);
			break;
		case ARRIVAL_MESSAGE:
			take_message(link, arrival);
			break;
		case ARRIVAL_DOWN:
			take_down(link);
			return;
		}
	}
	loop_later(link->links->loop, task);
}

/* --- what it is ------------------------------------------------------------------------------- */

const struct link_peer *link_peer(const struct link *link)
{
	return &link->peer;
}

bool link_is_metered(const struct link *link)
{
	return link->is_metered;
}

bool link_take_keepalive_request(struct link *link)
{
	return atomic_exchange(&link->wants_keepalive, false);
}

void link_set_context(struct link *link, void *context)
{
	link->context = context;
}

void *link_context(const struct link *link)
{
	return link->context;
}

const struct link_counters *link_counters(const struct link *link)
{
	return &link->traffic;
}
