/* SPDX-License-Identifier: Apache-2.0 */
/* json_template.h - the templates of `kubectl -o jsonpath`, applied to one object at a time.
 *
 * A template is text with {PATH}, {"quoted text"} and {range PATH}...{end} in it.  A path that
 * finds nothing prints nothing.  If the first path starts with .items, the template is applied to
 * a List that has the object as its only item.
 * Ownership: json_template_parse() .. json_template_free().  Pure. */
#ifndef SYNC_TWIN_QUERY_JSON_TEMPLATE_H
#define SYNC_TWIN_QUERY_JSON_TEMPLATE_H

#include "shim/base/buffer.h"

#include <jansson.h>

#define JSON_TEMPLATE_PARTS_MAX 256	 /* bounds the stack */
#define JSON_TEMPLATE_ROUNDS_MAX 1000000 /* of all ranges, for one object */

struct json_template;

/* On failure, returns NULL and the rest of the text from the faulty part on. */
struct json_template *json_template_parse(const char *text, const char **ret_rest);
void json_template_free(struct json_template *template);
/* Appends the result, unescaped.  Returns false beyond a limit, or if the buffer is full. */
bool json_template_apply(const struct json_template *template, const json_t *object,
			 struct buffer *buffer);

#endif
