/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/waiting_links.h"

#include "sync/core/wire.h"

#include <assert.h>
#include <stdlib.h>

struct waiting_link {
	struct list node;
	struct link *link;
	struct buffer messages; /* each with its length in front */
};

void waiting_links_add(struct list *links, struct link *link)
{
	struct waiting_link *waiting = calloc(1, sizeof(*waiting));

	assert(!link_context(link)); /* No engine has the link yet. */
	if (!waiting) {
		link_close(link, "the hub is out of memory");
		return;
	}
	waiting->link = link;
	waiting->messages = BUFFER_INIT(WAITING_BYTES_MAX);
	list_append(links, &waiting->node);
}

static struct waiting_link *find(struct list *links, const struct link *link)
{
	list_for_each (node, links)
		if (container_of(node, struct waiting_link, node)->link == link)
			return container_of(node, struct waiting_link, node);
	return NULL;
}

bool waiting_links_message(struct list *links, const struct link *link, struct bytes message)
{
	struct waiting_link *waiting = find(links, link);

	if (waiting && !wire_put_bytes(&waiting->messages, message))
		link_close(waiting->link, "the hub is still loading the site from its etcd");
	return waiting != NULL;
}

static void drop(struct list *links, struct waiting_link *waiting)
{
	list_remove(&waiting->node);
	assert(links->next != &waiting->node);
	buffer_fini(&waiting->messages);
	free(waiting);
}

bool waiting_links_down(struct list *links, const struct link *link)
{
	struct waiting_link *waiting = find(links, link);

	if (waiting)
		drop(links, waiting);
	return waiting != NULL;
}

void waiting_links_admit(struct list *links, struct sync_site *site)
{
	while (!list_is_empty(links)) {
		struct waiting_link *waiting = container_of(links->next, struct waiting_link, node);
		struct wire wire = wire_of(buffer_bytes(&waiting->messages));
		struct link *link = waiting->link;
		struct bytes message;

		if (sync_site_up(site, link))
			link_close(link, "sync with this site failed at the hub");
		while (wire_take_bytes(&wire, WAITING_BYTES_MAX, &message))
			sync_site_message(link, message);
		drop(links, waiting);
	}
}

void waiting_links_close(struct list *links, const char *why)
{
	list_for_each_safe (node, next, links)
		link_close(container_of(node, struct waiting_link, node)->link, why);
}
