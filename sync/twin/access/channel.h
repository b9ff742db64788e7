/* SPDX-License-Identifier: Apache-2.0 */
/* channel.h - the pod access sessions of one link, and their flow control.
 *
 *   hub                          site
 *    | -- OPEN: the request ----> |
 *    | <-- ACCEPT, or END ------- |
 *    | <-- DATA and ACK --------> |
 *    | <-- END, from either ----> |   The receiver delivers what it has buffered, and closes.
 *
 * Two limits apply to a sender.  A session's credit is the free space in the receiver's buffer, so
 * a reader that stops affects only its own session.  The channel's window limits what all sessions
 * have in the network's queues, where sync cannot overtake it.  The window shrinks at a much
 * shorter delay than the batches of sync do, so the sessions yield to sync.
 *
 * Ownership: a session is embedded in its owner, which gets it back through `close`.  Any function
 * that takes a channel or a session may close sessions.  Pure: all I/O goes through callbacks. */
#ifndef SYNC_TWIN_ACCESS_CHANNEL_H
#define SYNC_TWIN_ACCESS_CHANNEL_H

#include "shim/base/list.h"
#include "sync/core/engine/peer/pace.h"
#include "sync/twin/access/request.h"

#include <sys/types.h>

#define ACCESS_AGAIN (-1)

struct access_session;

struct access_session_ops {
	/* These two return a number of bytes, ACCESS_AGAIN, or 0 if the connection has ended. */
	ssize_t (*read)(struct access_session *session, void *to, size_t size);
	ssize_t (*write)(struct access_session *session, struct bytes data);
	/* Asks for access_session_ready() when the connection can be read or written. */
	void (*wait)(struct access_session *session, bool for_read, bool for_write);
	void (*accepted)(struct access_session *session); /* NULL at a site */
	/* `error` is NULL for a normal end. */
	void (*close)(struct access_session *session, const struct access_error *error);
};

struct access_session {
	const struct access_session_ops *ops;
	struct access_channel *channel;
	struct list node;
	uint64_t id;
	size_t credit;
	struct buffer unwritten;
	uint64_t sent_bytes;
	uint64_t received_bytes;
	bool is_accepted;
	bool is_readable; /* The last read did not return ACCESS_AGAIN. */
	bool discards;	  /* The peer's data is not written. */
	bool has_peer_ended;
};

struct access_channel_host {
	void (*send)(void *context, const struct access_message *message);
	int64_t (*now_ms)(void);
	void *context;
};

struct access_channel {
	struct access_channel_host host;
	struct list sessions; /* The first has the next turn to send. */
	size_t session_count;
	uint64_t last_id;
	struct pace window;
	size_t in_flight_bytes;
	struct timed_batch timed;
	size_t timed_bytes_left;
};

void access_channel_init(struct access_channel *channel, const struct access_channel_host *host);
/* Closes all sessions because the link is down.  It sends nothing. */
void access_channel_fini(struct access_channel *channel);
bool access_channel_has_room(const struct access_channel *channel, struct access_error *error);
/* Handles any message except OPEN. */
void access_channel_receive(struct access_channel *channel, const struct access_message *message);
/* At a site: answers an OPEN for which there is no session. */
void access_channel_refuse(struct access_channel *channel, uint64_t id,
			   const struct access_error *error);

/* Both take a zeroed session that has its `ops`.  A hub opens a session, and a site adds it. */
void access_session_open(struct access_session *session, struct access_channel *channel,
			 const struct access_request *request);
void access_session_add(struct access_session *session, struct access_channel *channel,
			uint64_t id);
void access_session_accept(struct access_session *session);
void access_session_ready(struct access_session *session);
void access_session_end(struct access_session *session, const struct access_error *error);

#endif
