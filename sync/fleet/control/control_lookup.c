/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_lookup.h"

#define LISTED_MAX 2000 /* classes, volumes or claims of one site that are read */

struct range_result lookup_read(struct site_lookup *lookup, struct bytes key)
{
	bool is_list = key.size && key.data[key.size - 1] == '/';
	struct lookup_read *last = is_list ? &lookup->list : &lookup->object;
	struct workspace *work = lookup->work;
	struct range_op range = {.key = site_twin_key(work, lookup->delivery->site, key)};
	const struct range_result *result;

	if (bytes_equal(last->key, key))
		return last->result;
	if (is_list)
		range = control_prefix(work, range.key);
	range.limit = LISTED_MAX;
	result = control_read(lookup->controller, work, &range, 1);
	*last = (struct lookup_read){key, result ? *result : (struct range_result){0}};
	return last->result;
}

struct bytes lookup_object(struct site_lookup *lookup, struct bytes key)
{
	const struct revision_object *delivered = revision_find(lookup->target, key);
	struct range_result found;

	if (delivered)
		return delivered->value;
	found = lookup_read(lookup, key);
	return found.kv_count ? found.kvs[0].value : BYTES_LITERAL("");
}

bool lookup_is_visible(const struct site_lookup *lookup, struct bytes key)
{
	const struct rules *rules = lookup->delivery->rules;
	enum rules_flow flow =
		rules_find(rules, WORKSPACE_JOIN(lookup->work, rules_registry(rules), key))->flow;

	return flow == FLOW_UP || flow == FLOW_BOTH;
}
