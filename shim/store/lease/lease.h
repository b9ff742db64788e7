/* SPDX-License-Identifier: Apache-2.0 */
/* lease.h - the lessor: which leases live, until when, and which keys hang on them.  Pure.
 *
 * It knows what everybody may know.  What a group of writes does to leases stays in lease_group.h
 * until it is durable and readers see its revisions.
 * Ownership: key bytes are copied in.  Threads: none of its own; store.c guards it with lease.lock
 * (a leaf): the writer changes it, net threads renew and ask under the same lock.
 * Time: monotonic nanoseconds come in as an argument; it counts from lessor_lead() on.
 * Errors: NOMEM, LEASE_EXISTS, LEASE_NOT_FOUND, AGAIN.
 * Rules: etcd server/lease/lessor.go: a key hangs on at most one lease, the one of its last put;
 * expiry is never early; a renewal sets the remaining time to the full TTL; after a restart every
 * lease has its full TTL again, from when clients can come; a lease whose time is over lives until
 * it is revoked with its keys, and no longer renews. */
#ifndef SHIM_STORE_LEASE_LEASE_H
#define SHIM_STORE_LEASE_LEASE_H

#include "shim/base/bytes.h"
#include "shim/base/err.h"

struct lessor;

enum err lessor_new(struct lessor **ret_lessor);
void lessor_free(struct lessor *lessor);

/* Clients can come from now on, so all leases get their whole time.  Before, none is ever due. */
void lessor_lead(struct lessor *lessor, int64_t now_ns);
/* Back to how it began: no time passes. */
void lessor_rest(struct lessor *lessor);
bool lessor_leads(const struct lessor *lessor);
/* No lease is due during a pause.  Afterwards every lease has its full TTL. */
void lessor_pause(struct lessor *lessor, bool is_paused, int64_t now_ns);

enum err lessor_grant(struct lessor *lessor, int64_t id, int64_t ttl_seconds, int64_t now_ns);
/* Whether its time is over; false where there is none. */
bool lessor_is_due(const struct lessor *lessor, int64_t id, int64_t now_ns);

/* The key hangs on `id` from now on and on no other. */
enum err lessor_attach(struct lessor *lessor, struct bytes key, int64_t id);
void lessor_detach(struct lessor *lessor, struct bytes key);

/* AGAIN: its time is over, but it is not revoked yet. */
enum err lessor_renew(struct lessor *lessor, int64_t id, int64_t now_ns, int64_t *ret_ttl_seconds);

/* remaining is truncated to whole seconds; 0 for one that is due. */
enum err lessor_times(const struct lessor *lessor, int64_t id, int64_t now_ns,
		      int64_t *ret_granted_seconds, int64_t *ret_remaining_seconds);

/* Calls fn for each key on the lease, in no order, until it returns false. */
typedef bool lessor_key_fn(void *context, struct bytes key);
enum err lessor_keys(const struct lessor *lessor, int64_t id, lessor_key_fn *fn, void *context);
size_t lessor_key_count(const struct lessor *lessor, int64_t id);

size_t lessor_count(const struct lessor *lessor);
/* Ids by expiry, soonest first, at most max. */
size_t lessor_list(const struct lessor *lessor, int64_t *ids, size_t max);

/* When the next lease is due; INT64_MAX when there is none. */
int64_t lessor_next_due_ns(const struct lessor *lessor);
/* Ids that are due at now, at most max, soonest first; they stay until revoked. */
size_t lessor_due(const struct lessor *lessor, int64_t now_ns, int64_t *ids, size_t max);
/* Leaves a due lease out of lessor_due() for a while.  It stays expired and cannot be renewed. */
void lessor_postpone(struct lessor *lessor, int64_t id, int64_t now_ns, int64_t pause_ns);

#endif
