/* SPDX-License-Identifier: Apache-2.0 */
/* document.h - reads and writes the objects that an API server stores as JSON or CBOR.
 *
 * An API server reads custom resources in both encodings, so kedge writes only JSON.
 * Ownership: the caller releases a parsed object.  Pure; any thread. */
#ifndef SYNC_CORE_OBJECT_DOCUMENT_H
#define SYNC_CORE_OBJECT_DOCUMENT_H

#include "shim/base/arena.h"

#include <jansson.h>

bool document_is_cbor(struct bytes value);
/* Returns all fields, so that the object can be written back, or NULL for any other encoding. */
json_t *document_parse(struct bytes value);
/* Prints the same bytes as an API server, because sync and delivery compare bytes.  `flags` is
 * JSON_SORT_KEYS for a custom resource, and otherwise 0.  Returns false if memory runs out. */
bool document_print(const json_t *object, size_t flags, struct arena *arena,
		    struct bytes *ret_value);

#endif
