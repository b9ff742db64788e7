/* SPDX-License-Identifier: Apache-2.0 */
/* rpc.h - the face of rpc: etcd's services, as a method table, over the store and the hub.
 *
 * Ownership: everything in the config must outlive the server; rpc_server_fini() after the loop has
 * ended, so that no call is left.
 * Threads: one rpc_server per loop (it holds that loop's reader); init and fini from anywhere while
 * the loop does not run, all else on the loop.
 * Errors: codes and texts are etcd's (shim/base/err.h).  Snapshots and hashes run on pool threads
 * with readers of their own.
 * Limits: see limits.h; RPC_JOBS_MAX hashes, snapshots at one time. */
#ifndef SHIM_RPC_RPC_H
#define SHIM_RPC_RPC_H

#include "shim/auth/auth_cache.h"
#include "shim/auth/tokens.h"
#include "shim/base/list.h"
#include "shim/base/meter.h"
#include "shim/net/call.h"
#include "shim/rpc/cluster_record.h"
#include "shim/rpc/leadership.h"
#include "shim/rpc/open_access.h"
#include "shim/rpc/passwords.h"
#include "shim/store/store.h"
#include "shim/watch/hub.h"

#include <stdatomic.h>

/* What reads the whole database: a few at a time, so that nobody fills the pool or the disk. */
#define RPC_JOBS_MAX 4

struct rpc_config {
	struct store *store;
	struct hub *hub;
	const char *name;		/* --name: of the one member */
	const char *const *client_urls; /* advertised; NULL-terminated */
	const char *const *peer_urls;	/* as above; NULL: etcd's default.  Only ever told */
	bool is_stand_in;		/* the store is empty, because the real one is corrupt */
	const char *snapshot_dir;	/* where a snapshot is written before it is sent */
	size_t request_bytes_max;	/* --max-request-bytes, without the overhead */
	size_t txn_ops_max;		/* --max-txn-ops */
	int64_t progress_interval_ms;	/* --watch-progress-notify-interval */
	int64_t request_timeout_ms;	/* 0: REQUEST_TIMEOUT_MS */
	/* Who writes, in the call's arena, taken while he is there; and what he has written,
	 * whether he still is or not.  On the loop.  The first may be NULL, or return NULL. */
	const void *(*writer_of)(struct call *call, const struct op *op);
	void (*on_written)(const void *writer, const struct op *op);
	const char *readers; /* common names of who may only read, comma-separated; or NULL */
	struct lead_port lead;
	/* Whether the writer may be away to defragment; asked until it may.  NULL: always. */
	bool (*may_pause)(void *context);
	void *pause_context;
	/* Why a Range from this key must fail instead of finding nothing, or NULL.  The function
	 * is optional, and gets pause_context. */
	const char *(*why_incomplete)(void *context, struct bytes key);
	/* Appends the sites of reported_sites.c.  It is optional too, with the same context. */
	bool (*append_reported_sites)(void *context, struct buffer *out);
	/* For who is a user of etcd. */
	struct jwt *jwt;	      /* taken; NULL: tokens are simple */
	int64_t token_ttl_ns;	      /* of simple ones; 0: etcd's, like ... */
	int bcrypt_cost;	      /* ... this */
	bool certificates_name_users; /* every client has one */
};

/* Alarms that a client raised in the name of a member that does not exist, or of a sort that does
 * not exist: etcd allows both. */
#define RPC_FOREIGN_ALARMS_MAX 16

struct rpc_alarm {
	int32_t alarm; /* enum alarm, or any other number */
	uint64_t member_id;
};

struct rpc_alarms {
	struct rpc_alarm foreign[RPC_FOREIGN_ALARMS_MAX];
	size_t foreign_count;
	bool is_own[ALARM_CORRUPT + 1];
};

/* Requests that do not run at once, by what they wait for; see route.c. */
enum rpc_place {
	RPC_HELD,   /* a leader, or a write that hangs */
	RPC_ASKING, /* the next question whether who leads still does */
	RPC_ASKED,  /* the one under way */
	RPC_AWAY,   /* another server's answer */
	RPC_EARLY,  /* a revision to be shown here, the lowest first */
	RPC_PLACES
};

struct rpc_errands {
	struct list places[RPC_PLACES];
	struct loop_timer ticker; /* while there are such */
	bool is_asking;
	struct loop *loop;     /* once is_early was set */
	atomic_bool is_early;  /* there are some in RPC_EARLY */
	atomic_bool is_posted; /* ... and the loop will look at them: */
	struct loop_task shown;
};

struct rpc_server {
	struct rpc_config config;
	struct store_identity identity;
	struct store_reader *reader;
	unsigned jobs;		 /* running */
	struct meter results;	 /* of writes, until they are answered */
	struct auth_cache users; /* for reads */
	struct auth_cache writer_users;
	struct cluster_record cluster;
	struct tokens *tokens;
	struct passwords passwords;
	struct rpc_alarms alarms;
	struct wait_queue_keys
		*wait_queue_keys; /* of Lock and Campaign calls, see wait_queue_key.h */

	/* Writes of this turn of the loop: they go to the writer together, so that one commit
	 * serves them and one wake-up starts it. */
	struct inbox_chain submitted;
	struct loop_task submit;
	bool is_submit_due;
	int64_t submit_ns;	    /* when the first of them came */
	struct list writes;	    /* that the writer has, the oldest first */
	struct loop_timer patience; /* with them */
	bool is_hanging;	    /* one timed out, and none has come back since */
	struct rpc_errands errands;
	struct open_access open_access;
	struct list requiring; /* watch streams that end where nobody leads */
	struct loop_timer leader_look;
	int64_t leaderless_ms; /* as far as that has looked */
	/* The writer's: calls whose ops are done, until rpc_server_answered(). */
	struct inbox_chain done;
	struct loop *done_loop;
};

/* The raft_term of response headers. */
static inline uint64_t rpc_term(const struct rpc_server *server)
{
	const struct lead_port *lead = &server->config.lead;

	return lead->term ? lead->term(lead->context) : server->identity.term;
}

enum err rpc_server_init(struct rpc_server *server, const struct rpc_config *config);
void rpc_server_fini(struct rpc_server *server);
/* The store's on_answered: wakes the loop once for all calls whose ops are done, and waits for it
 * while their results take more than WRITER_RESULTS_BYTES_MAX.  Writer's thread; the server must be
 * there before the writer starts. */
void rpc_server_answered(struct rpc_server *server);

/* For server_config, with the rpc_server as handler_context. */
extern const struct method rpc_methods[];
extern const size_t rpc_method_count;

#endif
