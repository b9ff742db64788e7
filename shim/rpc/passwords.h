/* SPDX-License-Identifier: Apache-2.0 */
/* passwords.h - runs password hashing on pool threads, a few jobs at a time.
 *
 * Hashing is slow on purpose, and a flood of wrong passwords must not occupy all threads and cores.
 * Further jobs wait in order of arrival.
 *
 * Ownership: a job is part of its call's state, and holds the call's memory until it is done.
 * Threads: the loop, except for the hashing itself.
 * Errors: BUSY if PASSWORDS_MAX jobs are waiting; TIMEOUT if a job waited longer than the request
 * timeout. */
#ifndef SHIM_RPC_PASSWORDS_H
#define SHIM_RPC_PASSWORDS_H

#include "shim/auth/password.h"
#include "shim/base/list.h"
#include "shim/net/call.h"

#define PASSWORDS_AT_ONCE 2 /* of the four threads of libuv's pool */
#define PASSWORDS_MAX 256   /* waiting jobs, which is several seconds of hashing */

struct passwords {
	struct list waiting;
	unsigned waiting_count;
	unsigned running;
	int cost; /* the bcrypt cost of new hashes */
	int64_t timeout_ns;
};

struct password_job {
	struct loop_job job;
	struct list node;
	struct call *call;
	struct passwords *passwords;
	int64_t since_ns;
	const char *password;		/* owned by the call */
	char hash[PASSWORD_HASH_BYTES]; /* the hash to verify, or "" to create one here */
	bool is_new;
	enum err err;
	/* Called on the loop, unless the call has ended. */
	void (*on_done)(struct call *call, enum err e);
};

void passwords_init(struct passwords *passwords, int cost, int64_t timeout_ms);

/* Submits a job.  The caller sets call, password and on_done, and hash to verify a password. */
void passwords_do(struct passwords *passwords, struct password_job *job);

#endif
