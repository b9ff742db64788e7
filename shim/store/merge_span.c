/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/merge_span.h"

#include "shim/store/write/batch.h"

#include <endian.h>

#define RECORD BYTES_LITERAL("merge-span")

struct merge_span {
	int64_t first, last;
};

static struct merge_span decode(struct bytes value)
{
	uint64_t numbers[2] = {0};

	if (value.size == sizeof(numbers))
		memcpy(numbers, value.data, sizeof(numbers));
	return (struct merge_span){(int64_t)be64toh(numbers[0]), (int64_t)be64toh(numbers[1])};
}

enum err merge_span_record(struct apply *apply)
{
	const struct batch *batch = apply->batch;
	struct merge_span span = {batch->wait.revision + 1, batch_sees(batch)};
	struct bytes old;
	uint64_t numbers[2];
	bool found;
	enum err e = apply_get_state(apply, RECORD, &found, &old);

	if (e || span.last <= span.first)
		return e;
	if (found && decode(old).last > store_swept(batch->store))
		span.first = decode(old).first;
	numbers[0] = htobe64((uint64_t)span.first);
	numbers[1] = htobe64((uint64_t)span.last);
	return apply_set_state(apply, RECORD, bytes_of(numbers, sizeof(numbers)));
}

enum err merge_span_end(struct store_reader *reader, int64_t revision, int64_t *ret_end)
{
	struct merge_span span;
	struct bytes value = {0};
	struct arena arena;
	bool found;
	enum err e;

	arena_init(&arena, MIB);
	e = store_state_get(reader, RECORD, &arena, &found, &value);
	span = decode(value);
	arena_fini(&arena);
	if (!e)
		*ret_end = span.first <= revision && revision < span.last ? span.last : revision;
	return e;
}
