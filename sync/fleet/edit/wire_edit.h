/* SPDX-License-Identifier: Apache-2.0 */
/* wire_edit.h - edits fields inside a stored protobuf object by their numbers.
 *
 * Fields stay in the order in which an apiserver writes them.
 * Ownership: results point into the arguments and the workspace.  Pure. */
#ifndef SYNC_FLEET_EDIT_WIRE_EDIT_H
#define SYNC_FLEET_EDIT_WIRE_EDIT_H

#include "sync/fleet/edit/stored.h"

enum { WIRE_METADATA = 1, WIRE_SPEC = 2 };

/* The content of a top-level field; empty if it is absent, or the value is not protobuf. */
struct bytes wire_edit_part(struct bytes value, uint32_t number);
/* A value that is not protobuf is returned unchanged. */
struct bytes wire_edit_with_part(struct workspace *work, struct bytes value, uint32_t number,
				 struct bytes content);

/* Replaces all fields of a message that have the number.  `fields` includes the tags. */
struct bytes wire_edit_replace(struct workspace *work, struct bytes message, uint32_t number,
			       struct bytes fields);
struct bytes wire_edit_set_text(struct workspace *work, struct bytes message, uint32_t number,
				const char *text);
/* Adds an element to a list of messages or strings. */
struct bytes wire_edit_append(struct workspace *work, struct bytes message, uint32_t number,
			      struct bytes content);
/* Replaces each element of such a list with the result of `fn`. */
typedef struct bytes wire_edit_fn(struct workspace *work, struct bytes content,
				  const void *context);
struct bytes wire_edit_each(struct workspace *work, struct bytes message, uint32_t number,
			    wire_edit_fn *fn, const void *context);

#endif
