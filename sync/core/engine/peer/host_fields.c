/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/peer/host_fields.h"

void host_fields_write(struct engine_peer *peer, struct buffer *revocations, struct hello *hello)
{
	const struct engine_host *host = &peer->engine->config.host;

	if (!hello->is_answer && host->say_revocations)
		host->say_revocations(host->context, revocations);
	hello->revocations = buffer_bytes(revocations);
	if (host->send_addresses)
		hello->hub_addresses = host->send_addresses(host->context, peer);
}

bool host_fields_admit(struct engine_peer *peer, const struct hello *hello)
{
	const struct engine_host *host = &peer->engine->config.host;

	return !host->hear_revocations ||
	       host->hear_revocations(host->context, peer, hello->revocations);
}

void host_fields_read(struct engine_peer *peer, const struct hello *hello)
{
	const struct engine_host *host = &peer->engine->config.host;

	if (host->receive_addresses)
		host->receive_addresses(host->context, peer, hello->hub_addresses);
}
