/* SPDX-License-Identifier: Apache-2.0 */
/* undelete_object.c - turns the last value of a deleted object into one that can live again.
 *
 * The object gets a new UID, because a running garbage collector remembers the old one as deleted,
 * and would delete each new dependent.  It loses the owners that are gone, for which the collector
 * would delete the object itself. */
#include "shim/base/plain.h"
#include "sync/core/codec/service.h"
#include "sync/core/engine/gate/survey.h"
#include "sync/core/engine/internal.h"
#include "sync/core/ledger/service_token.h"
#include "sync/core/rules/kind.h"
#include "sync/fleet/edit/stored_path.h"
#include "sync/undo/pod_claims.h"
#include "sync/undo/undelete_internal.h"

#include <inttypes.h>

enum { CLAIM_VOLUME_NAME = 3, NAMESPACE_FINALIZERS = 1, FIELD_SPEC = 2, POD_QOS_CLASS = 9 };

struct object_search {
	struct undeletion *run;
	const struct restoration *one;
	const struct object_reference *owner;
	struct bytes namespace;
	const char *found; /* in the workspace */
};

static const char *text_of(struct undeletion *run, struct bytes text)
{
	return (const char *)WORKSPACE_JOIN(&run->work, text).data;
}

static const char *key_text(struct undeletion *run, struct bytes key)
{
	return reply_word(run->reply, PLAIN_WORD, reply_key_text(run->reply, key));
}

static const char *search(struct object_search search, struct bytes prefix, bool with_values,
			  survey_visit_fn *fn)
{
	struct reply *reply = search.run->reply;

	reply_error(reply,
		    survey_scan(reply->inspect->config.engine, prefix, with_values, fn, &search));
	return search.found;
}

/* --- obstacles -------------------------------------------------------------------------------- */

static bool find_user(void *context, const struct keys_row *row)
{
	struct object_search *search = context;
	struct undeletion *run = search->run;
	json_t *pod = row->live ? stored_json(row->value) : NULL;
	const char *claim = text_of(run, undelete_parts(run, search->one->entry.key).name);
	const json_t *owner = json_array_get(object_json_at(pod, "metadata.ownerReferences"), 0);
	const char *kind = owner ? object_json_text(owner, "kind") : "Pod";
	const char *name =
		object_json_text(owner ? owner : object_json_at(pod, "metadata"), "name");
	const char *hash = strrchr(name, '-');
	bool is_deployment = hash && !strcmp(kind, "ReplicaSet") &&
			     object_json_is(pod, "metadata.labels.pod-template-hash", hash + 1);

	if (pod_uses_claim(pod, claim))
		search->found =
			(const char *)workspace_format(
				&run->work, "%s %.*s", is_deployment ? "Deployment" : kind,
				is_deployment ? (int)(hash - name) : (int)strlen(name), name)
				.data;
	json_decref(pod);
	return !search->found;
}

static void refuse_claim(struct undeletion *run, const struct restoration *one,
			 const struct lifecycle *claim, bool is_terminating)
{
	struct bytes pods = undelete_key(
		run, "pods", WORKSPACE_JOIN(&run->work, claim->namespace, BYTES_LITERAL("/")));
	const char *user = search((struct object_search){run, .one = one}, pods, true, find_user);
	const char *stop = user ? (const char *)workspace_format(
					  &run->work, "Stop the %s, which uses it. Then ",
					  reply_word(run->reply, PLAIN_TEXT, bytes_of_string(user)))
					   .data
				: "First ";

	reply_fail(run->reply,
		   (const char *)workspace_format(
			   &run->work, "%s%s, and repeat this command. Nothing was changed", stop,
			   is_terminating ? "wait until that claim is gone"
					  : "delete that claim with kubectl")
			   .data,
		   "another claim has taken the name %s", key_text(run, one->entry.key));
}

static void note_clash(void *context, const char *allocation)
{
	struct object_search *search = context;

	if (!search->found && service_has_allocation(search->one->entry.value, allocation))
		search->found =
			(const char *)workspace_format(&search->run->work,
						       "another Service now has its %s", allocation)
				.data;
}

static bool find_clash(void *context, const struct keys_row *row)
{
	struct object_search *search = context;

	if (row->live && !bytes_equal(row->key, search->one->entry.key))
		service_visit_allocations(row->value, note_clash, search);
	return !search->found;
}

static bool find_content(void *context, const struct keys_row *row)
{
	struct object_search *search = context;
	const struct rules_key key = undelete_parts(search->run, row->key);

	if (row->live && bytes_equal(key.namespace, search->namespace) &&
	    !slice_is(key.resource, "namespaces") && !slice_is(key.resource, "events"))
		search->found = key_text(search->run, row->key);
	return !search->found;
}

void undelete_refuse_terminating(struct undeletion *run, struct bytes key)
{
	const struct rules_key parts = undelete_parts(run, key);
	const char *left = NULL;

	if (slice_is(parts.resource, "namespaces"))
		left = search((struct object_search){run, .namespace = parts.name},
			      rules_registry(run->reply->scope->view.rules), false, find_content);
	reply_fail(
		run->reply,
		"Try again when it is gone, and remove any finalizer that blocks that. If `kedge "
		"pending list` shows the deletion, reject it instead",
		"%s is still being deleted%s%s", key_text(run, key),
		left ? ", and still contains " : "", left ? left : "");
}

static const char *require(struct undeletion *run, struct bytes key)
{
	struct key_report report;
	bool is_terminating = undelete_present(run, key, &report).is_terminating;
	const struct restoration *planned =
		report.live && !is_terminating ? NULL : undelete_planned(run, key);

	if (report.live ? !is_terminating || (planned && planned->is_unfinished) : planned != NULL)
		return NULL;
	if (report.live)
		undelete_refuse_terminating(run, key);
	return (const char *)workspace_format(&run->work, "%s must be restored first",
					      key_text(run, key))
		.data;
}

static const char *find_missing_container(struct undeletion *run, const struct rules_key *key)
{
	struct bytes plural = key->resource, group = slice_cut(&plural, '/');
	const char *missing = NULL;

	if (key->namespace.size && !slice_is(key->resource, "namespaces"))
		missing = require(run, undelete_key(run, "namespaces", key->namespace));
	if (missing || !plural.size || kind_find(key->resource))
		return missing;
	return require(run,
		       undelete_key(run, DEFINITIONS,
				    WORKSPACE_JOIN(&run->work, plural, BYTES_LITERAL("."), group)));
}

static const char *find_obstacle(struct undeletion *run, struct restoration *one,
				 const struct lifecycle *object, const json_t *json)
{
	const struct rules_key key = undelete_parts(run, one->entry.key);
	struct key_report report;
	const struct lifecycle present = undelete_present(run, one->entry.key, &report);
	const char *missing;

	one->seen = report.newest_revision;
	if (report.live && !one->is_unfinished) {
		if (object->volume.size && !bytes_equal(object->volume, present.volume) &&
		    undelete_has_volume(run, object))
			refuse_claim(run, one, object, present.is_terminating);
		return "an object with this name exists";
	}
	if (one->is_withdrawn)
		return find_missing_container(run, &key);
	if (object->is_released && !object->is_retained)
		return "Kubernetes has deleted its data";
	if (run->is_bulk && lifecycle_is_ephemeral(object))
		return "its Pod creates it again";
	if (run->is_bulk && slice_is(key.resource, "pods") &&
	    !object_json_is(json, "spec.restartPolicy", "Always"))
		return "it would run again; name it to restore it";
	missing = find_missing_container(run, &key);
	if (missing || !slice_is(key.resource, "services/specs"))
		return missing;
	return search((struct object_search){run, .one = one},
		      undelete_key(run, "services/specs", BYTES_LITERAL("")), true, find_clash);
}

/* --- the value -------------------------------------------------------------------------------- */

static bool find_owner(void *context, const struct keys_row *row)
{
	struct object_search *search = context;
	const struct rules_key key = undelete_parts(search->run, row->key);
	struct key_report report;
	struct lifecycle owner;

	if (!row->live || !bytes_equal(key.name, search->owner->name) ||
	    (key.namespace.size && !bytes_equal(key.namespace, search->owner->namespace) &&
	     !slice_is(key.resource, "namespaces")))
		return true;
	owner = undelete_present(search->run, WORKSPACE_JOIN(&search->run->work, row->key),
				 &report);
	if (bytes_equal(owner.uid, search->owner->uid) && !owner.is_terminating)
		search->found = "";
	return !search->found;
}

static bool returns_as_it_was(struct undeletion *run, const struct object_reference *owner)
{
	for (const struct restoration *one = run->plan; one < run->plan + run->count; one++)
		if (one->is_withdrawn &&
		    bytes_equal(undelete_parts(run, one->entry.key).name, owner->name) &&
		    bytes_equal(undelete_read(run, one->entry.value).uid, owner->uid))
			return true;
	return false;
}

static bool has_owner(struct undeletion *run, const struct lifecycle *object, struct bytes uid)
{
	for (size_t i = 0; i < object->owner_count; i++) {
		const struct object_reference *owner = &object->owners[i];
		struct bytes group = slice_until(owner->api_version, '/');
		const struct kind *kind = kind_find(owner->kind);

		if (kind && group.size < owner->api_version.size && !kind_has_group(kind, group))
			kind = NULL;
		if (bytes_equal(owner->uid, uid))
			return returns_as_it_was(run, owner) ||
			       search((struct object_search){run, .owner = owner},
				      undelete_key(run, kind ? kind->stored : text_of(run, group),
						   BYTES_LITERAL("")),
				      false, find_owner);
	}
	return false;
}

static bool is_core(const json_t *json, const char *kind)
{
	return object_json_is(json, "kind", kind) && object_json_is(json, "apiVersion", "v1");
}

/* The API server adds these finalizers when the deletion begins. */
static bool is_of_deletion(const struct column_id *id)
{
	return stored_column_in(id, "metadata", "deletionTimestamp") ||
	       stored_column_in(id, "metadata", "deletionGracePeriodSeconds") ||
	       (stored_column_in(id, "metadata", "finalizers") &&
		(slice_is(id->entry, "orphan") || slice_is(id->entry, "foregroundDeletion") ||
		 slice_is(id->entry, "customresourcecleanup.apiextensions.k8s.io")));
}

static bool is_finished_job(const json_t *json)
{
	return object_json_is(json, "kind", "Job") &&
	       (object_json_is(object_json_condition(json, "Complete"), "status", "True") ||
		object_json_is(object_json_condition(json, "Failed"), "status", "True"));
}

/* The object gets the status that the API server gives a new one, so that its controller starts
 * from the beginning.  A finished Job must not, and a volume's phase protects its data. */
static bool is_outdated_status(const struct column_id *id, const json_t *json, bool is_withdrawn)
{
	if (!stored_column_in(id, "status", NULL))
		return false;
	if (object_json_is(json, "kind", "CustomResourceDefinition"))
		return is_withdrawn ? slice_is(id->entry, "Terminating")
				    : !slice_is(id->sub, "storedVersions");
	return !is_withdrawn && !is_finished_job(json) && !is_core(json, "PersistentVolume") &&
	       !is_core(json, "Node");
}

static struct bytes without_the_past(struct undeletion *run, const struct restoration *one,
				     const struct stored_object *stored, const json_t *json)
{
	const struct engine *engine = run->reply->inspect->config.engine;
	const struct lifecycle object = undelete_read(run, stored->value);
	const struct column *token =
		one->is_withdrawn ? NULL : service_token_column(&stored->object);
	struct stored_edit edit = stored_edit_empty(&run->work, stored);
	int64_t wall_ms = ledger_wall_ms(&engine->config.ledger);

	for (size_t i = 0; i < stored->object.count; i++) {
		const struct column *column = &stored->object.columns[i];
		const struct column_id *id = &column->id;

		if (!is_of_deletion(id) && !is_outdated_status(id, json, one->is_withdrawn) &&
		    column != token &&
		    (one->is_withdrawn || !stored_column_in(id, "metadata", "finalizers")) &&
		    (!stored_column_in(id, "metadata", "ownerReferences") ||
		     has_owner(run, &object, id->entry)))
			stored_edit_add(&edit, column);
	}
	if (one->is_withdrawn)
		return stored_edit_finish(&edit);
	/* The token controller deletes a Secret that names the former UID of its account. */
	stored_edit_annotate(&edit, "kubernetes.io/service-account.uid", BYTES_LITERAL(""));
	if (wall_ms && !object.reclaim_policy.size) /* A volume's age is that of its data. */
		stored_edit_set_created(&edit, wall_ms);
	return stored_edit_finish(&edit);
}

static struct bytes as_active_namespace(struct workspace *work, struct bytes value,
					enum object_format format)
{
	struct bytes finalizers =
		workspace_field(work, NAMESPACE_FINALIZERS, BYTES_LITERAL("kubernetes"));

	return stored_path_set(
		work, object_edit_phase(work, value, "Active"), "spec",
		format == OBJECT_PROTO
			? workspace_field(work, FIELD_SPEC, finalizers)
			: BYTES_LITERAL("\"spec\":{\"finalizers\":[\"kubernetes\"]}"));
}

/* The site's keeper finds the claim, and gives its UID to the volume.  The volume itself is not
 * written here, because a twin's write of it would lose against any write of the site. */
static struct bytes as_unbound_claim(struct undeletion *run, struct restoration *one,
				     const struct lifecycle *claim)
{
	struct workspace *work = &run->work;
	struct bytes value = object_edit_phase(work, one->value, "Pending");

	value = object_edit_annotation(work, value, "pv.kubernetes.io/bind-completed", "");
	value = object_edit_annotation(work, value, "pv.kubernetes.io/bound-by-controller", "");
	if (claim->volume.size && undelete_has_volume(run, claim)) {
		one->note = (const char *)workspace_format(work, "gets the volume %.*s back",
							   BYTES_ARGS(claim->volume))
				    .data;
		return object_edit_annotation(work, value, UNDELETED_ANNOTATION, "true");
	}
	if (claim->volume.size)
		one->note = "its volume is gone, so it gets an empty one";
	value = object_edit_annotation(work, value, "volume.kubernetes.io/selected-node", "");
	return object_edit_text(work, value, "spec.volumeName", CLAIM_VOLUME_NAME, NULL);
}

static struct bytes new_uid(struct undeletion *run)
{
	const struct engine_host *host = &run->reply->inspect->config.engine->config.host;
	const uint64_t seed[] = {host->random(host->context), host->random(host->context)};

	return stored_new_uid(&run->work, bytes_of(seed, sizeof(seed)));
}

static struct bytes as_new(struct undeletion *run, struct restoration *one,
			   const struct lifecycle *object, const json_t *json)
{
	struct workspace *work = &run->work;
	struct bytes value = object->is_claim ? as_unbound_claim(run, one, object) : one->value;
	struct bytes uid = new_uid(run);
	const char *qos_class = object_json_text(json, "status.qosClass");

	if (is_core(json, "Pod")) /* No update may change its class. */
		value = object_edit_text(work, object_edit_phase(work, value, "Pending"),
					 "status.qosClass", POD_QOS_CLASS,
					 qos_class[0] ? qos_class : NULL);
	/* A Job selects its Pods by its UID.  Elsewhere, the UID may be a part of another object's
	 * name, as in the volume of a claim. */
	if (object_json_is(json, "kind", "Job"))
		value = stored_replace_uid(work, value, object->uid, uid);
	return object_edit_text(work, value, "metadata.uid", METADATA_UID, (const char *)uid.data);
}

void undelete_prepare(struct undeletion *run, struct restoration *one)
{
	const struct lifecycle object = undelete_read(run, one->entry.value);
	json_t *json = stored_json(one->entry.value);
	struct stored_object stored;

	one->obstacle = find_obstacle(run, one, &object, json);
	one->value = one->entry.value;
	if (!stored_open(&run->work, one->value, &stored)) {
		one->note = "it is encrypted, so it keeps its UID and its owners";
	} else if (!one->obstacle) {
		one->value = without_the_past(run, one, &stored, json);
		if (is_core(json, "Namespace"))
			one->value =
				as_active_namespace(&run->work, one->value, stored.type.format);
		if (one->is_withdrawn)
			one->note = "the site will not see the deletion";
		else
			one->value = as_new(run, one, &object, json);
	}
	json_decref(json);
}
