/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/site_response.h"

#include "sync/twin/apiserver/kubelet_http.h"
#include "sync/twin/apiserver/spdy_frame.h"

#define ERROR_STREAM "\0\0\0\1" /* client-go creates this stream first. */
#define LAST_CHUNK "\r\n0\r\n\r\n"

static bool has_header(struct bytes head, const char *name, const char *value)
{
	return bytes_equal(kubelet_http_header(head, name), bytes_of_string(value));
}

static size_t release_head(struct site_response *response, struct bytes pending)
{
	size_t size = pending.size < KUBELET_HEAD_BYTES_MAX ? pending.size : KUBELET_HEAD_BYTES_MAX;
	const uint8_t *end = memmem(pending.data, size, "\r\n\r\n", 4);
	struct bytes head = bytes_of(pending.data, end ? (size_t)(end + 4 - pending.data) : size);

	if (!end && size < KUBELET_HEAD_BYTES_MAX)
		return 0;
	/* Before version 4 of the protocol, a successful command has no exit status. */
	if (has_header(head, "X-Stream-Protocol-Version", "v4.channel.k8s.io") ||
	    has_header(head, "X-Stream-Protocol-Version", "v5.channel.k8s.io"))
		response->state = SITE_RESPONSE_FRAMES;
	else if (has_header(head, "Transfer-Encoding", "chunked"))
		response->state = SITE_RESPONSE_CHUNKS;
	else
		response->state = SITE_RESPONSE_OPAQUE;
	return head.size;
}

static size_t release_frame(struct site_response *response, struct bytes pending)
{
	const uint8_t *head = pending.data;
	size_t size = response->frame_bytes_left;

	if (!size) {
		if (pending.size < SPDY_HEAD_BYTES)
			return 0;
		size = spdy_frame_size(head);
		if (pending.size < size && size <= SITE_RESPONSE_HELD_BYTES)
			return 0;
		if (size > SPDY_HEAD_BYTES && !memcmp(head, ERROR_STREAM, 4))
			response->state = SITE_RESPONSE_OPAQUE;
	}
	response->frame_bytes_left = size > pending.size ? size - pending.size : 0;
	return size - response->frame_bytes_left;
}

static void keep_last_bytes(struct site_response *response, struct bytes released)
{
	size_t all = sizeof(response->last_bytes),
	       count = released.size < all ? released.size : all;

	memmove(response->last_bytes, response->last_bytes + count, all - count);
	memcpy(response->last_bytes + all - count, released.data + released.size - count, count);
}

size_t site_response_release(struct site_response *response, struct bytes pending)
{
	size_t released = 0, size;

	do {
		struct bytes rest = bytes_of(pending.data + released, pending.size - released);

		if (response->state == SITE_RESPONSE_HEAD)
			size = release_head(response, rest);
		else if (response->state == SITE_RESPONSE_FRAMES)
			size = release_frame(response, rest);
		else
			size = rest.size;
		released += size;
	} while (size);
	keep_last_bytes(response, bytes_of(pending.data, released));
	return released;
}

size_t site_response_failure(const struct site_response *response,
			     uint8_t frame[SITE_RESPONSE_FAILURE_BYTES])
{
	static const char status[] =
		"{\"status\":\"Failure\",\"message\":\"the connection to the site ended before the"
		" command reported an exit status. The command may still be running.\"}";
	const uint8_t head[SPDY_HEAD_BYTES] = {0, 0, 0, 1, SPDY_FLAG_FIN, 0, 0, sizeof(status) - 1};

	_Static_assert(sizeof(head) + sizeof(status) <= SITE_RESPONSE_FAILURE_BYTES,
		       "It must fit.");
	if (response->state != SITE_RESPONSE_FRAMES || response->frame_bytes_left)
		return 0;
	memcpy(frame, head, sizeof(head));
	memcpy(frame + sizeof(head), status, sizeof(status));
	return sizeof(head) + sizeof(status) - 1;
}

bool site_response_is_cut_log(const struct site_response *response)
{
	return response->state == SITE_RESPONSE_CHUNKS &&
	       memcmp(response->last_bytes, LAST_CHUNK, sizeof(response->last_bytes)) != 0;
}
