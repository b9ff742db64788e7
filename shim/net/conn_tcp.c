/* SPDX-License-Identifier: Apache-2.0 */
/* conn_tcp.c - the progress and the traffic of a connection, from the kernel's TCP statistics. */
#include "shim/net/conn_internal.h"

#define PING_BYTES 64 /* with TLS; the peer's kernel acknowledges a ping even if the peer hangs */
#define RECOVERY_ROUND_TRIPS 32
#define RECOVERY_MS_MAX 60000

static int fd_of(const struct conn *conn)
{
	uv_os_fd_t fd = -1;

	uv_fileno(&conn->socket.handle, &fd);
	return fd;
}

/* The peer's retransmission timer can be far longer than the round trip that this side has
 * measured, if the peer's own data fills the link's queue. */
static bool may_recover(const struct conn *conn, const struct tcp_sample *now)
{
	int64_t silent_ms =
		now->segments_in_flight ? now->since_ack_ms : tcp_silent_ms(fd_of(conn));

	return silent_ms < RECOVERY_MS_MAX &&
	       silent_ms < RECOVERY_ROUND_TRIPS * (int64_t)now->round_trip_ms;
}

/* Segments count even if HTTP/2 has not seen them: one TLS record takes 8 s at 16 kbit/s. */
bool conn_is_moving(void *context)
{
	struct conn *conn = context;
	const struct tcp_sample now = tcp_read_sample(fd_of(conn));
	bool is_moving = now.acked_bytes > conn->acked_bytes + PING_BYTES ||
			 now.data_segments_in != conn->data_segments_in || may_recover(conn, &now);

	conn->acked_bytes = now.acked_bytes;
	conn->data_segments_in = now.data_segments_in;
	return is_moving;
}

void conn_stop_tcp_keepalive(void *context)
{
	struct conn *conn = context;

	if (!conn->origin.is_unix)
		uv_tcp_keepalive(&conn->socket.tcp, 0, 0);
}

void conn_report_traffic(struct conn *conn)
{
	const struct server_config *server = conn->origin.served;
	struct ip_traffic more;

	if (!server->on_traffic)
		return;
	more = ip_traffic_advance(&conn->reported, tcp_read_sample(fd_of(conn)).traffic);
	server->on_traffic(server->handler_context, conn->tls ? tls_common_name(conn->tls) : NULL,
			   &more);
}
