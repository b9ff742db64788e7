/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/limit.h"

#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/rules/hub_limit.h"

static enum err check_label(const struct reading *reading, const struct rules_key *key,
			    struct arena *arena, struct bytes *ret_why)
{
	struct apply_row row;
	struct bytes parent;
	enum err e =
		gate_parent_key(reading->stamper->scope->view.rules, key, false, arena, &parent);

	if (!e)
		e = space_get(reading->apply, parent, &row);
	if (!e && !(row.live && hub_limit_is_enforced(row.kv.value)))
		*ret_why = BYTES_LITERAL(LIMIT_LABEL_MARK
					 "the workload is applied when its namespace at the site "
					 "has the label " POD_SECURITY_LABEL "=baseline");
	return e;
}

enum err limit_check(const struct reading *reading, const struct apply_row *row, bool is_recovering,
		     struct arena *arena, struct bytes *ret_why)
{
	const struct gates *gates = reading->stamper->config.gates;
	const char *cause = "the site does not let its hub change this object";
	const struct hub_limit_kind *kind;
	const struct bytes served = row->live ? row->kv.value : bytes_of(NULL, 0);
	struct rules_key key;

	if (!gates || !gates->hub_manages.size)
		return ERR_OK;
	key = scope_key(reading->stamper->scope, reading->key);
	kind = hub_limit_find(gates->hub_manages, &key);
	if (kind && !reading->visible->present)
		return ERR_OK;
	if (kind)
		cause = hub_limit_check_value(kind, &key, reading->visible->value,
					      is_recovering ? reading->visible->value : served);
	else if (reading->visible->present &&
		 hub_limit_keeps_rights(gates->hub_manages, &key, reading->visible->value, served))
		return ERR_OK;
	if (!cause)
		return kind->runs_pods ? check_label(reading, &key, arena, ret_why) : ERR_OK;
	if (reading->visible->present &&
	    !ignore_is_from_cloud(reading->stamper->scope, reading->state))
		cause = "the hub says that this site wrote the object, for example before a "
			"restore. "
			"Rejecting the change discards that version at the hub too";
	return slice_join(arena,
			  (struct bytes[]){BYTES_LITERAL(LIMIT_MARK), bytes_of_string(cause)}, 2,
			  ret_why)
		       ? ERR_OK
		       : fault(ERR_NOMEM, "a reason");
}
