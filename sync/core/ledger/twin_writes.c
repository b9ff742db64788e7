/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/twin_writes.h"

#include "shim/base/slice.h"
#include "sync/core/ledger/records.h"
#include "sync/core/rules/api_carrier.h"

/* --- who wrote -------------------------------------------------------------------------------- */

/* The keys that an apiserver or the hub keeps for itself.  "*" matches any ending. */
static const char *const housekeeping[] = {
	"events/*",
	"masterleases/*",
	"peerserverleases/*",
	"leases/kube-system/apiserver-*",
	"ranges/*",
	"ipaddresses/*",
	"servicecidrs/kubernetes",
	"storageversions/*",
	"services/specs/default/kubernetes",
	"services/endpoints/default/kubernetes",
	"endpointslices/default/kubernetes",
	"configmaps/kube-system/extension-apiserver-authentication",
	"configmaps/kube-system/kube-apiserver-legacy-service-account-token-tracking",
	"kedge.dev/sites/*",
	"apiextensions.k8s.io/customresourcedefinitions/sites.kedge.dev",
	NULL,
};

/* An apiserver creates default objects among these.  An encrypted value could be one of them. */
static const char *const defaults[] = {
	"flowschemas/*",
	"prioritylevelconfigurations/*",
	"priorityclasses/system-*",
	"namespaces/default",
	"namespaces/kube-*",
	"clusterrole*",
	"roles/kube-*",
	"rolebindings/kube-*",
	NULL,
};

static bool is_listed(const struct stamper *stamper, struct bytes key, const char *const *patterns)
{
	size_t registry = rules_registry(stamper->scope->view.rules).size;

	for (; *patterns; patterns++) {
		size_t size = strcspn(*patterns, "*");
		bool fits = (*patterns)[size] ? key.size >= registry + size
					      : key.size == registry + size;

		if (fits && !memcmp(key.data + registry, *patterns, size))
			return true;
	}
	return false;
}

static bool contains(struct bytes text, const char *part)
{
	return text.size && memmem(text.data, text.size, part, strlen(part));
}

/* The writer is the field manager whose entry is new, or else changed, or else present.  Among
 * equals it is the apiserver. */
static bool has_user_manager(const struct object *old, const struct object *object)
{
	int user = 0, apiserver = -1;

	for (size_t i = 0; i < object->count; i++) {
		const struct column *column = &object->columns[i];
		const struct column_id *id = &column->id;
		int evidence, *best = &user;

		if (id->part != PART_ENTRY || !slice_is(id->sub, "managedFields"))
			continue;
		evidence = !column_id_find(old->columns, old->count, sizeof(*column), id) +
			   !object_has(old, id, column->bytes);
		if (contains(id->entry, "kube-apiserver") ||
		    contains(id->entry, "api-priority-and-fairness"))
			best = &apiserver;
		if (evidence > *best)
			*best = evidence;
	}
	return user > apiserver;
}

static enum err is_by_user(struct stamper *stamper, const struct stamp_row *row, bool *ret_is)
{
	struct object old, object;
	enum err e = object_split(row->old_present ? row->old_value : BYTES_LITERAL(""),
				  &stamper->arena, &old);

	if (!e)
		e = object_split(row->value, &stamper->arena, &object);
	if (!e)
		*ret_is = object.format == OBJECT_OPAQUE ? !is_listed(stamper, row->key, defaults)
							 : has_user_manager(&old, &object);
	return e;
}

/* --- records ---------------------------------------------------------------------------------- */

static enum err note_object(struct stamper *stamper, struct space_apply *apply,
			    const struct stamp_row *row)
{
	struct record_name name = record_of_key(RECORD_LOCAL, row->key);
	bool found, is_user = false;
	struct bytes value;
	enum err e = space_get_state(apply, name, &found, &value);

	if (!e && !found && !row->tombstone)
		e = is_by_user(stamper, row, &is_user);
	if (e || !(is_user || (found && row->tombstone)))
		return e;
	atomic_store(&stamper->twin_written, row->revision);
	return is_user ? space_set_state(apply, name, BYTES_LITERAL("1"))
		       : space_delete_state(apply, name);
}

static enum err note_api_service(struct stamper *stamper, struct space_apply *apply,
				 const struct stamp_row *row)
{
	struct record_name name = record_of_key(RECORD_DELIVER, row->key);
	json_t *old = row->old_present ? api_carrier_content(row->old_value) : NULL;
	json_t *new = row->tombstone ? NULL : api_carrier_content(row->value);
	uint8_t write = !new ? TWIN_DELETED : row->old_present ? TWIN_UPDATED : TWIN_CREATED;
	bool is_same = old == new || json_equal(old, new);
	struct apply_row carrier;
	struct bytes key;
	enum err e;

	json_decref(old);
	json_decref(new);
	if (is_same)
		return ERR_OK;
	atomic_store(&stamper->twin_written, row->revision);
	e = api_carrier_other_key(stamper->scope->view.rules, row->key, &stamper->arena, &key);
	if (!e)
		e = space_get(apply, key, &carrier);
	if (e)
		return e;
	return write == TWIN_DELETED && !carrier.live
		       ? space_delete_state(apply, name)
		       : space_set_state(apply, name, bytes_of(&write, 1));
}

/* An operator who deletes a removed site's twin deletes both keys.  No deletion may stay due, or it
 * would reach the site when that joins again. */
static enum err note_deleted_carrier(struct stamper *stamper, struct space_apply *apply,
				     struct bytes carrier)
{
	struct bytes key, write;
	bool found = false;
	enum err e =
		api_carrier_other_key(stamper->scope->view.rules, carrier, &stamper->arena, &key);

	if (!e)
		e = space_get_state(apply, record_of_key(RECORD_DELIVER, key), &found, &write);
	if (e || !found || !write.size || write.data[0] != TWIN_DELETED)
		return e;
	return space_delete_state(apply, record_of_key(RECORD_DELIVER, key));
}

/* --- the hook --------------------------------------------------------------------------------- */

const struct rule *twin_writes_rule(const struct stamper *stamper, struct bytes key)
{
	static const struct rule observed = {.flow = FLOW_NEVER};

	if (!stamper->config.is_hub || key.size > SPACE_NAME_BYTES ||
	    !scope_key(stamper->scope, key).name.size || is_listed(stamper, key, housekeeping))
		return NULL;
	return &observed;
}

/* This test is quick and errs towards true.  The review decides exactly. */
static bool may_stay(const struct rules_subject *subject, struct bytes value)
{
	const struct rule *rule = subject->rule;
	enum rules_flow flow = rules_flow(subject, NULL);
	struct bytes name = subject->key.name;

	return flow == FLOW_NEVER || flow == FLOW_UP || rule->except_type_count ||
	       (slice_is(subject->key.resource, "priorityclasses") &&
		slice_skip(&name, "system-")) ||
	       (contains(subject->key.resource, "role") && contains(value, RBAC_DEFAULTS_LABEL));
}

enum err twin_writes_note(struct stamper *stamper, struct space_apply *apply,
			  const struct stamp_row *row)
{
	struct rules_subject subject;

	if (!stamper->config.is_hub)
		return ERR_OK;
	arena_reset(&stamper->arena);
	rules_subject_by(&stamper->scope->view, row->key, row->rule, &subject);
	if (subject.rule->flow == FLOW_NEVER &&
	    slice_is(subject.key.resource, API_SERVICE_RESOURCE))
		return note_api_service(stamper, apply, row);
	if (row->tombstone && slice_is(subject.key.resource, API_CARRIER_RESOURCE))
		return note_deleted_carrier(stamper, apply, row->key);
	if (!may_stay(&subject, row->tombstone ? row->old_value : row->value) ||
	    !twin_writes_rule(stamper, row->key))
		return ERR_OK;
	return note_object(stamper, apply, row);
}
