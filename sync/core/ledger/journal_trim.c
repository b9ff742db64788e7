/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/journal_trim.h"

#include "shim/base/crc32c.h"
#include "shim/base/grow.h"
#include "sync/core/ledger/eviction.h"
#include "sync/core/ledger/journal.h"
#include "sync/core/limits.h"

#include <assert.h>
#include <endian.h>
#include <stdlib.h>

/* The adjacent entries that one write has saved of one object. */
struct journal_span {
	int64_t revision;
	uint32_t first, last; /* the numbers in their names */
	size_t count;
	struct eviction_item item;
};

struct span_reader {
	struct journal_excess all;
	size_t capacity;
	/* These describe the previous entry. */
	struct dot by;
	uint32_t object; /* a checksum of its key and UID */
	enum column_part part;
	enum err e;
};

/* A merge that writes no row takes no revision, so one revision can have several versions of an
 * object.  Each version begins with its type, or is one opaque value. */
static bool continues_object(struct span_reader *reader, const struct journal_entry *entry)
{
	uint32_t object = crc32c(crc32c(0, entry->key), entry->uid);
	bool is_first = entry->id.part == PART_VALUE ||
			(entry->id.part == PART_TYPE && reader->part != PART_TYPE);
	bool is_same = object == reader->object && dot_equal(&entry->by, &reader->by);

	reader->by = entry->by;
	reader->object = object;
	reader->part = entry->id.part;
	return is_same && !is_first;
}

/* A name ends with a revision and a number. */
static struct journal_span span_of(struct bytes name)
{
	uint64_t revision;
	uint32_t number;

	memcpy(&revision, name.data + name.size - sizeof(number) - sizeof(revision),
	       sizeof(revision));
	memcpy(&number, name.data + name.size - sizeof(number), sizeof(number));
	return (struct journal_span){.revision = (int64_t)be64toh(revision),
				     .first = be32toh(number)};
}

/* A damaged entry counts as a value of the empty key, so it is dropped like any other. */
static bool add_entry(void *context, struct bytes name, struct bytes value)
{
	struct span_reader *reader = context;
	struct journal_excess *all = &reader->all;
	struct journal_entry entry = {.id.part = PART_VALUE};
	struct journal_span next, *span;

	if (name.size != record_journal(0, 0).size)
		return true;
	if (all->span_count == reader->capacity &&
	    !grow_on_heap(&all->spans, &reader->capacity, 64, sizeof(*all->spans))) {
		reader->e = fault(ERR_NOMEM, "a list of the conflict journal");
		return false;
	}
	next = span_of(name);
	(void)journal_decode(value, &entry);
	if (!continues_object(reader, &entry) || !all->span_count ||
	    all->spans[all->span_count - 1].revision != next.revision) {
		next.item.group = crc32c(0, entry.key);
		all->spans[all->span_count++] = next;
	}
	span = &all->spans[all->span_count - 1];
	span->last = next.first;
	span->count++;
	span->item.bytes += name.size + value.size;
	all->left += name.size + value.size;
	return true;
}

/* Moves the spans to drop to the front, and returns their number in `excess`. */
static enum err choose(struct journal_excess *excess, size_t count, size_t entries_max)
{
	struct eviction_item *items = calloc(count, sizeof(*items));
	enum err e;

	if (!items)
		return fault(ERR_NOMEM, "a list of the conflict journal");
	for (size_t i = 0; i < count; i++)
		items[i] = excess->spans[i].item;
	e = eviction_choose(items, count, JOURNAL_BYTES_MAX / 8 * 7);
	for (size_t i = 0; !e && i < count && excess->count < entries_max; i++) {
		if (!items[i].is_dropped)
			continue;
		excess->count += excess->spans[i].count;
		excess->left -= items[i].bytes;
		excess->spans[excess->span_count++] = excess->spans[i];
	}
	assert(e || excess->left <= JOURNAL_BYTES_MAX || excess->count >= entries_max);
	free(items);
	return e;
}

enum err journal_find_excess(struct space_reader *reader, size_t entries_max,
			     struct journal_excess *excess)
{
	struct span_reader spans = {.e = ERR_OK};
	enum err e = records_scan(reader, RECORD_JOURNAL, add_entry, &spans);

	journal_excess_fini(excess);
	*excess = (struct journal_excess){.spans = spans.all.spans, .left = spans.all.left};
	if (e || spans.e)
		return e ? e : spans.e;
	return excess->left > JOURNAL_BYTES_MAX ? choose(excess, spans.all.span_count, entries_max)
						: ERR_OK;
}

enum err journal_trim(struct space_apply *apply, const struct journal_excess *excess)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < excess->span_count; i++) {
		const struct journal_span *span = &excess->spans[i];
		struct record_name end = record_journal(span->revision, span->last);

		end.data[end.size++] = 0; /* the first name after the span */
		e = space_delete_states(apply, record_journal(span->revision, span->first), end,
					INT64_MAX);
	}
	return e;
}

void journal_excess_fini(struct journal_excess *excess)
{
	if (!excess)
		return;
	free(excess->spans);
	*excess = (struct journal_excess){0};
}
