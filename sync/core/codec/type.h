/* SPDX-License-Identifier: Apache-2.0 */
/* type.h - the type column: encoding, apiVersion, kind, and what stands behind the object.
 *
 * Bytes: one letter for the encoding; then, each with its length, apiVersion and kind as the
 * encoding writes them and what follows the object (the envelope's last fields, JSON's newline).
 * Internal to sync/core/codec. */
#ifndef SYNC_CORE_CODEC_TYPE_H
#define SYNC_CORE_CODEC_TYPE_H

#include "sync/core/codec/format.h"

#define TYPE_OPAQUE BYTES_LITERAL("o\0\0\0") /* the column of what is no object */

struct type {
	struct object_type known;
	struct bytes api_version; /* as written */
	struct bytes kind;
	struct bytes tail;
	struct bytes column; /* all of it */
	bool is_exact;	     /* type_put() is sure to give the value back; set by type_find() */
};

/* Recognises the encoding and reads the object's fields in it; before: the type of the value that
 * this one follows, or NULL.  false: no object. */
bool type_find(struct work *work, struct bytes value, const struct type *before,
	       struct type *ret_type, struct items *ret_fields);
bool type_read(struct bytes column, struct type *ret_type);
/* The value whose fields are in the container. */
bool type_put(const struct type *type, struct bytes container, struct buffer *buffer);
uint32_t type_layout(const struct object_type *type, struct bytes field, enum column_part part);

#endif
