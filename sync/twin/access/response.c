/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/access/response.h"

#include "sync/apiclient/response.h"
#include "sync/core/object/object_json.h"

#include <ctype.h>

#define MESSAGE_BYTES_SHOWN 340 /* leaves room for the remedy */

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
	unsigned expected = verb == ACCESS_LOGS ? HTTP_STATUS_OK : HTTP_STATUS_SWITCHING_PROTOCOLS;
	enum access_response result = ACCESS_RESPONSE_REFUSED;
	struct api_response response;
	bool needs_more;

	api_response_init(&response, ACCESS_RESPONSE_BYTES_MAX);
	response.stops_at_success = true;
	needs_more = !received.size || api_response_parse(&response, received);
	if (response.status == expected)
		result = ACCESS_RESPONSE_ACCEPTED;
	else if (!is_final && needs_more)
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
