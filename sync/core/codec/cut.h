/* SPDX-License-Identifier: Apache-2.0 */
/* cut.h - the fields of one object cut into columns, or taken over from the value before.
 *
 * split.c makes an object of what is cut here.  Ownership: all is in the arena of the work, and
 * lives as long.  Errors: false, and work.no_memory says whether it was memory; what was added
 * before stays.
 * Internal to sync/core/codec. */
#ifndef SYNC_CORE_CODEC_CUT_H
#define SYNC_CORE_CODEC_CUT_H

#include "sync/core/codec/layout.h"
#include "sync/core/codec/type.h"

/* What a split leaves to that of the next value. */
struct cuts {
	struct type type;
	struct items fields;
	struct items metadata; /* its fields, with columns counted from its first */
	size_t metadata_from;
	struct bytes uid;
	const struct column *columns; /* as they were cut */
	bool is_exact;
};

struct split {
	struct work work;
	const struct cuts *before; /* of the value that this one follows, if the type is the same */
	struct cuts *cuts;
	const struct format *format;
	struct type type;
	const struct kind_layout *kind;
	struct bytes uid;
	/* Whatever was cut so far is sure to give back what it was cut from (format.h). */
	bool is_exact;
	enum err fault; /* logged where it arose */
	struct column *columns;
	size_t count;
	size_t capacity;
};

/* Where the column stands; the layout follows from it. */
struct place {
	struct bytes field;
	struct bytes sub;
};

/* Where in a value's fields one of the value before is looked for next. */
struct earlier {
	const struct items *fields;
	const struct column *columns;
	size_t at;
};

bool cut_add(struct split *split, struct place place, enum column_part part, struct bytes entry,
	     struct bytes bytes);

/* A top-level field. */
bool cut_field(struct split *split, struct item *field, struct earlier *earlier);

#endif
