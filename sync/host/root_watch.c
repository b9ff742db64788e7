/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/root_watch.h"

#include "shim/base/log.h"
#include "sync/host/dates.h"
#include "sync/link/metered.h"

#include <string.h>

#define FIRST_PAUSE_MS 30000

/* A difference that lasts is logged once, and does not keep the comparisons frequent. */
static void take_over(struct root_watch *watch, struct sync_conn *conn,
		      const struct root_check *check)
{
	bool was_different = watch->wall_ms && !watch->is_equal;

	conn->checks = check->count;
	watch->wall_ms = daemon_wall_ms();
	watch->is_equal = check->is_equal;
	memcpy(watch->root, check->root, sizeof(watch->root));
	if (check->is_equal || was_different)
		return;
	watch->pause_ms = FIRST_PAUSE_MS;
	log_error("sync: the state hashes differ although both peers had received the same "
		  "changes. Run `kedge status` on both",
		  LOG_STRING("peer", link_peer(conn->link)->name));
}

void root_watch_forget(struct root_watch *watch)
{
	watch->wall_ms = 0;
	watch->pause_ms = FIRST_PAUSE_MS;
}

/* On a metered link, a reconnect does not cause further comparisons. */
static void restart(struct root_watch *watch, const struct sync_conn *conn, int64_t now_ms)
{
	bool is_metered = link_is_metered(conn->link);

	if (is_metered && watch->pause_ms)
		return;
	watch->pause_ms = is_metered ? METERED_FIRST_COMPARISON_MS : FIRST_PAUSE_MS;
	watch->tried_ms = now_ms;
}

void root_watch_look(struct root_watch *watch, struct sync_conn *conn,
		     const struct peer_status *status, int64_t every_ms)
{
	int64_t now_ms = daemon_now_ms();

	if (status->check.count != conn->checks)
		take_over(watch, conn, &status->check);
	if (watch->up_ms != conn->up_ms) {
		watch->up_ms = conn->up_ms;
		restart(watch, conn, now_ms);
	}
	/* What comes over a slow line would be found missing, and fetched besides. */
	if (!status->is_even || now_ms - watch->tried_ms < watch->pause_ms ||
	    !link_quiet_ms(conn->link))
		return;
	watch->tried_ms = now_ms;
	watch->pause_ms = watch->pause_ms < every_ms / 2 ? watch->pause_ms * 2 : every_ms;
	engine_check(conn->site->engine, conn->peer);
}
