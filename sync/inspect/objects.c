/* SPDX-License-Identifier: Apache-2.0 */
/* objects.c - two versions of one object beside each other, field by field. */
#include "sync/core/ledger/mismatch_record.h"
#include "sync/inspect/internal.h"

/* What apiservers keep account with; but a deletion, and another object, are news. */
static bool is_account(const struct column_id *id)
{
	return column_is_account(id) && !bytes_equal(id->sub, BYTES_LITERAL("uid")) &&
	       !bytes_equal(id->sub, BYTES_LITERAL("deletionTimestamp"));
}

static bool has_other_value(const struct object *object, const struct column *column)
{
	for (size_t i = 0; i < object->count; i++)
		if (!column_id_compare(&object->columns[i].id, &column->id))
			return object->columns[i].bytes.size == column->bytes.size &&
			       !bytes_equal(object->columns[i].bytes, column->bytes);
	return false;
}

/* Hidden values of the same length would look equal, and the difference would not be listed. */
static json_t *field_of(const struct reply *reply, struct bytes key, const struct object *object,
			const struct column *column, const struct object *first)
{
	struct object_type type = {
		.format = object->format,
		.api_version = object->api_version,
		.kind = object->kind,
	};

	if (values_is_hidden(reply, key, &column->id) && has_other_value(first, column))
		return json_sprintf("hidden, %zu bytes, different; --full shows it",
				    column->bytes.size);
	return values_tree(reply, key, column, &type);
}

static json_t *tree_of(const struct reply *reply, struct bytes key, const struct object *object,
		       const struct object *first)
{
	struct buffer name = BUFFER_INIT(STATE_VALUE_BYTES_MAX);
	json_t *tree = json_object();
	bool ok = tree;

	for (size_t i = 0; ok && i < object->count; i++) {
		const struct column *column = &object->columns[i];

		if ((is_account(&column->id) && !reply->question.full) ||
		    (column->id.part == PART_ORDER && !column->id.field.size))
			continue;
		name.size = 0;
		ok = decode_put_name(&column->id, &name) &&
		     !json_object_setn_new(tree, (const char *)buffer_bytes(&name).data, name.size,
					   field_of(reply, key, object, column, first));
	}
	buffer_fini(&name);
	if (ok)
		return tree;
	json_decref(tree);
	return NULL;
}

bool objects_load(struct reply *reply, struct bytes key, const struct shown *shown,
		  struct version *versions, size_t count)
{
	struct object first = {.count = 0};

	for (size_t i = 0; i < count; i++) {
		struct object object = {.count = 0};

		if (shown[i].present &&
		    reply_error(reply, object_split(shown[i].value, &reply->arena, &object)))
			return false;
		versions[i].tree = tree_of(reply, key, &object, &first);
		if (!versions[i].tree)
			return !reply_error(reply, fault(ERR_NOMEM, "the tree of an object"));
		if (!i)
			first = object;
	}
	return true;
}

void objects_differences(struct reply *reply, struct bytes key, const struct shown shown[2],
			 const char *const names[2])
{
	struct version versions[2] = {{.name = names[0]}, {.name = names[1]}};

	if (objects_load(reply, key, shown, versions, 2))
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
	ret_shown[1] = mismatch_of(&report->held) ? mismatch_peer_version(&report->held)
						  : visible_shown(&visible);
	return true;
}

const char *objects_change(const struct shown shown[2])
{
	return !shown[1].present ? "deletes it" : shown[0].present ? "changes it" : "creates it";
}
