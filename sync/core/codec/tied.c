/* SPDX-License-Identifier: Apache-2.0 */
/* The types and their entries are those of SecretType in k8s.io/api/core/v1. */
#include "sync/core/codec/tied.h"

#include "shim/base/slice.h"

static const struct {
	const char *type;
	const char *entries[2];
} ties[] = {
	{"kubernetes.io/tls", {"tls.crt", "tls.key"}},
	{"kubernetes.io/basic-auth", {"username", "password"}},
	{"bootstrap.kubernetes.io/token", {"token-id", "token-secret"}},
};

static const struct column *find(const struct object *object, const struct column_id *id)
{
	return column_id_find(object->columns, object->count, sizeof(*object->columns), id);
}

const struct column *tied_partner(const struct object *object, const struct column_id *id)
{
	const struct column *type;

	if (id->part != PART_ENTRY || !slice_is(id->field, "data") ||
	    !slice_is(object->kind, "Secret"))
		return NULL;
	type = find(object, &(struct column_id){.layout = id->layout,
						.field = BYTES_LITERAL("type"),
						.part = PART_WHOLE});
	for (size_t i = 0; type && i < sizeof(ties) / sizeof(*ties); i++) {
		bool is_first = slice_is(id->entry, ties[i].entries[0]);
		struct column_id partner = *id;

		partner.entry = bytes_of_string(ties[i].entries[is_first]);
		if ((is_first || slice_is(id->entry, ties[i].entries[1])) &&
		    memmem(type->bytes.data, type->bytes.size, ties[i].type, strlen(ties[i].type)))
			return find(object, &partner);
	}
	return NULL;
}
