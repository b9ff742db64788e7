/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/ignore.h"

#include "sync/core/engine/apply/oversize.h"
#include "sync/core/ledger/mismatch_record.h"
#include "sync/core/ledger/twin_writes.h"
#include "sync/core/ledger/unsendable.h"
#include "sync/core/rules/site_secrets.h"

bool ignore_is_cloud(const struct scope *scope, const struct site *site)
{
	for (size_t i = 0; i < scope->site_count; i++)
		if (!memcmp(&scope->sites[i].site, site, sizeof(*site)))
			return true;
	return false;
}

static bool has_cloud_sibling(const struct scope *scope, const struct cell *cell)
{
	for (size_t i = 0; i < cell->count; i++)
		if (ignore_is_cloud(scope, &cell->siblings[i].dot.actor.site))
			return true;
	return false;
}

bool ignore_is_from_cloud(const struct scope *scope, const struct state *state)
{
	for (size_t i = 0; i < state->count; i++)
		for (size_t j = 0; j < state->births[i].count; j++)
			if (has_cloud_sibling(scope, &state->births[i].cells[j]))
				return true;
	return !state->count;
}

/* --- objects that an apiserver reconciles ----------------------------------------------------- */

/* The names in plugin/pkg/auth/authorizer/rbac/bootstrappolicy of Kubernetes. */
static bool has_default_rbac_name(const struct rules_key *key)
{
	struct bytes name = key->name;

	if (slice_is(key->resource, "clusterroles") ||
	    slice_is(key->resource, "clusterrolebindings"))
		return slice_skip(&name, "system:") || slice_is(name, "cluster-admin") ||
		       slice_is(name, "admin") || slice_is(name, "edit") || slice_is(name, "view");
	if (!slice_is(key->resource, "roles") && !slice_is(key->resource, "rolebindings"))
		return false;
	return (slice_is(key->namespace, "kube-system") ||
		slice_is(key->namespace, "kube-public")) &&
	       (slice_skip(&name, "system:") ||
		slice_is(name, "extension-apiserver-authentication-reader"));
}

/* Add-ons also use the prefix "system:", but only the defaults have the label.  Every encoding
 * stores its name as text.  An encrypted value may have the label. */
static bool may_have_label(struct bytes value)
{
	return slice_skip(&value, "k8s:enc:") ||
	       (value.size && memmem(value.data, value.size, RBAC_DEFAULTS_LABEL,
				     sizeof(RBAC_DEFAULTS_LABEL) - 1));
}

static bool is_reconciled(const struct rules_key *key, const struct apply_row *row,
			  const struct visible *visible)
{
	struct bytes name = key->name;

	/* Kubernetes reserves this prefix for its own PriorityClasses. */
	if (slice_is(key->resource, "priorityclasses"))
		return slice_skip(&name, "system-");
	return has_default_rbac_name(key) && ((row->live && may_have_label(row->kv.value)) ||
					      (visible->present && may_have_label(visible->value)));
}

bool ignore_is_reconciled(const struct scope *scope, struct bytes key, const struct apply_row *row,
			  const struct visible *visible)
{
	struct rules_subject subject;

	rules_subject_of(&scope->view, key, &subject);
	/* A rule of the file that names the object lets the cloud manage it. */
	return is_reconciled(&subject.key, row, visible) &&
	       subject.rule->component_count != (subject.key.namespace.size ? 3U : 2U);
}

struct bytes ignore_reconciled(const struct stamper *stamper, struct bytes key,
			       const struct apply_row *row, const struct state *state,
			       const struct visible *visible)
{
	const struct scope *scope = stamper->scope;

	if (stamper->config.is_hub || !ignore_is_reconciled(scope, key, row, visible) ||
	    !ignore_is_from_cloud(scope, state))
		return bytes_of(NULL, 0);
	return BYTES_LITERAL(IGNORE_MARK "the site's apiserver maintains this object. To manage it "
					 "in the cloud, add a rule with its name");
}

/* --- unfit keys ------------------------------------------------------------------------------- */

void ignore_unfit(const struct scope *scope, struct bytes key, const struct state *state,
		  bool is_applied, struct held_record *held)
{
	const struct rule *rule = rules_find(scope->view.rules, key);

	if (!held->why.size || oversize_is_held(held) || unsendable_is_held(held))
		return;
	if (ignore_is_transient(rule))
		held->why = BYTES_LITERAL(IGNORE_MARK "Events and heartbeats are never pending");
	else if (rule_is_credential(rule) &&
		 (is_applied || !state->count || !ignore_is_from_cloud(scope, state)))
		held->why = BYTES_LITERAL(IGNORE_MARK "this site keeps its own credentials");
	if (is_applied && (ignore_is_reason(held->why) || rule_is_bootstrap(rule)))
		held->why = bytes_of(NULL, 0);
}

enum err ignore_held(struct open_key *open, const struct visible *visible)
{
	struct stamper *stamper = open->stamper;
	struct held_record held;
	enum err e = held_record_get(stamper, open->apply, open->key, &held);

	if (e || held.cause != HELD_UNFIT || ignore_is_reason(held.why) || mismatch_of(&held))
		return e;
	ignore_unfit(stamper->scope, open->key, &open->state,
		     shown_equal(visible_shown(visible), key_shown(&open->row)), &held);
	if (!held.why.size)
		return held_record_drop(stamper, open->apply, open->key);
	if (!ignore_is_reason(held.why))
		return ERR_OK;
	return held_record_put(stamper, open->apply, open->key,
			       &(struct held_record){.why = held.why});
}
