/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/inspect/data_loss.h"

#include "shim/base/slice.h"
#include "sync/codec/lifecycle.h"
#include "sync/engine/gate/survey.h"

struct dependent_search {
	struct bytes uid;
	struct arena scratch;
	bool is_found;
	enum err e;
};

static bool find_dependent(void *context, const struct keys_row *row)
{
	struct dependent_search *search = context;
	struct lifecycle object;

	if (!row->live || !row->value.size ||
	    !memmem(row->value.data, row->value.size, search->uid.data, search->uid.size))
		return true;
	arena_reset(&search->scratch);
	search->e = lifecycle_read(row->value, &search->scratch, &object);
	for (size_t i = 0; !search->e && i < object.owner_count; i++)
		search->is_found |= bytes_equal(object.owners[i].uid, search->uid);
	return !search->e && !search->is_found;
}

static bool has_dependents(struct reply *reply, struct bytes uid)
{
	struct dependent_search search = {.uid = uid};
	enum err e;

	arena_init(&search.scratch, KEY_ARENA_BYTES);
	e = survey_scan(reply->inspect->config.engine, rules_registry(reply->scope->view.rules),
			true, find_dependent, &search);
	arena_fini(&search.scratch);
	reply_error(reply, e ? e : search.e);
	return search.is_found;
}

const char *data_loss_find(struct reply *reply, const struct key_report *report, struct bytes value)
{
	struct lifecycle before, after;

	if (!report->live ||
	    reply_error(reply, lifecycle_read(report->value, &reply->arena, &before)) ||
	    reply_error(reply, lifecycle_read(value, &reply->arena, &after)) || !before.uid.size)
		return NULL;
	if (bytes_equal(before.uid, after.uid)) {
		if ((before.volume.size && !bytes_equal(before.volume, after.volume)) ||
		    (before.claim.uid.size && !bytes_equal(before.claim.uid, after.claim.uid)))
			return "unbinds a claim from its volume";
		return NULL;
	}
	if (before.volume.size)
		return "replaces a bound claim, so Kubernetes may delete its volume";
	if (slice_is(report->policy.subject.key.resource, "persistentvolumes"))
		return "replaces a volume";
	return has_dependents(reply, before.uid)
		       ? "replaces an object that owns others, so Kubernetes deletes them"
		       : NULL;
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
