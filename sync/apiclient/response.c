/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/apiclient/response.h"

#include "shim/base/list.h"

static struct api_response *response_of(http_parser *parser)
{
	return container_of(parser, struct api_response, parser);
}

static int on_head(http_parser *parser)
{
	struct api_response *response = response_of(parser);

	response->status = parser->status_code;
	return response->stops_at_success && response->status < HTTP_STATUS_BAD_REQUEST ? -1 : 0;
}

static int on_body(http_parser *parser, const char *at, size_t size)
{
	return !buffer_append(&response_of(parser)->body, bytes_of(at, size));
}

static int on_complete(http_parser *parser)
{
	response_of(parser)->is_complete = true;
	response_of(parser)->keeps_connection = http_should_keep_alive(parser);
	return -1;
}

void api_response_init(struct api_response *response, size_t body_bytes_max)
{
	*response = (struct api_response){.body = BUFFER_INIT(body_bytes_max)};
	http_parser_init(&response->parser, HTTP_RESPONSE);
}

bool api_response_parse(struct api_response *response, struct bytes data)
{
	static const http_parser_settings settings = {.on_headers_complete = on_head,
						      .on_body = on_body,
						      .on_message_complete = on_complete};

	http_parser_execute(&response->parser, &settings, (const char *)data.data, data.size);
	return data.size && !response->parser.http_errno;
}
