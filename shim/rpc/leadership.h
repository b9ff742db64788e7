/* SPDX-License-Identifier: Apache-2.0 */
/* leadership.h - the interface through which the RPC layer learns which member of a pair leads.
 *
 * If rpc_config.lead is zeroed, this server answers every request, and nothing else in this file is
 * used.  Otherwise the RPC layer calls the functions of struct lead_port, and the pair responds
 * through the functions at the end of this file.
 *
 * Ownership: the RPC layer owns a forwarded request, and lends it from forward() until done().
 * Threads: the loop.
 * Errors: as in etcd, a request that gets no answer fails after rpc_config.request_timeout_ms. */
#ifndef SHIM_RPC_LEADERSHIP_H
#define SHIM_RPC_LEADERSHIP_H

#include "shim/auth/tokens.h"
#include "shim/net/call.h"

struct rpc_server;

enum lead {
	LEAD_ALONE,  /* this member leads without its peer */
	LEAD_HERE,   /* this member leads, and its peer must confirm that for a read */
	LEAD_THERE,  /* the other member leads */
	LEAD_NOBODY, /* there is no leader yet: writes and linearizable reads wait */
	LEAD_UNSURE, /* as above, and the newest local writes may be undone: all reads wait */
};

enum lead_outcome {
	LEAD_ANSWERED,
	LEAD_UNSENT, /* the request was not executed and never will be, so it is routed again */
	LEAD_UNKNOWN /* the request may have been executed, so the client gets ERR_TIMEOUT */
};

/* A member as MemberList reports it.  The lists end with NULL. */
struct lead_member {
	uint64_t id;
	const char *name;
	const char *const *client_urls;
	const char *const *peer_urls;
	const char *const *pair_urls; /* listed instead of default peer URLs; may be NULL */
};

/* A request that the leader executes as if the client had sent it there. */
struct lead_request {
	const struct method *method;
	struct bytes message;
	struct call_peer peer; /* the client, without its certificate */
	/* Called once.  The result is `answer` if status is OK, and `text` otherwise.  `revision`
	 * is the leader's head when it answered. */
	void (*done)(struct lead_request *request, enum lead_outcome outcome);
	enum status status;
	const char *text;    /* valid until done() returns */
	struct bytes answer; /* valid until done() returns */
	int64_t revision;
};

struct lead_port {
	enum lead (*who)(void *context);
	/* Starts a check that who() is still true, which ends with rpc_lead_confirmed().  One check
	 * runs at a time, for all requests that are waiting. */
	void (*confirm)(void *context);
	void (*forward)(void *context, struct lead_request *request);
	/* Sends a token that was issued or used here, so that it is valid at both members. */
	void (*tell_token)(void *context, const struct simple_token *token);
	/* Returns the other member, or NULL if it has never connected.  The result is valid until
	 * the next iteration of the loop. */
	const struct lead_member *(*other)(void *context);
	/* This member's pair_urls; may be NULL. */
	const char *const *(*pair_urls)(void *context);
	/* The raft_term that both members report; NULL: the store's own. */
	uint64_t (*term)(void *context);
	void *context;
};

/* Completes confirm().  ERR_OK: the leadership is unchanged, and the leader's head was `revision`
 * after the check started.  Any other error: the leadership has changed or is unknown. */
void rpc_lead_confirmed(struct rpc_server *server, enum err e, int64_t revision);
/* Reports that who() has changed.  The waiting requests are routed again. */
void rpc_lead_changed(struct rpc_server *server);
/* Accepts a token that the other member has sent. */
void rpc_lead_token(struct rpc_server *server, const struct simple_token *token);
/* Describes this member, for the other member's MemberList. */
struct lead_member rpc_lead_self(const struct rpc_server *server);

#endif
