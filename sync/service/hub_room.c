/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/service/hub_room.h"

#include "sync/hub/etcd/hub_membership.h"
#include "sync/mirror/mirrors.h"
#include "sync/service/internal.h"

static struct etcd_usage *usage_of(const struct sync_site *site)
{
	return &service_of(site->config.context)->etcd_usage;
}

static void note_values(struct sync_daemon *daemon)
{
	etcd_usage_note_values(&service_of(daemon)->etcd_usage,
			       mirrors_config(daemon->options.mirrors)->sizes);
}

/* The hub's own quota stands in for that of an etcd that does not report one. */
static bool read_headroom(void *context, struct headroom *ret_room)
{
	const struct sync_site *site = context;
	struct sync_daemon *daemon = site->config.context;
	struct store_stats own;

	if (!site->config.mirror) {
		*ret_room = store_headroom(site->store);
		return true;
	}
	if (!usage_of(site)->health.in_use_bytes) /* A site can connect before the next tick. */
		hub_room_tick(daemon);
	note_values(daemon);
	store_stats(daemon->store, &own);
	return etcd_usage_headroom(usage_of(site), own.quota_bytes,
				   store_disk_headroom_bytes(daemon->store), ret_room);
}

static void note_stored(void *context, int64_t bytes)
{
	const struct sync_site *site = context;

	if (site->config.mirror)
		etcd_usage_add(usage_of(site), bytes);
}

void hub_room_extend_host(struct engine_host *host)
{
	const struct sync_site *site = host->context;

	if (!site->config.is_hub)
		return;
	host->headroom = read_headroom;
	host->stored = note_stored;
}

void hub_room_tick(struct sync_daemon *daemon)
{
	const struct membership_status etcd = hub_membership_status(etcd_of(daemon)->membership);

	etcd_usage_tick(&service_of(daemon)->etcd_usage, &etcd.health, etcd.compacted);
	if (daemon->options.mirrors)
		note_values(daemon);
}
