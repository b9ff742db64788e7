/* SPDX-License-Identifier: Apache-2.0 */
/* shop.h - the Placement shop and two sites on the hub in memory, and the operator's commands. */
#ifndef TESTS_UNIT_FLEET_SHOP_H
#define TESTS_UNIT_FLEET_SHOP_H

#include "sync/fleet/commands.h"
#include "sync/kube/site_card.h"
#include "tests/unit/fleet/memory_hub.h"

#define SHOP FLEET_OBJECTS PLACEMENT_KEYS "shop"
#define BERLIN FLEET_TWINS "berlin/registry/"
#define OSLO FLEET_TWINS "oslo/registry/"
#define SETTINGS "configmaps/shop/a"
#define SETTLE_S 10

static inline void put_site(const char *name, const char *metadata, const char *profile)
{
	hub_put(TEXT(FLEET_OBJECTS "kedge.dev/sites/%s", name),
		JSON("{'metadata':{%s},'spec':{'profile':'%s'},'status':{'state':'InSync'}}",
		     metadata, profile));
}

static inline void put_berlin(const char *status)
{
	hub_put(FLEET_OBJECTS "kedge.dev/sites/berlin",
		JSON("{'metadata':{},'spec':{'profile':'twin'},'status':{%s}}", status));
}

static inline void put_placement(const char *name, const char *spec)
{
	hub_put(TEXT(FLEET_OBJECTS PLACEMENT_KEYS "%s", name),
		JSON("{'metadata':{'generation':%lld},'spec':{%s}}", (long long)hub.revision,
		     spec));
}

static inline void put_setting(const char *registry, const char *name, const char *value)
{
	hub_put(TEXT("%sconfigmaps/shop/%s", registry, name),
		config_map(FLEET_UID, "", TEXT("'v':'%s'", value)));
}

static inline const char *setting_at(const char *registry)
{
	return field_of(hub_get(TEXT("%s" SETTINGS, registry)), "data.v");
}

static inline const char *status(const char *path)
{
	return field_of(hub_get(SHOP), TEXT("status.%s", path));
}

static inline const char *settle(void)
{
	hub_run(SETTLE_S);
	return status("phase");
}

/* Runs a report of `kedge fleet status shop`; `site` is "" for the whole Placement. */
static inline struct bytes report(const char *site,
				  json_t *(*make)(struct fleet_controller *, const char *, char *))
{
	struct fleet_controller *command = hub_new_controller(site);
	char message[FLEET_MESSAGE_BYTES];
	json_t *json = make(command, "shop", message);
	struct bytes text = stored_json_print(&work, json);

	json_decref(json);
	fleet_controller_free(command);
	return WORKSPACE_JOIN(&work, text);
}

static inline const char *site_summary(const char *site)
{
	struct bytes text = report(site, fleet_report_site);

	return TEXT("%s: %s", field_of(text, "state"), field_of(text, "message"));
}

static inline bool approve_as(enum fleet_approval approval)
{
	struct fleet_controller *command = hub_new_controller("");
	char message[FLEET_MESSAGE_BYTES];
	bool is_done = fleet_approve(command, "shop", NULL, approval, message);

	fleet_controller_free(command);
	return is_done;
}

static inline bool approve(void)
{
	return approve_as(APPROVE_NEXT);
}

static inline bool request(const char *site, enum receipt_request what)
{
	struct fleet_controller *command = hub_new_controller(site);
	char message[FLEET_MESSAGE_BYTES];
	bool is_done = fleet_request(command, "shop", what, message);

	fleet_controller_free(command);
	return is_done;
}

/* Two sites, and a Placement of three objects that allows one failure.  No step has run yet. */
static inline void begin(void)
{
	hub_restart_controller();
	hub.count = hub.changed_count = 0;
	hub.now_ms += 1000000;
	hub.is_full = false;
	hub.disconnected = NULL;
	put_site("berlin", "", "twin");
	put_site("oslo", "", "twin");
	put_setting(FLEET_OBJECTS, "a", "1");
	put_setting(FLEET_OBJECTS, "b", "1");
	put_setting(FLEET_OBJECTS, "c", "1");
	put_placement("shop", "'siteSelector':{},'stages':[{'name':'all','maxFailed':1}]");
}

static inline void connect_berlin(bool is_connected)
{
	put_berlin(TEXT("'state':'%s'", card_states[is_connected ? CARD_IN_SYNC : CARD_AWAY]));
	hub.disconnected = is_connected ? NULL : BERLIN;
}

/* Gives berlin a window that begins in twelve hours. */
static inline void close_window(void)
{
	int hour = (int)((hub.now_ms / 3600000 + 12) % 24);

	put_site("berlin",
		 TEXT("'annotations':{'kedge.dev/window':'%02d:00-%02d:30 UTC'}", hour, hour),
		 "twin");
}

static inline const char *new_uid(void)
{
	static int count;

	return TEXT("%08d-0000-4000-8000-000000000000", ++count);
}

static inline int teardown(void **state)
{
	fleet_controller_free(hub.controller);
	return objects_teardown(state);
}

#endif
