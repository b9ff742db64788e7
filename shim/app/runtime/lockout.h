/* SPDX-License-Identifier: Apache-2.0 */
/* lockout.h - detects that authentication keeps this server's clients out, and explains it.
 *
 * kube-apiserver cannot send a password.  Once authentication is enabled it gets in only with a
 * certificate whose common name is a user with permissions, and never through a unix socket.  Two
 * conditions are reported, and both end by themselves when the clients work:
 *
 *  - Requests without a usable identity were refused recently.
 *  - The server offers a unix socket or the certificate of --cert-dir, neither gives access, and no
 *    client has been authenticated since the start or since authentication was enabled.
 *
 * Ownership: lockout_init() .. lockout_fini(); the configuration and the server outlive it.
 * Threads: init, start and fini on the main thread; lockout_report() on any; the rest on the net
 * loop.  Errors: while the users cannot be read, the last known state is kept. */
#ifndef SHIM_APP_RUNTIME_LOCKOUT_H
#define SHIM_APP_RUNTIME_LOCKOUT_H

#include "shim/app/config/config.h"
#include "shim/rpc/rpc.h"

#include <pthread.h>

#define LOCKOUT_NAME_BYTES 257 /* a common name has at most 64 characters */
#define LOCKOUT_TEXT_BYTES 768
#define LOCKOUT_REMEMBERED_S 600 /* longer than the kubelet waits before it restarts a pod */
/* This many refusals, if the last one is this recent, come from a program and not from a typing
 * error. */
#define LOCKOUT_CRITICAL_REFUSALS 10
#define LOCKOUT_CRITICAL_S 60

struct lockout_refusals {
	int64_t count; /* since the last pause of LOCKOUT_REMEMBERED_S */
	int64_t last_ns;
	char name[LOCKOUT_NAME_BYTES]; /* the common name in the last one, if any */
};

struct lockout_state {
	bool is_enabled;
	bool has_certificate_user; /* a client certificate can give access, as far as is known */
	bool has_admitted;	   /* a client has been authenticated */
	struct lockout_refusals anonymous, certified;
};

struct lockout {
	const struct config *config;
	struct rpc_server *rpc;
	const struct clock *clock;
	struct loop *loop;
	struct loop_task start;
	struct loop_timer timer;
	uint64_t version; /* store_guard_version() when the users were last read */
	pthread_mutex_t lock;
	struct lockout_state state; /* changed on the net loop under `lock`, which is a leaf */
};

enum lockout_level { LOCKOUT_NONE, LOCKOUT_WARNING, LOCKOUT_CRITICAL };

struct lockout_report {
	bool is_enabled;
	enum lockout_level level;
	char problem[LOCKOUT_TEXT_BYTES]; /* both are empty for LOCKOUT_NONE */
	char remedy[LOCKOUT_TEXT_BYTES];
};

void lockout_init(struct lockout *lockout, const struct config *config, struct rpc_server *rpc,
		  const struct clock *clock);
void lockout_start(struct lockout *lockout, struct loop *loop);
void lockout_stop(struct lockout *lockout);
void lockout_fini(struct lockout *lockout);

void lockout_call_ended(struct lockout *lockout, const struct call *call, enum status status);

void lockout_report(struct lockout *lockout, struct lockout_report *ret_report);

#endif
