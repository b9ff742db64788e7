/* SPDX-License-Identifier: Apache-2.0 */
/* reported_sites.c - kedge.Hub/ReportedSites names the sites whose Site objects this server keeps
 * up to date.  Stored data cannot prove that, because a snapshot would contain the proof too.
 *
 * The request has no fields.  The response has `ResponseHeader header = 1`, which forwarding in a
 * pair requires, and `repeated string sites = 2`. */
#include "shim/rpc/rpc_internal.h"

static bool append_response(struct rpc_server *server, struct buffer *out)
{
	const struct rpc_config *config = &server->config;
	struct wire_header header = rpc_header(server, store_client_head(config->store));
	size_t size = wire_header_size(&header);

	if (!buffer_reserve(out, pb_message_size(1, size)))
		return false;
	wire_put_header(pb_put_message(buffer_end(out), 1, size), &header);
	out->size += pb_message_size(1, size);
	return !config->append_reported_sites ||
	       config->append_reported_sites(config->pause_context, out);
}

void reported_sites(struct call *call, struct bytes message)
{
	struct buffer out = BUFFER_INIT(ANSWER_BYTES_MAX);

	if (!rpc_take_numbers(call, message, NULL, 0))
		return;
	if (append_response(rpc_of(call), &out)) {
		call_reply(call, &out);
		return;
	}
	buffer_fini(&out);
	call_fail(call, fault(ERR_NOMEM, "the names of sites"));
}
