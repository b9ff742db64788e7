/* SPDX-License-Identifier: Apache-2.0 */
/* query.h - decodes the path and the query of an HTTP request.  Pure; any thread. */
#ifndef SHIM_NET_QUERY_H
#define SHIM_NET_QUERY_H

#include <stdbool.h>
#include <stddef.h>

#define PARAMETER_BYTES 256 /* of a decoded path, name or value, with its NUL */

/* Undoes percent-encoding.  Returns false if the text is malformed, too long or contains a NUL. */
bool query_decode(const char *text, size_t size, bool plus_is_space, char out[PARAMETER_BYTES]);
/* Decodes the first parameter, and advances *query past it even if it is malformed. */
bool query_next(const char **query, char name[PARAMETER_BYTES], char value[PARAMETER_BYTES]);
/* Whether the query has the parameter with this value, or with any value for NULL.  Malformed
 * parameters are skipped, as in Go. */
bool query_has(const char *query, const char *name, const char *value);

#endif
