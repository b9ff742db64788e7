/* SPDX-License-Identifier: Apache-2.0 */
/* line.h - two boxes talk: messages over mutual TLS, on whichever of their addresses works, and a
 * beat that tells whether the other is there.
 *
 *     on_linked(1)  messages ...  (the cable is cut)  on_linked(2)  messages ...  on_silent()
 *
 * All that is said belongs to a session.  A session lives on one connection; when that breaks or
 * goes dumb and another address works, a new session begins at once, without a silence between.
 * What was sent in the old one and did not arrive is lost, and nothing of it arrives later.  Both
 * ends hear of a session before its first message.
 *
 * Beats go each LINE_BEAT_MS over all connections.  Each names the last one heard, so a cable that
 * works one way is cut for both.  The other is silent when it has not confirmed the last
 * LINE_BEATS_MAX beats (counted, not timed: a box that was paused listens first), when all
 * connections broke and none came back for LINE_BROKEN_MS, and when its writer has waited for the
 * disk for LINE_STALLED_MS.
 *
 * Ownership: line_new() .. line_free(); all of the config is copied but the loop.
 * Threads: line_send() and line_session() from any; all else, and all callbacks, on the loop's.
 * Errors: a wrong key, another version or noise end the connection, with a line in the log.
 * Limits: a message has LINE_MESSAGE_BYTES_MAX; LINE_UNSENT_BYTES_MAX wait to be sent. */
#ifndef SHIM_PAIR_LINE_H
#define SHIM_PAIR_LINE_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "shim/net/loop.h"
#include "shim/pair/box_key.h"

#define LINE_BEAT_MS 250
#define LINE_BEATS_MAX 8
#define LINE_BROKEN_MS 300
#define LINE_STALLED_MS 2000
#define LINE_ADDRESSES_MAX 4
#define LINE_MESSAGE_BYTES_MAX (1024LL * 1024 * 1024)
#define LINE_UNSENT_BYTES_MAX (1280LL * 1024 * 1024) /* one such message, and what goes beside it */
#define LINE_PROBLEM_BYTES 512

struct line;

/* Whom a message is for.  Messages of one channel arrive in the order of their sending; those of a
 * lower one overtake long messages of a higher one. */
enum line_channel {
	LINE_CONTROL, /* who leads */
	LINE_FORWARD, /* requests of clients, and "still yours" */
	LINE_STREAM,  /* groups */
	LINE_PAPERS,  /* which site the pair is; one of an older release drops it, and the next */
	LINE_APART,   /* what both wrote apart (telling.h) */
	LINE_CHANNELS
};

struct line_receiver {
	/* The memory may be taken: move the struct and leave BUFFER_INIT(0). */
	void (*on_message)(void *context, uint64_t session, struct buffer *message);
	void *context;
};

struct line_config {
	struct loop *loop;
	struct bytes key; /* PEM, see box_key.h */
	uint8_t other[BOX_FINGERPRINT_BYTES];
	const char *const *listen; /* "10.0.0.1:2392", "[fd00::1]:2392"; NULL-terminated */
	const char *const *others; /* addresses of the other; NULL-terminated, may be empty */
	unsigned beat_ms;	   /* 0: LINE_BEAT_MS */
	uint32_t version;	   /* of the protocol, for tests; 0: this one's */
	struct line_receiver receivers[LINE_CHANNELS];
	void (*on_linked)(void *context, uint64_t session);
	void (*on_silent)(void *context); /* once a silence; also when nobody was ever heard */
	/* Another machine has the key of a box: is_here: of this one, which the other box does not
	 * let in; else of the other.  May come again and again; or NULL. */
	void (*on_twin)(void *context, bool is_here);
	/* The other box does not know this one's key; may come again and again; or NULL. */
	void (*on_unknown)(void *context);
	/* For how long the writer has waited for the disk, see stream_stalled_ms(); or NULL. */
	int64_t (*stalled_ms)(void *context);
	void *context;
};

/* Listens and dials from here on.  On failure the problem names the address and what mends it. */
enum err line_new(const struct line_config *config, struct line **ret_line,
		  char problem[LINE_PROBLEM_BYTES]);
/* No callback comes any more; sockets close with the loop's next turns. */
void line_free(struct line *line);

/* The session that is open, 0: none. */
uint64_t line_session(struct line *line);
/* The other box says that it talks with another machine that is this box.  On the loop. */
bool line_is_taken(const struct line *line);
/* Sends it whole or not at all; the bytes are the caller's again.  `session` 0: whichever is open.
 * STOPPED: that session is over.  REQUEST_TOO_LARGE, BUSY: see the limits.  ERR_OK says nothing
 * about the other end. */
enum err line_send(struct line *line, uint64_t session, enum line_channel channel,
		   struct bytes message);

/* Bytes that are queued for sending in the open session.  Any thread. */
size_t line_unsent_bytes(struct line *line);

/* For `kedge pair status`. */
struct line_state {
	uint64_t session;
	unsigned connections;		  /* addresses that work */
	char address[64];		  /* of the other, in use; "" when there is no session */
	int64_t round_trip_us;		  /* of the newest beat there; 0: unknown */
	char problem[LINE_PROBLEM_BYTES]; /* why the newest attempt failed; "" when it went well */
};
void line_state(const struct line *line, struct line_state *ret_state);

#endif
