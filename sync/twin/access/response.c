/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/access/response.h"

#include "sync/core/object/object_json.h"

#include <ctype.h>

#define MESSAGE_BYTES_SHOWN 340 /* leaves room for the remedy */

struct api_response {
	unsigned status; /* 0 until the head is complete */
	bool is_complete;
	struct buffer body;
};

static int on_head(http_parser *parser)
{
	struct api_response *response = parser->data;

	response->status = parser->status_code;
	return response->status < HTTP_STATUS_BAD_REQUEST ? -1 : 0; /* Only errors are read on. */
}

static int on_body(http_parser *parser, const char *at, size_t size)
{
	struct api_response *response = parser->data;

	return !buffer_append(&response->body, bytes_of(at, size));
}

static int on_complete(http_parser *parser)
{
	((struct api_response *)parser->data)->is_complete = true;
	return -1;
}

static const char *remedy_of(unsigned status)
{
	if (status == HTTP_STATUS_UNAUTHORIZED)
		return ". The token is not valid. At the site, delete the Secret "
		       "kube-system/kedge-pod-access and apply pod-access.yaml again";
	if (status == HTTP_STATUS_FORBIDDEN)
		return ". Check the site's admission policies, and the roles in pod-access.yaml";
	return "";
}

/* A 401 is about the site's token.  kubectl would take it for a problem of its own credentials. */
static void describe_refusal(const struct api_response *response, struct access_error *error)
{
	struct bytes text = buffer_bytes(&response->body);
	json_t *json = json_loadb((const char *)text.data, text.size, 0, NULL);
	unsigned status = response->status;

	if (object_json_text(json, "message")[0])
		text = bytes_of_string(object_json_text(json, "message"));
	if (text.size > MESSAGE_BYTES_SHOWN)
		text.size = MESSAGE_BYTES_SHOWN;
	while (text.size && isspace(text.data[text.size - 1]))
		text.size--;
	if (status < HTTP_STATUS_BAD_REQUEST || status == HTTP_STATUS_UNAUTHORIZED)
		status = HTTP_STATUS_BAD_GATEWAY;
	access_fail(error, status, "the site's API server answered %u%s%.*s%s", response->status,
		    text.size ? ": " : "", (int)text.size, (const char *)text.data,
		    remedy_of(response->status));
	json_decref(json);
}

enum access_response access_response_check(enum access_verb verb, struct bytes received,
					   bool is_final, struct access_error *error)
{
	static const http_parser_settings settings = {.on_headers_complete = on_head,
						      .on_body = on_body,
						      .on_message_complete = on_complete};
	unsigned expected = verb == ACCESS_LOGS ? HTTP_STATUS_OK : HTTP_STATUS_SWITCHING_PROTOCOLS;
	struct api_response response = {.body = BUFFER_INIT(ACCESS_RESPONSE_BYTES_MAX)};
	enum access_response result = ACCESS_RESPONSE_REFUSED;
	http_parser parser = {.data = &response};

	http_parser_init(&parser, HTTP_RESPONSE);
	http_parser_execute(&parser, &settings, (const char *)received.data, received.size);
	if (response.status == expected)
		result = ACCESS_RESPONSE_ACCEPTED;
	else if (!is_final && !response.is_complete && !parser.http_errno)
		result = ACCESS_RESPONSE_INCOMPLETE;
	else if (response.status)
		describe_refusal(&response, error);
	else
		access_fail(error, HTTP_STATUS_BAD_GATEWAY,
			    "the site's API server sent no valid HTTP response. Check its log, and "
			    "`pod-access-server` at the site");
	buffer_fini(&response.body);
	return result;
}
