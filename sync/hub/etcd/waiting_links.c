/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/waiting_links.h"

#include "sync/wire.h"

#include <stdlib.h>

struct waiting {
	struct list node;
	struct link *link;
	struct buffer messages; /* each with its length in front */
};

void waiting_links_add(struct list *links, struct link *link)
{
	struct waiting *waiting = calloc(1, sizeof(*waiting));

	if (!waiting) {
		link_close(link, "the hub is out of memory");
		return;
	}
	waiting->link = link;
	waiting->messages = BUFFER_INIT(WAITING_BYTES_MAX);
	list_append(links, &waiting->node);
}

static struct waiting *find(struct list *links, const struct link *link)
{
	list_for_each (node, links)
		if (container_of(node, struct waiting, node)->link == link)
			return container_of(node, struct waiting, node);
	return NULL;
}

bool waiting_links_message(struct list *links, const struct link *link, struct bytes message)
{
	struct waiting *waiting = find(links, link);

	if (waiting && !wire_put_bytes(&waiting->messages, message))
		link_close(waiting->link, "the hub is still loading the site from its etcd");
	return waiting != NULL;
}

static void drop(struct waiting *waiting)
{
	list_remove(&waiting->node);
	buffer_fini(&waiting->messages);
	free(waiting);
}

bool waiting_links_down(struct list *links, const struct link *link)
{
	struct waiting *waiting = find(links, link);

	if (waiting)
		drop(waiting);
	return waiting != NULL;
}

void waiting_links_admit(struct list *links, struct sync_site *site)
{
	while (!list_is_empty(links)) {
		struct waiting *waiting = container_of(links->next, struct waiting, node);
		struct wire wire = wire_of(buffer_bytes(&waiting->messages));
		struct link *link = waiting->link;
		struct bytes message;

		if (sync_site_up(site, link))
			link_close(link, "sync with this site failed at the hub");
		while (wire_take_bytes(&wire, WAITING_BYTES_MAX, &message))
			sync_site_message(link, message);
		drop(waiting);
	}
}

void waiting_links_close(struct list *links, const char *why)
{
	list_for_each_safe (node, next, links)
		link_close(container_of(node, struct waiting, node)->link, why);
}
