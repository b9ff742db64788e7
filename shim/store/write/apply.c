/* SPDX-License-Identifier: Apache-2.0 */
/* apply.c - what a function of sync may do on the writer; state.c has the state records. */
#include "shim/store/write/batch.h"

#include <assert.h>

enum err apply_get(struct apply *apply, struct bytes key, struct apply_row *ret_row)
{
	enum err e = batch_get(apply->batch, key, ret_row);

	return !e && ret_row->is_lost ? ERR_DAMAGED : e;
}

enum err apply_get_or_lost(struct apply *apply, struct bytes key, struct apply_row *ret_row)
{
	return batch_get(apply->batch, key, ret_row);
}

struct apply_key_visit {
	apply_key_fn *fn;
	void *context;
};

static bool visit_key(void *context, struct bytes key, const struct version *version)
{
	const struct apply_key_visit *visit = context;

	return visit->fn(visit->context, key, row_main(version->row));
}

void apply_visit_keys(struct apply *apply, struct bytes from, struct bytes end, apply_key_fn *fn,
		      void *context)
{
	index_scan(apply->batch->store->index, from, end, INT64_MAX, visit_key,
		   &(struct apply_key_visit){fn, context});
}

static enum err copy_and_write(struct apply *apply, struct row_write write)
{
	struct arena *scratch = &apply->batch->scratch;

	assert(!apply->in_hook);
	if (!arena_copy(scratch, write.key, &write.key) ||
	    !arena_copy(scratch, write.value, &write.value))
		return fault(ERR_NOMEM, "a row of %zu bytes", write.value.size);
	return batch_write(apply->batch, &write);
}

static enum err apply_write(struct apply *apply, struct row_write write)
{
	write.has_meta = true;
	return copy_and_write(apply, write);
}

enum err apply_client_put(struct apply *apply, const struct kv *kv)
{
	return copy_and_write(
		apply, (struct row_write){.key = kv->key, .value = kv->value, .lease = kv->lease});
}

enum err apply_put(struct apply *apply, const struct kv *kv, struct bytes meta, bool visible)
{
	return apply_write(apply,
			   (struct row_write){.key = kv->key,
					      .value = visible ? kv->value : bytes_of(NULL, 0),
					      .lease = kv->lease,
					      .invisible = !visible,
					      .merged = true,
					      .meta = meta});
}

enum err apply_delete(struct apply *apply, struct bytes key, struct bytes meta, bool visible)
{
	return apply_write(apply, (struct row_write){.key = key,
						     .tombstone = true,
						     .invisible = !visible,
						     .merged = true,
						     .meta = meta});
}

enum err apply_own_put(struct apply *apply, const struct kv *kv, struct bytes meta)
{
	return apply_write(apply, (struct row_write){.key = kv->key,
						     .value = kv->value,
						     .lease = kv->lease,
						     .meta = meta});
}

enum err apply_own_delete(struct apply *apply, struct bytes key, struct bytes meta, bool visible)
{
	return apply_write(
		apply, (struct row_write){
			       .key = key, .tombstone = true, .invisible = !visible, .meta = meta});
}

enum err apply_note(struct apply *apply, struct bytes key)
{
	const struct store_stamp *hook = &apply->batch->store->config.stamp;

	assert(!apply->in_hook);
	return hook->note ? hook->note(hook->context, apply, key) : ERR_OK;
}

int64_t apply_revision(const struct apply *apply)
{
	return apply->batch->head + 1;
}

enum err apply_next_revision(struct apply *apply)
{
	assert(!apply->in_hook);
	return batch_end_revision(apply->batch);
}

void apply_on_undo(struct apply *apply, struct apply_undo *undo)
{
	undo->older = apply->batch->undos;
	apply->batch->undos = undo;
}

uint64_t apply_guard_version(const struct apply *apply)
{
	return apply->batch->store->guard_written;
}

void apply_lease_keys(struct apply *apply, int64_t id, bool (*fn)(void *context, struct bytes key),
		      void *context)
{
	lease_group_keys(&apply->batch->leases, id, fn, context);
}

enum err batch_guard(struct batch *batch, const struct op *op)
{
	const struct store_guard *guard = &batch->store->guard;
	struct apply apply = {.batch = batch, .in_hook = true};
	enum err e = ERR_OK;

	if (op->asker && guard->may)
		e = guard->may(guard->context, &apply, op);
	batch_forget_reads(batch);
	return batch->failed ? batch->failed : e;
}

enum err batch_apply(struct batch *batch, apply_fn *fn, void *context)
{
	struct apply apply = {.batch = batch};
	enum err e = fn(&apply, context);

	batch_forget_reads(batch);
	return batch->failed ? batch->failed : e;
}
