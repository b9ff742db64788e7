/* SPDX-License-Identifier: Apache-2.0 */
/* string_field.h - replaces one string of a stored object, and keeps all other bytes.
 *
 * Ownership: results are in the workspace.  Pure. */
#ifndef SYNC_FLEET_EDIT_STRING_FIELD_H
#define SYNC_FLEET_EDIT_STRING_FIELD_H

#include "sync/fleet/edit/stored.h"

#define STRING_FIELD_POINTER_BYTES_MAX 512 /* bounds the depth of the recursion */

/* `pointer` is a JSON Pointer (RFC 6901) into the object as kubectl shows it.  Only the object's
 * value and type are used.  Returns empty bytes if the pointer does not lead to a string. */
struct bytes string_field_replace(struct workspace *work, const struct stored_object *object,
				  const char *pointer, struct bytes text);
/* The content of a JSON string, with the escapes that an apiserver writes. */
struct bytes string_field_escape(struct workspace *work, struct bytes text);

#endif
