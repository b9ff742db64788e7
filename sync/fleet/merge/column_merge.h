/* SPDX-License-Identifier: Apache-2.0 */
/* column_merge.h - compares and merges the columns of an object that stays in place.
 *
 * The UID of the revisions' objects has already been replaced with the twin's.
 * Internal to sync/fleet.  Pure. */
#ifndef SYNC_FLEET_MERGE_COLUMN_MERGE_H
#define SYNC_FLEET_MERGE_COLUMN_MERGE_H

#include "sync/fleet/merge/object_merge.h"

struct merge_sides {
	struct workspace *work;
	const struct merge_request *request;
	struct stored_object before; /* has no columns if there is no such object */
	struct stored_object after;
	struct stored_object twin; /* without the fields of filled_fields.h */
	struct stored_object whole_twin;
	bool has_new_uid; /* at the fleet */
};

/* Whether everything except metadata and status is equal. */
bool columns_have_same_content(const struct stored_object *a, const struct stored_object *b);
bool columns_are_modified(const struct stored_object *delivered, const struct stored_object *twin,
			  json_t *ret_fields);
/* Whether the object is a Secret or ConfigMap without entries, which the site may fill. */
bool columns_are_placeholder(const struct stored_object *object);
/* Whether the rules prefer the site's value of the column; NULL stands for the whole object. */
bool columns_prefer_site(const struct merge_sides *sides, const struct column_id *id);
/* The twin and the new object must have the same encoding. */
struct merge_outcome columns_merge(const struct merge_sides *sides, bool is_reset);

#endif
