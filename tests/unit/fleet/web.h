/* SPDX-License-Identifier: Apache-2.0 */
/* web.h - a Deployment at the canary berlin and at oslo.  The image "bad" never becomes ready. */
#ifndef TESTS_UNIT_FLEET_WEB_H
#define TESTS_UNIT_FLEET_WEB_H

#include "tests/unit/fleet/shop.h"

#define WEB "deployments/shop/web"
#define EXTRA "deployments/shop/extra"
#define ROLL_BACK ",'onFailure':'RollBack'"
#define DEADLINE_S 40
#define UNDONE_S (DEADLINE_S + SETTLE_S)

#define assert_berlin(text) assert_contains(site_summary("berlin"), text)
#define assert_status(text) assert_contains((const char *)hub_get(SHOP).data, text)

static bool is_berlin_down; /* Its Pods are not available, whatever their image. */
static const char *berlin_window;

static inline bool has_image(const char *key, const char *image)
{
	return strstr((const char *)hub_get(key).data,
		      (const char *)JSON("'image':'%s'", image).data);
}

static inline void run_deployment(const char *key, bool is_down)
{
	json_t *object = stored_json_parse(hub_get(key));
	json_t *status = json_pack("{sI si si}", "observedGeneration",
				   (json_int_t)object_json_integer(object, "metadata.generation"),
				   "updatedReplicas", 1, "availableReplicas",
				   !is_down && !has_image(key, "bad"));

	if (object && !json_equal(status, json_object_get(object, "status"))) {
		json_object_set(object, "status", status);
		hub_put(key, stored_json_print(&work, object));
	}
	json_decref(status);
	json_decref(object);
}

static inline void pass(int seconds)
{
	for (; seconds; seconds--) {
		hub_run(1);
		run_deployment(OSLO WEB, false);
		run_deployment(OSLO EXTRA, false);
		if (hub.disconnected)
			continue;
		run_deployment(BERLIN WEB, is_berlin_down);
		run_deployment(BERLIN EXTRA, is_berlin_down);
	}
}

/* Moves the clock forward without the steps in between. */
static inline void leap(int64_t seconds)
{
	hub.now_ms += seconds * 1000;
	pass(SETTLE_S);
}

static inline void put_canary(bool is_connected)
{
	hub_put(FLEET_OBJECTS "kedge.dev/sites/berlin",
		JSON("{'metadata':{'labels':{'canary':'yes'},'annotations':{%s}},'spec':{'profile':"
		     "'twin'},'status':{'state':'%s'}}",
		     berlin_window ? TEXT("'kedge.dev/window':'%s'", berlin_window) : "",
		     card_states[is_connected ? CARD_IN_SYNC : CARD_AWAY]));
	hub.disconnected = is_connected ? NULL : BERLIN;
}

/* Both arguments are empty, or begin with a comma. */
static inline void put_stages(const char *canary, const char *spec)
{
	put_placement("shop", TEXT("'siteSelector':{},'progressDeadline':'%ds','stages':[{'name':'"
				   "canary','siteSelector':{'matchLabels':{'canary':'yes'}}%s}]%s",
				   DEADLINE_S, canary, spec));
}

static inline void put_workload(const char *key, const char *image, const char *pod)
{
	hub_put(TEXT(FLEET_OBJECTS "%s", key),
		object_of("Deployment", FLEET_UID, "'generation':1,",
			  TEXT("'spec':{'template':{'spec':{'containers':[{'image':'%s','"
			       "volumeMounts':[{'name':'data'}]}]%s}}}",
			       image, pod)));
}

static inline void release(const char *image)
{
	put_workload(WEB, image, "");
	pass(SETTLE_S);
}

/* Returns when the twin has the image, which the site has not confirmed yet. */
static inline void release_into_twin(const char *image)
{
	put_workload(WEB, image, "");
	for (int i = 0; !has_image(BERLIN WEB, image); i++) {
		assert_true(i < SETTLE_S);
		hub_run(1);
	}
}

/* Both sites run the image "1" at noon UTC. */
static inline int begin_web(void **state)
{
	(void)state;
	workspace_fini(&work);
	workspace_init(&work);
	begin();
	hub.now_ms = (20000LL * 24 + 12) * 3600000;
	is_berlin_down = false;
	berlin_window = NULL;
	put_canary(true);
	put_stages("", "");
	release("1");
	pass(SETTLE_S);
	return strcmp(status("phase"), "Complete") != 0;
}

#endif
