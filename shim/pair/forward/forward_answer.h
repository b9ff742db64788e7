/* SPDX-License-Identifier: Apache-2.0 */
/* forward_answer.h - the leader's answer to a forwarded request (forward.h): its size limit, and
 * whether the follower may retry the request.  Pure; any thread. */
#ifndef SHIM_PAIR_FORWARD_FORWARD_ANSWER_H
#define SHIM_PAIR_FORWARD_FORWARD_ANSWER_H

#include "api/proto/forward.pb-c.h"
#include "shim/base/bytes.h"
#include "shim/base/err.h"

/* Replication queues behind a response on the link, and both members hold it in memory twice. */
#define FORWARD_ANSWER_BYTES_MAX ((size_t)64 * 1024 * 1024)

/* `wire` points into `text` and to the arguments that it was made from. */
struct forward_answer {
	Kedge__Forward__Answer wire;
	char text[256];
};

/* What the client gets.  A message over the limit is replaced by RESOURCE_EXHAUSTED. */
void forward_answer_final(struct forward_answer *ret_answer, enum status status, const char *text,
			  struct bytes message);
/* Nothing was executed, because this member does not lead. */
void forward_answer_declined(struct forward_answer *ret_answer);
bool forward_answer_is_declined(const Kedge__Forward__Answer *answer);

#endif
