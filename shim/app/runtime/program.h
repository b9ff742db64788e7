/* SPDX-License-Identifier: Apache-2.0 */
/* program.h - the graph of `kedge serve`, as shim/app/serve and the status page share it.
 *
 * Ownership: serve_main()'s.  Threads: what is not atomic is set before the threads start. */
#ifndef SHIM_APP_RUNTIME_PROGRAM_H
#define SHIM_APP_RUNTIME_PROGRAM_H

#include "shim/app/config/config.h"
#include "shim/app/config/url_list.h"
#include "shim/app/runtime/audit_trail.h"
#include "shim/app/runtime/compactor.h"
#include "shim/app/runtime/control.h"
#include "shim/app/runtime/crash_loop.h"
#include "shim/app/runtime/lockout.h"
#include "shim/app/runtime/origin.h"
#include "shim/app/runtime/restart_backoff.h"
#include "shim/app/runtime/self_check.h"
#include "shim/app/runtime/stall_watch.h"
#include "shim/app/runtime/systemd.h"
#include "shim/app/runtime/timeout_extender.h"
#include "shim/app/runtime/watchdog.h"
#include "shim/base/problem.h"
#include "shim/metrics/call_metrics.h"
#include "shim/metrics/metrics_page.h"
#include "shim/metrics/slowest.h"
#include "shim/metrics/vitals.h"
#include "shim/output/out.h"
#include "shim/rpc/rpc.h"
#include "shim/snapshot/verifier.h"
#include "shim/watch/hub.h"
#include "sync/service/service.h"
#include "sync/undo/volume_keeper.h"

#include <limits.h>
#include <stdatomic.h>

struct admin;
struct forward;
struct hub_promotion;
struct hub_witness;
struct ha_pair;
struct pair_member;
struct problems;
struct divergence_merge;
struct identity_sync;

struct program {
	struct config config;
	int arg_count; /* of `kedge serve`, to read the configuration again */
	char **args;
	struct url_list client_urls;
	struct url_list client_http_urls;
	struct url_list metrics_urls;
	struct url_list advertise_urls;
	struct url_list peer_urls; /* told, and no more */
	/* The directory of a suspended member's store (shim/pair/repair/repair.h); else "". */
	char stand_in[PATH_MAX];
	struct store *store;
	struct hub *hub;
	struct loop *loop;
	struct rpc_server rpc;
	struct net_memory memory;
	struct server *server;
	struct call_metrics calls;
	struct compactor *compactor;
	struct verifier *verifier;
	struct volume_keeper *keeper;  /* NULL in a single server without sync */
	struct store_stamp sync_stamp; /* zeroed without sync */
	struct index *last_index;      /* of a store that has stopped at last_head for a repair */
	int64_t last_head;
	struct mirrors *mirrors;	/* NULL: the store has a hub's sites */
	struct sync_daemon *sync;	/* NULL: this folder takes no part */
	struct ha_pair *pair;		/* NULL: this server is in none */
	struct pair_member *member;	/* NULL, too */
	struct forward *forward;	/* NULL, too */
	struct identity_sync *identity; /* NULL, too */
	struct divergence_merge *merge; /* NULL, too */
	struct hub_witness *witness;	/* NULL: this server is no hub */
	/* Adds "pair" to a status, and in JSON "pair-status" too.  NULL without a pair. */
	void (*report_pair)(struct program *program, enum out_form form, struct out *out);
	struct hub_promotion *promotion; /* NULL without a pair */
	/* Adds the conditions of the pair.  NULL without a pair. */
	void (*add_pair_problems)(const struct program *program, struct problems *problems);
	struct server_config port; /* of the clients */
	struct control *control;
	struct control *pod_socket;   /* NULL unless this server is a hub */
	struct audit_left audit_left; /* on the control socket's loop */
	struct admin *admin;	      /* NULL: no --listen-admin-urls */
	struct systemd systemd;
	struct watchdog watchdog;
	struct stall_watch stall_watch;
	struct timeout_extender extender;
	struct restart_backoff backoff;
	struct crash_loop crash_loop;
	atomic_bool restarts_for_disk;
	struct loop_task stop_timers;
	struct loop_task stop_control;
	struct health_counts health;
	struct vitals vitals;
	struct self_check self_check;
	struct problem_list reported_problems; /* the text that sync is sending to the hub */
	_Atomic int64_t degraded_ns; /* since when this member leads alone; 0: it does not */
	struct slowest slowest;
	struct lockout lockout;
	bool rpc_ready;
	bool store_started;
	bool loop_started;
	enum err open_error;	/* of the store */
	bool has_bad_sync_file; /* caused that error, so a repair of the database cannot help */
	bool must_exit;		/* after SIGTERM or SIGINT, which override a restart */
	atomic_bool restarts;	/* when it has ended: the pair wants that */
	atomic_bool hands_over; /* ... but before, the lead goes to the other box as ever */
	atomic_bool repairs;	/* ... and the corrupt database is repaired in between */
	atomic_bool recovers;	/* see lost_site.h */
	atomic_int fault;	/* enum err of the fault that stopped the store */
	char problem[PROBLEM_BYTES];
	const char *damaged_sync_file;	 /* NULL: sync is not stopped (sync_stop.h) */
	const char *shared_remedy;	 /* set if that file has the removed profile shared */
	char sync_damage[PROBLEM_BYTES]; /* its description, as of the start */
	enum missing_identity missing_identity; /* as of the start */
	struct log_hold *unsent_rows;		/* exists while sync is stopped */
};

/* People's questions are answered where sync runs, for most are about it. */
static inline struct loop *program_control_loop(const struct program *program)
{
	return program->sync ? sync_daemon_loop(program->sync) : program->loop;
}

#endif
