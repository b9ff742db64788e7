/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/cluster_record.h"

#include "api/codec.h"
#include "shim/base/limits.h"
#include "shim/store/sync.h"

/* A missing record is decoded as an empty one. */
static enum err unpack(struct arena *arena, struct bytes value, Kedge__Cluster__Record **ret_record)
{
	struct codec codec = CODEC_INIT(arena);
	ProtobufCMessage *unpacked;
	enum err e = codec_unpack(&codec, &kedge__cluster__record__descriptor, value, &unpacked);

	if (e == ERR_MALFORMED)
		return fault(ERR_DAMAGED, "cannot decode the stored cluster membership: %s",
			     codec.problem);
	if (!e)
		*ret_record = (Kedge__Cluster__Record *)unpacked;
	return e;
}

/* --- the loop's cache ------------------------------------------------------------------------- */

static enum err refresh(struct cluster_record *record)
{
	uint64_t version = store_guard_version(record->store);
	struct bytes value = {0};
	bool found;
	enum err e;

	if (version == record->version)
		return ERR_OK;
	arena_fini(&record->arena);
	arena_init(&record->arena, STATE_VALUE_BYTES_MAX);
	e = store_state_get(record->reader, BYTES_LITERAL(CLUSTER_RECORD), &record->arena, &found,
			    &value);
	if (!e)
		e = unpack(&record->arena, value, &record->copy);
	record->version = e ? 0 : version;
	return e;
}

void cluster_record_init(struct cluster_record *record, const struct store *store,
			 struct store_reader *reader)
{
	*record = (struct cluster_record){.store = store, .reader = reader};
	arena_init(&record->arena, STATE_VALUE_BYTES_MAX);
	(void)refresh(record); /* a failure is logged, and the next read retries */
}

void cluster_record_fini(struct cluster_record *record)
{
	arena_fini(&record->arena);
}

enum err cluster_record_get(struct cluster_record *record,
			    const Kedge__Cluster__Record **ret_record)
{
	enum err e = refresh(record);

	if (!e)
		*ret_record = record->copy;
	return e;
}

/* --- on the writer ---------------------------------------------------------------------------- */

enum err cluster_record_read(struct apply *apply, struct arena *arena,
			     Kedge__Cluster__Record **ret_record)
{
	struct bytes value = {0};
	bool found;
	enum err e = apply_get_state(apply, BYTES_LITERAL(CLUSTER_RECORD), &found, &value);

	return e ? e : unpack(arena, value, ret_record);
}

enum err cluster_record_write(struct apply *apply, struct arena *arena,
			      const Kedge__Cluster__Record *record)
{
	size_t size = kedge__cluster__record__get_packed_size(record);
	uint8_t *value;

	if (!size)
		return apply_delete_state(apply, BYTES_LITERAL(CLUSTER_RECORD));
	value = arena_alloc(arena, size);
	if (!value)
		return fault(ERR_NOMEM, "the stored cluster membership, %zu bytes", size);
	kedge__cluster__record__pack(record, value);
	return apply_set_state(apply, BYTES_LITERAL(CLUSTER_RECORD), bytes_of(value, size));
}
