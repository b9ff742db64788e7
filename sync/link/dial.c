/* SPDX-License-Identifier: Apache-2.0 */
/* Which hub is dialled next, and when: in order of preference, with growing waits and jitter once
 * all were tried; from the first again when a link broke.  The loop's. */
#include "sync/link/internal.h"

#include "shim/base/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

static void tell(struct links *links, const struct link *link, enum route_step step,
		 const char *text)
{
	const struct route *route = link->caller.route;
	struct dialer *dialer = &links->dialer;
	char **told = &dialer->told[dialer->at];

	if (*told && !strcmp(*told, text))
		return;
	dialer->failed_step = step;
	snprintf(dialer->proxy, sizeof(dialer->proxy), "%s", route ? route->proxy.address : "");
	free(*told);
	*told = strdup(text); /* without memory it is told again */
	if (links->events.state)
		links->events.state(links->events.context, dialer->hubs[dialer->at], text);
}

/* Half to all of it, so that sites which lost their hub together do not come back together. */
static uint64_t with_jitter(int64_t wait_ms)
{
	uint64_t random = 0;

	if (getrandom(&random, sizeof(random), GRND_NONBLOCK) != sizeof(random))
		random = (uint64_t)clock_now_ns(&clock_system);
	return (uint64_t)wait_ms / 2 + random % ((uint64_t)wait_ms / 2 + 1);
}

static void wait(struct links *links)
{
	struct dialer *dialer = &links->dialer;

	loop_timer_start(links->loop, &dialer->timer, with_jitter(dialer->wait_ms), 0);
	dialer->wait_ms *= 2;
	if (dialer->wait_ms > LINK_BACKOFF_MS_MAX)
		dialer->wait_ms = LINK_BACKOFF_MS_MAX;
}

static void dial(struct links *links)
{
	struct dialer *dialer = &links->dialer;

	dialer->link = link_new(links, dialer->hubs[dialer->at]);
	if (!dialer->link) {
		wait(links);
		return;
	}
	dialer->link->caller.uses_legacy_name = dialer->tls_failure[0] != 0;
	count(&links->counters.dials, 1);
	list_append(&links->all, &dialer->link->at);
	loop_post(links->io.loop, &dialer->link->open);
}

static void on_timer(struct loop_timer *timer)
{
	dial(container_of(timer, struct links, dialer.timer));
}

void dial_start(struct links *links)
{
	struct dialer *dialer = &links->dialer;

	dialer->timer.fn = on_timer;
	dialer->wait_ms = LINK_BACKOFF_MS_MIN;
	if (dialer->hub_count)
		dial(links);
}

void dial_is_up(struct links *links, const struct link *link)
{
	struct dialer *dialer = &links->dialer;

	dialer->failed_in_a_row = 0;
	dialer->wait_ms = LINK_BACKOFF_MS_MIN;
	dialer->tls_failure[0] = 0;
	tell(links, link, ROUTE_NONE, LINK_LINKED);
}

/* A hub that cannot be had: the next at once, and a wait when none can. */
static void try_next(struct links *links)
{
	struct dialer *dialer = &links->dialer;

	count(&links->counters.dials_failed, 1);
	dialer->at = (dialer->at + 1) % dialer->hub_count;
	if (++dialer->failed_in_a_row % dialer->hub_count)
		dial(links);
	else
		wait(links);
}

void dial_is_down(struct links *links, struct link *link, const char *why)
{
	enum route_step step = link->caller.failed_step;
	struct dialer *dialer = &links->dialer;

	dialer->link = NULL;
	if (links->phase != LINKS_STARTED)
		return;
	if (link->caller.may_need_legacy_name) {
		snprintf(dialer->tls_failure, sizeof(dialer->tls_failure), "%s", why);
		dial(links);
		return;
	}
	/* A failure with the legacy name is reported only if it got further. */
	if (dialer->tls_failure[0] && step != ROUTE_ADMISSION && step != ROUTE_NONE)
		tell(links, link, ROUTE_TLS, dialer->tls_failure);
	else
		tell(links, link, step, why);
	dialer->tls_failure[0] = 0;
	if (!link->is_up) {
		try_next(links);
		return;
	}
	dialer->at = 0;
	wait(links);
}

const char *links_failed_step(const struct links *links)
{
	return route_step_name(links->dialer.failed_step);
}

const char *links_proxy(const struct links *links)
{
	return links->dialer.proxy[0] ? links->dialer.proxy : NULL;
}

void links_kick(struct links *links)
{
	struct dialer *dialer = &links->dialer;

	if (links->phase != LINKS_STARTED || dialer->link || !dialer->hub_count)
		return;
	loop_timer_stop(&dialer->timer);
	dialer->wait_ms = LINK_BACKOFF_MS_MIN;
	dial(links);
}
