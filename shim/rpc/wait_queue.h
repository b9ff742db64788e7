/* SPDX-License-Identifier: Apache-2.0 */
/* wait_queue.h - the queue behind Lock and Campaign.  Each client has a leased key under a common
 * prefix, and the client with the oldest key holds the lock.
 *
 * 1.  wait_queue_enter() grants a lease if the client named none, creates the key, and calls
 * on_entered().
 * 2.  wait_queue_wait() watches the newest key before the client's own until it is deleted, and
 * repeats that until no older key remains.  So each deletion wakes one client.
 * 3.  If the client's own key is unchanged, on_turn() is called.
 *
 * If a call ends in any other way than wait_queue_settle(), its key is removed as wait_queue_key.h
 * describes.  The rules follow etcd's client/v3/concurrency. */
#ifndef SHIM_RPC_WAIT_QUEUE_H
#define SHIM_RPC_WAIT_QUEUE_H

#include "shim/rpc/loopback_client.h"
#include "shim/rpc/wait_queue_key.h"

struct wait_queue {
	struct loopback client; /* must be the first member */
	struct bytes name;
	struct bytes value;
	int64_t lease;
	struct bytes prefix; /* "name/" */
	struct bytes end;
	struct bytes key;
	int64_t place;	  /* the create revision of `key` */
	int64_t revision; /* the header revision of the transaction that entered the queue */
	struct wait_queue_key_user user;
	/* While the transaction that creates the key is under way: a revision before it. */
	int64_t entering_after;
	const char *expired; /* the error for a waiter whose key is gone */
	const char *why;     /* the error that waits for the key's removal; in the call's arena */
	/* Limits the wait to the request timeout if the server cannot detect that the client has
	 * disconnected. */
	struct loop_timer timeout;
	/* former: the key's value if the key already existed and was not rewritten, else NULL.
	 * is_first: no client is ahead in the queue. */
	void (*on_entered)(struct wait_queue *waiter, const ProtobufCBinaryData *former,
			   bool is_first);
	/* Called when the key is first in the queue, as of that revision. */
	void (*on_turn)(struct wait_queue *waiter, int64_t revision);
};

/* The caller must have set name, value, lease, expired and the callbacks. */
void wait_queue_enter(struct wait_queue *waiter);
void wait_queue_wait(struct wait_queue *waiter);
/* Call this before a successful response.  If it returns true, the key stays.  If it returns false,
 * the client has disconnected and gets no response. */
bool wait_queue_settle(struct wait_queue *waiter);
/* Answers with this error, after the first attempt to remove the key. */
void wait_queue_fail(struct wait_queue *waiter, const char *text);
/* The method's on_end(). */
void wait_queue_end(struct call *call);

/* Returns "name/" and the end of its range, in the call's arena.  Returns false if it has failed
 * the call. */
bool wait_queue_prefix(struct call *call, struct bytes name, struct bytes *ret_prefix,
		       struct bytes *ret_end);
/* The TTL of the lease for a client that names none, as in etcd's sessions. */
#define WAIT_QUEUE_LEASE_SECONDS 60
void wait_queue_ask_lease(struct loopback *client, loopback_answer_fn *on_answer);
/* Reads the oldest key in the range. */
void wait_queue_ask_first(struct loopback *client, struct bytes prefix, struct bytes end,
			  loopback_answer_fn *on_answer);
/* Runs `then` if the key was created at that revision. */
void wait_queue_ask_if(struct loopback *client, struct bytes key, int64_t revision,
		       Etcdserverpb__RequestOp *then, loopback_answer_fn *on_answer);

#endif
