/* SPDX-License-Identifier: Apache-2.0 */
/* table.h - table-driven protobuf coding.  A table has a row for each field number, which says how
 * to encode and decode that field.  Internal to sync/core/message.
 *
 * The encoder writes fields in ascending order and in their shortest form, and omits those that are
 * zero or empty, so equal messages have equal bytes.  The decoder accepts any order, and skips
 * unknown fields.
 *
 * Errors: functions return false, and the error is recorded in struct coding. */
#ifndef SYNC_CORE_MESSAGE_TABLE_H
#define SYNC_CORE_MESSAGE_TABLE_H

#include "api/reader.h"
#include "sync/core/message/message.h"

struct coding {		     /* the state of encoding or decoding one message */
	struct arena *arena; /* holds decoded data, and the encoder's temporary data */
	/* The distinct actors of a window's touches; the encoder sorts them. */
	struct actor *actors;
	size_t actor_count;
	size_t touches_left; /* how many more touches the message may have */
	enum err err;	     /* the first error */
};

bool coding_failed(struct coding *coding, enum err e); /* always returns false */
bool coding_malformed(struct coding *coding);

#define NUMBERS_MAX 52 /* the limit for field numbers in a table */

struct runs { /* the length-delimited fields of a message that is being decoded */
	struct bytes whole;
	/* By field number; the last occurrence wins, as in protobuf; empty if absent. */
	struct bytes last[NUMBERS_MAX];
};

enum part_type {
	PART_NONE,
	PART_U32,
	PART_U64,
	PART_I64,      /* not negative */
	PART_REVISION, /* a revision, or 0 */
	PART_BOOL,
	PART_ENUM, /* `most` is the highest known value */
	/* Like PART_ENUM, but higher values decode as `most`, which means unknown. */
	PART_ENUM_OPEN,
	PART_FIXED64,
	PART_BYTES,  /* of any size */
	PART_ARRAY,  /* exactly `most` bytes */
	PART_TABLE,  /* an embedded message */
	PART_LIST,   /* at most `most` elements, allocated in the arena */
	PART_CUSTOM, /* has its own functions, and is decoded after all other fields */
};

struct message_field {
	enum part_type type;
	size_t offset;
	uint64_t most;
	const struct message_field *parts; /* TABLE: its rows; LIST: the row for an element */
	size_t count; /* TABLE: the number of rows; LIST: the offset of the element count */
	size_t size;  /* LIST: the size of an element in memory */
	bool (*put)(struct coding *coding, uint32_t number, const void *from,
		    struct buffer *buffer);
	bool (*take)(struct coding *coding, uint32_t number, const struct runs *runs, void *into);
};

#define AT(holder, member) offsetof(struct holder, member)
#define PART(kind, holder, member)                                                                 \
	{                                                                                          \
		.type = PART_##kind, .offset = AT(holder, member)                                  \
	}
#define PART_TO(kind, holder, member, to)                                                          \
	{                                                                                          \
		.type = PART_##kind, .offset = AT(holder, member), .most = (to)                    \
	}
#define TABLE(at, rows)                                                                            \
	{                                                                                          \
		.type = PART_TABLE, .offset = (at), .parts = (rows),                               \
		.count = sizeof(rows) / sizeof(*(rows))                                            \
	}
#define LIST(holder, member, number, to, element)                                                  \
	{                                                                                          \
		.type = PART_LIST, .offset = AT(holder, member), .most = (to),                     \
		.parts = &(element), .count = AT(holder, number),                                  \
		.size = sizeof(*((struct holder *)0)->member)                                      \
	}
#define CUSTOM(at, name)                                                                           \
	{                                                                                          \
		.type = PART_CUSTOM, .offset = (at), .put = put_##name, .take = take_##name        \
	}

/* These two encode and decode the struct that a table describes. */
bool put_parts(struct coding *coding, const struct message_field *parts, size_t count,
	       const void *from, struct buffer *buffer);
bool take_parts(struct coding *coding, const struct message_field *parts, size_t count,
		struct bytes message, void *into);

/* Encodes one field, even if it is zero or empty. */
bool put_part(struct coding *coding, uint32_t number, const struct message_field *part,
	      const void *from, struct buffer *buffer);
bool put_list(struct coding *coding, uint32_t number, const struct message_field *list,
	      const void *from, struct buffer *buffer);
/* Counts the elements first.  If there are none, the output is left unchanged. */
bool take_list(struct coding *coding, uint32_t number, const struct message_field *list,
	       struct bytes message, void *into);

/* These two enclose a length-delimited field whose contents the caller appends.  fits: whether
 * those appends succeeded. */
bool run_open(struct coding *coding, uint32_t number, struct buffer *buffer, size_t *ret_start);
bool run_close(struct coding *coding, struct buffer *buffer, size_t start, bool fits);
/* Returns the next length-delimited field with this number. */
bool next_run(struct reader *reader, uint32_t number, struct bytes *ret_run);

/* entries.c */
extern const struct message_field actor_parts[3], entry_part;
bool put_vector(struct coding *coding, uint32_t number, const void *from, struct buffer *buffer);
bool take_vector(struct coding *coding, uint32_t number, const struct runs *runs, void *into);
bool put_actors(struct coding *coding, uint32_t number, const void *from, struct buffer *buffer);
bool take_actors(struct coding *coding, uint32_t number, const struct runs *runs, void *into);

#endif
