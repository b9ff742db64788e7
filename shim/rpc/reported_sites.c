/* SPDX-License-Identifier: Apache-2.0 */
/* reported_sites.c - kedge.Hub/ReportedSites names the sites whose Site objects this server keeps
 * up to date.  Stored data cannot prove that, because a snapshot would contain the proof too.
 *
 * The request has no fields, and the response is `repeated string sites = 1`. */
#include "shim/rpc/rpc_internal.h"

void reported_sites(struct call *call, struct bytes message)
{
	const struct rpc_config *config = &rpc_of(call)->config;
	struct buffer out = BUFFER_INIT(ANSWER_BYTES_MAX);

	if (!rpc_take_numbers(call, message, NULL, 0))
		return;
	if (config->append_reported_sites &&
	    !config->append_reported_sites(config->pause_context, &out))
		call_fail(call, fault(ERR_NOMEM, "the names of sites"));
	else
		call_reply(call, &out);
}
