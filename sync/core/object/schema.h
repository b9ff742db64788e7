/* SPDX-License-Identifier: Apache-2.0 */
/* schema.h - the protobuf messages of the built-in kinds, indexed for fast decoding.
 *
 * The index is built from sync/core/object/fields.txt on first use.
 * Ownership: the index is immutable and lives as long as the process.  Threads: any. */
#ifndef SYNC_CORE_OBJECT_SCHEMA_H
#define SYNC_CORE_OBJECT_SCHEMA_H

#include "sync/core/object/fields.h"

/* What a message looks like in JSON. */
enum schema_form {
	SCHEMA_OBJECT,
	SCHEMA_LIST, /* a message that only wraps a list */
	SCHEMA_TIME,
	SCHEMA_MICRO_TIME,
	SCHEMA_QUANTITY,
	SCHEMA_INT_OR_STRING,
	SCHEMA_EMBEDDED, /* FieldsV1 and RawExtension: bytes that hold JSON or CBOR */
};

struct schema_field {
	struct field_names names;	      /* number 0: the message has no such field */
	const struct schema_message *message; /* NULL for a scalar */
	bool is_managed_fields;
};

struct schema_message {
	struct message_names names;
	enum schema_form form;
	struct schema_field *fields; /* indexed by field number */
	uint32_t field_count;
};

/* Returns false if there was no memory for the index. */
bool schema_load(void);
/* Requires schema_load().  Returns NULL for an unknown kind or version. */
const struct schema_message *schema_of_kind(struct bytes api_version, struct bytes kind);

static inline const struct schema_field *schema_field(const struct schema_message *message,
						      uint32_t number)
{
	if (number >= message->field_count || !message->fields[number].names.number)
		return NULL;
	return &message->fields[number];
}

#endif
