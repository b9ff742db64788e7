/* SPDX-License-Identifier: Apache-2.0 */
/* json_print.h - JSON values as text.  Pure.  Errors: false if the buffer is full. */
#ifndef SYNC_TWIN_QUERY_JSON_PRINT_H
#define SYNC_TWIN_QUERY_JSON_PRINT_H

#include "shim/base/buffer.h"

#include <jansson.h>

/* Appends compact JSON.  Unlike json_dumps(), this escapes every character that a terminal would
 * interpret, and writes 0.1 instead of 0.10000000000000001. */
bool json_print(struct buffer *buffer, const json_t *value);
/* The same, but a string is appended without quotes or escapes. */
bool json_print_bare(struct buffer *buffer, const json_t *value);

#endif
