/* SPDX-License-Identifier: Apache-2.0 */
/* conn_internal.h - one connection's state, shared by the files that implement conn.h. */
#ifndef SHIM_NET_CONN_INTERNAL_H
#define SHIM_NET_CONN_INTERNAL_H

#include "shim/net/conn.h"
#include "shim/net/h2.h"
#include "shim/net/http1.h"
#include "shim/net/tcp.h"

#define CONN_PREFACE_BYTES 24 /* of HTTP/2 */
#define CONN_ADDRESS_BYTES 64 /* "[", 45 characters, "]:65535" */

enum conn_phase {
	CONN_START,
	CONN_HANDSHAKE,
	CONN_SNIFF,
	CONN_H2,
	CONN_HTTP1,
	CONN_LINGER,
	CONN_CLOSED,
};

struct conn {
	union {
		uv_handle_t handle;
		uv_stream_t stream;
		uv_tcp_t tcp;
		uv_pipe_t pipe;
	} socket;
	struct conn_origin origin;
	enum conn_phase phase;
	bool is_reading;
	bool at_eof;	   /* the peer will send nothing more */
	bool is_ending;	   /* send what there is, then linger */
	bool is_shut_down; /* our side of the socket is closed */
	struct tls_session *tls;
	struct h2_session *h2;
	struct http1_session *http1;
	struct oneshot *oneshot;
	uint8_t first[CONN_PREFACE_BYTES]; /* while sniffing */
	size_t first_size;
	bool expects_proxy_header;  /* the next input may be part of a PROXY protocol header */
	bool is_trusted_proxy;	    /* the peer is allowed to send that header */
	struct buffer proxy_header; /* the part of the header received so far */

	struct buffer out;     /* to be written next; borrowed from the host while in use */
	struct buffer writing; /* libuv holds it while is_writing */
	uv_write_t write;
	bool is_writing;
	struct list dirty_node; /* in host->dirty */

	struct loop_timer timer; /* fires at armed_ns, at the latest when either of these is due */
	int64_t armed_ns;
	int64_t deadline_ns; /* of the phase */
	int64_t tick_ns;     /* of the HTTP/2 session */
	bool is_http1_busy;
	uint64_t http1_answered;

	struct list node;	    /* in host->conns */
	struct list stranger_node;  /* in host->strangers until it is known who is there */
	int64_t strange_ns;	    /* since when */
	uint64_t acked_bytes;	    /* that the peer's kernel had taken when it was asked last */
	uint32_t data_segments_in;  /* at that time */
	struct ip_traffic reported; /* to on_traffic() */
	char address[CONN_ADDRESS_BYTES];
};

/* --- conn.c ----------------------------------------------------------------------------------- */
void conn_drop(struct conn *conn);
void conn_end(struct conn *conn); /* sends what there is, then lingers, then closes */
void conn_end_sessions(struct conn *conn);
void conn_update_reading(struct conn *conn);
void conn_set_deadline(struct conn *conn, int64_t timeout_ms);
void conn_arm(struct conn *conn);
/* Counts and logs a refused client; without a reason TLS knows it. */
void conn_reject(struct conn *conn, const char *reason);

/* --- conn_peer.c ------------------------------------------------------------------------------ */
void conn_find_peer(struct conn *conn); /* sets conn->address from the socket */
/* Removes a PROXY protocol header, or a part of one, from the input.  False: no input is left, or
 * the connection was closed. */
bool conn_take_proxy_header(struct conn *conn, struct bytes *input);

/* --- conn_tcp.c ------------------------------------------------------------------------------- */
/* Whether data has moved since the last call, or TCP may still be recovering from packet loss. */
bool conn_is_moving(void *conn);
void conn_stop_tcp_keepalive(void *conn);
void conn_report_traffic(struct conn *conn);

/* --- strangers.c ------------------------------------------------------------------------------ */
/* From now on, and for its time at most. */
void conn_is_strange(struct conn *conn);
void conn_is_known(struct conn *conn);
void conn_vouch(void *conn, bool is_known);
void conn_forget_stranger(struct conn *conn);
/* A call is enough to be known where nobody vouches. */
void conn_look_for_calls(struct conn *conn);
/* Whether the connection that has just come in may stay, perhaps in the place of a stranger. */
bool conn_has_room(const struct conn *conn);
/* Whether one more may come in; else the host will call on_conn_closed(). */
bool strangers_have_room(struct conn_host *host, const struct strangers_config *config);
void strangers_init(struct conn_host *host);

/* --- oneshot.c -------------------------------------------------------------------------------- */
void oneshot_receive(struct conn *conn, struct bytes input);
void oneshot_detach(struct conn *conn); /* the connection takes no answer any more */

/* --- conn_out.c ------------------------------------------------------------------------------- */
void conn_mark_dirty(struct conn *conn); /* flushed before the loop waits again */
bool conn_borrow_out(struct conn *conn); /* conn->out can be appended to; false without memory */
void conn_return_buffers(struct conn *conn);

#endif
