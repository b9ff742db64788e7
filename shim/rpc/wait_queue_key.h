/* SPDX-License-Identifier: Apache-2.0 */
/* wait_queue_key.h - removes the key of a Lock or Campaign call that ends without success.
 *
 * All calls with the same name and lease share one key, so they share one record here.  The key is
 * removed when the last of these calls has left, unless a call has reported success for it.  The
 * server makes that request in its own name, so it needs no permission of the client, and repeats
 * it until it is committed or the server stops.
 *
 * In an HA pair, the other member may serve a call for the same key, and this member has no record
 * of that call.  A call there therefore rewrites a key that it did not write last, and a removal
 * applies only to the version that this member wrote.  If the outcome of the first write is
 * unknown, that version is unknown too.  The removal is then tried once, and only while the client
 * is still waiting for the error and so has not repeated the call through the other member.
 *
 * Ownership: a user is embedded in its call's state.  A record may outlive all of its calls.
 * Threads: the loop of the clients, except for wait_queue_keys_stop().
 * Limits: one record for each key that has a call or a pending removal. */
#ifndef SHIM_RPC_WAIT_QUEUE_KEY_H
#define SHIM_RPC_WAIT_QUEUE_KEY_H

#include "shim/base/list.h"
#include "shim/net/call.h"

#define WAIT_QUEUE_KEY_RETRY_MS 500 /* between attempts to remove a key */
#define WAIT_QUEUE_KEY_STOP_MS 1000 /* how long a shutdown waits for the removals */

struct wait_queue_key;
struct wait_queue_keys;

enum err wait_queue_keys_new(struct wait_queue_keys **ret_keys);
void wait_queue_keys_free(struct wait_queue_keys *keys);
/* Ends all waiting calls with ERR_STOPPED, refuses new ones, and waits for the removal of their
 * keys.  Call it once, from another thread, while the loop runs. */
void wait_queue_keys_stop(struct wait_queue_keys *keys, struct loop *loop);

/* One call that uses a key. */
struct wait_queue_key_user {
	struct call *call;
	/* Called after wait_queue_key_leave(), when the first attempt to remove the key is over or
	 * none is needed.  It is not called for a call that has ended. */
	void (*on_left)(struct wait_queue_key_user *user);
	struct wait_queue_key
		*key; /* NULL before wait_queue_key_join() and after the user has left */
	struct list node;
};

/* own_lease is a lease that the server granted for this call, or 0.  It is revoked with the key.
 * Errors: NOMEM, STOPPED. */
enum err wait_queue_key_join(struct wait_queue_key_user *user, struct bytes key, int64_t own_lease);
/* Does nothing for a user that has not joined or has already left. */
void wait_queue_key_leave(struct wait_queue_key_user *user);
/* Must be called from on_end of the call, because the user's memory may be freed afterwards. */
void wait_queue_key_cancel_on_left(struct wait_queue_key_user *user);

/* The result of the transaction that creates the key or finds it. */
struct wait_queue_key_entry {
	int64_t revision; /* of the transaction */
	int64_t create_revision;
	int64_t former_mod_revision; /* 0: the transaction created the key */
	bool is_first;
};

void wait_queue_key_note_entry(struct wait_queue_key_user *user,
			       const struct wait_queue_key_entry *entry);
/* The transaction may have created the key, or may still do so, after this revision. */
void wait_queue_key_note_unknown_entry(struct wait_queue_key_user *user, int64_t after_revision);
/* The client is told that it has the lock or leads. */
void wait_queue_key_note_success(struct wait_queue_key_user *user, int64_t create_revision);

/* Whether another member may serve calls for the same key. */
bool wait_queue_key_is_in_pair(const struct wait_queue_key_user *user);
/* Whether the key must be rewritten before a success is reported. */
bool wait_queue_key_needs_rewrite(const struct wait_queue_key_user *user, int64_t mod_revision);

#endif
