/* SPDX-License-Identifier: Apache-2.0 */
/* workspace.h - memory for one piece of planning, and small builders that allocate from it.
 *
 * Errors: a function that runs out of memory returns NULL or empty bytes, and sets `failed`.  The
 * flag stays set, so the caller checks it once, before it writes anything to the store. */
#ifndef SYNC_FLEET_WORKSPACE_H
#define SYNC_FLEET_WORKSPACE_H

#include "shim/base/slice.h"
#include "sync/fleet/layout.h"

struct workspace {
	struct arena arena;
	bool failed;
};

void workspace_init(struct workspace *work);
void workspace_fini(struct workspace *work);

/* Zeroed.  A count of 0 is allowed. */
void *workspace_array(struct workspace *work, size_t count, size_t size);
/* Makes room for one more element.  `list` is the address of the list's pointer. */
bool workspace_grow(struct workspace *work, void *list, size_t count, size_t *capacity,
		    size_t size);

/* The data is never NULL, and a NUL follows it. */
struct bytes workspace_format(struct workspace *work, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
struct bytes workspace_join(struct workspace *work, const struct bytes *parts, size_t count);
#define WORKSPACE_JOIN(work, ...) \
	workspace_join(work, (const struct bytes[]){__VA_ARGS__}, \
		       sizeof((const struct bytes[]){__VA_ARGS__}) / sizeof(struct bytes))

/* One protobuf field with its tag. */
struct bytes workspace_field(struct workspace *work, uint32_t number, struct bytes content);
struct bytes workspace_number(struct workspace *work, uint32_t number, int64_t value);

/* For "%.*s". */
#define BYTES_ARGS(text) (int)(text).size, (text).size ? (const char *)(text).data : ""

static inline bool key_starts_with(struct bytes key, const char *prefix)
{
	return slice_skip(&key, prefix);
}

/* Copies a string into an array, and cuts it if necessary.  NULL is the empty string. */
void text_set(char *to, size_t to_bytes, const char *text);
#define TEXT_SET(array, text) text_set(array, sizeof(array), text)

/* Formats a message.  One that is too long is cut at the start of a UTF-8 character. */
void message_set(char message[FLEET_MESSAGE_BYTES], const char *format, ...)
	__attribute__((format(printf, 2, 3)));

#endif
