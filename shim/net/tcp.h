/* SPDX-License-Identifier: Apache-2.0 */
/* tcp.h - what Linux tells and takes of a TCP connection beyond libuv, apart because its header and
 * libc's exclude each other.  Where the kernel refuses, nothing changes. */
#ifndef SHIM_NET_TCP_H
#define SHIM_NET_TCP_H

#include <stdbool.h>
#include <stdint.h>

/* Bytes of IP packets, computed from the kernel's counts of bytes and segments. */
struct ip_traffic {
	uint64_t sent;
	uint64_t received;
};

struct tcp_sample {
	struct ip_traffic traffic;
	uint64_t acked_bytes;
	uint64_t received_bytes;
	uint32_t data_segments_in;   /* including those that arrived out of order */
	uint32_t segments_delivered; /* likewise, at the peer */
	uint32_t segments_in_flight;
	uint32_t round_trip_ms;
	uint32_t since_ack_ms;
	bool is_closed;
};

/* Returns zeros for a socket that does not use TCP. */
struct tcp_sample tcp_read_sample(int fd);
/* Sets *counted to `now`, and returns the increase. */
struct ip_traffic ip_traffic_advance(struct ip_traffic *counted, struct ip_traffic now);
/* The kernel's measure of a way there and back; 0: unknown. */
int64_t tcp_round_trip_us(int fd);
/* Since when the peer has sent nothing, or has waited for us; 0: unknown. */
int64_t tcp_silent_ms(int fd);
/* So much may wait in the kernel for the line to take it; the rest stays where it can be overtaken
 * by what is urgent. */
void tcp_set_waiting_bytes(int fd, int bytes);
/* Of a listening socket: who has said nothing waits in the kernel, without a descriptor of ours,
 * for about so long.  For protocols in which the client speaks first. */
void tcp_set_silence_s(int fd, int seconds);

#endif
