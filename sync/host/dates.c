/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/dates.h"

#include "sync/host/internal.h"

#include <stdlib.h>
#include <time.h>

/* This clock goes on while the machine sleeps: only a date that was set makes a difference. */
static int64_t boot_ms(void)
{
	struct timespec now = {0};

	clock_gettime(CLOCK_BOOTTIME, &now);
	return daemon_wall_ms() - (now.tv_sec * MS_PER_SECOND + now.tv_nsec / NS_PER_MS);
}

void dates_begin(struct sync_daemon *daemon)
{
	daemon->boot_ms = boot_ms();
}

int64_t dates_tick(struct sync_daemon *daemon)
{
	int64_t now_ms = boot_ms(), by_ms = now_ms - daemon->boot_ms;

	if (llabs(by_ms) < MS_PER_SECOND)
		return 0;
	daemon->boot_ms = now_ms;
	list_for_each (node, &daemon->sites)
		sync_site_date_set(container_of(node, struct daemon_site, node)->site, by_ms);
	return by_ms;
}
