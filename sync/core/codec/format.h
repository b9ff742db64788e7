/* SPDX-License-Identifier: Apache-2.0 */
/* format.h - one face for protobuf, JSON and CBOR: containers of items, read and put together.
 *
 * A container is a message's payload, a JSON object or a CBOR map.  Reading checks that the whole
 * container is well-formed as far as cutting needs it and gives false at anything else, so what was
 * read can be moved about.  Nothing is decoded but names.
 *
 * Ownership: items point into the container; lists and what is put together are in the arena.
 * Internal to sync/core/codec. */
#ifndef SYNC_CORE_CODEC_FORMAT_H
#define SYNC_CORE_CODEC_FORMAT_H

#include "sync/core/codec/object.h"
#include "sync/core/wire.h"

struct work { /* one call of the codec */
	struct arena *arena;
	bool no_memory;
	/* Set around a read_fields(): the fields of the container that this one follows.  What
	 * stands as it did is not read again; its items are those of then. */
	const struct items *before;
};

void *work_alloc(struct work *work, size_t size); /* notes where there is no memory, as the next */
/* Moves what a buffer holds into the arena; fits: whether all of it had room there. */
bool work_keep(struct work *work, struct buffer *buffer, bool fits, struct bytes *ret_bytes);

struct item {
	struct bytes name;  /* JSON: between the quotes as written; empty in protobuf */
	uint32_t number;    /* protobuf's field number */
	struct bytes whole; /* the item with its name or tag; repeated fields all together */
	struct bytes value; /* what it holds; the first of repeated ones; empty for numbers */
	struct bytes sort;  /* set by who orders items */
	uint32_t from;	    /* set by who cuts items: its columns, in the order of cutting */
	uint32_t columns;
};

struct items {
	struct item *list;
	size_t count;
	size_t capacity;
};

bool items_add(struct work *work, struct items *items, struct item item);
/* The first field of that number in protobuf, else of that name; or NULL. */
struct item *items_find(const struct items *items, enum object_format format, const char *name,
			uint32_t number);
/* Names that are empty are those of the orders. */
bool items_are_named(const struct items *items);

struct frame { /* how to name what is put together */
	struct bytes name;
	uint32_t number;
};

struct format {
	enum object_format format;
	/* Fields of a container, repeated ones together, in the order in which they stand. */
	bool (*read_fields)(struct work *work, struct bytes container, struct items *ret_items);
	/* Elements of a field that is a list, or entries of a map: name is the key. */
	bool (*read_inside)(struct work *work, const struct item *field, bool list,
			    struct items *ret_items);
	bool (*read_text)(struct bytes value, struct bytes *ret_text);
	/* The usual order of fields and of map entries. */
	int (*compare_fields)(const struct item *a, const struct item *b);
	int (*compare_names)(struct bytes a, struct bytes b);
	/* The container that holds these items, without its own name. */
	bool (*put_container)(struct buffer *buffer, const struct item *items, size_t count);
	/* A field as it stands in its container. */
	bool (*put_struct)(struct buffer *buffer, struct frame frame, struct bytes container);
	/* Whether put_struct() is sure to give the field back from its value, and the other puts
	 * what they put together from what was read: then a cut needs no further proof. */
	bool (*is_exact)(const struct item *field);
	/* A field that is a map or a list. */
	bool (*put_inside)(struct buffer *buffer, struct frame frame, bool list,
			   const struct items *items);
};

extern const struct format format_proto;
extern const struct format format_json;
extern const struct format format_cbor;

const struct format *format_of(enum object_format format);
/* Whether the field is the boolean true. */
bool item_is_true(const struct format *format, const struct item *item);

#endif
