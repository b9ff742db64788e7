/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/inspect/data_loss.h"

#include "shim/base/slice.h"
#include "sync/core/codec/lifecycle.h"
#include "sync/core/engine/gate/gate.h"

#include <sys/param.h>

#define OWNERS_SEARCHED_MAX 8 /* Each search passes over all keys. */
#define DEPENDENTS_SEARCH_MS 2000 /* All sites of a hub wait for the search. */

struct uid_search {
	struct reply *reply;
	struct bytes uid;
	struct bytes name, namespace; /* Only the objects that match these are read; empty: any. */
	bool wants_dependent; /* of the object with that UID, instead of the object itself */
	int64_t end_ms;	      /* after which a possible dependent counts as found */
	struct arena scratch;
	bool is_found;
	enum err e;
};

static bool is_owned_by(const struct lifecycle *object, struct bytes uid)
{
	for (size_t i = 0; i < object->owner_count; i++)
		if (bytes_equal(object->owners[i].uid, uid))
			return true;
	return false;
}

static bool visit_object(void *context, const struct keys_row *row)
{
	struct uid_search *search = context;
	struct engine *engine = search->reply->inspect->config.engine;
	struct rules_key key = scope_key(search->reply->scope, row->key);
	struct lifecycle object;
	struct apply_row read;

	if (!row->live || !search->uid.size ||
	    (search->name.size && !bytes_equal(key.name, search->name)) ||
	    (search->namespace.size && key.namespace.size &&
	     !bytes_equal(key.namespace, search->namespace)))
		return true;
	search->is_found = search->wants_dependent && engine_now(engine) > search->end_ms;
	if (search->is_found)
		return false;
	arena_reset(&search->scratch);
	search->e = gate_read_row(engine, row->key, &search->scratch, &read);
	if (search->e || !read.live)
		return !search->e;
	search->e = lifecycle_read(read.kv.value, &search->scratch, &object);
	if (!search->e)
		search->is_found = search->wants_dependent ? is_owned_by(&object, search->uid)
							   : bytes_equal(object.uid, search->uid) &&
								     !object.is_terminating;
	return !search->e && !search->is_found;
}

static bool find_object(struct reply *reply, struct uid_search search)
{
	enum err e;

	search.reply = reply;
	arena_init(&search.scratch, KEY_ARENA_BYTES);
	e = survey_scan(reply->inspect->config.engine, rules_registry(reply->scope->view.rules),
			false, visit_object, &search);
	arena_fini(&search.scratch);
	reply_error(reply, e ? e : search.e);
	return search.is_found;
}

/* The garbage collector deletes an object if none of its owners exists. */
static bool becomes_garbage(struct reply *reply, const struct lifecycle *before,
			    const struct lifecycle *after)
{
	bool has_new_owner = false;

	for (size_t i = 0; i < after->owner_count; i++)
		has_new_owner |= !is_owned_by(before, after->owners[i].uid);
	for (size_t i = 0; has_new_owner && i < MIN(after->owner_count, OWNERS_SEARCHED_MAX); i++)
		if (find_object(reply, (struct uid_search){.uid = after->owners[i].uid,
							   .name = after->owners[i].name}))
			return false;
	return has_new_owner;
}

static const char *find_in_update(struct reply *reply, const struct lifecycle *before,
				  const struct lifecycle *after)
{
	if ((before->volume.size && !bytes_equal(before->volume, after->volume)) ||
	    (before->claim.uid.size && !bytes_equal(before->claim.uid, after->claim.uid)))
		return "unbinds a claim from its volume";
	if (before->is_retained && !after->is_retained)
		return "ends the reclaim policy Retain, so Kubernetes may delete the volume";
	if ((before->volume.size || before->claim.uid.size) &&
	    becomes_garbage(reply, before, after))
		return "names an owner that is deleted, so Kubernetes deletes the object";
	return NULL;
}

static const char *find_dependent(struct reply *reply, struct bytes uid, struct bytes namespace)
{
	const struct engine *engine = reply->inspect->config.engine;
	const struct uid_search search = {.uid = uid,
					  .namespace = namespace,
					  .wants_dependent = true,
					  .end_ms = engine_now(engine) + DEPENDENTS_SEARCH_MS};

	if (!find_object(reply, search))
		return NULL;
	return engine_now(engine) > search.end_ms
		       ? "replaces an object that may own others, which Kubernetes would delete. "
			 "The "
			 "disk was too slow to check all objects"
		       : "replaces an object that owns others, so Kubernetes deletes them";
}

const char *data_loss_find(struct reply *reply, const struct key_report *report, struct bytes value)
{
	struct lifecycle before, after;

	if (!report->live ||
	    reply_error(reply, lifecycle_read(report->value, &reply->arena, &before)) ||
	    reply_error(reply, lifecycle_read(value, &reply->arena, &after)) || !before.uid.size)
		return NULL;
	if (bytes_equal(before.uid, after.uid))
		return find_in_update(reply, &before, &after);
	if (before.volume.size)
		return "replaces a bound claim, so Kubernetes may delete its volume";
	if (slice_is(report->policy.subject.key.resource, "persistentvolumes"))
		return "replaces a volume";
	return find_dependent(reply, before.uid, report->policy.subject.key.namespace);
}

bool data_loss_check(struct reply *reply, const struct key_report *report, struct bytes value)
{
	const char *loss =
		reply->question.accepts_loss ? NULL : data_loss_find(reply, report, value);

	if (loss)
		reply_fail(reply,
			   "Keep the effective version, and make the change that you need with "
			   "kubectl. If the data may be lost, add --accept-loss",
			   "that version %s", loss);
	return !reply_failed(reply);
}
