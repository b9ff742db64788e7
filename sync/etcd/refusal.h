/* SPDX-License-Identifier: Apache-2.0 */
/* refusal.h - why an etcd refused a call.
 *
 * The gRPC status code decides.  etcd uses some codes for several causes, so its error text only
 * tells apart the causes of one code.  Pure. */
#ifndef SYNC_ETCD_REFUSAL_H
#define SYNC_ETCD_REFUSAL_H

#include "shim/base/err.h"

enum etcd_refusal {
	ETCD_REFUSAL_OTHER,
	ETCD_UNREACHABLE, /* no answer, or no leader; the call may have been applied */
	ETCD_LEARNER,	  /* this member does not serve the call, but another one does */
	ETCD_OVERLOADED,
	ETCD_FULL,
	ETCD_TOO_LARGE, /* too many bytes, or too many operations */
	ETCD_DENIED,
	ETCD_NEEDS_LOGIN,
	ETCD_HAS_NO_USERS,
};

/* text: the error text, or a message that contains it. */
enum etcd_refusal etcd_refusal_of(enum status status, const char *text);

#endif
