/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/tcp.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#define STATE_CLOSE 7 /* TCP_CLOSE, which only libc's header defines */
#define IPV4_HEADER_BYTES 20
#define IPV6_HEADER_BYTES 40
#define TIMESTAMP_BYTES 12

static uint64_t header_bytes(int fd, const struct tcp_info *info)
{
	struct sockaddr_in6 own = {.sin6_family = AF_UNSPEC};
	socklen_t size = sizeof(own);
	bool is_ipv6 = !getsockname(fd, (struct sockaddr *)&own, &size) &&
		       own.sin6_family == AF_INET6 && !IN6_IS_ADDR_V4MAPPED(&own.sin6_addr);

	return sizeof(struct tcphdr) + (is_ipv6 ? IPV6_HEADER_BYTES : IPV4_HEADER_BYTES) +
	       (info->tcpi_options & TCPI_OPT_TIMESTAMPS ? TIMESTAMP_BYTES : 0);
}

struct tcp_sample tcp_read_sample(int fd)
{
	struct tcp_info info = {.tcpi_state = 0};
	socklen_t size = sizeof(info);
	uint64_t header, sent;

	if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size))
		return (struct tcp_sample){.acked_bytes = 0};
	header = header_bytes(fd, &info);
	/* Linux counts the bytes sent, with retransmissions, since version 4.19. */
	sent = info.tcpi_bytes_sent ? info.tcpi_bytes_sent : info.tcpi_bytes_acked;
	return (struct tcp_sample){
		.traffic = {.sent = sent + header * info.tcpi_segs_out,
			    .received = info.tcpi_bytes_received + header * info.tcpi_segs_in},
		.acked_bytes = info.tcpi_bytes_acked,
		.received_bytes = info.tcpi_bytes_received,
		.data_segments_in = info.tcpi_data_segs_in,
		.segments_delivered = info.tcpi_delivered,
		.segments_in_flight = info.tcpi_unacked,
		.round_trip_ms = info.tcpi_rtt / 1000,
		.since_ack_ms = info.tcpi_last_ack_recv,
		.is_closed = info.tcpi_state == STATE_CLOSE,
	};
}

/* The kernel resets its counts when it aborts a connection attempt. */
struct ip_traffic ip_traffic_advance(struct ip_traffic *counted, struct ip_traffic now)
{
	struct ip_traffic more = {
		.sent = now.sent > counted->sent ? now.sent - counted->sent : 0,
		.received = now.received > counted->received ? now.received - counted->received : 0,
	};

	*counted = now;
	return more;
}

int64_t tcp_round_trip_us(int fd)
{
	struct tcp_info info = {.tcpi_rtt = 0};
	socklen_t size = sizeof(info);

	return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) ? 0 : info.tcpi_rtt;
}

int64_t tcp_silent_ms(int fd)
{
	struct tcp_info info = {.tcpi_last_data_recv = 0};
	socklen_t size = sizeof(info);

	return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) ? 0 : info.tcpi_last_data_recv;
}

void tcp_set_waiting_bytes(int fd, int bytes)
{
	setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof(bytes));
}

void tcp_set_silence_s(int fd, int seconds)
{
	setsockopt(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &seconds, sizeof(seconds));
}
