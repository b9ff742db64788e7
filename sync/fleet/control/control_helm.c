/* SPDX-License-Identifier: Apache-2.0 */
/* control_helm.c - finds the Helm release and the operation that created an object.
 *
 * An install writes crds/, the Namespace, its record, and then its hooks and resources.  An upgrade
 * or a rollback begins with a new record, and an uninstall updates the newest one before a hook. */
#include "sync/fleet/control/control_adoption.h"

#include "shim/base/log.h"
#include "sync/fleet/helm/helm_release.h"
#include "sync/fleet/objects/object_kind.h"

#include <stdlib.h>

#define INSTALL_DELAY_S_MAX 120 /* from crds/ to the record; Helm waits up to 60 s between them */

static int newest_first(const void *left, const void *right)
{
	const struct live_object *a = *(const struct live_object *const *)left;
	const struct live_object *b = *(const struct live_object *const *)right;

	if (a->member.helm.created_s != b->member.helm.created_s)
		return a->member.helm.created_s > b->member.helm.created_s ? -1 : 1;
	if (a->member.helm.version != b->member.helm.version)
		return a->member.helm.version > b->member.helm.version ? -1 : 1;
	return bytes_compare(a->key, b->key);
}

struct helm_records control_helm_records(struct fleet_controller *controller,
					 struct workspace *work)
{
	struct helm_records records = {.controller = controller, .work = work};
	size_t capacity = 0;

	CONTROL_EACH(&controller->objects, struct live_object, object)
	if (object->member.helm.role == HELM_RECORD &&
	    workspace_grow(work, (void *)&records.list, records.count, &capacity, sizeof(void *)))
		records.list[records.count++] = object;
	if (records.count)
		qsort((void *)records.list, records.count, sizeof(void *), newest_first);
	return records;
}

static json_t *read_summary(struct fleet_controller *controller, const struct live_object *record)
{
	json_t *summary = NULL;
	struct workspace work;
	const struct kv *kv;
	struct bytes key;

	workspace_init(&work);
	key = control_object_key(&work, record->key);
	kv = control_get(controller, &work, &key, 1, 0);
	if (kv && kv->mod_revision && !(summary = helm_release_summarize(kv->value)))
		log_warn("fleet: cannot read the record of a Helm release: it is malformed or too "
			 "large",
			 LOG_BYTES("key", record->key));
	workspace_fini(&work);
	return summary ? summary : json_null();
}

/* NULL: the record is unreadable, or the read failed. */
static const json_t *summary_of(const struct helm_records *records,
				const struct live_object *record)
{
	struct fleet_controller *controller = records->controller;
	json_t *cache = controller->adoption->summaries;
	const char *key = (const char *)record->key.data;
	json_t *summary = json_object_getn(cache, key, record->key.size);

	if (!summary) {
		summary = read_summary(controller, record);
		if (controller->has_failed ||
		    json_object_setn_new_nocheck(cache, key, record->key.size, summary)) {
			controller->has_failed = true;
			return NULL;
		}
	}
	return json_is_null(summary) ? NULL : summary;
}

static bool share_namespace(const struct live_object *a, const struct live_object *b)
{
	return bytes_equal(object_key_namespace(a->key), object_key_namespace(b->key));
}

/* --- hooks ------------------------------------------------------------------------------------ */

/* The output of `helm template` has no record, so that of another team must not take its place. */
static bool may_claim(const struct helm_records *records, const struct live_object *record,
		      const struct live_object *hook)
{
	const struct fleet_member *member = &hook->member;

	return member->helm.is_written_by_helm || member->helm.operation ||
	       share_namespace(record, hook) ||
	       !control_find_placement(records->controller, bytes_of_string(member->placement));
}

/* The newest record that has the hook and is not newer than it.  If that may be an unreadable one,
 * the hook's key serves as its ID, so that a delete hook is still recognized.  A record of the
 * hook's own Placement comes first, because any team can write a record that names the hook. */
static const struct live_object *find_creator(const struct helm_records *records,
					      const struct live_object *hook, const char **ret_id)
{
	const struct live_object *unreadable = NULL, *creator = NULL;

	for (size_t i = 0; i < records->count; i++) {
		const struct live_object *record = records->list[i];
		const json_t *summary;
		const char *id;
		bool is_own = slice_is(object_key_namespace(record->key), hook->member.placement);

		if (!is_own && (creator || !may_claim(records, record, hook)))
			continue;
		/* The date may have been set back, and an import assigns new revisions. */
		if (record->member.helm.created_s > hook->member.helm.created_s &&
		    record->member.create_revision >= hook->member.create_revision)
			continue;
		summary = summary_of(records, record);
		if (!summary && !unreadable && share_namespace(record, hook))
			unreadable = record;
		id = helm_release_hook_id(summary, hook->key, hook->member.helm.kind);
		if (!id)
			continue;
		*ret_id = id;
		creator = unreadable && !strcmp(unreadable->member.helm.release,
						record->member.helm.release)
				  ? unreadable
				  : record;
		if (is_own)
			break;
	}
	if (creator)
		return creator;
	if (unreadable)
		*ret_id = (const char *)WORKSPACE_JOIN(records->work, hook->key).data;
	return unreadable;
}

static const struct helm_object *latest_of(const struct helm_records *records,
					   const struct live_object *record)
{
	const struct helm_object *latest = &record->member.helm;

	for (size_t i = 0; i < records->count; i++) {
		const struct helm_object *other = &records->list[i]->member.helm;

		if (other->version > latest->version && !strcmp(other->release, latest->release) &&
		    share_namespace(records->list[i], record))
			latest = other;
	}
	return latest;
}

/* An operation whose hooks need no waiting can end before the controller sees it. */
static enum helm_operation operation_of(const struct helm_records *records,
					const struct live_object *record,
					const struct helm_object *hook)
{
	const enum helm_operation candidates[] = {
		record->member.helm.is_uninstalled ? HELM_DELETE : record->member.helm.operation,
		helm_release_origin(summary_of(records, record)),
		HELM_DELETE,
		HELM_ROLLBACK,
		HELM_UPGRADE,
		HELM_INSTALL,
	};

	for (size_t i = 0; !hook->operation && i < sizeof(candidates) / sizeof(*candidates); i++)
		if (hook->events & 1U << candidates[i])
			return candidates[i];
	return hook->operation;
}

/* For a hook without a record.  The output of `helm template` never had one, and neither have the
 * hooks of other storage drivers.  Of those, delete hooks and tests are safer not delivered. */
static bool has_lost_release(const struct helm_object *hook)
{
	return hook->operation ||
	       (hook->is_written_by_helm && (!hook->events || hook->events & 1U << HELM_DELETE));
}

static struct helm_finding find_hook(const struct helm_records *records,
				     const struct live_object *object)
{
	const struct helm_object *hook = &object->member.helm, *latest;
	struct helm_finding finding = {0};
	const struct live_object *record;
	enum helm_operation operation;
	const char *id = "";
	bool is_over;

	record = find_creator(records, object, &id);
	if (!record)
		return (struct helm_finding){.is_abandoned =
						     hook->is_unfinished && has_lost_release(hook)};
	latest = latest_of(records, record);
	operation = operation_of(records, record, hook);
	is_over = latest != &record->member.helm || latest->is_uninstalled ||
		  (latest->operation == HELM_DELETE && operation != HELM_DELETE);
	finding.namespace = object_key_namespace(record->key);
	finding.is_abandoned = hook->is_unfinished && is_over;
	finding.is_given_up = hook->is_unfinished && !is_over && latest->has_failed;
	finding.is_running = latest->operation && (!is_over || finding.is_abandoned);
	if (operation && !hook->operation)
		finding.annotation =
			helm_hook_annotation(records->work, operation, latest->release, id);
	return finding;
}

/* --- definitions ------------------------------------------------------------------------------ */

/* How strongly the record suggests that a subchart of its install has created the definition. */
static int rank_as_installer(const struct helm_records *records, const struct live_object *record,
			     const struct live_object *definition)
{
	int64_t delay_s = record->member.helm.created_s - definition->member.helm.created_s;
	struct bytes group = helm_object_name(definition->key);
	const json_t *summary = summary_of(records, record);

	if (delay_s < 0 || helm_release_origin(summary) != HELM_INSTALL)
		return 0;
	while (group.size && !slice_skip(&group, "."))
		group = bytes_of(group.data + 1, group.size - 1);
	/* An install that fails before its record leaves the definitions to a later attempt. */
	if (delay_s > INSTALL_DELAY_S_MAX)
		return helm_release_names_group(summary, group) &&
		       helm_release_has_subcharts(summary);
	return 3 * helm_release_names_group(summary, group) +
	       2 * helm_release_has_subcharts(summary);
}

static struct bytes find_installer(const struct helm_records *records,
				   const struct live_object *definition)
{
	struct bytes best = {0};
	int best_rank = 0;

	for (size_t i = 0; i < records->count; i++) {
		struct bytes namespace = object_key_namespace(records->list[i]->key);
		int rank = rank_as_installer(records, records->list[i], definition);

		if (rank > best_rank) {
			best = namespace;
			best_rank = rank;
		} else if (rank == best_rank && !bytes_equal(namespace, best)) {
			best = BYTES_LITERAL("");
		}
	}
	return best;
}

/* Of several charts that have the definition, the first one with a Placement gets it. */
static struct bytes find_definition(const struct helm_records *records,
				    const struct live_object *definition)
{
	struct bytes namespace = {0};

	for (size_t i = records->count; i--;) {
		if (!helm_release_has_definition(summary_of(records, records->list[i]),
						 helm_object_name(definition->key)))
			continue;
		namespace = object_key_namespace(records->list[i]->key);
		if (control_find_placement(records->controller, namespace))
			break;
	}
	if (namespace.size || !definition->member.helm.is_written_by_helm)
		return namespace;
	return find_installer(records, definition);
}

struct helm_finding control_helm_find(const struct helm_records *records,
				      const struct live_object *object)
{
	const struct fleet_member *member = &object->member;
	struct helm_finding finding = {0};

	if (member->helm.role == HELM_HOOK)
		return find_hook(records, object);
	if (member->helm.role == HELM_RESOURCE)
		finding.namespace = bytes_of_string(member->helm.release_namespace);
	if (member->helm.role == HELM_DEFINITION && !member->has_label)
		finding.namespace = find_definition(records, object);
	return finding;
}
