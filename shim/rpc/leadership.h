/* SPDX-License-Identifier: Apache-2.0 */
/* lead.h - who answers a request, where two servers keep one history.
 *
 * rpc_config.lead zeroed: this server answers everything, and nothing else here is used.  Else rpc
 * asks its functions, and whoever implements them answers with those at the end of this file.
 * Ownership: an errand is rpc's, and the implementation's from forward() to its done().
 * Threads: all on the loop.
 * Errors: what never reaches an answer ends after rpc_config.request_timeout_ms, as in etcd. */
#ifndef SHIM_RPC_LEAD_H
#define SHIM_RPC_LEAD_H

#include "shim/auth/tokens.h"
#include "shim/net/call.h"

struct rpc_server;

enum lead {
	LEAD_ALONE,  /* this server, by itself */
	LEAD_HERE,   /* this server, for as long as the other one says so */
	LEAD_THERE,  /* the other one */
	LEAD_NOBODY, /* nobody yet: writes and linearizable reads wait */
	LEAD_UNSURE, /* ... and the newest that is here may not count: so all reads wait */
};

enum lead_outcome {
	LEAD_ANSWERED,
	LEAD_UNSENT, /* nothing of it was done, or will be: it is decided anew who answers */
	LEAD_UNKNOWN /* it may have been done: the client is told ERR_TIMEOUT */
};

/* As MemberList tells of it; lists end with NULL. */
struct lead_member {
	uint64_t id;
	const char *name;
	const char *const *client_urls;
	const char *const *peer_urls;
	const char *const *pair_urls; /* listed instead of default peer URLs; may be NULL */
};

/* A request that the other server answers as if its client were there. */
struct lead_errand {
	const struct method *method;
	struct bytes message;
	struct call_peer peer; /* of the client; no certificate */
	/* Once.  The answer: the message of a call that went well, else status and text.
	 * `revision` is what the other server had published then. */
	void (*done)(struct lead_errand *errand, enum lead_outcome outcome);
	enum status status;
	const char *text;    /* until done() returns, like ... */
	struct bytes answer; /* ... this */
	int64_t revision;
};

struct lead_port {
	enum lead (*who)(void *context);
	/* Is it still as who() says?  rpc_lead_confirmed() answers; one question at a time, for all
	 * that wait. */
	void (*confirm)(void *context);
	void (*forward)(void *context, struct lead_errand *errand);
	/* Sends a token that was issued or used here, so that it is valid at both members. */
	void (*tell_token)(void *context, const struct simple_token *token);
	/* NULL: it was never heard.  Until the loop turns. */
	const struct lead_member *(*other)(void *context);
	/* This member's pair_urls; may be NULL. */
	const char *const *(*pair_urls)(void *context);
	/* The raft_term that both members report; NULL: the store's own. */
	uint64_t (*term)(void *context);
	void *context;
};

/* ERR_OK: it is, and whoever leads had published `revision` after the question.  Any other answer:
 * it is no longer so, or nobody knows. */
void rpc_lead_confirmed(struct rpc_server *server, enum err e, int64_t revision);
/* who() answers something else now: what waits is decided anew. */
void rpc_lead_changed(struct rpc_server *server);
/* The other one has given it. */
void rpc_lead_token(struct rpc_server *server, const struct simple_token *token);
/* What the other one is to know of this server. */
struct lead_member rpc_lead_self(const struct rpc_server *server);

#endif
