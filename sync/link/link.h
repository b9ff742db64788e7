/* SPDX-License-Identifier: Apache-2.0 */
/* link.h - the transport between sites: streams of messages over gRPC with mutual TLS.
 *
 * A `struct links` is all connections of this daemon: it listens for edges, or dials hubs, or both.
 * Of the hubs one is linked to at a time: they are dialled in order, and from the first again when
 * a link broke.  A `struct link` is one open stream to one peer, from its `up` to its `down`.
 *
 * route.h describes the path to a hub: the HTTP proxy, the TLS server name, and the errors.
 * What each side checks: both certificates against the CA; the dialler also that the server's has
 * the DNS name LINK_SERVER_NAME.  A stream without a client certificate is refused; a call of Enrol
 * needs none.  A certificate proves a name, no more: whether that name may come is `admit`'s.
 *
 * Ownership: links_new .. links_free; loop and context outlive it.  A link is valid until its
 * `down` has returned.  Slices in callbacks live for the callback, texts too.
 * Threads: everything is called on the loop's thread, and every callback comes on it, but
 * `credentials`: from any thread, two at once perhaps.  No callback comes from inside a call into
 * links.  gRPC's own threads are inside.
 * Errors: links_new() and links_start() say cause and mend in problem[]; of a link that breaks,
 * `down` tells why; of a hub that cannot be reached, `state` does.  Both in plain words.
 * Limits: sync/core/limits.h, LINK_*; messages of MESSAGE_BYTES_MAX.
 *
 * Nothing of gRPC runs, and no thread, before links_new(). */
#ifndef SYNC_LINK_LINK_H
#define SYNC_LINK_LINK_H

#include "shim/base/bytes.h"
#include "shim/base/err.h"
#include "shim/base/problem.h"
#include "shim/net/loop.h"
#include "shim/net/tcp.h"
#include "sync/core/limits.h"

#define LINK_SERVER_NAME "kedge-hub" /* DNS name (SAN) in every certificate that listens */
#define LINK_PROTOCOL 1 /* of frames; grows when an older site would misunderstand them */
#define LINK_PROBLEM_BYTES PROBLEM_BYTES
#define LINK_LINKED "linked" /* the text of `state` when all is well */

struct links;
struct link;
struct link_reply;

/* Who is at the other end, by its verified certificate. */
#define LINK_COMMENT_BYTES 1280

struct link_peer {
	char name[LINK_NAME_BYTES_MAX + 1];	    /* common name */
	char serial[2 * LINK_SERIAL_BYTES_MAX + 1]; /* of the certificate, upper-case hexadecimal */
	char address[LINK_ADDRESS_BYTES];	    /* for people: host:port */
	char comment[LINK_COMMENT_BYTES];	    /* of the certificate; "": none, or too long */
	int64_t expires_s;			    /* of the certificate */
	/* At a hub: the serial number of the certificate that it presented to this peer. */
	char own_serial[2 * LINK_SERIAL_BYTES_MAX + 1];
};

/* PEM texts, of LINK_CREDENTIAL_BYTES_MAX each.  The links take them over and free() them. */
struct link_credentials {
	char *ca;	   /* certificates that are trusted, one after the other */
	char *certificate; /* ours, and what stands between it and the CA */
	char *key;
};

enum link_priority { LINK_URGENT, LINK_BULK, LINK_PRIORITIES };

/* A hub's answer to a site.  docs/internals/sync-protocol.md has the codes of the two refusals. */
enum link_verdict {
	LINK_REFUSED, /* A later attempt may succeed. */
	LINK_ACCEPTED,
	LINK_REVOKED, /* The site needs a new token. */
};

struct link_events {
	void *context;
	/* Asked anew at each dial and for each client that connects, so renewed certificates need
	 * no restart; links that are open stay.  False: there are none now, a message says why.
	 * Any thread. */
	bool (*credentials)(void *context, struct link_credentials *ret_credentials,
			    char why[LINK_PROBLEM_BYTES]);
	/* A stream came from a verified peer; a refusal tells it why. */
	enum link_verdict (*admit)(void *context, const struct link_peer *peer,
				   char why[LINK_PROBLEM_BYTES]);
	/* The stream is open at both ends and the peer speaks our protocol. */
	void (*up)(void *context, struct link *link);
	void (*message)(void *context, struct link *link, struct bytes message);
	/* Once for each `up`, and the last that is said of the link. */
	void (*down)(void *context, struct link *link, const char *why);
	/* How it goes with a hub: LINK_LINKED, or why it cannot be linked to and when it is tried
	 * again.  On each change of the text, not for each try. */
	void (*state)(void *context, const char *hub, const char *text);
	/* A newcomer without a certificate asks for one; answered by link_reply_send(), at once or
	 * later, within LINK_ENROL_MS.  NULL: enrolment is refused. */
	void (*enrol)(void *context, struct bytes request, struct link_reply *reply);
	/* A verified peer sends a report, without a link.  It is answered like `enrol`.  NULL:
	 * reports are refused. */
	void (*report)(void *context, const struct link_peer *peer, struct bytes request,
		       struct link_reply *reply);
};

struct links_config {
	struct loop *loop;
	const char *listen;	 /* host:port, [v6]:port, port 0: any; NULL: does not listen */
	const char *const *hubs; /* host:port each; copied, as is all else */
	size_t hub_count;
	/* Subnets of load balancers that may send the PROXY protocol to `listen`; NULL: none. */
	const char *proxy_protocol_from;
	/* Borrowed.  links_start() takes the socket for `listen`, if it is there.  NULL: none. */
	struct inherited_sockets *inherited;
	size_t sites_max;	  /* streams from edges at once; 0: LINK_SITES_DEFAULT */
	int64_t bytes_per_second; /* sent, each link; 0: as fast as it goes */
	bool is_metered;	  /* the connection to the hubs is; see metered.h */
	struct link_events events;
};

enum err links_new(const struct links_config *config, struct links **ret_links,
		   char problem[LINK_PROBLEM_BYTES]);
/* Listens, and begins to dial. */
enum err links_start(struct links *links, char problem[LINK_PROBLEM_BYTES]);
/* Ends every link (each gets its `down`), tells newcomers who wait to come again, then calls done
 * on the loop, within some seconds; not before link_reply_send() was called for each reply that is
 * owed.  Once. */
void links_stop(struct links *links, void (*done)(void *context), void *context);
/* After done, or when it was never started. */
void links_free(struct links *links);

/* Replaces the hub's addresses with valid ones, and leaves an open link alone.  The last ones are
 * fallbacks, which may be wrong: they get little time in each round of attempts, and their failures
 * neither cause a `state` event nor prolong the waits.  At least one must be no fallback. */
void links_set_hubs(struct links *links, const char *const *hubs, size_t count,
		    size_t fallback_count);
const char *links_current_hub(const struct links *links); /* of the link, or of the last attempt */

/* For who looks on: called for each message, when it is sent or before its receiver gets it. One at
 * a time: false, there is one.  fn NULL: nobody any more. */
typedef void links_watch_fn(void *context, const struct link *link, bool is_sent,
			    struct bytes message);
bool links_watch(struct links *links, links_watch_fn *fn, void *context);

int links_port(const struct links *links); /* for tests, as the kernel chose it; 0: none */
void links_kick(struct links *links);	   /* dials at once instead of after the wait */
size_t links_count(const struct links *links);
/* Details of the last `state` event: the step that failed (see route_step_name()), and the
 * host:port of the HTTP proxy.  Each is NULL if there is none. */
const char *links_failed_step(const struct links *links);
const char *links_proxy(const struct links *links);
/* The time until the next attempt to connect to a hub; -1 if the site is not waiting for one. */
int64_t links_next_dial_ms(const struct links *links);
/* Whether the last attempt reached a hub that did not admit the site. */
bool links_are_refused(const struct links *links);
/* Whether the last attempt or link ended with LINK_REVOKED. */
bool links_are_revoked(const struct links *links);
/* IP traffic since the start, including failed and refused connections.  At a hub, `site` selects
 * one site, and NULL the whole port. */
struct ip_traffic links_traffic(const struct links *links, const char *site);

/* Copies the message into the link's queue; messages of one priority arrive in order, urgent ones
 * before bulk ones that still wait.  REQUEST_TOO_LARGE above MESSAGE_BYTES_MAX.  A link whose queue
 * would pass LINK_QUEUE_BYTES_MAX is closed: its peer takes nothing.  What is sent on a link that
 * is closing is dropped. */
enum err link_send(struct link *link, enum link_priority priority, struct bytes message);
size_t link_queued(const struct link *link); /* bytes not yet given to the network */
/* For how long nothing big has been on its way, what the kernel and a slow line may still hold
 * taken into account; 0: something is, or may be. */
int64_t link_quiet_ms(const struct link *link);
/* At a site: returns true once if the owner should send any message.  A proxy can buffer minutes of
 * the hub's data, and with it the hub's ping, so the hub needs another sign of life. */
bool link_take_keepalive_request(struct link *link);
bool link_is_metered(const struct link *link); /* at either end */
/* Both sides get their `down` with the text; what is queued is dropped, and no message comes any
 * more.  Twice is harmless. */
void link_close(struct link *link, const char *why);
/* Closes the link because the site needs a new token. */
void link_revoke(struct link *link, const char *why);

const struct link_peer *link_peer(const struct link *link);
void link_set_context(struct link *link, void *context); /* the owner's own, NULL at first */
void *link_context(const struct link *link);

/* Sends the answer, of at most LINK_ENROL_BYTES_MAX, or the text of a refusal.  Frees the reply. */
void link_reply_send(struct link_reply *reply, enum link_verdict verdict,
		     struct bytes answer_or_text);
const char *link_reply_address(const struct link_reply *reply); /* of the newcomer */

/* They count on while they are looked at, from any thread. */
struct link_counters {
	_Atomic uint64_t messages_sent;
	_Atomic uint64_t messages_received;
	_Atomic uint64_t payload_sent; /* bytes of messages, as they were given */
	_Atomic uint64_t payload_received;
	_Atomic uint64_t
		wire_sent; /* bytes of frames with gRPC's prefix; without HTTP/2, TLS and below */
	_Atomic uint64_t wire_received;
	_Atomic uint64_t compressed_sent; /* messages that went compressed, and came so */
	_Atomic uint64_t compressed_received;
};

/* All links of all time together; those that are open included. */
struct links_counters {
	struct link_counters traffic;
	_Atomic uint64_t dials;
	_Atomic uint64_t dials_failed;
	_Atomic uint64_t links_opened;
	_Atomic uint64_t refused_unauthenticated; /* streams without a verified certificate */
	_Atomic uint64_t refused_admit;
	_Atomic uint64_t refused_protocol;
	_Atomic uint64_t refused_full; /* beyond sites_max */
	_Atomic uint64_t
		frames_malformed; /* also oversized or truncated ones; each closed its link */
	_Atomic uint64_t queues_overflowed; /* links closed because of that */
	_Atomic uint64_t enrols;
	_Atomic uint64_t enrols_refused; /* too big, too many, or not answered */
	_Atomic uint64_t strangers;	 /* connections to the port that are no site's, now */
	_Atomic uint64_t strangers_closed;
};

const struct link_counters *link_counters(const struct link *link);
const struct links_counters *links_counters(const struct links *links);

#endif
