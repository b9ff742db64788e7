/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/identity_message.h"

#include "sync/enrol/identity_bundle.h"
#include "sync/enrol/pair_joined.h"

static enum err send_frame(struct transport *transport, uint8_t kind, struct bytes bundle)
{
	struct buffer message = BUFFER_INIT(IDENTITY_BUNDLE_BYTES_MAX + 1);
	bool ok = buffer_append(&message, bytes_of(&kind, 1)) && buffer_append(&message, bundle);
	enum err e = ok ? transport_send(transport, 0, TRANSPORT_IDENTITY, buffer_bytes(&message))
			: fault(ERR_NOMEM, "the sync identity for the other member");

	identity_bundle_fini(&message);
	return e;
}

enum err identity_message_send(struct transport *transport, const char *data_dir, bool leads,
			       uint8_t kind, struct bytes bundle)
{
	enum err e = send_frame(transport, MESSAGE_READS_KEYS, bytes_of(NULL, 0));

	if (!e && leads)
		e = send_frame(transport, MESSAGE_LEADS, bytes_of(NULL, 0));
	if (!e && leads && pair_joined_is_marked(data_dir))
		e = send_frame(transport, MESSAGE_JOINED, bytes_of(NULL, 0));
	return e ? e : send_frame(transport, kind, bundle);
}
