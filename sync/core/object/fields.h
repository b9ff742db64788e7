/* SPDX-License-Identifier: Apache-2.0 */
/* fields.h - names and types of the protobuf fields of Kubernetes' own kinds, from fields.txt.
 *
 * Ownership: all of it is static. */
#ifndef SYNC_CORE_OBJECT_FIELDS_H
#define SYNC_CORE_OBJECT_FIELDS_H

#include "shim/base/bytes.h"

enum field_mark { FIELD_ONE, FIELD_LIST, FIELD_MAP };

/* A line of fields.txt; empty: a message that is not known. */
struct message_names {
	struct bytes line;
};

struct field_names {
	uint32_t number;
	struct bytes name;
	enum field_mark mark;
	char scalar; /* s text, b bytes, t truth, i number, d double; 0: a message */
	struct message_names message;
	struct bytes json_name; /* empty: JSON inlines the content of the field in its parent */
	bool json_keeps_zero;	/* of a single scalar */
};

struct message_names fields_of_kind(struct bytes api_version, struct bytes kind);
/* Whether it is the message of this name. */
bool fields_is(struct message_names message, const char *name);

bool fields_by_name(struct message_names message, struct bytes name, struct field_names *ret_field);

/* Each function advances to the next message or field, or returns false after the last one.  Start
 * with zeroed memory.  Messages come in the order of their names and addresses. */
bool fields_next_message(struct message_names *message);
bool fields_next(struct message_names message, struct field_names *field);

#endif
