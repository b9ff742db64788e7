/* SPDX-License-Identifier: Apache-2.0 */
/* values.c - values of columns beside each other. */
#include "shim/base/plural.h"
#include "shim/base/slice.h"
#include "sync/core/codec/peek.h"
#include "sync/inspect/internal.h"

struct object_type type_of_column(const struct state *state, const struct column_id *id)
{
	struct object_type type;

	if (slice_is(id->field, "metadata"))
		return (struct object_type){.format = peek_metadata_format(id)};
	for (size_t i = 0; i < state->count; i++)
		for (size_t j = 0; j < state->births[i].count; j++) {
			const struct cell *cell = &state->births[i].cells[j];

			for (size_t k = 0; cell->id.part == PART_TYPE && k < cell->count; k++)
				if (object_type_read(cell->siblings[k].value, &type) &&
				    type.field_layout == id->layout)
					return type;
		}
	return (struct object_type){.format = OBJECT_OPAQUE};
}

/* --- trees ------------------------------------------------------------------------------------ */

/* Secrets, unless all is wanted.  What kubectl applied has all of it once more. */
bool values_is_hidden(const struct reply *reply, struct bytes key, const struct column_id *id)
{
	struct bytes text = reply_key_text(reply, key);
	bool secret = text.size > 8 && !memcmp(text.data, "secrets/", 8);

	return secret && !reply->question.full && id->part != PART_TYPE &&
	       (!slice_is(id->field, "metadata") || slice_is(id->sub, "annotations"));
}

json_t *values_tree(const struct reply *reply, struct bytes key, const struct column *column,
		    const struct object_type *type)
{
	if (values_is_hidden(reply, key, &column->id))
		return json_sprintf("hidden, %zu bytes; --full shows it", column->bytes.size);
	return decode_column(column, type, reply->question.full);
}

/* --- differences ------------------------------------------------------------------------------ */

struct differing {
	struct reply *reply;
	const struct version *versions;
	json_t **paths; /* of each version */
	size_t count;
	size_t found;
};

/* Protobuf has empty texts where JSON has nothing. */
static const json_t *said_at(const json_t *paths, const char *path)
{
	const json_t *value = json_object_get(paths, path);

	return json_is_string(value) && !json_string_length(value) ? NULL : value;
}

static bool all_equal(const struct differing *differing, const char *path)
{
	const json_t *first = said_at(differing->paths[0], path);

	for (size_t i = 1; i < differing->count; i++) {
		const json_t *value = said_at(differing->paths[i], path);

		if (!value != !first || (value && !json_equal(value, first)))
			return false;
	}
	return true;
}

/* Told with the first version that has it. */
static bool is_told(const struct differing *differing, size_t before, const char *path)
{
	for (size_t i = 0; i < before; i++)
		if (json_object_get(differing->paths[i], path))
			return true;
	return false;
}

static void tell_path(struct differing *differing, const char *path)
{
	struct out *out = &differing->reply->out;

	if (++differing->found > INSPECT_DIFFERENCES_MAX && !differing->reply->question.full)
		return;
	out_begin(out, NULL);
	out_bytes(out, "field", *path ? bytes_of_string(path) : BYTES_LITERAL("."));
	for (size_t i = 0; i < differing->count; i++) {
		json_t *value = json_object_get(differing->paths[i], path);

		if (value)
			out_json(out, differing->versions[i].name, json_incref(value));
		else
			out_bytes(out, differing->versions[i].name, BYTES_LITERAL("-"));
	}
	out_end(out);
}

static void tell_paths(struct differing *differing)
{
	const char *path;
	json_t *value;

	for (size_t i = 0; i < differing->count; i++)
		json_object_foreach(differing->paths[i], path, value)
		{
			bool is_nothing =
				!*path && json_is_object(value); /* a version without fields */

			if (!is_nothing && !is_told(differing, i, path) &&
			    !all_equal(differing, path))
				tell_path(differing, path);
		}
}

void values_differences(struct reply *reply, const char *name, const struct version *versions,
			size_t count)
{
	struct differing differing = {.reply = reply, .versions = versions, .count = count};
	bool ok = true;

	differing.paths = arena_calloc(&reply->arena, count + 1, sizeof(*differing.paths));
	for (size_t i = 0; differing.paths && i < count; i++) {
		differing.paths[i] = decode_paths(versions[i].tree);
		ok = ok && differing.paths[i];
	}
	if (!differing.paths || !ok) {
		reply_error(reply, fault(ERR_NOMEM, "the differences of %zu values", count));
	} else {
		out_begin_list(&reply->out, name);
		tell_paths(&differing);
		out_end(&reply->out);
		if (differing.found > INSPECT_DIFFERENCES_MAX && !reply->question.full)
			out_format(
				&reply->out, "more", "differences in %s; --full shows all",
				COUNTED(differing.found - INSPECT_DIFFERENCES_MAX, "more field"));
	}
	for (size_t i = 0; differing.paths && i < count; i++)
		json_decref(differing.paths[i]);
}
