/* SPDX-License-Identifier: Apache-2.0 */
/* objects.c - two versions of one object beside each other, field by field. */
#include "sync/inspect/internal.h"

/* What apiservers keep account with; but a deletion, and another object, are news. */
static bool is_account(const struct column_id *id)
{
	return column_is_account(id) && !bytes_equal(id->sub, BYTES_LITERAL("uid")) &&
	       !bytes_equal(id->sub, BYTES_LITERAL("deletionTimestamp"));
}

static json_t *tree_of(const struct reply *reply, struct bytes key, const struct object *object)
{
	struct buffer name = BUFFER_INIT(STATE_VALUE_BYTES_MAX);
	struct object_type type = {
		.format = object->format,
		.api_version = object->api_version,
		.kind = object->kind,
	};
	json_t *tree = json_object();
	bool ok = tree;

	for (size_t i = 0; ok && i < object->count; i++) {
		const struct column *column = &object->columns[i];

		if (is_account(&column->id) && !reply->question.full)
			continue;
		name.size = 0;
		ok = decode_put_name(&column->id, &name) &&
		     !json_object_setn_new(tree, (const char *)buffer_bytes(&name).data, name.size,
					   values_tree(reply, key, column, &type));
	}
	buffer_fini(&name);
	if (ok)
		return tree;
	json_decref(tree);
	return NULL;
}

static enum err load_version(struct reply *reply, struct bytes key, const struct shown *shown,
			     struct version *version)
{
	struct object object = {.count = 0};
	enum err e = shown->present ? object_split(shown->value, &reply->arena, &object) : ERR_OK;

	if (e)
		return e;
	version->tree = tree_of(reply, key, &object);
	return version->tree ? ERR_OK : fault(ERR_NOMEM, "the tree of an object");
}

void objects_differences(struct reply *reply, struct bytes key, const struct shown shown[2],
			 const char *const names[2])
{
	struct version versions[2] = {{.name = names[0]}, {.name = names[1]}};
	enum err e = load_version(reply, key, &shown[0], &versions[0]);

	if (!e)
		e = load_version(reply, key, &shown[1], &versions[1]);
	if (!reply_error(reply, e))
		values_differences(reply, "differences", versions, 2);
	json_decref(versions[0].tree);
	json_decref(versions[1].tree);
}

bool objects_of_held(struct reply *reply, const struct key_report *report,
		     struct shown ret_shown[2])
{
	struct visible visible;

	if (reply_error(reply, state_visible(&report->state, &report->policy.policy, &reply->arena,
					     &visible)))
		return false;
	ret_shown[0] = (struct shown){report->live, report->value, NULL};
	ret_shown[1] = (struct shown){visible.present, visible.value, NULL};
	return true;
}

const char *objects_change(const struct shown shown[2])
{
	return !shown[1].present ? "deletes it" : shown[0].present ? "changes it" : "creates it";
}
