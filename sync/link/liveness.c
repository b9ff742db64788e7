/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/liveness.h"

#define RECOVERY_ROUND_TRIPS 4
#define RECOVERY_MS_MAX 60000
#define ONLY_RECEIVING_MS 4000	  /* well below the 13 s for which a hub waits */
#define ONLY_RECEIVING_BYTES 2048 /* more than an idle connection receives at once */

/* The acknowledgment of a single segment proves nothing, because a proxy or the kernel of a hung
 * hub also acknowledges pings. */
static bool has_moved(const struct tcp_sample *before, const struct tcp_sample *now)
{
	return now->received_bytes != before->received_bytes ||
	       now->data_segments_in != before->data_segments_in ||
	       (before->segments_in_flight > 1 &&
		(now->acked_bytes != before->acked_bytes ||
		 now->segments_delivered != before->segments_delivered));
}

enum liveness_verdict liveness_update(struct liveness *liveness, const struct tcp_sample *now,
				      int64_t timeout_ms)
{
	int64_t recovery_ms = RECOVERY_ROUND_TRIPS * (int64_t)now->round_trip_ms;

	liveness->silent_ms += LIVENESS_SAMPLE_MS;
	liveness->since_sent_ms += LIVENESS_SAMPLE_MS;
	if (has_moved(&liveness->before, now))
		liveness->silent_ms = 0;
	if (now->segments_in_flight || now->acked_bytes != liveness->before.acked_bytes) {
		liveness->since_sent_ms = 0;
		liveness->received_when_sent = now->received_bytes;
	}
	liveness->before = *now;
	if (liveness->silent_ms >= timeout_ms &&
	    (liveness->silent_ms >= recovery_ms || liveness->silent_ms >= RECOVERY_MS_MAX))
		return LIVENESS_DEAD;
	if (liveness->since_sent_ms >= ONLY_RECEIVING_MS &&
	    now->received_bytes > liveness->received_when_sent + ONLY_RECEIVING_BYTES)
		return LIVENESS_ONLY_RECEIVING;
	return LIVENESS_ALIVE;
}
