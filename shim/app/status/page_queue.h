/* SPDX-License-Identifier: Apache-2.0 */
/* page_queue.h - limits the share of a loop's time that requests for the status page can take.
 *
 * Requests are answered one at a time, in order.  Each answer is followed by a pause of
 * PAGE_PAUSE_FACTOR times its duration.
 * Ownership: waiting requests keep the loop alive, so nothing is left to release when it ends.
 * Threads: the loop's. */
#ifndef SHIM_APP_STATUS_PAGE_QUEUE_H
#define SHIM_APP_STATUS_PAGE_QUEUE_H

#include "shim/app/status/page_request.h"
#include "shim/base/list.h"
#include "shim/net/http.h"
#include "shim/net/loop.h"

#define PAGE_PAUSE_FACTOR 4
#define PAGE_PAUSE_MS_MAX 2000 /* an answer also takes long if the process was suspended */
#define PAGE_QUEUE_MAX 256     /* as many requests as the listener's connections can carry */

struct page_queue;
typedef void page_serve_fn(struct page_queue *queue, const struct page_request *request,
			   struct http_reply *reply);

struct page_queue {
	struct loop *loop;
	page_serve_fn *serve;
	struct list waiting;
	size_t count;
	struct loop_timer timer;
	int64_t pause_end_ns;
};

void page_queue_init(struct page_queue *queue, struct loop *loop, page_serve_fn *serve);
/* Returns the value for http_reply.later, or NULL if the queue is full or memory is out. */
struct http_later *page_queue_add(struct page_queue *queue, const struct page_request *request);

#endif
