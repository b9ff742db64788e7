/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/inspect/journal_repeats.h"

#include "sync/core/reconcile/digest.h"
#include "sync/inspect/internal.h"

#include <assert.h>

#define REVISION_BYTES 8 /* at the start of an entry's name */

/* The stamp identifies the write, because a new incarnation renames dots.  The values that lose
 * after a split brain have no stamp. */
static uint64_t digest_value(const struct journal_entry *entry)
{
	const struct sibling *sibling = &entry->sibling;
	const struct column_id *id = &entry->id;
	const uint64_t numbers[] = {
		sibling->stamp, sibling->stamp ? 0 : (uint64_t)sibling->dot.revision,
		id->part,	id->field.size,
		id->sub.size,	id->entry.size};
	const struct bytes parts[] = {bytes_of(numbers, sizeof(numbers)),
				      entry->key,
				      entry->uid,
				      id->field,
				      id->sub,
				      id->entry,
				      sibling->value};
	uint64_t digest;

	digest_of(parts, sizeof(parts) / sizeof(*parts), sizeof(digest), (uint8_t *)&digest);
	return digest;
}

static uint64_t digest_object(struct bytes name, const struct journal_entry *entry)
{
	const struct bytes parts[] = {bytes_of(name.data, REVISION_BYTES), entry->key, entry->uid};
	uint64_t digest;

	assert(name.size >= REVISION_BYTES);
	digest_of(parts, sizeof(parts) / sizeof(*parts), sizeof(digest), (uint8_t *)&digest);
	return digest;
}

/* Returns false if the table has the digest already. */
static bool add_digest(struct table *table, struct reply *reply, uint64_t digest)
{
	struct table_node *node = arena_alloc(&reply->arena, sizeof(*node));

	if (!node || (!table->buckets && !table_init(table)))
		return !reply_error(reply, fault(ERR_NOMEM, "a list of the conflict journal"));
	for (const struct table_node *at = table_bucket(table, digest); at; at = at->next)
		if (at->hash == digest)
			return false;
	table_add(table, node, digest);
	return true;
}

bool journal_repeats_add(struct journal_repeats *repeats, struct reply *reply, struct bytes name,
			 const struct journal_entry *entry)
{
	if (journal_entry_is_resent(entry))
		return false;
	if (add_digest(&repeats->values, reply, digest_value(entry)))
		return repeats->object && !journal_is_edit(&entry->id) &&
		       repeats->object == digest_object(name, entry);
	if (repeats->wants_only_edits && entry->id.part == PART_TYPE)
		repeats->object = digest_object(name, entry);
	return true;
}

void journal_repeats_fini(struct journal_repeats *repeats)
{
	if (repeats)
		table_fini(&repeats->values);
}
