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

static void complete_rows(struct sync_daemon *daemon, json_t *rows)
{
	struct enrol_site site;
	json_t *row;
	size_t i;

	json_array_foreach(rows, i, row)
	{
		const char *name = json_string_value(json_object_get(row, "site"));
		const char *state = name ? advertise_state(sync_daemon_hub(daemon), name) : NULL;

		if (state)
			json_object_set_new(row, "hub-addresses", json_string(state));
		if (name && enrol_hub_find(daemon->hub, name, &site) && site.state == SITE_INVITED)
			json_object_set_new(row, "invited", json_true());
	}
}

void status_put(struct sync_daemon *daemon, struct out *out)
{
	status_put_role(daemon, out);
	rule_warnings_put(daemon, out);
	api_access_put_status(daemon, out);
	pod_access_put_status(daemon, out);
	out_begin_list(out, daemon->is_hub ? "sites" : "peers");
	status_put_site_rows(daemon, out);
	hub_peers_put(etcd_of(daemon), out);
	out_end(out);
	if (daemon->is_hub && !out->err)
		complete_rows(daemon, json_object_get(out->open[0], "sites"));
	hub_peers_put_freshness(etcd_of(daemon), out);
}

void status_put_peers(struct sync_daemon *daemon, struct out *out)
{
	out_begin_list(out, "peers");
	status_put_peer_rows(daemon, out);
	out_end(out);
	hub_peers_put_coverage(etcd_of(daemon), out);
}
