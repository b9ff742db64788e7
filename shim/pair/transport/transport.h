/* SPDX-License-Identifier: Apache-2.0 */
/* transport.h - the replication link between the members.  It carries messages over mutual TLS on
 * any address that works, and detects an unreachable peer with heartbeats.
 *
 *     on_connected(1)  messages ...  (a cable fails)  on_connected(2)  ...  on_disconnected()
 *
 * Every message belongs to a session, which runs on one connection.  If that connection breaks or
 * stalls and another address works, a new session begins at once, without on_disconnected().  A
 * message that did not arrive in its session is lost, and never arrives later.  Both ends are
 * notified of a session before its first message.
 *
 * A heartbeat is sent on every connection each TRANSPORT_BEAT_MS. It names the last heartbeat
 * received, so a link that works in one direction only is down for both members.  The peer is
 * unreachable in these cases:
 *
 * - It has not confirmed the last TRANSPORT_BEATS_MAX heartbeats.  They are counted instead of
 *   timed, so that a process that was paused reads its input first.
 * - All connections broke, and none came back within TRANSPORT_BROKEN_MS.
 * - It reports that it has been stuck on its disk for TRANSPORT_STALLED_MS.
 *
 * Members that no longer know each other's addresses meet at their virtual IP.  Both listen there,
 * and the one that does not have it connects.  That address can move at any time, so the session
 * leaves it as soon as another connection works.
 *
 * Ownership: transport_new(), then transport_free().  The configuration is copied, except for the
 * loop.
 * Threads: transport_send() and transport_session() from any; everything else, including all
 * callbacks, on the loop.
 * Errors: a wrong key, an incompatible version or invalid data ends the connection, and is logged.
 * Limits: TRANSPORT_MESSAGE_BYTES_MAX per message, and TRANSPORT_UNSENT_BYTES_MAX in the send
 * queue. */
#ifndef SHIM_PAIR_TRANSPORT_TRANSPORT_H
#define SHIM_PAIR_TRANSPORT_TRANSPORT_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "shim/base/problem.h"
#include "shim/net/loop.h"
#include "shim/pair/transport/member_key.h"

#define TRANSPORT_BEAT_MS 250
#define TRANSPORT_BEATS_MAX 8
#define TRANSPORT_BROKEN_MS 300
#define TRANSPORT_STALLED_MS 2000
#define TRANSPORT_ADDRESSES_MAX 4
#define TRANSPORT_MESSAGE_BYTES_MAX (1024LL * 1024 * 1024)
#define TRANSPORT_UNSENT_BYTES_MAX (1280LL * 1024 * 1024) /* a largest message and some more */
#define TRANSPORT_PROBLEM_BYTES PROBLEM_BYTES

struct transport;

/* Selects the receiver of a message.  Messages on one channel arrive in order.  Messages on a lower
 * channel overtake long messages on a higher one. */
enum transport_channel {
	TRANSPORT_CONTROL,    /* the election and settings */
	TRANSPORT_FORWARD,    /* client requests and role confirmations */
	TRANSPORT_STREAM,     /* groups */
	TRANSPORT_IDENTITY,   /* the sync identity */
	TRANSPORT_DIVERGENCE, /* the merge after a split brain (divergence_send.h) */
	TRANSPORT_DONOR,      /* rows for a repair (donor.h) */
	TRANSPORT_CHANNELS
};

struct transport_receiver {
	/* The memory may be taken: move the struct and leave BUFFER_INIT(0). */
	void (*on_message)(void *context, uint64_t session, struct buffer *message);
	void *context;
};

struct transport_config {
	struct loop *loop;
	struct bytes key; /* PEM, see member_key.h */
	uint8_t other[KEY_FINGERPRINT_BYTES];
	const char *const *listen; /* "10.0.0.1:2392", "[fd00::1]:2392"; NULL-terminated */
	const char *const *others; /* the peer's addresses; NULL-terminated, may be empty */
	const char *virtual_ip;	   /* without a port; NULL or "": none */
	unsigned beat_ms;	   /* 0: TRANSPORT_BEAT_MS */
	uint32_t version;	   /* of the protocol, for tests; 0: the current version */
	struct transport_receiver receivers[TRANSPORT_CHANNELS];
	void (*on_connected)(void *context, uint64_t session);
	void (*on_disconnected)(void *context); /* once per outage, also if never connected */
	/* A second machine has the key of a member.  If is_here, it has this member's key, and the
	 * peer refuses this member.  Otherwise it has the peer's key.  May be called repeatedly;
	 * may be NULL. */
	void (*on_clone)(void *context, bool is_here);
	/* The peer rejects this member's key.  May be called repeatedly; may be NULL. */
	void (*on_unknown)(void *context);
	/* For how long this member has been stuck on its disk; or NULL. */
	int64_t (*stalled_ms)(void *context);
	void *context;
};

/* Starts to listen and to connect.  On failure, the problem names the address and the remedy. */
enum err transport_new(const struct transport_config *config, struct transport **ret_transport,
		       char problem[TRANSPORT_PROBLEM_BYTES]);
/* No callback follows.  The sockets are closed in the loop's next iterations. */
void transport_free(struct transport *transport);

/* Returns the open session, or 0. */
uint64_t transport_session(struct transport *transport);
/* Whether the peer reports a connection to another machine with this member's key.  On the loop. */
bool transport_is_duplicate(const struct transport *transport);
/* Sends the whole message or nothing, and keeps no reference to the bytes.  `session` 0 means the
 * open session.  STOPPED: that session has ended.  REQUEST_TOO_LARGE, BUSY: see the limits.  ERR_OK
 * does not mean that the peer has received the message. */
enum err transport_send(struct transport *transport, uint64_t session,
			enum transport_channel channel, struct bytes message);

/* Bytes that are queued for sending in the open session.  Any thread. */
size_t transport_unsent_bytes(struct transport *transport);

/* Sets volume_to_free in the heartbeats.  Returns the connected peer's, or 0.  Any thread. */
uint64_t transport_exchange_volume(struct transport *transport, uint64_t own);

/* For `kedge pair status`. */
struct transport_state {
	uint64_t session;
	unsigned connections;  /* that have completed the handshake */
	char address[64];      /* the peer's address in use; "" if there is no session */
	int64_t round_trip_us; /* of the connection in use; 0: unknown */
	/* Why the latest attempt failed; "" after a success. */
	char problem[TRANSPORT_PROBLEM_BYTES];
	bool is_unrecognized; /* it failed because one side did not know the other's key */
	bool is_peer_stalled; /* according to its latest heartbeat */
};
void transport_state(const struct transport *transport, struct transport_state *ret_state);

#endif
