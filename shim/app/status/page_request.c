/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/status/page_request.h"

#include <stdlib.h>
#include <string.h>

#define SITE_PATH "/sites/"
#define OFFSET_DIGITS_MAX 9

bool page_request_read_path(struct page_request *request, const char *path)
{
	char problem[ENROL_PROBLEM_BYTES];
	size_t size;

	request->is_json = !strcmp(path, "/status.json");
	if (request->is_json || !strcmp(path, "/"))
		return true;
	if (strncmp(path, SITE_PATH, strlen(SITE_PATH)) != 0)
		return false;
	path += strlen(SITE_PATH);
	size = strcspn(path, ".");
	request->is_json = !strcmp(path + size, ".json");
	if ((path[size] && !request->is_json) || !site_name_is_valid(bytes_of(path, size), problem))
		return false;
	memcpy(request->site, path, size);
	return true;
}

/* Other parameters are ignored, even if they are malformed. */
bool page_request_read_query(struct page_request *request, const char *query)
{
	char name[PARAMETER_BYTES], value[PARAMETER_BYTES];

	while (*query) {
		bool is_filter = !strncmp(query, "q=", strlen("q="));
		bool is_offset = !strncmp(query, "offset=", strlen("offset="));

		if (!query_next(&query, name, value) && (is_filter || is_offset))
			return false;
		if (is_filter)
			memcpy(request->filter, value, strlen(value) + 1);
		if (!is_offset)
			continue;
		if (strlen(value) > OFFSET_DIGITS_MAX || value[strspn(value, "0123456789")])
			return false;
		request->offset = strtoul(value, NULL, 10);
	}
	return true;
}
