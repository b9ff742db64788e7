/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/backoff.h"

#include "sync/core/limits.h"

#define ELAPSED_SHARE 4 /* a wait prolongs a pause or an outage by at most a quarter */
#define REFUSED_MS_MAX 300000
#define METERED_REFUSED_MS_MAX 600000
#define METERED_UNREACHABLE_MS_MAX 120000
#define REVOKED_AFTER_MS 45000 /* until then, the hub may just have an old list of sites */

static int64_t clamp(int64_t value, int64_t least, int64_t most)
{
	return value < least ? least : value > most ? most : value;
}

static int64_t longest_wait_ms(const struct dial_backoff *backoff, enum dial_failure failure)
{
	int64_t most_ms = backoff->is_metered ? METERED_REFUSED_MS_MAX : REFUSED_MS_MAX;

	if (failure == DIAL_REVOKED && backoff->refused_ms >= REVOKED_AFTER_MS)
		return most_ms;
	if (failure >= DIAL_REFUSED)
		return clamp(backoff->refused_ms / ELAPSED_SHARE, backoff->doubling_ms, most_ms);
	if (failure == DIAL_NETWORK && backoff->is_metered)
		return clamp(backoff->unreachable_ms / ELAPSED_SHARE, backoff->doubling_ms,
			     METERED_UNREACHABLE_MS_MAX);
	return backoff->doubling_ms;
}

int64_t backoff_next_ms(struct dial_backoff *backoff, enum dial_failure failure, uint64_t random)
{
	int64_t half_ms, wait_ms;

	backoff->doubling_ms =
		clamp(2 * backoff->doubling_ms, LINK_BACKOFF_MS_MIN, LINK_BACKOFF_MS_MAX);
	half_ms = longest_wait_ms(backoff, failure) / 2;
	wait_ms = half_ms + (int64_t)(random % (uint64_t)(half_ms + 1));
	if (failure >= DIAL_REFUSED)
		backoff->refused_ms += wait_ms;
	else if (failure == DIAL_NETWORK)
		backoff->unreachable_ms += wait_ms;
	return wait_ms;
}

void backoff_reset(struct dial_backoff *backoff)
{
	*backoff = (struct dial_backoff){.is_metered = backoff->is_metered};
}
