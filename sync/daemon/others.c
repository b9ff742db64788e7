/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/others.h"

#include "shim/base/clock.h"
#include "sync/daemon/hosted.h"
#include "sync/daemon/keeper.h"
#include "sync/daemon/site_metric.h"
#include "sync/daemon/status.h"
#include "sync/mirror/mirrors.h"
#include "sync/mirror/place.h"
#include "sync/wire.h"

#define TELL_TICKS 5
#define SITES_PER_TICK 50 /* of a big hub the others hear less often */

/* --- sites ------------------------------------------------------------------------------------ */

/* What each of the others tells, under its name; NULL: no memory. */
static json_t *read_all(struct sync_daemon *daemon)
{
	struct buffer told = BUFFER_INIT(OTHERS_ALL_BYTES_MAX);
	json_t *all = json_object();
	struct bytes hub, text;
	struct wire wire;

	keeper_others(daemon->keeper, &told);
	wire = wire_of(buffer_bytes(&told));
	while (wire_take_bytes(&wire, PLACE_LEADER_BYTES, &hub) &&
	       wire_take_bytes(&wire, OTHERS_BYTES_MAX, &text)) {
		char name[PLACE_LEADER_BYTES + 1] = "";

		memcpy(name, hub.data, hub.size);
		json_object_set_new(all, name,
				    json_loadb((const char *)text.data, text.size, 0, NULL));
	}
	buffer_fini(&told);
	return all;
}

static const char *name_of(json_t *site)
{
	const char *name = json_string_value(json_object_get(site, "site"));

	return name ? name : "";
}

/* A site that has just moved may still be told by the hub before. */
static void put_those_of(struct sync_daemon *daemon, const char *hub, json_t *sites, json_t *seen,
			 struct out *out)
{
	size_t i;
	json_t *site;

	json_array_foreach(sites, i, site)
	{
		const char *name = name_of(site);

		if (!hosted_has(daemon, name) || daemon_find_site(daemon, name) ||
		    json_object_get(seen, name))
			continue;
		json_object_set_new(seen, name, json_true());
		json_object_set_new(site, "hub", json_string(hub));
		out_json(out, NULL, json_incref(site));
	}
}

static void put_one_at_none(struct out *out, const char *name)
{
	out_begin(out, NULL);
	out_format(out, "site", "%s", name);
	out_format(out, "state", "not linked");
	out_end(out);
}

void others_put(struct sync_daemon *daemon, struct out *out)
{
	json_t *all = read_all(daemon), *seen = json_object(), *told;
	const char *hub;

	json_object_foreach(all, hub, told)
	{
		put_those_of(daemon, hub, json_object_get(told, "sites"), seen, out);
	}
	for (const char *name = hosted_next(daemon, NULL); name; name = hosted_next(daemon, name))
		if (!daemon_find_site(daemon, name) && !json_object_get(seen, name))
			put_one_at_none(out, name);
	json_decref(seen);
	json_decref(all);
}

/* Who took a site from here has not said so to this hub, which may have nothing to write for it,
 * even if it has linked here again. */
static void heed_claims(struct sync_daemon *daemon)
{
	json_t *all = read_all(daemon), *told, *site;
	const char *hub;
	size_t i;

	json_object_foreach(all, hub, told)
	{
		json_array_foreach(json_object_get(told, "sites"), i, site)
		{
			if (daemon_find_site(daemon, name_of(site)))
				mirrors_claimed(daemon->options.mirrors, name_of(site));
		}
	}
	json_decref(all);
}

void others_tell(struct sync_daemon *daemon)
{
	struct buffer text = BUFFER_INIT(OTHERS_BYTES_MAX);
	struct out out;

	if (daemon->fleet.ticks % (TELL_TICKS + daemon->fleet.count / SITES_PER_TICK))
		return;
	heed_claims(daemon);
	out_init(&out);
	status_put_briefs(daemon, &out);
	if (!out_print(&out, OUT_JSON, &text))
		keeper_say(daemon->keeper, buffer_bytes(&text));
	out_fini(&out);
	buffer_fini(&text);
}

/* --- the etcd --------------------------------------------------------------------------------- */

/* Below a site that is here, a rule file may say that its objects begin elsewhere. */
static bool is_stray(struct sync_daemon *daemon, const char *key)
{
	const char *begin = key + sizeof(PLACE_VALUES) - 1;
	char name[ENROL_NAME_BYTES_MAX + 1];
	const struct daemon_site *site;

	if (!key[0])
		return false;
	snprintf(name, sizeof(name), "%.*s", (int)strcspn(begin, "/"), begin);
	site = daemon_find_site(daemon, name);
	return !site || bytes_equal(rules_registry(rules_of_site(daemon, site)),
				    BYTES_LITERAL("/registry/"));
}

void others_put_etcd(struct sync_daemon *daemon, struct out *out)
{
	const struct keeper_view view = keeper_look(daemon->keeper);

	out_format(out, "hub", "%s", mirrors_config(daemon->options.mirrors)->leader);
	out_format(out, "etcd", "%s",
		   view.problem[0]	 ? view.problem
		   : view.health.is_full ? "full: what sites write waits until somebody makes room"
		   : view.health.version[0] ? "good"
					    : "not asked yet");
	if (is_stray(daemon, view.stray))
		out_format(
			out, "stray-key",
			"%s, and maybe more: is its site on the list, and does its apiserver have"
			" --etcd-prefix=" PLACE_VALUES "NAME/registry?",
			view.stray);
}

bool others_write_metrics(struct sync_daemon *daemon, struct buffer *out)
{
	const struct keeper_view view = keeper_look(daemon->keeper);
	const struct metric_row rows[] = {
		{"silent_seconds",
		 "Since this hub could use the etcd of its sites last; all are 0 where there is "
		 "none.",
		 view.silent_ms / MS_PER_SECOND},
		{"full", "Whether it takes no writes until somebody makes room.",
		 view.health.is_full},
		{"database_bytes", "Size of its database, at the member that is asked.",
		 view.health.database_bytes},
		{"quota_bytes", "The size at which it is full; 0: it does not say (before 3.6).",
		 view.health.quota_bytes},
	};

	return metric_rows(out, "kedge_hub_etcd_", rows, sizeof(rows) / sizeof(*rows));
}
