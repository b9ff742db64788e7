/* SPDX-License-Identifier: Apache-2.0 */
/* http1_fields.h - collects the headers of one HTTP/1.1 request, which the parser delivers in
 * pieces.
 *
 * Ownership: the caller initializes and frees `text`, and may reuse it for the next request.
 * Threads: the loop.  Errors: false if there is not enough memory.
 * Limits: the maximum of `text`.  The caller enforces the size limit for headers. */
#ifndef SHIM_NET_HTTP1_FIELDS_H
#define SHIM_NET_HTTP1_FIELDS_H

#include "shim/base/buffer.h"

struct http1_fields {
	struct buffer text; /* name, NUL, value, NUL, and so on */
	bool is_in_value;
};

void http1_fields_begin(struct http1_fields *fields);
bool http1_fields_name(struct http1_fields *fields, struct bytes piece);
bool http1_fields_value(struct http1_fields *fields, struct bytes piece);
bool http1_fields_end(struct http1_fields *fields);

/* Returns the first header with this name, ignoring case, or NULL.  ret_count may be NULL.  Call it
 * after http1_fields_end(). */
const char *http1_field(const struct http1_fields *fields, const char *name, unsigned *ret_count);

#endif
