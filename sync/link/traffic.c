/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/traffic.h"

#include "shim/base/crc32c.h"
#include "shim/base/list.h"
#include "shim/base/table.h"
#include "sync/core/limits.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct site_traffic {
	struct table_node node;
	struct site_traffic *older;
	struct ip_traffic bytes;
	char name[ENROL_NAME_BYTES_MAX + 1];
};

struct port_traffic {
	pthread_mutex_t lock; /* guards all below */
	struct ip_traffic total;
	struct table sites;
	struct site_traffic *newest;
};

struct port_traffic *port_traffic_new(void)
{
	struct port_traffic *traffic = calloc(1, sizeof(*traffic));

	if (!traffic || !table_init(&traffic->sites)) {
		free(traffic);
		return NULL;
	}
	pthread_mutex_init(&traffic->lock, NULL);
	return traffic;
}

void port_traffic_free(struct port_traffic *traffic)
{
	if (!traffic)
		return;
	while (traffic->newest) {
		struct site_traffic *site = traffic->newest;

		traffic->newest = site->older;
		free(site);
	}
	table_fini(&traffic->sites);
	pthread_mutex_destroy(&traffic->lock);
	free(traffic);
}

static struct ip_traffic *find(const struct port_traffic *traffic, const char *name)
{
	struct table_node *node = table_bucket(&traffic->sites, crc32c(0, bytes_of_string(name)));

	for (; node; node = node->next) {
		struct site_traffic *site = container_of(node, struct site_traffic, node);

		if (!strcmp(site->name, name))
			return &site->bytes;
	}
	return NULL;
}

static struct ip_traffic *find_or_add(struct port_traffic *traffic, const char *name)
{
	struct ip_traffic *found = find(traffic, name);
	struct site_traffic *site;

	if (found || traffic->sites.count == PEERS_MAX || strlen(name) > ENROL_NAME_BYTES_MAX)
		return found;
	site = calloc(1, sizeof(*site));
	if (!site)
		return NULL;
	memcpy(site->name, name, strlen(name) + 1);
	site->older = traffic->newest;
	traffic->newest = site;
	table_add(&traffic->sites, &site->node, crc32c(0, bytes_of_string(name)));
	return &site->bytes;
}

static void add(struct ip_traffic *sum, const struct ip_traffic *more)
{
	if (!sum)
		return;
	sum->sent += more->sent;
	sum->received += more->received;
}

void port_traffic_add(struct port_traffic *traffic, const char *name, const struct ip_traffic *more)
{
	pthread_mutex_lock(&traffic->lock);
	add(&traffic->total, more);
	if (name)
		add(find_or_add(traffic, name), more);
	pthread_mutex_unlock(&traffic->lock);
}

struct ip_traffic port_traffic_get(struct port_traffic *traffic, const char *name)
{
	struct ip_traffic bytes = {0, 0};
	const struct ip_traffic *found;

	pthread_mutex_lock(&traffic->lock);
	found = name ? find(traffic, name) : &traffic->total;
	if (found)
		bytes = *found;
	pthread_mutex_unlock(&traffic->lock);
	return bytes;
}
