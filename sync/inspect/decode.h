/* SPDX-License-Identifier: Apache-2.0 */
/* decode.h - what a column holds, as a tree that people can read.
 *
 * The decoder of sync/core/object reads the value, so fields have the names that `kedge get`
 * prints.  Binary data is shown as text if it is text, and otherwise in base64.
 *
 * Ownership: results are the caller's (json_decref).  Pure; any thread.
 * Errors: NULL, no memory.
 * Limits: DECODE_DEPTH_MAX, and DECODE_VALUES_MAX of one column; beyond, bytes are shown.  A text
 * beyond INSPECT_TEXT_BYTES_MAX is cut and says so, unless all of it is wanted. */
#ifndef SYNC_INSPECT_DECODE_H
#define SYNC_INSPECT_DECODE_H

#include "shim/base/buffer.h"
#include "sync/core/codec/object.h"

#include <jansson.h>

#define DECODE_DEPTH_MAX 64
#define DECODE_VALUES_MAX 65536 /* of one column; some 8 MiB */

/* type: that with which the column was written; of metadata its encoding is enough. */
json_t *decode_column(const struct column *column, const struct object_type *type, bool full);

/* The paths of a tree's plain values, and these: {"template.containers[app].image": "x"}.  An
 * element of a list is known by its name where all have one, else by its number. */
json_t *decode_paths(const json_t *tree);

/* "spec", "metadata.labels[tier]", "data[app.conf]". */
bool decode_put_name(const struct column_id *id, struct buffer *buffer);

json_t *decode_text(struct bytes text, bool full);

#endif
