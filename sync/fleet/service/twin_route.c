/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/twin_route.h"

#include "shim/base/slice.h"
#include "sync/enrol/name.h"
#include "sync/twin/apiserver/kubelet_http.h"

#include <stdio.h>

/* A namespace that is named "secrets" counts too, which is simpler than a guess at what the API
 * server makes of an unusual path. */
static bool names_secrets(struct bytes path)
{
	if (slice_skip(&path, "apis/"))
		return false;
	while (path.size)
		if (slice_is(slice_cut(&path, '/'), "secrets"))
			return true;
	return false;
}

bool twin_route_parse(struct bytes head, struct twin_request *ret_request)
{
	struct twin_request request = {.method = slice_until(head, ' ')};
	char method[16], problem[ENROL_PROBLEM_BYTES];
	struct bytes target, site;

	snprintf(method, sizeof(method), "%.*s", (int)request.method.size,
		 (const char *)request.method.data);
	target = kubelet_http_target(head, method);
	if (!slice_skip(&target, TWIN_SITES))
		return false;
	site = slice_until(target, '/');
	target = bytes_of(target.data + site.size, target.size - site.size);
	if (!site_name_is_valid(site, problem) || !slice_skip(&target, TWIN_PROXY) ||
	    (!slice_skip(&target, "/") && slice_until(target, '?').size))
		return false;
	memcpy(request.site, site.data, site.size);
	request.target = target;
	request.rest.data = target.data + target.size;
	request.rest.size = (size_t)(head.data + head.size - request.rest.data) - strlen("\r\n");
	request.is_upgrade = kubelet_http_header(head, "Connection").size &&
			     kubelet_http_header(head, "Upgrade").size;
	request.writes_secret =
		!slice_is(request.method, "GET") && names_secrets(slice_until(target, '?'));
	*ret_request = request;
	return true;
}

bool twin_route_format(const struct twin_request *request, struct buffer *out)
{
	return buffer_append(out, request->method) && buffer_append(out, BYTES_LITERAL(" /")) &&
	       buffer_append(out, request->target) && buffer_append(out, request->rest) &&
	       buffer_append_format(out, "%s\r\n",
				    request->is_upgrade ? "" : "Connection: close\r\n");
}
