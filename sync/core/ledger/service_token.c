/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/service_token.h"

#include "shim/base/slice.h"
#include "sync/core/rules/site_secrets.h"

#define TOKEN_TYPE "kubernetes.io/service-account-token"

/* Every encoding stores the type as text. */
static bool mentions_type(struct bytes value)
{
	return value.size && memmem(value.data, value.size, TOKEN_TYPE, sizeof(TOKEN_TYPE) - 1);
}

const struct column *service_token_column(const struct object *object)
{
	const struct column *token = NULL;
	bool has_type = false;

	if (!slice_is(object->kind, "Secret"))
		return NULL;
	for (size_t i = 0; i < object->count; i++) {
		const struct column *column = &object->columns[i];

		has_type |= slice_is(column->id.field, "type") && mentions_type(column->bytes);
		if (column->id.part == PART_ENTRY && slice_is(column->id.field, "data") &&
		    slice_is(column->id.entry, "token"))
			token = column;
	}
	return has_type ? token : NULL;
}

bool service_token_is_kept(const struct stamper *stamper, const struct object *object)
{
	return service_token_column(object) && rules_keep_credentials(stamper->scope->view.rules);
}

enum err service_token_remove(const struct stamper *stamper, struct bytes value,
			      struct arena *arena, bool *ret_is_removed, struct bytes *ret_value)
{
	struct bare_row bare;
	struct object object;
	enum err e;

	*ret_is_removed = false;
	if (!rules_keep_credentials(stamper->scope->view.rules) || !mentions_type(value))
		return ERR_OK;
	e = object_split(value, arena, &object);
	if (e || !service_token_column(&object))
		return e;
	e = overlaid_replace(&object, NULL, arena, &bare);
	if (e)
		return e;
	*ret_is_removed = true;
	*ret_value = bare.value;
	return ERR_OK;
}

static enum err insert_column(const struct object *object, const struct column *column,
			      struct arena *arena, struct bytes *ret_value)
{
	struct column *columns = arena_calloc(arena, object->count + 1, sizeof(*columns));
	size_t at = 0;

	if (!columns)
		return fault(ERR_NOMEM, "%zu fields", object->count + 1);
	while (at < object->count && column_id_compare(&object->columns[at].id, &column->id) < 0)
		at++;
	memcpy(columns, object->columns, at * sizeof(*columns));
	columns[at] = *column;
	memcpy(columns + at + 1, object->columns + at, (object->count - at) * sizeof(*columns));
	return object_splice(columns, object->count + 1, arena, ret_value);
}

enum err service_token_carry(const struct apply_row *row, const struct row_meta *meta,
			     struct arena *arena, struct visible *visible, bool *ret_is_carried)
{
	struct object before, after, result;
	const struct column *token;
	struct bytes value;
	enum err e;

	*ret_is_carried = false;
	if (!meta->overlaid || !row->live || !visible->present || !mentions_type(visible->value))
		return ERR_OK;
	e = object_split(row->kv.value, arena, &before);
	if (!e)
		e = object_split(visible->value, arena, &after);
	token = e ? NULL : service_token_column(&before);
	if (!token || !bytes_equal(before.uid, after.uid) ||
	    column_id_find(after.columns, after.count, sizeof(*token), &token->id))
		return e;
	e = insert_column(&after, token, arena, &value);
	if (!e)
		e = object_split(value, arena, &result);
	/* The token does not fit a Secret in another encoding, or one whose data is not split. */
	if (e || !service_token_column(&result))
		return e == ERR_MALFORMED ? ERR_OK : e;
	visible->value = value;
	*ret_is_carried = true;
	return ERR_OK;
}
