/* SPDX-License-Identifier: Apache-2.0 */
/* managers.h - the entries of metadata.managedFields, in which an API server records which manager
 * owns which fields.
 *
 * Ownership: results are in the arena or point into the entries.  Pure.
 * Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_CODEC_MANAGERS_H
#define SYNC_CORE_CODEC_MANAGERS_H

#include "sync/core/codec/object.h"

#include <jansson.h>

/* Returns the manager's name if the column is an entry for the object itself, and not for one of
 * its subresources.  Otherwise the result has no data. */
struct bytes managers_name(const struct column_id *id);
/* Whether it is such an entry, and belongs to a server-side apply. */
bool managers_is_applier(const struct column_id *id);
/* Returns the entry's time as it is stored.  It changes when the manager changes the object, and
 * not when another manager takes one of its fields. */
enum err managers_time(const struct column *entry, struct arena *arena, struct bytes *ret_time);
/* The order is negative if `other`, which may be any entry, has the later time. */
enum err managers_compare_times(const struct column *entry, struct bytes other, struct arena *arena,
				int *ret_order);
/* Adds the fields of `other`, another version of the entry, and keeps the later time.  The entry
 * stays as it is if one of the two is malformed. */
enum err managers_unite(struct column *entry, struct bytes other, struct arena *arena);
/* Removes the fields of `other`, which may be any entry.  The entry has no bytes if no field is
 * left, and stays as it is if one of the two is malformed. */
enum err managers_subtract(struct column *entry, struct bytes other, struct arena *arena);

struct described_value {      /* Either is NULL if it does not exist, or is not known. */
	const json_t *before; /* when the entry was written */
	const json_t *now;
};

/* Like managers_subtract(), but removes the fields that have changed in the object, and those that
 * are neither in it nor in `other`, another version of the entry.  It needs `object.now`. */
enum err managers_prune(struct column *entry, struct bytes other, struct described_value object,
			struct arena *arena);

#endif
