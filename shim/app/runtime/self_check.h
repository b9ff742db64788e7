/* SPDX-License-Identifier: Apache-2.0 */
/* self_check.h - gathers recent evidence that this server can read and commit, and that its files
 * are valid.  It writes nothing, so it does not wear a flash card.
 *
 * Ownership: self_check_init(), _start(), _stop(), _fini().  The store outlives the stop.
 * Threads: the check has its own, because the disk may hang.  The results may be read from any
 * thread between init and fini. */
#ifndef SHIM_APP_RUNTIME_SELF_CHECK_H
#define SHIM_APP_RUNTIME_SELF_CHECK_H

#include "shim/app/runtime/control.h"
#include "shim/app/runtime/file_check.h"
#include "shim/base/problem_list.h"
#include "shim/base/ticker.h"
#include "shim/store/files/set_aside.h"
#include "shim/store/store.h"

#define SELF_CHECK_MS 5000
#define SELF_CHECK_STUCK_S 20

struct self_report {
	bool is_stuck; /* a check has been waiting for the disk for SELF_CHECK_STUCK_S */
	bool is_read_only;
	enum err read_error; /* of a read through a new connection */
	struct file_faults files;
	int repairs; /* automatic ones in the last REPAIR_REPORTED_DAYS */
	char repair_obstacle[PROBLEM_BYTES];
	struct set_aside_usage kept;
	int64_t open_files;
	int64_t free_bytes;
	int64_t inodes, free_inodes; /* 0 inodes: the file system has no fixed number */
};

struct self_check_sources {
	const char *data_dir;
	const char *cert_dir; /* NULL: the option is not set */
	bool has_auto_tls;
	struct store *store;
	struct control *control;    /* its socket is created again if it is missing */
	struct control *pod_socket; /* likewise; may be NULL */
	/* Lists all problems of the server.  It is called on the check's thread. */
	struct problem_list (*summarize)(void *context);
	void (*consider_repair)(void *context, char obstacle[PROBLEM_BYTES]); /* self_repair.h */
	void (*check_sync)(void *context);				      /* sync_stop.h */
	void *context;
};

struct self_check {
	struct self_check_sources sources;
	struct ticker ticker;
	struct file_check files;
	pthread_mutex_t lock; /* guards the following fields */
	int64_t began_ns;     /* of the check that is in progress; 0: there is none */
	struct self_report report;
	struct problem_list problems;
};

void self_check_init(struct self_check *check);
enum err self_check_start(struct self_check *check, const struct self_check_sources *sources);
void self_check_stop(struct self_check *check);
void self_check_fini(struct self_check *check);

struct self_report self_check_report(struct self_check *check);
/* The latest result of summarize(). */
struct problem_list self_check_problems(struct self_check *check);

#endif
