/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/service/status.h"

#include "sync/host/rule_warnings.h"
#include "sync/hub/etcd/hub_peers.h"
#include "sync/service/internal.h"
#include "sync/service/pod_access.h"

void status_put_role(struct sync_daemon *daemon, struct out *out)
{
	status_put_own_role(daemon, out);
	if (etcd_of(daemon)->membership)
		hub_peers_put_etcd(etcd_of(daemon), out);
}

void status_put(struct sync_daemon *daemon, struct out *out)
{
	status_put_role(daemon, out);
	rule_warnings_put(daemon, out);
	pod_access_put_status(daemon, out);
	out_begin_list(out, daemon->is_hub ? "sites" : "peers");
	status_put_site_rows(daemon, out);
	hub_peers_put(etcd_of(daemon), out);
	out_end(out);
	hub_peers_put_freshness(etcd_of(daemon), out);
}

void status_put_peers(struct sync_daemon *daemon, struct out *out)
{
	out_begin_list(out, "peers");
	status_put_peer_rows(daemon, out);
	out_end(out);
	hub_peers_put_coverage(etcd_of(daemon), out);
}
