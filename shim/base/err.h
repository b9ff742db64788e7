/* SPDX-License-Identifier: Apache-2.0 */
/* err.h - every outcome of the server, in one table.
 *
 * Errors: an ANSWER is part of etcd's API: it is returned, travels to the client with the code and
 * the text below, byte for byte, and is never logged.  A FAULT is disk, memory or corruption:
 * fault() logs it once, where it is born, and everyone else returns it unchanged.  A bug is an
 * assertion.  Source of codes and texts: etcd api/v3rpc/rpctypes/error.go and
 * server/etcdserver/api/v3rpc/util.go; clients compare the texts, so they must stay exact.  What
 * etcd does not know has a text of ours and a code that its clients know: UNAVAILABLE may pass. */
#ifndef SHIM_BASE_ERR_H
#define SHIM_BASE_ERR_H

#ifdef NDEBUG
#error "kedge keeps its assertions: do not define NDEBUG"
#endif

#include <stdbool.h>

#define VOLUME_FREE_COMMAND \
	"kubectl patch pv NAME -p '{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Delete\"}}'"

/* gRPC status codes, as on the wire. */
enum status {
	STATUS_OK = 0,
	STATUS_CANCELLED = 1,
	STATUS_UNKNOWN = 2,
	STATUS_INVALID_ARGUMENT = 3,
	STATUS_DEADLINE_EXCEEDED = 4,
	STATUS_NOT_FOUND = 5,
	STATUS_ALREADY_EXISTS = 6,
	STATUS_PERMISSION_DENIED = 7,
	STATUS_RESOURCE_EXHAUSTED = 8,
	STATUS_FAILED_PRECONDITION = 9,
	STATUS_ABORTED = 10,
	STATUS_OUT_OF_RANGE = 11,
	STATUS_UNIMPLEMENTED = 12,
	STATUS_INTERNAL = 13,
	STATUS_UNAVAILABLE = 14,
	STATUS_DATA_LOSS = 15,
	STATUS_UNAUTHENTICATED = 16,
};

#define ERR_TABLE(X)                                                                               \
	X(OK, ANSWER, STATUS_OK, "")                                                               \
	X(EMPTY_KEY, ANSWER, STATUS_INVALID_ARGUMENT, "etcdserver: key is not provided")           \
	X(KEY_NOT_FOUND, ANSWER, STATUS_INVALID_ARGUMENT, "etcdserver: key not found")             \
	X(VALUE_PROVIDED, ANSWER, STATUS_INVALID_ARGUMENT, "etcdserver: value is provided")        \
	X(LEASE_PROVIDED, ANSWER, STATUS_INVALID_ARGUMENT, "etcdserver: lease is provided")        \
	X(TOO_MANY_OPS, ANSWER, STATUS_INVALID_ARGUMENT,                                           \
	  "etcdserver: too many operations in txn request")                                        \
	X(DUPLICATE_KEY, ANSWER, STATUS_INVALID_ARGUMENT,                                          \
	  "etcdserver: duplicate key given in txn request")                                        \
	X(INVALID_SORT, ANSWER, STATUS_INVALID_ARGUMENT, "etcdserver: invalid sort option")        \
	X(REQUEST_TOO_LARGE, ANSWER, STATUS_INVALID_ARGUMENT, "etcdserver: request is too large")  \
	X(BAD_MEMBER_URLS, ANSWER, STATUS_INVALID_ARGUMENT,                                        \
	  "etcdserver: given member URLs are invalid")                                             \
	X(COMPACTED, ANSWER, STATUS_OUT_OF_RANGE,                                                  \
	  "etcdserver: mvcc: required revision has been compacted")                                \
	X(FUTURE_REVISION, ANSWER, STATUS_OUT_OF_RANGE,                                            \
	  "etcdserver: mvcc: required revision is a future revision")                              \
	X(LEASE_TTL_TOO_LARGE, ANSWER, STATUS_OUT_OF_RANGE, "etcdserver: too large lease TTL")     \
	X(NO_SPACE, ANSWER, STATUS_RESOURCE_EXHAUSTED,                                             \
	  "etcdserver: mvcc: database space exceeded")                                             \
	X(TOO_MANY_REQUESTS, ANSWER, STATUS_UNKNOWN, "etcdserver: too many requests")              \
	X(LEASE_NOT_FOUND, ANSWER, STATUS_NOT_FOUND, "etcdserver: requested lease not found")      \
	X(MEMBER_NOT_FOUND, ANSWER, STATUS_NOT_FOUND, "etcdserver: member not found")              \
	X(LEASE_EXISTS, ANSWER, STATUS_FAILED_PRECONDITION, "etcdserver: lease already exists")    \
	X(PEER_URL_EXISTS, ANSWER, STATUS_FAILED_PRECONDITION,                                     \
	  "etcdserver: Peer URLs already exists")                                                  \
	X(NOT_ENOUGH_MEMBERS, ANSWER, STATUS_UNKNOWN,                                              \
	  "etcdserver: re-configuration failed due to not enough started members")                 \
	X(NOT_LEARNER, ANSWER, STATUS_FAILED_PRECONDITION,                                         \
	  "etcdserver: can only promote a learner member")                                         \
	X(BAD_LEADER_TRANSFEREE, ANSWER, STATUS_FAILED_PRECONDITION,                               \
	  "etcdserver: bad leader transferee")                                                     \
	X(NOT_LEADER, ANSWER, STATUS_FAILED_PRECONDITION, "etcdserver: not leader")                \
	X(NO_LEADER, ANSWER, STATUS_UNAVAILABLE, "etcdserver: no leader")                          \
	X(AUTH_NOT_ENABLED, ANSWER, STATUS_FAILED_PRECONDITION,                                    \
	  "etcdserver: authentication is not enabled")                                             \
	X(AUTH_USER_EMPTY, ANSWER, STATUS_INVALID_ARGUMENT, "etcdserver: user name is empty")      \
	X(AUTH_ROLE_EMPTY, ANSWER, STATUS_INVALID_ARGUMENT, "etcdserver: role name is empty")      \
	X(AUTH_NOT_GIVEN, ANSWER, STATUS_INVALID_ARGUMENT, "etcdserver: permission not given")     \
	X(AUTH_BAD_CHANGE, ANSWER, STATUS_INVALID_ARGUMENT, "etcdserver: invalid auth management") \
	X(AUTH_OLD_REVISION, ANSWER, STATUS_INVALID_ARGUMENT,                                      \
	  "etcdserver: revision of auth store is old")                                             \
	X(AUTH_FAILED, ANSWER, STATUS_INVALID_ARGUMENT,                                            \
	  "etcdserver: authentication failed, invalid user ID or password")                        \
	X(AUTH_NO_ROOT_USER, ANSWER, STATUS_FAILED_PRECONDITION,                                   \
	  "etcdserver: root user does not exist")                                                  \
	X(AUTH_NO_ROOT_ROLE, ANSWER, STATUS_FAILED_PRECONDITION,                                   \
	  "etcdserver: root user does not have root role")                                         \
	X(AUTH_USER_EXISTS, ANSWER, STATUS_FAILED_PRECONDITION,                                    \
	  "etcdserver: user name already exists")                                                  \
	X(AUTH_NO_USER, ANSWER, STATUS_FAILED_PRECONDITION, "etcdserver: user name not found")     \
	X(AUTH_ROLE_EXISTS, ANSWER, STATUS_FAILED_PRECONDITION,                                    \
	  "etcdserver: role name already exists")                                                  \
	X(AUTH_NO_ROLE, ANSWER, STATUS_FAILED_PRECONDITION, "etcdserver: role name not found")     \
	X(AUTH_ROLE_NOT_HELD, ANSWER, STATUS_FAILED_PRECONDITION,                                  \
	  "etcdserver: role is not granted to the user")                                           \
	X(AUTH_NOT_GRANTED, ANSWER, STATUS_FAILED_PRECONDITION,                                    \
	  "etcdserver: permission is not granted to the role")                                     \
	X(AUTH_DENIED, ANSWER, STATUS_PERMISSION_DENIED, "etcdserver: permission denied")          \
	X(AUTH_BAD_TOKEN, ANSWER, STATUS_UNAUTHENTICATED, "etcdserver: invalid auth token")        \
	X(AUTH_NO_PASSWORD, ANSWER, STATUS_UNKNOWN,                                                \
	  "auth: authentication failed, password was given for no password user")                  \
	X(AUTH_LONG_PASSWORD, ANSWER, STATUS_UNKNOWN, "bcrypt: password length exceeds 72 bytes")  \
	X(AUTH_VERIFY_ONLY, ANSWER, STATUS_UNKNOWN,                                                \
	  "auth: token signing attempted with verify-only key")                                    \
	X(DOWNGRADE_FORMAT, ANSWER, STATUS_INVALID_ARGUMENT,                                       \
	  "etcdserver: wrong downgrade target version format")                                     \
	X(DOWNGRADE_TARGET, ANSWER, STATUS_INVALID_ARGUMENT,                                       \
	  "etcdserver: invalid downgrade target version")                                          \
	X(DOWNGRADE_ENABLED, ANSWER, STATUS_FAILED_PRECONDITION,                                   \
	  "etcdserver: cluster has a downgrade job in progress")                                   \
	X(UNKNOWN_METHOD, ANSWER, STATUS_UNKNOWN, "etcdserver: unknown method")                    \
	X(STOPPED, ANSWER, STATUS_UNAVAILABLE, "etcdserver: server stopped")                       \
	X(TIMEOUT, ANSWER, STATUS_UNAVAILABLE, "etcdserver: request timed out")                    \
	X(CORRUPT, ANSWER, STATUS_DATA_LOSS, "etcdserver: corrupt cluster")                        \
	X(STREAM_SORT, ANSWER, STATUS_UNIMPLEMENTED,                                               \
	  "RangeStream does not support custom sort orders")                                       \
	X(STREAM_FILTER, ANSWER, STATUS_UNIMPLEMENTED,                                             \
	  "RangeStream does not support revision filters")                                         \
	X(WATCH_EMPTY_RANGE, ANSWER, STATUS_UNKNOWN, "mvcc: watcher range is empty")               \
	X(WATCH_DUPLICATE_ID, ANSWER, STATUS_UNKNOWN,                                              \
	  "mvcc: duplicate watch ID provided on the WatchStream")                                  \
	X(MALFORMED, ANSWER, STATUS_INTERNAL, "grpc: error unmarshalling request")                 \
	X(BUSY, ANSWER, STATUS_UNKNOWN, "etcdserver: too many requests")                           \
	X(AGAIN, ANSWER, STATUS_OK, "more data follows")                                           \
	X(OVERTAKEN, ANSWER, STATUS_UNAVAILABLE,                                                   \
	  "kedge: a concurrent write changed the key first")                                       \
	X(PAIR_INSTEAD, ANSWER, STATUS_FAILED_PRECONDITION,                                        \
	  "kedge: cannot add a member through the etcd API. To add a second member, use `kedge"    \
	  " pair create --address IP:PORT`")                                                       \
	X(PAIR_STAYS, ANSWER, STATUS_FAILED_PRECONDITION,                                          \
	  "kedge: cannot remove a member through the etcd API. Use `kedge pair leave` or `kedge"   \
	  " pair replace`")                                                                        \
	X(PAIR_SWITCH, ANSWER, STATUS_FAILED_PRECONDITION,                                         \
	  "kedge: cannot move the leader through the etcd API. Use `kedge pair switchover`")       \
	X(LOCKED, ANSWER, STATUS_UNAVAILABLE,                                                      \
	  "kedge: the database is locked by another process. Run `kedge status` for details")      \
	X(HELD, ANSWER, STATUS_UNAVAILABLE,                                                        \
	  "kedge: a long-running reader in another process blocks writes. Run `kedge status` for"  \
	  " details")                                                                              \
	X(READ_ONLY, ANSWER, STATUS_UNAVAILABLE,                                                   \
	  "kedge: the data directory is on a read-only file system. Run `kedge status` for"        \
	  " details")                                                                              \
	X(NOMEM, FAULT, STATUS_RESOURCE_EXHAUSTED, "kedge: out of memory")                         \
	X(COPY_SPACE, FAULT, STATUS_RESOURCE_EXHAUSTED,                                            \
	  "kedge: not enough disk space for a copy of the database")                               \
	X(FILES, FAULT, STATUS_RESOURCE_EXHAUSTED, "kedge: too many open files")                   \
	X(STORAGE, FAULT, STATUS_INTERNAL, "kedge: storage error (see the server log)")            \
	X(DAMAGED, FAULT, STATUS_DATA_LOSS,                                                        \
	  "kedge: stored data is corrupt (see the server log)")                                    \
	X(AUTH_FULL, ANSWER, STATUS_INVALID_ARGUMENT,                                              \
	  "kedge: users and roles would exceed their size limit of 4 MiB; delete unused ones") \
	X(OUTDATED_OWNER, ANSWER, STATUS_ABORTED, \
	  "kedge: the claim's new owner does not match the current StatefulSet, and Kubernetes" \
	  " would delete the claim; read the StatefulSet again") \
	X(OWNER_UNKNOWN, ANSWER, STATUS_ABORTED, \
	  "kedge: this encrypted object is kept, because disk damage may have destroyed its" \
	  " owner. To delete it, change it first, for example with `kubectl annotate`") \
	X(VOLUME_NOT_KEPT_YET, ANSWER, STATUS_ABORTED, \
	  "kedge: this volume is about to be kept, so that its data can be got back; try again") \
	X(VOLUME_KEPT, ANSWER, STATUS_ABORTED, \
	  "kedge: this volume is kept, so that `kedge undelete` can return it to its claim. To" \
	  " delete it with its data now, run: " VOLUME_FREE_COMMAND) \
	X(CLUSTER_IS_JOINED, ANSWER, STATUS_FAILED_PRECONDITION, \
	  "kedge: this range deletion would erase the cluster both at the site and in its twin." \
	  " To clear a site, run `kedge leave` there first. To erase a twin, run" \
	  " `kedge site remove NAME --purge` at the hub") \
	X(SITE_ENCRYPTS, ANSWER, STATUS_FAILED_PRECONDITION, \
	  "kedge: cannot store an unencrypted Secret, because the site encrypts all its Secrets" \
	  " and may be unable to read it. Run `kedge twin SITE` with the site's" \
	  " --encryption-provider-config")

enum err {
#define ERR_ENUM(name, kind, status, text) ERR_##name,
	ERR_TABLE(ERR_ENUM)
#undef ERR_ENUM
		ERR_COUNT
};

enum status err_status(enum err e);
const char *err_text(enum err e);
const char *err_name(enum err e); /* "COMPACTED", for logs and tests */
bool err_is_fault(enum err e);
/* Of what kept a write from the disk: nothing of it is there, and the next one may go well. */
static inline bool err_is_passing(enum err e)
{
	return e == ERR_NO_SPACE || e == ERR_LOCKED || e == ERR_HELD || e == ERR_READ_ONLY ||
	       e == ERR_NOMEM || e == ERR_FILES;
}

/* Logs a fault where it is born, with the place and a reason in words, and returns it. */
#define fault(e, ...) (fault_at((e), __FILE__, __LINE__, __VA_ARGS__), fault_same(e))

/* In the header, so that compiler and analyser see that a fault is never ERR_OK. */
static inline enum err fault_same(enum err e)
{
	return e;
}

/* What the newest fault of this thread said; "" before the first. */
const char *fault_last(void);
/* How often this fault has occurred in the process. */
unsigned fault_count(enum err e);

void fault_at(enum err e, const char *file, int line, const char *format, ...)
	__attribute__((format(printf, 4, 5)));

#endif
