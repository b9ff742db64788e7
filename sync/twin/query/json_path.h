/* SPDX-License-Identifier: Apache-2.0 */
/* json_path.h - paths into JSON, in kubectl's dialect of JSONPath.
 *
 *   .name  .a\.b  ['a.b']   a member; the first dot is optional
 *   [2]  [-1]  [0,2]        elements
 *   [1:3]  [::2]            a slice
 *   [*]  .*                 all elements or members
 *   ..name                  a member at any depth
 *   [?(@.type=="Ready")]    the elements that meet a condition: == != < <= > >=, or only a path
 *
 * A path may start with @ or $.  Ownership: json_path_take() .. json_path_free().  Pure. */
#ifndef SYNC_TWIN_QUERY_JSON_PATH_H
#define SYNC_TWIN_QUERY_JSON_PATH_H

#include <jansson.h>
#include <stdbool.h>

#define JSON_PATH_STEPS_MAX 64	     /* including those of conditions; bounds the stack */
#define JSON_PATH_VISITS_MAX 4000000 /* for one search; repeated ".." multiplies the work */

struct json_path;

/* Parses the path at the start of `*text`, and advances `*text` to the first character after it.
 * Returns NULL for a syntax error, or if there is no memory. */
struct json_path *json_path_take(const char **text);
/* Parses a whole text, which may be in braces. */
struct json_path *json_path_parse(const char *text);
void json_path_free(struct json_path *path);

/* Whether the first step selects the member of this name. */
bool json_path_starts_with(const struct json_path *path, const char *name);
/* Returns a new array of the values found; NULL beyond the limit, or if there is no memory. */
json_t *json_path_find(const struct json_path *path, const json_t *root);

/* Parses a string in single or double quotes, and advances `*text`.  Returns NULL on failure. */
json_t *json_path_take_quoted(const char **text);

#endif
