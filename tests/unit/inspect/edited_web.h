/* SPDX-License-Identifier: Apache-2.0 */
/* edited_web.h - a Deployment that a site and its twin edit concurrently. */
#ifndef TESTS_UNIT_INSPECT_EDITED_WEB_H
#define TESTS_UNIT_INSPECT_EDITED_WEB_H

#include "tests/unit/inspect/api_server.h"

#define PAUSED ",\"paused\":true"
#define MANAGER(name, operation, time, fields)                                                    \
	"{\"manager\":\"" name "\",\"operation\":\"" operation "\",\"apiVersion\":\"apps/v1\"," \
	"\"time\":\"2026-01-0" time "T00:00:00Z\",\"fieldsV1\":{" fields "}}"
#define MANAGERS(entries) ",\"managedFields\":[" entries "]"
#define HELM(time, fields) MANAGER("helm", "Apply", time, "\"f:spec\":{" fields "}")
#define OWNS(name) "\"f:" name "\":{}"
#define APPLIED(text) \
	",\"annotations\":{\"kubectl.kubernetes.io/last-applied-configuration\":\"" text "\"}"

static inline void put_web(struct rig_site *server, const char *metadata, const char *image,
			   const char *more)
{
	char text[2048];

	snprintf(text, sizeof(text),
		 "{\"kind\":\"Deployment\",\"apiVersion\":\"apps/v1\",\"metadata\":{\"name\":"
		 "\"web\",\"namespace\":\"shop\",\"uid\":\"w\",\"generation\":2%s},\"spec\":{"
		 "\"a\":{\"x\":1},\"b\":1,\"c\":1,"
		 "\"template\":{\"spec\":{\"containers\":[{\"name\":\"app\",\"image\":\"%s\"}]}}%s}"
		 "}",
		 metadata, image, more);
	rig_put(server, WEB, text);
}

static inline void create_web(const char *gates, struct rig_site *creator, const char *metadata)
{
	start_twin(gates);
	start_api(WEB);
	put_web(creator, metadata, "app:1", "");
	deliver();
	ask(BERLIN, "pending approve --all");
}

/* The twin's version would win if the hub is the creator. */
static inline void edit_apart(const char *gates, struct rig_site *creator)
{
	create_web(gates, creator, "");
	put_web(hub, "", "app:2", "");
	put_web(site, "", "app:1", PAUSED);
}

static inline size_t count_listed(size_t server)
{
	ask(server, "conflicts list --output json");
	return count_in("conflicts");
}

static inline void expect_no_lost_edit(void)
{
	for (size_t server = HUB; server <= BERLIN; server++) {
		ask(server, "conflicts acknowledge --all --dry-run --output json");
		says("\"keys\"");
		assert_int_equal(count_in("keys"), 0);
	}
}

static inline void expect_combined(void)
{
	serve_api();
	deliver();
	assert_true(shows(hub, WEB, "app:2") && shows(hub, WEB, "paused"));
	assert_false(shows(site, WEB, "kedge"));
	assert_int_equal(count_listed(HUB) + count_listed(BERLIN), 0);
	assert_int_equal(api.events, api.puts);
	expect_no_lost_edit();
	finish();
}

static inline void expect_conflict(const char *why)
{
	serve_api();
	deliver();
	assert_int_equal(api.puts, 0);
	assert_int_equal(count_open(site), 1);
	ask(BERLIN, "conflicts explain " WEB);
	says(why);
}

static inline void edit_managed(const char *site_managers)
{
	create_web("{}", hub, MANAGERS(HELM("1", OWNS("a") "," OWNS("b"))));
	put_web(hub, MANAGERS(HELM("2", OWNS("a") "," OWNS("b") "," OWNS("template"))), "app:2",
		"");
	put_web(site, site_managers, "app:1", PAUSED);
	deliver();
}

#endif
