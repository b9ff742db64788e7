/* SPDX-License-Identifier: Apache-2.0 */
/* catchup_retry.h - limits how often a member retries a catch-up that fails.
 *
 * The member declines data that does not fit on its disk, and requests it when it fits.
 * After a full copy that failed or was interrupted, it backs off (retry_delay.h).
 *
 * Threads: the loop's, without the stream's lock.  Internal to replication. */
#ifndef SHIM_PAIR_REPLICATION_CATCHUP_RETRY_H
#define SHIM_PAIR_REPLICATION_CATCHUP_RETRY_H

#include "api/proto/pair_stream.pb-c.h"
#include "shim/pair/replication/replication.h"

struct catchup_retry {
	struct loop_timer timer;
	unsigned failures; /* since the member was last in sync */
	int64_t until_ns;
	bool is_copying; /* changed under the stream's lock, like the next field */
	struct catchup_delay delay;
};

/* Call it before sending the position.  True: do not send it; a timer will. */
bool catchup_retry_postpones(struct replication *stream);
/* Call it when the leader announces its data.  False: the data was declined. */
bool catchup_retry_accepts(struct replication *stream, const Kedge__Stream__PairBegin *begin);
void catchup_retry_after_error(struct replication *stream, enum err e); /* of a full copy */
/* Call it when the member has stopped receiving, for whatever reason. */
void catchup_retry_stop(struct replication *stream);

#endif
