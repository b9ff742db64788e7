/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/status/page_queue.h"

#include "shim/base/clock.h"
#include "shim/base/limits.h"

#include <stdlib.h>
#include <sys/param.h>

#define ANSWER_BYTES_MAX (64 * MIB) /* the largest list, even if every character is escaped */

struct queued_page {
	struct list node;
	struct http_later later;
	struct page_request request;
};

static void answer_first(struct page_queue *queue)
{
	struct queued_page *page = container_of(queue->waiting.next, struct queued_page, node);
	struct http_reply reply = {.status = 200, .body = BUFFER_INIT(ANSWER_BYTES_MAX)};
	int64_t start_ns = clock_now_ns(&clock_system), end_ns;

	list_remove(&page->node);
	queue->count--;
	if (page->later.asker)
		queue->serve(queue, &page->request, &reply);
	http_answer(&page->later, &reply);
	free(page);
	end_ns = clock_now_ns(&clock_system);
	queue->pause_end_ns = end_ns + MIN(PAGE_PAUSE_FACTOR * (end_ns - start_ns),
					   PAGE_PAUSE_MS_MAX * NS_PER_MS);
}

static int64_t pause_left_ms(const struct page_queue *queue)
{
	int64_t left_ns = queue->pause_end_ns - clock_now_ns(&clock_system);

	return left_ns > 0 ? left_ns / NS_PER_MS + 1 : 0;
}

/* A timer counts from the start of the loop's turn, so it can fire before the pause has ended. */
static void on_timer(struct loop_timer *timer)
{
	struct page_queue *queue = container_of(timer, struct page_queue, timer);

	if (!pause_left_ms(queue))
		answer_first(queue);
	if (queue->count)
		loop_timer_start(queue->loop, timer, (uint64_t)pause_left_ms(queue), 0);
}

void page_queue_init(struct page_queue *queue, struct loop *loop, page_serve_fn *serve)
{
	*queue = (struct page_queue){.loop = loop, .serve = serve, .timer = {.fn = on_timer}};
	list_init(&queue->waiting);
}

struct http_later *page_queue_add(struct page_queue *queue, const struct page_request *request)
{
	struct queued_page *page = queue->count < PAGE_QUEUE_MAX ? calloc(1, sizeof(*page)) : NULL;

	if (!page)
		return NULL;
	page->request = *request;
	list_append(&queue->waiting, &page->node);
	if (!queue->count++)
		loop_timer_start(queue->loop, &queue->timer, 0, 0);
	return &page->later;
}
