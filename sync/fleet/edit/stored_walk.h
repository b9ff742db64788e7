/* SPDX-License-Identifier: Apache-2.0 */
/* stored_walk.h - finds and replaces the pieces of a stored object, for all editors.
 *
 * Apiservers write JSON without white space, and protobuf fields in the order of their numbers.
 * Ownership: results point into the arguments and the workspace.  Pure. */
#ifndef SYNC_FLEET_EDIT_STORED_WALK_H
#define SYNC_FLEET_EDIT_STORED_WALK_H

#include "sync/fleet/workspace.h"

#define ENVELOPE_MAGIC BYTES_LITERAL("k8s\0")

enum { ENVELOPE_TYPE = 1, ENVELOPE_OBJECT = 2 };

/* A field or an element.  If a field is absent, `whole` is empty and marks the place for it. */
struct stored_piece {
	struct bytes whole;
	struct bytes content; /* without the tag, or without the name and the brackets */
	uint32_t number;      /* only in protobuf */
	bool has_content;     /* false for a single number, and for a string in JSON */
};

/* Each function removes the first piece from `rest`, or returns false. */
bool stored_walk_json(struct bytes *rest, struct stored_piece *ret_piece);
bool stored_walk_proto(struct bytes *rest, struct stored_piece *ret_piece);
/* `name` must be escaped. */
struct stored_piece stored_walk_member(struct bytes members, struct bytes name);
/* In a list, `whole` spans all elements, and the content is that of the last one. */
struct stored_piece stored_walk_field(struct bytes message, uint32_t number);
/* Empty unless the value is protobuf. */
struct bytes stored_walk_envelope(struct bytes value);
/* Returns a copy of `all`, within which `part` lies. */
struct bytes stored_walk_replace(struct workspace *work, struct bytes all, struct bytes part,
				 struct bytes with);

#endif
