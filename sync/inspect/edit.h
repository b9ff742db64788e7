/* SPDX-License-Identifier: Apache-2.0 */
/* edit.h - new values of objects, put together from columns.  Internal to sync/inspect. */
#ifndef SYNC_INSPECT_EDIT_H
#define SYNC_INSPECT_EDIT_H

#include "sync/core/engine/key_report.h"

/* As an apiserver does it: where the new value is the same object with another spec, it gets the
 * next generation, so that controllers see the change. */
enum err edit_raise_generation(const struct key_report *report, struct arena *arena,
			       struct bytes *value);

/* Returns the value with this column in it, or without the field if the column is the marker of a
 * removal.  MALFORMED: the column has another layout, or is a part of an undivided field. */
enum err edit_put_column(struct bytes value, const struct column *column, struct arena *arena,
			 struct bytes *ret_value);

enum err edit_remove_column(struct bytes value, const struct column_id *id, struct arena *arena,
			    struct bytes *ret_value);

/* An object of these columns, in any order; of several with one id the first counts.  MALFORMED:
 * they are not a whole object. */
enum err edit_join(const struct column *columns, size_t count, struct arena *arena,
		   struct bytes *ret_value);

#endif
