/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/unseen.h"

#include "shim/base/grow.h"
#include "sync/core/ledger/journal.h"
#include "sync/core/reconcile/digest.h"

#include <endian.h>
#include <stdlib.h>

static const uint8_t every_value[UNSEEN_DIGEST_BYTES];

static void digest_value(const struct column_id *id, const struct sibling *sibling,
			 uint8_t ret_digest[UNSEEN_DIGEST_BYTES])
{
	const uint64_t stamp = htobe64(sibling->stamp);
	const struct bytes parts[] = {bytes_of(&stamp, sizeof(stamp)), id->field, id->sub,
				      id->entry, sibling->value};

	digest_of(parts, sizeof(parts) / sizeof(*parts), UNSEEN_DIGEST_BYTES, ret_digest);
}

/* --- the sender ------------------------------------------------------------------------------- */

struct unseen_loader {
	struct unseen_index *index;
	bool (*may_read)(void *context); /* NULL: always */
	void *context;
	struct record_name next; /* that may_read() has refused */
	bool is_out_of_memory;
};

/* The entries of a revision are the fields of one write, so they count as one read.  A name ends
 * with the number of its entry.  This leaves the name in the data of `next`. */
static bool begins_revision(struct unseen_loader *loading, struct bytes name)
{
	if (name.size > sizeof(loading->next.data) ||
	    !memcmp(loading->next.data, name.data, name.size - sizeof(uint32_t)))
		return false;
	memcpy(loading->next.data, name.data, name.size);
	return true;
}

/* A damaged journal entry must not stop sync; `kedge conflicts list` reports it. */
static bool add_mark(void *context, struct bytes name, struct bytes value)
{
	struct unseen_loader *loading = context;
	struct unseen_index *index = loading->index;
	struct journal_entry closed;
	struct unseen_mark *mark;

	if (loading->may_read && begins_revision(loading, name) &&
	    !loading->may_read(loading->context)) {
		loading->next.size = name.size;
		return false;
	}
	if (!journal_decode(value, &closed) || journal_entry_is_resent(&closed))
		return true;
	loading->is_out_of_memory =
		index->count == index->capacity &&
		!grow_on_heap(&index->marks, &index->capacity, 16, sizeof(*index->marks));
	if (loading->is_out_of_memory)
		return false;
	mark = &index->marks[index->count++];
	digest_of(&closed.key, 1, sizeof(mark->key), mark->key);
	digest_value(&closed.id, &closed.sibling, mark->value);
	return true;
}

static int compare_marks(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct unseen_mark));
}

static enum err load(struct unseen_loader *loading, struct space_reader *reader,
		     struct record_name from, int64_t last)
{
	struct unseen_index *index = loading->index;
	enum err e = space_state_scan(reader, from, record_journal(last + 1, 0), add_mark, loading);

	if (!e && loading->is_out_of_memory)
		e = fault(ERR_NOMEM, "an index of %zu journal entries", index->count);
	if (!e && index->count && !loading->next.size)
		qsort(index->marks, index->count, sizeof(*index->marks), compare_marks);
	return e;
}

enum err unseen_index_load(struct unseen_index *index, struct space_reader *reader, int64_t first,
			   int64_t last)
{
	return load(&(struct unseen_loader){.index = index}, reader, record_journal(first, 0),
		    last);
}

enum err unseen_index_load_part(struct unseen_index *index, struct space_reader *reader,
				struct unseen_cursor *cursor, bool (*may_read)(void *context),
				void *context)
{
	struct unseen_loader loading = {.index = index, .may_read = may_read, .context = context};
	enum err e = load(&loading, reader, cursor->next.size ? cursor->next : record_journal(0, 0),
			  REV_MAIN_MAX);

	*cursor = (struct unseen_cursor){loading.next, !e && !loading.next.size};
	return e;
}

void unseen_index_fini(struct unseen_index *index)
{
	free(index->marks);
	*index = (struct unseen_index){0};
}

/* Returns the index of the first mark whose key is not less than `key`. */
static size_t find_first(const struct unseen_index *index, const uint8_t key[UNSEEN_DIGEST_BYTES])
{
	size_t low = 0, high = index->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (memcmp(index->marks[middle].key, key, UNSEEN_DIGEST_BYTES) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static enum err fill_entry(const struct unseen_index *index, struct entry *entry,
			   struct arena *arena)
{
	uint8_t key[UNSEEN_DIGEST_BYTES], *list;
	size_t first, count = 0;

	digest_of(&entry->key, 1, sizeof(key), key);
	first = find_first(index, key);
	while (first + count < index->count && count <= UNSEEN_DIGESTS_MAX &&
	       !memcmp(index->marks[first + count].key, key, sizeof(key)))
		count++;
	if (count > UNSEEN_DIGESTS_MAX)
		entry->unseen = bytes_of(every_value, sizeof(every_value));
	if (!count || count > UNSEEN_DIGESTS_MAX)
		return ERR_OK;
	list = arena_alloc(arena, count * UNSEEN_DIGEST_BYTES);
	if (!list)
		return fault(ERR_NOMEM, "the digests of %zu journal entries", count);
	for (size_t i = 0; i < count; i++)
		memcpy(list + i * UNSEEN_DIGEST_BYTES, index->marks[first + i].value,
		       UNSEEN_DIGEST_BYTES);
	entry->unseen = bytes_of(list, count * UNSEEN_DIGEST_BYTES);
	return ERR_OK;
}

enum err unseen_index_fill(const struct unseen_index *index, struct entry *entries, size_t count,
			   struct arena *arena)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && index->count && i < count; i++)
		if (!entries[i].is_private)
			e = fill_entry(index, &entries[i], arena);
	return e;
}

/* --- the receiver ----------------------------------------------------------------------------- */

bool unseen_has_every_value(struct bytes list)
{
	size_t count = list.size / UNSEEN_DIGEST_BYTES;

	return count > UNSEEN_DIGESTS_MAX ||
	       (count && !memcmp(list.data, every_value, sizeof(every_value)));
}

bool unseen_has(struct bytes list, const struct column_id *id, const struct sibling *sibling)
{
	size_t count = list.size / UNSEEN_DIGEST_BYTES;
	uint8_t digest[UNSEEN_DIGEST_BYTES];

	if (!count)
		return false;
	if (unseen_has_every_value(list))
		return true;
	digest_value(id, sibling, digest);
	for (size_t i = 0; i < count; i++)
		if (!memcmp(list.data + i * UNSEEN_DIGEST_BYTES, digest, sizeof(digest)))
			return true;
	return false;
}
