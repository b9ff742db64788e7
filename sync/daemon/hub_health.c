/* SPDX-License-Identifier: Apache-2.0 */
/* hub_health.c - a hub says how it is, to sites that listen (fleet_hear()): one whose disk is full
 * takes nothing from them, and they can tell people why. */
#include "sync/daemon/internal.h"

#define TELL_TICKS 15

void hub_health_tick(struct sync_daemon *daemon)
{
	struct health health = {0};

	if (!daemon->options.health)
		return;
	daemon->options.health(daemon->options.health_context, &health);
	if (health.nospace_alarm == daemon->told_full && daemon->fleet.ticks % TELL_TICKS)
		return;
	daemon->told_full = health.nospace_alarm;
	list_for_each (node, &daemon->sites) {
		const struct sync_site *site = container_of(node, struct daemon_site, node)->site;

		list_for_each (at, &site->conns)
			engine_tell_health(container_of(at, struct sync_conn, node)->peer, &health);
	}
}
