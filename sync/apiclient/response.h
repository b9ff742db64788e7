/* SPDX-License-Identifier: Apache-2.0 */
/* response.h - parses one HTTP response of an API server, in pieces of any size.  Pure. */
#ifndef SYNC_APICLIENT_RESPONSE_H
#define SYNC_APICLIENT_RESPONSE_H

#include "shim/base/buffer.h"

#include <http_parser.h>

struct api_response {
	http_parser parser;
	bool stops_at_success; /* The caller may set this to read the bodies of errors only. */
	unsigned status;       /* 0 until the head is complete */
	struct buffer body;    /* The caller frees it. */
	bool is_complete;
	bool keeps_connection; /* The server accepts another request on the connection. */
};

void api_response_init(struct api_response *response, size_t body_bytes_max);
/* Empty data is the end of the connection.  Returns whether the parser needs more data.  It needs
 * none if the response is complete, malformed or too large. */
bool api_response_parse(struct api_response *response, struct bytes data);

#endif
