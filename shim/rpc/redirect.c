/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/redirect.h"

#include <stdio.h>
#include <string.h>

/* Only paths of these characters are redirected.  A browser may interpret others: it treats a
 * backslash as a slash. */
static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.~%/";

/* Removes the last segment, but not the root. */
static char *go_up(char *begin, char *end)
{
	while (end > begin && *--end != '/')
		;
	return end;
}

/* Removes empty and "." segments and resolves "..".  A trailing slash is kept. */
static void clean(const char *path, char *out)
{
	char *end = out;
	size_t size;

	for (; *path; path += size) {
		path += strspn(path, "/");
		size = strcspn(path, "/");
		if (size == 2 && !strncmp(path, "..", 2)) {
			end = go_up(out, end);
		} else if (size && (size != 1 || *path != '.')) {
			*end++ = '/';
			memcpy(end, path, size);
			end += size;
		}
	}
	if (end == out || path[-1] == '/')
		*end++ = '/';
	*end = 0;
}

bool redirect_is_due(const struct http_request *request, char location[HTTP_LOCATION_BYTES])
{
	const char *path = request->path;
	size_t size = strlen(path), length;

	/* The location may also need a slash, a question mark and a NUL. */
	if (*path != '/' || strspn(path, plain) != size ||
	    size + strlen(request->query) + 3 > HTTP_LOCATION_BYTES)
		return false;
	clean(path, location);
	length = strlen(location);
	if (!strcmp(location, "/v3"))
		memcpy(location + length++, "/", 2);
	if (!strcmp(location, path)) {
		*location = 0;
		return false;
	}
	if (*request->query)
		snprintf(location + length, HTTP_LOCATION_BYTES - length, "?%s", request->query);
	return true;
}
