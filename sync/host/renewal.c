/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/renewal.h"

#include "sync/enrol/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define JUMP_MS 5000 /* more than a tick may be late between two looks at the clocks */

/* --- when ------------------------------------------------------------------------------------- */

static bool has_jumped(struct renewal *renewal, const struct renewal_seen *seen)
{
	int64_t date_ms = seen->wall_ms - seen->now_ms;
	bool jumped = renewal->has_begun && llabs(date_ms - renewal->date_ms) > JUMP_MS;

	renewal->date_ms = date_ms;
	return jumped;
}

/* Other words: whoever failed to reach the hub may reach it now. */
static void take_words(struct renewal *renewal, const char *words)
{
	int64_t soon_ms = renewal->tried_ms + RENEWAL_PAUSE_MS_MIN;

	if (!strcmp(renewal->words, words) || (words[0] && !strcmp(renewal->said, words)))
		return;
	snprintf(renewal->words, sizeof(renewal->words), "%s", words);
	renewal->has_new_words = true;
	if (renewal->pause_ms && renewal->from_ms > soon_ms)
		renewal->from_ms = soon_ms;
}

bool renewal_is_wanted(struct renewal *renewal, const struct renewal_seen *seen, bool *ret_jumped)
{
	bool jumped = has_jumped(renewal, seen);

	if (!renewal->has_begun || seen->is_linked)
		renewal->linked_ms = seen->now_ms;
	renewal->has_begun = true;
	take_words(renewal, seen->words);
	if (seen->is_linked) /* The same text is news when the connection fails again. */
		renewal->said[0] = 0;
	if (jumped)
		renewal->from_ms = renewal->pause_ms = 0;
	*ret_jumped = jumped;
	if (seen->is_refused && renewal->was_refused && !renewal->has_new_words && !jumped &&
	    seen->now_ms - renewal->tried_ms < RENEWAL_REFUSED_MS)
		return false;
	return !renewal->is_running && seen->now_ms >= renewal->from_ms &&
	       (seen->is_due || seen->now_ms - renewal->linked_ms > RENEWAL_PATIENCE_MS);
}

void renewal_begin(struct renewal *renewal, int64_t now_ms)
{
	renewal->is_running = true;
	renewal->has_new_words = false;
	renewal->tried_ms = now_ms;
}

bool renewal_end(struct renewal *renewal, int64_t now_ms, enum err e, const char *problem)
{
	bool is_news = !e || strcmp(renewal->problem, problem) != 0;
	int64_t pause_ms = 2 * renewal->pause_ms;

	if (pause_ms < RENEWAL_PAUSE_MS_MIN)
		pause_ms = RENEWAL_PAUSE_MS_MIN;
	if (pause_ms > RENEWAL_PAUSE_MS_MAX)
		pause_ms = RENEWAL_PAUSE_MS_MAX;
	renewal->is_running = false;
	renewal->pause_ms = e ? pause_ms : 0;
	renewal->from_ms = now_ms + (e ? pause_ms : RENEWAL_AGAIN_MS);
	renewal->was_refused = e && e != ERR_TIMEOUT;
	renewal->was_revoked = e == ERR_MEMBER_NOT_FOUND;
	snprintf(renewal->problem, sizeof(renewal->problem), "%s", e ? problem : "");
	return is_news;
}

/* --- what is said ----------------------------------------------------------------------------- */

const char *renewal_say(struct renewal *renewal, int64_t wall_s, int64_t expires_s)
{
	char ended[TIME_TEXT_BYTES], now[TIME_TEXT_BYTES];

	time_print(expires_s, ended);
	time_print(wall_s < 0 ? 0 : wall_s, now);
	if (renewal->was_refused)
		snprintf(renewal->said, sizeof(renewal->said),
			 "cannot renew this site's certificate: %.450s", renewal->problem);
	else if (wall_s > expires_s)
		snprintf(renewal->said, sizeof(renewal->said),
			 "%.300s%sthis site's certificate expired at %s (the local clock shows %s) "
			 "and will be renewed when the hub is reachable",
			 renewal->words, renewal->words[0] ? "; " : "", ended, now);
	else
		snprintf(renewal->said, sizeof(renewal->said), "%s", renewal->words);
	return renewal->said;
}
