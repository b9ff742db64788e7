/* SPDX-License-Identifier: Apache-2.0 */
/* page_request.h - parses the URLs of the status page.
 *
 *	/ and /status.json			the server and its sites; accept ?q=FILTER&offset=N
 *	/sites/NAME and /sites/NAME.json	one site of a hub
 *
 * Pure; any thread. */
#ifndef SHIM_APP_STATUS_PAGE_REQUEST_H
#define SHIM_APP_STATUS_PAGE_REQUEST_H

#include "shim/net/query.h"
#include "sync/enrol/name.h"

struct page_request {
	bool is_json;
	char site[ENROL_NAME_BYTES_MAX + 1]; /* "": the list */
	char filter[PARAMETER_BYTES];	     /* see site_filter.h */
	size_t offset;			     /* the number of matching sites to skip */
};

/* Both fill in their part of a zeroed request, and return false for invalid input. */
bool page_request_read_path(struct page_request *request, const char *path);
bool page_request_read_query(struct page_request *request, const char *query);

#endif
