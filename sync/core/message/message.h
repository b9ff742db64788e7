/* SPDX-License-Identifier: Apache-2.0 */
/* message.h - what two sites say to each other, as plain structs, and their form on the wire.
 *
 * The wire is api/proto/sync.proto: protobuf, so that a newer site may add fields which an older
 * one skips.  What a field means is said here; docs/internals/sync-protocol.md tells the
 * conversation.
 *
 * Ownership: encoding borrows everything.  A decoded message is in the arena and points into the
 * bytes that were given, but for vectors, which own heap memory: message_fini().
 * Errors: MALFORMED for what no peer sends, and for a kind or group that only a newer one knows
 * (such grow SYNC_PROTOCOL); NOMEM (a fault); REQUEST_TOO_LARGE when the message would pass
 * MESSAGE_BYTES_MAX (a session_page, which can go in pieces, PAGE_BYTES_MAX), the room of the
 * buffer, or a count of sync/core/limits.h.  To encode what message_is_sound() refuses is a
 * bug of the caller.
 * Limits: sync/core/limits.h; sizes and counts are checked before memory is taken, of which
 * decoding needs MESSAGE_ARENA_BYTES_MAX in the arena at most.  Pure. */
#ifndef SYNC_CORE_MESSAGE_MESSAGE_H
#define SYNC_CORE_MESSAGE_MESSAGE_H

#include "shim/base/arena.h"
#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "shim/base/health.h"
#include "sync/core/causal/vector.h"
#include "sync/core/group.h"
#include "sync/core/message/access.h"
#include "sync/core/message/held.h"
#include "sync/core/message/hello.h"
#include "sync/core/message/protocol.h"
#include "sync/core/message/segment.h"
#include "sync/core/reconcile/sequence.h"

struct key_range { /* [key, end); an empty end: to the last key */
	struct bytes key;
	struct bytes end;
};

/* What a hub knows about its site's admission of a key (sync/core/engine/trial/admitted.h). */
enum entry_admission {
	ADMISSION_NOT_REPORTED,
	ADMISSION_PASSED,  /* All writes from the cloud have been effective at the site. */
	ADMISSION_NEW,	   /* The object has not been effective there. */
	ADMISSION_CHANGED, /* Only an earlier version of it has. */
	/* The same two, if a webhook with the failure policy Ignore has denied the change. */
	ADMISSION_NEW_DENIED,
	ADMISSION_CHANGE_DENIED,
	ADMISSION_UNKNOWN, /* Values that a newer release adds are decoded as this one. */
};

/* What one key is: the meta of its row beside its visible value (sync/core/merge/meta.h). */
struct entry {
	struct bytes key;
	bool live;
	struct bytes meta;
	/* The value, or a delta against the version whose digest is base_digest. */
	bool is_delta;
	uint64_t base_digest;
	struct bytes value;
	uint64_t value_digest;
	/* In windows: why it is told.  wildcard: always, see docs/internals/sync-protocol.md. */
	bool wildcard;
	struct dot *touches;
	size_t touch_count;
	int64_t revision; /* of the sender's newest transaction that touched it: those of one */
	/* In pages: the sender says nothing about the key, for example because it does not
	 * replicate it.  The asker keeps what it has, and the rest of the entry is empty. */
	bool is_private;
	bool is_deferred; /* With is_private: the key is large, and is to be fetched last. */
	bool is_mismatch; /* In pages: see sync/core/engine/resync/mismatch.h. */
	enum entry_admission admission; /* in the pages of a hub */
	/* Digests of the key's values in the sender's journal (sync/core/ledger/unseen.h). */
	struct bytes unseen;
};

/* (from, to] of the sender's log, entries ascending by revision. */
struct window {
	enum group group;
	uint32_t incarnation; /* the sender's */
	int64_t from;
	int64_t to;
	struct vector delta; /* what the sender's vector at `to` has and had not at `from` */
	bool delta_is_whole; /* ... or the whole of it */
	/* A delta builds on the window before it alone: the one with the number before it, of the
	 * same stream.  A stream begins with a whole vector, number 0. */
	uint32_t stream;
	uint32_t number;
	/* The newest row of the group that the window covers, told or not; revision 0: none. */
	uint64_t chain;
	int64_t chain_revision;
	uint32_t chain_incarnation; /* that wrote it; 0: `incarnation` */
	struct bytes proofs;	    /* sync/core/engine/incarnation/proofs.h */
	int64_t barrier;	    /* cursors below it are invalid */
	bool overtakes;		    /* sync/core/engine/window/overtake.h */
	struct entry *entries;
	size_t entry_count;
};

struct ack {
	enum group group;
	uint32_t incarnation; /* of the log that is acknowledged */
	int64_t cursor;	      /* durable */
	struct vector delta;  /* what the sender's vector gained since it last told */
};

enum retry_reason { RETRY_BASE_UNKNOWN, RETRY_OUT_OF_ORDER };

struct retry { /* send again from the cursor */
	enum group group;
	enum retry_reason reason; /* BASE_UNKNOWN: without deltas */
	int64_t cursor;
};

/* --- state mode: the asker compares its keys with the answerer's, fetches what differs -------- */

/* Each side names the conversation by the other's number.  Each pinned revision has its own number,
 * so the pages of two revisions are never mixed. */
struct session_open {
	uint64_t session; /* the asker's number, by which it is answered */
	enum group group;
	uint64_t nonce; /* of the comparison */
	struct key_range range;
	bool takes_progress; /* session_opened.is_scanning */
};

struct session_opened {
	uint64_t session;
	uint64_t answer; /* the answerer's number, by which it is asked */
	uint32_t incarnation;
	int64_t revision;	  /* pinned */
	struct vector vector;	  /* at it */
	struct chain_point chain; /* the group's newest row, or where the log begins; 0: none */
	uint64_t key_count;
	uint64_t live_bytes; /* of those keys and their states; 0: not known */
	uint8_t root[STATE_HASH_BYTES];
	bool is_scanning; /* Only reports progress: chain, key_count and root are not known yet. */
};

struct session_compare { /* both ways; body: sync/core/reconcile */
	uint64_t session;
	struct bytes body;
};

struct session_fetch {
	uint64_t session;
	struct bytes *keys; /* ascending */
	size_t key_count;
	/* Always set, because releases up to 0.7.0 answer differently without these two. */
	bool takes_pieces;
	bool takes_private;
	bool defers_large;
	bool takes_mismatches;
};

struct session_page {
	uint64_t session;
	/* All that were asked for; a key that is gone is not live, without meta. */
	struct entry *entries;
	size_t entry_count;
};

struct session_close {
	uint64_t session;
	bool has_mismatches;
};

enum refusal {
	REFUSED_PROTOCOL,
	REFUSED_LAYOUT,
	REFUSED_CLUSTER,
	REFUSED_CLONE,	     /* another running process has this site id */
	REFUSED_SESSION = 6, /* no such session (any more) */
	REFUSED_BUSY,
	REFUSED_BOX,   /* another box has the place of this site */
	REFUSED_OTHER, /* only when read: a newer site's reason; its text says which */
};

struct refuse {
	enum refusal why;
	struct chain_point common; /* CLONE: its hash is the nonce of the hello that is meant */
	struct bytes text;	   /* for people: cause and mend */
};

enum message_kind {
	MESSAGE_HELLO,
	MESSAGE_WINDOW,
	MESSAGE_ACK,
	MESSAGE_RETRY,
	MESSAGE_SESSION_OPEN,
	MESSAGE_SESSION_OPENED,
	MESSAGE_SESSION_COMPARE,
	MESSAGE_SESSION_FETCH,
	MESSAGE_SESSION_PAGE,
	MESSAGE_SESSION_CLOSE,
	MESSAGE_REFUSE = 11, /* one less than its number in the envelope, as all */
	MESSAGE_HEALTH,
	MESSAGE_GATED,
	MESSAGE_SEGMENT,
	MESSAGE_SEGMENT_ACK,
	MESSAGE_HELD_REPORT = 17,
	MESSAGE_HELD_DECISION,
	MESSAGE_ACCESS,
	MESSAGE_LOST_EDITS,
	MESSAGE_ADMITTED,
	MESSAGE_KINDS
};

struct message {
	enum message_kind kind;
	union {
		struct hello hello;
		struct window window;
		struct ack ack;
		struct retry retry;
		struct session_open session_open;
		struct session_opened session_opened;
		struct session_compare session_compare;
		struct session_fetch session_fetch;
		struct session_page session_page;
		struct session_close session_close;
		struct refuse refuse;
		struct health health;
		struct gated gated;
		struct segment segment;
		struct segment_ack segment_ack;
		struct held_report held_report;
		struct held_decision held_decision;
		struct access_message access;
		struct bytes lost_edits; /* the table of sync/core/ledger/lost_table.h */
		struct bytes admitted;	 /* the report of sync/core/engine/trial/admitted.h */
	} as;
};

/* What a peer may rely on: revisions in range, entries with a key and in order, ranges not
 * empty. */
bool message_is_sound(const struct message *message);

/* Appends to the buffer. */
enum err message_encode(const struct message *message, struct buffer *buffer);
enum err message_decode(struct bytes bytes, struct arena *arena, struct message *ret_message);
/* Ends the vectors of a message, decoded or built. */
void message_fini(struct message *message);

const char *message_name(enum message_kind kind);
size_t message_bytes_max(enum message_kind kind);

#endif
