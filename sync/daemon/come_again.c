/* SPDX-License-Identifier: Apache-2.0 */
/* come_again.c - a site that has come again has given up its older link, which may look alive here
 * for long.  A copy of it has not: the engine asks there, and the copy answers. */
#include "sync/daemon/dates.h"
#include "sync/daemon/site.h"

#include <string.h>

#define GIVEN_UP_MS 2000 /* a link on which nothing came since its site came again */

static bool has_come_again(const struct sync_conn *conn, const struct sync_conn *newer)
{
	return newer->up_ms > conn->up_ms && !newer->is_kept_out &&
	       !strcmp(link_peer(conn->link)->name, link_peer(newer->link)->name);
}

void conn_close_given_up(const struct sync_conn *conn)
{
	int64_t now_ms = daemon_now_ms();

	list_for_each (node, (struct list *)sync_site_conns(conn->site)) {
		const struct sync_conn *newer = container_of(node, struct sync_conn, node);

		if (now_ms - newer->up_ms >= GIVEN_UP_MS && conn->heard_ms < newer->up_ms &&
		    has_come_again(conn, newer)) {
			link_close(conn->link, "the site has come again");
			return;
		}
	}
}
