/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/access/settings.h"

#include "shim/base/slice.h"

#include <uv.h>

bool access_server_parse(const char *url, struct access_server *ret_server)
{
	struct bytes rest = bytes_of_string(url);
	struct access_server server = {0};
	struct host_port parts;

	if (!slice_skip(&rest, "https://"))
		return false;
	parts = host_port_split(slice_cut(&rest, '/'));
	if (slice_is(parts.host, "localhost"))
		parts.host = BYTES_LITERAL("127.0.0.1");
	if (rest.size || parts.is_ambiguous || parts.number <= 0 ||
	    parts.host.size >= sizeof(server.ip))
		return false;
	memcpy(server.ip, parts.host.data, parts.host.size);
	if (uv_ip4_addr(server.ip, parts.number, (struct sockaddr_in *)&server.address) &&
	    uv_ip6_addr(server.ip, parts.number, (struct sockaddr_in6 *)&server.address))
		return false;
	host_port_join(server.ip, (unsigned)parts.number, server.host_port,
		       sizeof(server.host_port));
	*ret_server = server;
	return true;
}
