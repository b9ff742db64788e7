/* SPDX-License-Identifier: Apache-2.0 */
/* out.h - an answer to people and to programs: built once, printed as text or as JSON.
 *
 * An answer is one object; members have names, elements of a list have none (NULL).  As text:
 *   a member      name: value, the values of one object aligned
 *   `text`        sentences, printed without the name
 *   a list        of plain values: with commas, if they fit a line; of objects of plain values: a
 *                 table, if it fits; else each element behind a dash
 * A list that an answer begins with has no name in front.
 * Underneath is a tree of jansson's, so that what a program reads is JSON whatever is in a value.
 * In values, bytes that are no UTF-8 are written as \xNN, in the text form control characters too:
 * a key or a value of somebody else's cannot steer a terminal.
 *
 * Ownership: out_init .. out_fini; texts are copied.
 * Errors: stay with the answer, so that who builds it need not look: out_print() tells of them.
 * NOMEM (a fault); REQUEST_TOO_LARGE beyond OUT_BYTES_MAX.
 * Limits: OUT_DEPTH_MAX objects and lists in each other (a bug beyond). */
#ifndef SHIM_OUTPUT_OUT_H
#define SHIM_OUTPUT_OUT_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "shim/base/limits.h"

#include <jansson.h>

#define OUT_DEPTH_MAX 16	/* objects and lists in each other */
#define OUT_BYTES_MAX (8 * MIB) /* texts of one answer */

enum out_form { OUT_TEXT, OUT_JSON };

struct out {
	json_t *open[OUT_DEPTH_MAX]; /* the answer, and in it what is being filled */
	size_t depth;
	size_t bytes; /* of texts, to keep the bound */
	bool is_compact;
	enum err err;
};

void out_init(struct out *out);
/* Takes over an object or a list (NULL: no memory), which can be printed only as JSON.  It
 * gets one line for the object, or for each element, because scripts may search such lines. */
void out_init_compact(struct out *out, json_t *answer);
void out_fini(struct out *out);

void out_begin(struct out *out, const char *name); /* an object */
void out_begin_list(struct out *out, const char *name);
void out_end(struct out *out);

void out_bytes(struct out *out, const char *name, struct bytes text);
void out_format(struct out *out, const char *name, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void out_number(struct out *out, const char *name, int64_t number);
void out_truth(struct out *out, const char *name, bool truth);
/* RFC 3339 in UTC; nothing where the time is not known (0). */
void out_time(struct out *out, const char *name, int64_t wall_ms);
/* Takes the value over; NULL: no memory. */
void out_json(struct out *out, const char *name, json_t *value);

enum err out_print(const struct out *out, enum out_form form, struct buffer *buffer);

/* A text of jansson's from any bytes; NULL: no memory. */
json_t *out_json_text(struct bytes text);

#endif
