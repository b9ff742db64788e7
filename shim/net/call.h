/* SPDX-License-Identifier: Apache-2.0 */
/* call.h - one gRPC call, unary or streaming, as its handler sees it.
 *
 *	        headers              message, half close           call_reply/call_finish
 *	(none) ---------> OPEN -------------------------> OPEN ------------------------> ENDED
 *	                    \--- reset by peer, deadline, connection lost ----------------^
 *
 * Ownership: the connection owns the call; call_hold() keeps its memory (and arena, and the request
 * of a unary call) past its end until call_release().  on_end runs exactly once, on the loop, when
 * the call is over for whatever reason, but never inside one of the functions below: a handler that
 * answered can still use its state until it returns.  Once a call is answered or over, every
 * sending function is a quiet no-op.
 * Threads: all functions on the call's loop thread, but call_post() from any.
 * Errors: the peer's mistakes (size, compression, framing, unknown method) are answered below, the
 * handler never sees them.
 * Limits: arena CALL_ARENA_BYTES_MAX; a stream is throttled by call_is_full(). */
#ifndef SHIM_NET_CALL_H
#define SHIM_NET_CALL_H

#include "shim/base/arena.h"
#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "shim/net/loop.h"

struct call;

enum method_kind { METHOD_UNARY, METHOD_CLIENT_STREAM, METHOD_SERVER_STREAM, METHOD_BIDI_STREAM };

/* A row of the method table.  UNARY and SERVER_STREAM: on_message comes at most once; for UNARY as
 * soon as the message is there, for SERVER_STREAM after the client's half close (a call with too
 * few or too many messages is answered below, as grpc-go does).  The others: for each message in
 * order, then on_half_close.  A stream that is full (call_is_full) gets no messages until it has
 * drained.  Unused functions are NULL. */
struct method {
	const char *service; /* "etcdserverpb.KV" */
	const char *name;    /* "Range" */
	enum method_kind kind;
	size_t state_bytes; /* zeroed room for the handler, see call_state() */
	void (*on_open)(struct call *call);
	void (*on_message)(struct call *call, struct bytes message);
	void (*on_half_close)(struct call *call);
	void (*on_writable)(struct call *call); /* was full, now has room */
	void (*on_end)(struct call *call);
	const void *about; /* the handlers' own */
};

void *call_state(struct call *call);   /* state_bytes of the method, for the call's lifetime */
void *call_context(struct call *call); /* the server's handler_context */
const struct method *call_method(const struct call *call);
struct arena *call_arena(struct call *call);
struct loop *call_loop(struct call *call);
bool call_is_ended(const struct call *call);

/* First value of a request header (metadata), or NULL. */
const char *call_metadata(const struct call *call, const char *name);

struct call_peer {
	const char *address;	     /* "127.0.0.1:4711", "@" for a unix socket */
	const char *common_name;     /* of a verified client certificate, else NULL */
	struct x509_st *certificate; /* ... itself, as long as the call has a connection */
	/* What it shows to say which user of etcd it is: metadata "token", else "authorization",
	 * without "Bearer "; NULL: nothing. */
	const char *token;
	bool by_gateway; /* it speaks JSON: its certificate names no user of etcd */
};
struct call_peer call_peer(const struct call *call);
/* The certificate that the server presented on the call's connection, or NULL. */
struct x509_st *call_own_certificate(const struct call *call);
static inline const char *call_bare_token(const char *text)
{
	return strncmp(text, "Bearer ", strlen("Bearer ")) ? text : text + strlen("Bearer ");
}
/* Whether the other end of the call's connection is known, see strangers_config. */
void call_vouch(struct call *call, bool is_known);
/* Gives the call's connection its own ping settings, and turns its TCP keepalive probes off. */
void call_set_keepalive(struct call *call, int64_t interval_ms, int64_t timeout_ms);
/* The message of a UNARY call, else nothing. */
struct bytes call_request(const struct call *call);

/* Memory that the handler keeps for the call besides its arena: counted against the connection. */
void call_set_held(struct call *call, size_t bytes);
/* For an answer that takes turns of the loop to make: how much there will be to send at once.  It
 * counts as unsent, so that a peer cannot have any number of them begun. */
void call_set_expected(struct call *call, size_t bytes);
/* For a stream's message that takes turns of the loop to answer: meanwhile no other one comes, nor
 * the half close. */
void call_set_busy(struct call *call, bool is_busy);

/* Lets code other than the handler learn how an open call ends.  on_end runs just before the
 * method's on_end; text is the status message, or "". */
struct call_observer;
typedef void call_observer_fn(struct call_observer *observer, enum status status, const char *text);
struct call_observer {
	call_observer_fn *on_end;
};
/* A call has at most one observer, which must live as long as the call; NULL removes it. */
void call_observe(struct call *call, struct call_observer *observer);
/* The call's observer if it has this function and has not run yet, else NULL. */
struct call_observer *call_observer(const struct call *call, call_observer_fn *on_end);

/* The message of a UNARY or SERVER_STREAM call stays valid until the call's memory goes; that of
 * a stream only during on_message. */

/* --- answering -------------------------------------------------------------------------------- */

/* Begins the answer of a stream with this header, before there is a message. */
void call_greet(struct call *call, const char *name, const char *value);

/* Queues one message.  Takes the buffer's contents (it is re-initialised), whatever the outcome. */
void call_send(struct call *call, struct buffer *message);
/* A message and status OK. */
void call_reply(struct call *call, struct buffer *message);
/* Ends the call; what is queued is sent before.  text may be NULL. */
void call_finish(struct call *call, enum status status, const char *text);
/* Ends the call with the answer of the error table. */
void call_fail(struct call *call, enum err e);
/* Ends the call with PERMISSION_DENIED, even in the middle of an answer from a call_source. */
void call_deny(struct call *call);

/* A message of known size that is produced in pieces as the peer takes it; then status OK. */
struct call_source {
	/* Appends at most max bytes (at least one unless it fails) to out; an error resets the
	 * stream, since the length is already on its way. */
	enum err (*produce)(void *context, struct buffer *out, size_t max);
	void (*close)(void *context); /* once, at the end, also when the peer went away */
	void *context;
};
void call_reply_source(struct call *call, uint64_t message_bytes, const struct call_source *source);

size_t call_unsent_bytes(const struct call *call);
/* More than CALL_SEND_HIGH_BYTES unsent: stop; on_writable tells when below CALL_SEND_LOW_BYTES. */
bool call_is_full(const struct call *call);
/* on_writable tells also when nothing is left to send: for who keeps its queue elsewhere. */
void call_await_sent(struct call *call);

/* --- between threads -------------------------------------------------------------------------- */

void call_hold(struct call *call);
void call_release(struct call *call);
/* From any thread, by whoever holds the call: runs fn(call) on its loop.  One post at a time. */
void call_post(struct call *call, void (*fn)(struct call *call));
/* As call_post(), but only adds to a chain, which its owner gives to loop_post_chain(). */
void call_post_later(struct call *call, void (*fn)(struct call *call), struct inbox_chain *chain);

/* --- calls without a connection --------------------------------------------------------------- */

/* A request that another server passes on, or that came as JSON.  Its handler sees a call like any
 * other.  Of a stream it is one message, and the first that is sent is the answer, unless
 * on_message is there. */
struct call_relay {
	const struct method *method;
	struct bytes message;  /* this and ... */
	struct call_peer peer; /* ... this is copied */
	/* Came to this server itself, but not as gRPC: counted, and passed on like any other. */
	bool is_own;
	size_t answer_bytes_max; /* beyond it the answer is a refusal; 0: no bound */
	bool is_declined;	 /* set before on_answer by call_relay_decline() */
	/* Once, perhaps before call_relay() returns.  The message may be taken; it is empty where
	 * status is not OK.  The call may live on for a while, and says no more. */
	void (*on_answer)(struct call_relay *relay, enum status status, const char *text,
			  struct buffer *message);

	/* A whole stream: each message that is sent, which may be taken, never before call_relay()
	 * returns; on_answer comes at the end, with none.  Who has passed on all of them says so
	 * with call_relay_taken(). */
	void (*on_message)(struct call_relay *relay, struct buffer *message);
	/* The next message of a stream that takes several, instead of the one above; false: there
	 * are no more. */
	bool (*next)(struct call_relay *relay, struct buffer *message);
	struct call *call; /* net's: until it is answered */
};

struct server_config; /* it must outlive the call: handler_context, message_bytes_max, memory */

/* On the loop.  On an error nothing was begun. */
enum err call_relay(struct loop *loop, const struct server_config *server,
		    struct call_relay *relay);
void call_relay_taken(struct call_relay *relay);
/* Who asked has gone, or waits no longer: the call ends, and on_answer says so. */
void call_relay_cancel(struct call_relay *relay, enum status status, const char *text);
/* Fails a relayed call that was not executed, so that its sender may retry it elsewhere. */
void call_relay_decline(struct call *call, enum err e);
bool call_is_relayed(const struct call *call); /* by another server */

#endif
