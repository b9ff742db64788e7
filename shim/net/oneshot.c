/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/oneshot.h"

#include "shim/net/conn_internal.h"

#include <stdlib.h>

#define HEADER_BYTES 2

struct oneshot {
	struct conn *conn; /* NULL after the connection has ended */
	bool is_with_handler;
	size_t size;
	uint8_t frame[HEADER_BYTES + ONESHOT_BYTES_MAX];
};

void oneshot_receive(struct conn *conn, struct bytes input)
{
	const struct server_config *served = conn->origin.served;
	struct oneshot *oneshot = conn->oneshot;
	size_t taken, request_bytes;

	if (!oneshot)
		oneshot = conn->oneshot = calloc(1, sizeof(*oneshot));
	if (!oneshot) {
		conn_end(conn);
		return;
	}
	if (oneshot->is_with_handler)
		return;
	oneshot->conn = conn;
	taken = sizeof(oneshot->frame) - oneshot->size;
	if (taken > input.size)
		taken = input.size;
	memcpy(oneshot->frame + oneshot->size, input.data, taken);
	oneshot->size += taken;
	if (oneshot->size < HEADER_BYTES)
		return;
	request_bytes = (size_t)oneshot->frame[0] << 8 | oneshot->frame[1];
	if (request_bytes > ONESHOT_BYTES_MAX) {
		conn_reject(conn, "the request is too large");
		conn_end(conn);
	} else if (oneshot->size >= HEADER_BYTES + request_bytes) {
		oneshot->is_with_handler = true;
		conn_is_known(conn);
		served->oneshot->on_request(served->handler_context, oneshot,
					    bytes_of(oneshot->frame + HEADER_BYTES, request_bytes));
	}
}

void oneshot_detach(struct conn *conn)
{
	struct oneshot *oneshot = conn->oneshot;

	conn->oneshot = NULL;
	if (oneshot && oneshot->is_with_handler)
		oneshot->conn = NULL;
	else
		free(oneshot);
}

static void send_response(struct conn *conn, struct bytes response)
{
	uint8_t frame[HEADER_BYTES + ONESHOT_BYTES_MAX];

	if (response.size > ONESHOT_BYTES_MAX || !conn->tls || !conn_borrow_out(conn))
		return;
	frame[0] = (uint8_t)(response.size >> 8);
	frame[1] = (uint8_t)response.size;
	memcpy(frame + HEADER_BYTES, response.data, response.size);
	tls_write(conn->tls, bytes_of(frame, HEADER_BYTES + response.size), &conn->out);
}

void oneshot_respond(struct oneshot *oneshot, const struct bytes *response)
{
	struct conn *conn = oneshot->conn;

	if (conn) {
		conn->oneshot = NULL;
		if (response)
			send_response(conn, *response);
		conn_end(conn);
		conn_mark_dirty(conn);
	}
	free(oneshot);
}
