/* SPDX-License-Identifier: Apache-2.0 */
/* access.h - the message that carries kubectl's logs, exec, attach and port-forward.
 * sync/twin/access/channel.h describes the exchange, and message.h describes ownership and
 * errors. */
#ifndef SYNC_CORE_MESSAGE_ACCESS_H
#define SYNC_CORE_MESSAGE_ACCESS_H

#include "shim/base/bytes.h"

enum access_verb {
	ACCESS_LOGS,
	ACCESS_EXEC,
	ACCESS_ATTACH,
	ACCESS_PORT_FORWARD,
	ACCESS_VERB_UNKNOWN, /* from a newer hub */
};

/* A request as the twin's API server sent it to a kubelet.  The site trusts none of it. */
struct access_request {
	enum access_verb verb;
	struct bytes namespace;
	struct bytes pod;
	struct bytes container; /* empty for port-forward */
	struct bytes query;	/* without the question mark */
	struct bytes headers;	/* lines of the form "Name: value\r\n" */
};

enum access_step {
	ACCESS_DATA,
	ACCESS_ACK,
	ACCESS_OPEN,
	ACCESS_ACCEPT,
	ACCESS_END,
	ACCESS_STEP_UNKNOWN, /* from a newer peer; ignored */
};

struct access_message {
	uint64_t session;
	enum access_step step;
	struct bytes data;	       /* DATA: the payload; END: the cause and the remedy */
	uint32_t received;	       /* ACK: bytes that have crossed the link */
	uint32_t credit;	       /* ACK: bytes that have left the session's buffer */
	uint32_t status;	       /* END: an HTTP status, or 0 for a normal end */
	struct access_request request; /* OPEN */
};

#endif
