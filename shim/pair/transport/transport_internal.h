/* SPDX-License-Identifier: Apache-2.0 */
/* transport_internal.h - what transport.c (sessions and heartbeats), handshake.c (the hello) and
 * dial.c (sockets) share. */
#ifndef SHIM_PAIR_TRANSPORT_TRANSPORT_INTERNAL_H
#define SHIM_PAIR_TRANSPORT_TRANSPORT_INTERNAL_H

#include "api/proto/pair.pb-c.h"
#include "shim/pair/transport/frame.h"
#include "shim/pair/transport/transport.h"

#include <netinet/in.h>
#include <sys/socket.h>

#define TRANSPORT_VERSION 1
#define TRANSPORT_VERSION_OLDEST 1
#define UNRECOGNIZED_CAUSE "one of the machines was replaced or belongs to another pair"
#define TRANSPORT_STRANGERS_MAX 16 /* connections without a hello; the oldest is closed */
#define VIRTUAL_INDEX TRANSPORT_ADDRESSES_MAX /* of the virtual IP in transport.others */

/* One connection. */
struct transport_conn {
	struct list node;
	struct transport *transport;
	struct frame_conn *framed;
	int dialled;	     /* the index of the peer's address; -1: an incoming connection */
	bool is_virtual;     /* one end is the virtual IP */
	bool is_greeted;     /* the peer's hello was accepted */
	bool is_fit;	     /* the peer's newest heartbeat says that its disk responds */
	unsigned age_beats;  /* heartbeats spent waiting for the hello */
	uint64_t process_id; /* from the peer's hello */
	uint64_t heard;	     /* the number of the peer's newest heartbeat */
	uint64_t heard_at;   /* the own heartbeat number when that one arrived */
	uint64_t confirmed;  /* the newest own heartbeat that the peer has confirmed */
	char address[64];
};

struct dial_address {
	struct sockaddr_storage place;
	socklen_t place_bytes;
	unsigned failures;
	unsigned rest_beats; /* heartbeats until the address is dialed again */
	bool is_dialled;     /* a connection to the address exists */
};

struct transport_listener {
	uv_poll_t poll;
	struct transport *transport;
	struct dial_address address;
	int fd;
};

struct transport {
	struct transport_config config; /* without the key and the addresses */
	struct tls_context *tls;
	struct ssl_ctx_st *ssl;
	bool is_chooser; /* this member chooses the connection for each session */
	bool is_closed;
	unsigned handles; /* connections not freed yet; the last one frees the transport */
	uint64_t process_id;

	struct dial_address others[TRANSPORT_ADDRESSES_MAX + 1];
	size_t other_count; /* without the virtual IP */
	struct transport_listener *listeners[TRANSPORT_ADDRESSES_MAX];
	size_t listener_count;
	char virtual_ip[INET6_ADDRSTRLEN];
	struct transport_listener *virtual_listener; /* or NULL */
	struct list conns;

	struct loop_timer beat;
	struct loop_timer broken;
	uint64_t number;	    /* of the newest own heartbeat */
	uint64_t confirmed;	    /* the newest one that the peer confirmed on any connection */
	unsigned unconnected_beats; /* heartbeats since a direct connection had a hello */
	unsigned idle_beats;	    /* heartbeats since the last session */
	/* The heartbeat at the peer's first report of a duplicate; 0: none since the last
	 * session. */
	uint64_t duplicate_since;
	uint64_t duplicate_last; /* the heartbeat at the latest such report */
	bool is_unreachable;
	bool is_stalled;
	bool is_peer_stalled;
	_Atomic uint64_t volume_to_free, peer_volume_to_free;
	char problem[TRANSPORT_PROBLEM_BYTES];

	pthread_mutex_t lock; /* guards sending on all connections, and the following fields */
	struct transport_conn *active;
	uint64_t session; /* 0: none */
};

/* --- transport.c ------------------------------------------------------------------------------ */
/* A new connection; takes the socket.  Returns NULL without memory. */
struct transport_conn *transport_add(struct transport *transport, int fd, int dialled,
				     const char *address);
/* Records and logs why a connection failed, unless the reason is unchanged. */
void transport_problem(struct transport *transport, const char *address, const char *why);

/* Under the lock. */
void transport_send_control(struct transport_conn *conn,
			    const Kedge__Pair__PairTransport *envelope);
void transport_send_beat(struct transport_conn *conn);
void transport_drop(struct transport_conn *conn); /* closes and frees it */

/* --- handshake.c ------------------------------------------------------------------------------ */
void handshake_send_hello(struct frame_conn *framed);
void handshake_handle_hello(struct transport_conn *conn,
			    const Kedge__Pair__PairHello *hello); /* may drop the connection */
void handshake_handle_duplicate(struct transport_conn *conn);
/* For a broken connection: whether the peer rejected this member's key, and an explanation of the
 * reason for the operator. */
bool handshake_is_unknown(const struct transport_conn *conn, const char *why);
const char *handshake_explain(const struct transport_conn *conn, const char *why);

/* --- dial.c ----------------------------------------------------------------------------------- */
/* Sets up TLS, and decides which member chooses the connection. */
enum err dial_keys(struct transport *transport, const struct transport_config *config,
		   char *problem);
enum err dial_open(struct transport *transport, const struct transport_config *config,
		   char *problem);
void dial_close(struct transport *transport);
/* At each heartbeat: dials the peer's addresses that have no connection. */
void dial_missing(struct transport *transport);

#endif
