/* SPDX-License-Identifier: Apache-2.0 */
/* audit.h - who did what, and from where: one trail for all of it.
 *
 * A line is JSON in the log's form, its message "audit", a warning where the deed was refused, with
 * those of these fields that are known:
 *
 *	verb		what was done: "site add", "join", "pending approve", "put"
 *	object		on what: a site, a key
 *	user		who was authorized: an etcd user, a common name, a site, "uid 0"
 *	reported_user	the account and host that a client has named, without proof
 *	authenticated_by  how: "token", "certificate", "join token" or "site key"
 *	certificate	the common name of the client's certificate, whoever the user is
 *	groups		organizations in that certificate, with commas between them
 *	source		from where: an address; "local" for this machine's sockets and verbs
 *	process		the number of the process that asked, where it was one of this machine
 *	result		"done", or why not
 *	detail		what else is worth knowing
 *	revision	of the store, where a key changed
 *
 *	time		when, where the line comes later than the deed
 *
 * It goes into the log, or into a file of its own (audit_file.h).  A verb that changes a data
 * folder beside the server leaves its entry there with audit_leave(); the server takes it
 * (audit_take()).
 *
 * Threads: any; audit_take() from one at a time.  audit_put() never waits.
 * Errors: lines that cannot be written are counted, and the trail says where some are missing.
 * Limits: AUDIT_LEFT_BYTES_MAX wait in a folder for its server. */
#ifndef SHIM_BASE_AUDIT_H
#define SHIM_BASE_AUDIT_H

#include "shim/base/buffer.h"
#include "shim/base/limits.h"

#include <sys/types.h>

#define AUDIT_LEFT_BYTES_MAX MIB

struct audit_entry { /* all but the verb may be missing */
	const char *verb;
	struct bytes object;
	const char *user;
	const char *reported_user;
	const char *authenticated_by;
	const char *certificate;
	const char *groups;
	const char *source;
	const char *result; /* NULL: it was done */
	const char *detail;
	int64_t revision;
	pid_t process;
	const char *time; /* NULL: now */
};

void audit_put(const struct audit_entry *entry);

/* Of strangers, who may try as often as they like: told once for each result and host, and then now
 * and then how often there was more.  The entry has both. */
void audit_refuse(const struct audit_entry *entry);
void audit_refuse_tick(void); /* once a second or so */

/* For verbs that work on DATA_DIR themselves, whether its server runs or not: says that the user of
 * this process did it.  Nothing depends on it: what cannot be written is missing in the trail. */
void audit_leave(const char *data_dir, const struct audit_entry *entry);
/* What was left since the last time.  One look at a file when there is nothing. */
void audit_take(const char *data_dir);

/* Appends the verb, object, user, result and detail, and the present time, for another process. */
bool audit_encode(const struct audit_entry *entry, struct buffer *out);
/* Sets those fields, which then point into `encoded`.  Returns false if it is malformed. */
bool audit_decode(struct bytes encoded, struct audit_entry *entry);

#define AUDIT_USER_BYTES 64

/* "uid 0 (login 1000)": who a process runs as, and who logged in to start it, where that differs
 * and the kernel knows. */
void audit_user(uid_t uid, pid_t pid, char ret_user[AUDIT_USER_BYTES]);

#endif
