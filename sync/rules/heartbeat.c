/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/rules/heartbeat.h"

#include "sync/codec/peek.h"
#include "sync/rules/rules.h"
#include "sync/slice.h"

#define LEASE_HOLDER 1 /* holderIdentity in protobuf's LeaseSpec */
#define LEASE_BYTES_MAX ((size_t)64 * 1024)

static bool begins_with(struct bytes path, const char *folder)
{
	return slice_skip(&path, folder) && path.size;
}

/* Empty where nobody holds it, or where it cannot be read: it may be encrypted. */
static struct bytes holder_of(struct bytes lease, struct arena *arena)
{
	struct peek_value holder = {0};
	struct object object;

	if (object_split(lease, arena, &object))
		return holder.text;
	for (size_t i = 0; i < object.count; i++) {
		const struct column *column = &object.columns[i];
		struct peek peek = {object.format, "holderIdentity", LEASE_HOLDER};

		if (column->id.part == PART_WHOLE &&
		    bytes_equal(column->id.field, BYTES_LITERAL("spec")) &&
		    peek_column(&peek, column, arena, &holder))
			return bytes_of(NULL, 0);
	}
	return holder.text;
}

static bool keeps_holder(struct bytes old, struct bytes value)
{
	struct bytes holder;
	struct arena arena;
	bool keeps;

	if (old.size > LEASE_BYTES_MAX || value.size > LEASE_BYTES_MAX)
		return false;
	arena_init(&arena, 16 * LEASE_BYTES_MAX);
	holder = holder_of(value, &arena);
	keeps = holder.size && bytes_equal(holder, holder_of(old, &arena));
	arena_fini(&arena);
	return keeps;
}

enum light_answer heartbeat_judge(struct bytes key, struct bytes value, const struct bytes *old)
{
	size_t registry = rules_find_registry(key);
	struct bytes path = bytes_of(key.data + registry, key.size - registry);

	if (!registry)
		return LIGHT_NO;
	if (begins_with(path, "leases/kube-node-lease/") || begins_with(path, "masterleases/") ||
	    begins_with(path, "events/"))
		return LIGHT_YES;
	if (!begins_with(path, "leases/"))
		return LIGHT_NO;
	if (!old)
		return LIGHT_ASKS_OLD;
	return keeps_holder(*old, value) ? LIGHT_YES : LIGHT_NO;
}
