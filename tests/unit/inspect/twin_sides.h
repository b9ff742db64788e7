/* SPDX-License-Identifier: Apache-2.0 */
/* twin_sides.h - turns the two servers of lifecycle_rig.h into a site and its twin. */
#ifndef TESTS_UNIT_INSPECT_TWIN_SIDES_H
#define TESTS_UNIT_INSPECT_TWIN_SIDES_H

#include "sync/core/rules/site_secrets.h"
#include "tests/unit/inspect/lifecycle_rig.h"

static inline void start_twin(const char *gates)
{
	begin();
	hub->config.hold_revisions = transfer == BY_WINDOW ? 0 : 1;
	hub->config.ledger.twin = site->config.ledger.twin = BYTES_LITERAL("berlin");
	rules_set_role(rig.rules, RULES_ROLE_EARLY_SITE);
	set_gates(HUB, "{}");
	set_gates(BERLIN, gates);
	put(SHOP, "");
	meet();
	part();
}

static inline void restart(size_t server)
{
	inspect_free(inspects[server]);
	rig_stop(&rig.sites[server]);
	rig_start(&rig.sites[server]);
	begin_inspect(server);
}

static inline bool shows(struct rig_site *server, const char *key, const char *text)
{
	const char *value = rig_get(server, key);

	return value && strstr(value, text);
}

static inline int64_t count_open(struct rig_site *server)
{
	struct conflict_counts counts;

	assert_int_equal(engine_conflicts(server->engine, &counts), ERR_OK);
	return counts.open;
}

#endif
