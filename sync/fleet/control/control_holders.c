/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_holders.h"

#include "sync/fleet/control/control_fields.h"
#include "sync/fleet/images/image_groups.h"
#include "sync/fleet/images/image_holder.h"
#include "sync/fleet/objects/object_kind.h"

/* --- reading the twin ------------------------------------------------------------------------- */

static struct kv read_one(const struct holder_survey *survey, struct bytes key)
{
	struct bytes twin_key = site_twin_key(survey->work, survey->delivery->site, key);
	const struct kv *kv = control_get(survey->controller, survey->work, &twin_key, 1, 0);

	return kv ? *kv : (struct kv){.key = twin_key};
}

/* The result has object keys, and is empty if the read fails. */
static struct range_result read_all(const struct holder_survey *survey, struct bytes prefix,
				    bool keys_only)
{
	const struct range_result *result =
		control_read_twin(survey->controller, survey->work, survey->delivery->site,
				  (struct range_op){.key = prefix, .keys_only = keys_only});

	return result ? *result : (struct range_result){0};
}

/* An array of the objects that can be decoded. */
static json_t *read_objects(const struct holder_survey *survey, struct bytes prefix)
{
	struct range_result found = read_all(survey, prefix, false);
	json_t *list = json_array();

	for (size_t i = 0; i < found.kv_count; i++) {
		json_t *object = stored_json(found.kvs[i].value);

		survey->work->failed |= object && json_array_append_new(list, object);
	}
	return list;
}

/* --- the holders that the site needs ---------------------------------------------------------- */

static json_t *render(const struct holder_survey *survey, const struct revision_object *object)
{
	return stored_json(control_render_object(survey->work, object, &survey->delivery->values));
}

/* As in Kubernetes, the pull secrets of the ServiceAccount apply only if the Pod names none. */
static void add_pod(const struct holder_survey *survey, const struct fleet_revision *revision,
		    json_t *groups, struct bytes namespace, const json_t *pod)
{
	const char *name = object_json_text(pod, "serviceAccountName");
	struct bytes key = workspace_format(survey->work, "serviceaccounts/%.*s/%s",
					    BYTES_ARGS(namespace), name[0] ? name : "default");
	const struct revision_object *delivered = revision_find(revision, key);
	json_t *secrets = json_object_get(pod, "imagePullSecrets"), *account = NULL;

	if (!json_array_size(secrets)) {
		account = delivered ? render(survey, delivered)
				    : stored_json(read_one(survey, key).value);
		secrets = json_object_get(account, "imagePullSecrets");
	}
	image_groups_add(survey->work, groups, namespace, pod, secrets);
	json_decref(account);
}

static void add_workload(struct holder_survey *survey, const struct fleet_revision *revision,
			 json_t *groups, const struct revision_object *object)
{
	const char *path = image_pod_path(object->key);
	json_t *json = path ? render(survey, object) : NULL;

	if (json)
		add_pod(survey, revision, groups, object_key_namespace(object->key),
			object_json_at(json, path));
	if (path && !json) {
		survey->is_refused = true;
		message_set(survey->verdict.message,
			    "The images of %.*s are unknown. Check the site's values",
			    BYTES_ARGS(object->key));
	}
	json_decref(json);
}

/* The Placement's own namespace if the goal uses it, and otherwise the first that it uses. */
static struct bytes main_namespace(const struct holder_survey *survey)
{
	struct bytes first = {0};

	for (size_t i = 0; i < survey->goal->count; i++) {
		struct bytes namespace = object_key_namespace(survey->goal->objects[i].key);

		if (slice_is(namespace, survey->delivery->placement))
			return namespace;
		first = first.size ? first : namespace;
	}
	return first.size ? first : BYTES_LITERAL(RECEIPT_NAMESPACE);
}

/* Hooks are left out, because each is a revision that would displace the previous set. */
static json_t *groups_of_goal(struct holder_survey *survey)
{
	const json_t *also = survey->slot->placement->spec.images.also;
	const struct fleet_revision *goal = survey->goal;
	json_t *groups = json_object(), *pod;

	for (size_t i = 0; i < goal->count; i++)
		if (!goal->objects[i].facts.is_hook_run)
			add_workload(survey, goal, groups, &goal->objects[i]);
	if (json_array_size(also)) {
		pod = image_groups_pod_for(survey->work, groups, main_namespace(survey), also);
		add_pod(survey, goal, groups, main_namespace(survey), pod);
		json_decref(pod);
	}
	return groups;
}

static bool has_version(const struct fleet_revision *revision, const struct revision_object *object)
{
	const struct revision_object *found = revision_find(revision, object->key);

	return found && found->hash == object->hash;
}

static json_t *groups_of_step(struct holder_survey *survey)
{
	const struct site_delivery *delivery = survey->delivery;
	json_t *groups = json_object();

	for (size_t i = 0; i < delivery->target->count; i++) {
		const struct revision_object *object = &delivery->target->objects[i];

		if (object->facts.is_hook_run
			    ? job_list_has(&delivery->receipt.awaited, object->facts.identity)
			    : !has_version(survey->goal, object))
			add_workload(survey, delivery->target, groups, object);
	}
	return groups;
}

/* Takes over the groups. */
static void build_holders(struct holder_survey *survey, json_t *groups, uint32_t set)
{
	struct workspace *work = survey->work;

	if (json_object_size(groups) > HOLDERS_MAX) {
		survey->is_refused = true;
		message_set(
			survey->verdict.message,
			"The workloads have more than %d combinations of namespace, pull secrets, "
			"node selection and tolerations. Split them among several Placements",
			HOLDERS_MAX);
	}
	for (void *at = json_object_iter(groups); at && !survey->is_refused;
	     at = json_object_iter_next(groups, at)) {
		const json_t *group = json_object_iter_value(at);
		json_t *limit_ranges = read_objects(
			survey, workspace_format(work, "limitranges/%s/",
						 object_json_text(group, "namespace")));
		const struct holder_request request = {
			.placement = survey->delivery->placement,
			.helper = survey->slot->placement->spec.images.helper,
			.set = set,
			.group = group,
			.limit_ranges = limit_ranges,
			.revisions = {survey->goal, set ? survey->goal : survey->delivery->target},
		};
		json_t *holder = image_holder_build(work, &request, survey->copies);
		struct bytes key = image_holder_key(work, "daemonsets", holder);

		if (json_object_set_new(survey->holders, (const char *)key.data, holder))
			work->failed = true;
		json_decref(limit_ranges);
	}
	json_decref(groups);
}

static void judge_holders(struct holder_survey *survey)
{
	json_t *nodes = read_objects(survey, BYTES_LITERAL("minions/")), *holders = survey->holders;
	const struct receipt_images *images = &survey->slot->receipt.images;
	bool is_rollback = survey->set == images->previous && survey->set != images->running;
	struct workspace *work = survey->work;

	for (void *at = json_object_iter(holders); at; at = json_object_iter_next(holders, at)) {
		const json_t *wanted = json_object_iter_value(at);
		struct kv kv = read_one(survey, bytes_of_string(json_object_iter_key(at)));
		json_t *stored = stored_json(kv.value);
		json_t *pods = read_objects(
			survey, WORKSPACE_JOIN(work, image_holder_key(work, "pods", wanted),
					       BYTES_LITERAL("-")));

		survey->lacks_holders |= !kv.mod_revision;
		image_nodes_judge(&(struct holder_facts){wanted, stored, pods, nodes, is_rollback},
				  &survey->verdict);
		json_decref(pods);
		json_decref(stored);
	}
	json_decref(nodes);
}

void holders_survey(struct holder_survey *survey)
{
	json_t *groups;

	if (!survey->goal)
		return;
	survey->holders = json_object();
	survey->copies = json_object();
	groups = groups_of_goal(survey);
	survey->set = image_groups_hash(survey->work, groups);
	build_holders(survey, groups, survey->set);
	groups = groups_of_step(survey);
	survey->has_step = json_object_size(groups) > 0;
	build_holders(survey, groups, 0);
	if (!survey->is_refused)
		judge_holders(survey);
	if (survey->lacks_holders && json_object_size(survey->copies) &&
	    !control_accepts_secrets(survey->controller, survey->work, survey->slot->site,
				     survey->verdict.message))
		survey->is_refused = true;
	if (survey->is_refused)
		survey->verdict.progress = IMAGES_FAILING;
}

void holders_fini(struct holder_survey *survey)
{
	json_decref(survey->holders);
	json_decref(survey->copies);
}

/* --- writing ---------------------------------------------------------------------------------- */

/* An empty value deletes the object. */
static void add_write(const struct holder_survey *survey, struct txn_draft *draft,
		      const struct kv *old, struct bytes value)
{
	const struct site_delivery *delivery = survey->delivery;

	for (size_t i = 0; i < draft->put_count; i++)
		if (bytes_equal(draft->puts[i].key, old->key))
			return;
	if (draft->put_count + draft->delete_count >= delivery->txn_objects_max ||
	    draft->bytes > FLEET_TXN_BYTES_MAX / 2)
		return;
	txn_draft_require(draft, old->key, old->mod_revision);
	if (value.size)
		txn_draft_put(draft, old->key, value);
	else
		txn_draft_delete(draft, old->key);
}

static struct bytes new_uid(const struct holder_survey *survey, struct bytes key)
{
	return stored_new_uid(
		survey->work,
		workspace_format(survey->work, "%.*s/%lld/%lld", BYTES_ARGS(key),
				 (long long)survey->delivery->stored_receipt.mod_revision,
				 (long long)survey->delivery->now_ms));
}

/* false: the namespace is being deleted. */
static bool ensure_namespace(const struct holder_survey *survey, struct txn_draft *draft,
			     struct bytes name)
{
	struct workspace *work = survey->work;
	struct kv kv = read_one(survey, WORKSPACE_JOIN(work, BYTES_LITERAL("namespaces/"), name));
	struct stored_object object;

	if (kv.mod_revision)
		return !stored_open(work, kv.value, &object) || !stored_is_terminating(&object);
	add_write(survey, draft, &kv,
		  stored_build_namespace(work, name, new_uid(survey, kv.key),
					 survey->delivery->now_ms));
	return true;
}

/* A holder never changes, and only the data of a copy does. */
static bool is_current(const struct kv *kv, const json_t *object)
{
	const json_t *data = json_object_get(object, "data");
	json_t *stored = data ? stored_json(kv->value) : NULL;
	bool is = kv->mod_revision && (!data || json_equal(data, json_object_get(stored, "data")));

	json_decref(stored);
	return is;
}

/* An API server reads JSON for every resource, and stores its own encoding at the next write. */
static void put_objects(const struct holder_survey *survey, struct txn_draft *draft,
			json_t *objects)
{
	char now[KUBE_TIME_BYTES];

	kube_time(survey->delivery->now_ms, now);
	for (void *at = json_object_iter(objects); at; at = json_object_iter_next(objects, at)) {
		struct bytes key = bytes_of_string(json_object_iter_key(at));
		json_t *object = json_object_iter_value(at);
		struct kv kv = read_one(survey, key);

		if (is_current(&kv, object) ||
		    !ensure_namespace(survey, draft, object_key_namespace(key)))
			continue;
		if (json_object_update_new(json_object_get(object, "metadata"),
					   json_pack("{ss ss}", "uid", new_uid(survey, kv.key).data,
						     "creationTimestamp", now)))
			survey->work->failed = true;
		add_write(survey, draft, &kv, stored_json_print(survey->work, object));
	}
}

void holders_create(const struct holder_survey *survey, struct txn_draft *draft)
{
	if (survey->is_refused || survey->verdict.progress == IMAGES_NO_SPACE)
		return;
	if (json_object_size(survey->copies) &&
	    control_accepts_secrets(survey->controller, survey->work, survey->slot->site,
				    (char[FLEET_MESSAGE_BYTES]){0}))
		put_objects(survey, draft, survey->copies);
	put_objects(survey, draft, survey->holders);
}

static bool has_key(const json_t *objects, struct bytes key)
{
	return json_object_getn(objects, (const char *)key.data, key.size);
}

/* A holder that runs stays until the one that replaces it in its set runs too. */
static bool is_kept(const struct holder_survey *survey, const struct receipt_images *kept,
		    struct bytes key, struct bytes value)
{
	const char *placement = survey->delivery->placement;
	json_t *holder;
	bool runs;

	if (!image_holder_is_in(placement, kept->running, key) &&
	    !image_holder_is_in(placement, kept->previous, key))
		return false;
	if (!image_holder_is_in(placement, survey->set, key))
		return true;
	holder = stored_json(value);
	runs = object_json_integer(holder, "status.numberReady") > 0;
	json_decref(holder);
	return runs && survey->verdict.progress >= IMAGES_AWAITED;
}

/* `users` has the stored values of the holders that are kept. */
static void prune_copies(const struct holder_survey *survey, struct bytes users,
			 struct txn_draft *draft)
{
	struct range_result found = read_all(survey, BYTES_LITERAL("secrets/"), true);

	for (size_t i = 0; i < found.kv_count; i++) {
		struct kv kv = found.kvs[i];
		struct bytes name = kv.key;

		slice_cut(&name, '/');
		slice_cut(&name, '/');
		if (!image_holder_owns(survey->delivery->placement, kv.key) ||
		    has_key(survey->copies, kv.key) ||
		    memmem(users.data, users.size, name.data, name.size))
			continue;
		kv.key = site_twin_key(survey->work, survey->delivery->site, kv.key);
		add_write(survey, draft, &kv, BYTES_LITERAL(""));
	}
}

void holders_prune(const struct holder_survey *survey, const struct receipt_images *kept,
		   struct txn_draft *draft)
{
	struct range_result found = read_all(survey, BYTES_LITERAL("daemonsets/"), true);
	struct bytes users = BYTES_LITERAL("");

	for (size_t i = 0; i < found.kv_count; i++) {
		struct bytes key = found.kvs[i].key;
		struct kv kv;

		if (!image_holder_owns(survey->delivery->placement, key) ||
		    has_key(survey->holders, key))
			continue;
		kv = read_one(survey, key);
		if (is_kept(survey, kept, key, kv.value))
			users = WORKSPACE_JOIN(survey->work, users, kv.value);
		else
			add_write(survey, draft, &kv, BYTES_LITERAL(""));
	}
	prune_copies(survey, users, draft);
}
