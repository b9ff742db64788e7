/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/deleted_namespaces.h"

#include "shim/base/slice.h"
#include "sync/core/ledger/records.h"

#define RECORD "deleted-namespaces"
#define LIST_BYTES_MAX (64 * KIB) /* At least 900 names fit.  Further ones are left out. */

enum err deleted_namespaces_get(struct space_apply *apply, struct bytes *ret_list)
{
	bool found = false;
	enum err e = space_get_state(apply, record_named(RECORD), &found, ret_list);

	if (!found)
		*ret_list = bytes_of(NULL, 0);
	return e;
}

enum err deleted_namespaces_note(struct stamper *stamper, struct space_apply *apply,
				 const struct rules_key *key)
{
	struct buffer value = BUFFER_INIT(2 * LIST_BYTES_MAX);
	struct bytes list;
	enum err e;

	if (stamper->config.is_hub || !slice_is(key->resource, "namespaces"))
		return ERR_OK;
	e = deleted_namespaces_get(apply, &list);
	if (e || list.size + key->name.size > LIST_BYTES_MAX)
		return e;
	return record_put(apply, record_named(RECORD), &value,
			  buffer_append(&value, list) &&
				  wire_put_number(&value, (uint64_t)space_revision(apply)) &&
				  wire_put_bytes(&value, key->name));
}

static bool take(struct wire *wire, int64_t *ret_revision, struct bytes *ret_name)
{
	return revision_take(wire, ret_revision) && wire_take_bytes(wire, SIZE_MAX, ret_name);
}

bool deleted_namespaces_has(struct bytes list, struct bytes name)
{
	struct wire wire = wire_of(list);
	struct bytes listed;
	int64_t revision;

	while (take(&wire, &revision, &listed))
		if (bytes_equal(listed, name))
			return true;
	return false;
}

enum err deleted_namespaces_forget(struct space_apply *apply, struct bytes list, int64_t revision)
{
	struct wire wire = wire_of(list);
	size_t left = list.size;
	struct bytes name;
	int64_t deleted;

	while (take(&wire, &deleted, &name) && deleted <= revision)
		left = wire_left(&wire);
	if (left == list.size)
		return ERR_OK;
	return left ? space_set_state(apply, record_named(RECORD),
				      bytes_of(list.data + list.size - left, left))
		    : space_delete_state(apply, record_named(RECORD));
}
