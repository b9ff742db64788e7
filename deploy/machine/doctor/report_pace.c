/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/report_pace.h"

#include <sys/param.h>

#define BURST 10	 /* changes that are sent without a delay */
#define EAGER_CALLS 20	 /* one in each run, before a metered site slows down */
#define FIRST_RETRY_S 10 /* less than the timer's period */
#define DOUBLINGS_MAX 12

struct report_intervals {
	int64_t repeat_s;
	int64_t critical_repeat_s;
	int64_t change_s; /* after a burst */
	int64_t waiting_s;
	int64_t unreachable_s;
	int64_t refused_max_s;
	int64_t unwanted_max_s; /* if the hub is too old, or has revoked the site */
};

static const struct report_intervals *intervals_of(const struct report_occasion *occasion)
{
	static const struct report_intervals normal = {.repeat_s = 900,
						       .critical_repeat_s = 300,
						       .change_s = 120,
						       .refused_max_s = 120,
						       .unwanted_max_s = 900};
	static const struct report_intervals metered = {.repeat_s = 43200,
							.critical_repeat_s = 3600,
							.change_s = 3600,
							.waiting_s = 300,
							.unreachable_s = 120,
							.refused_max_s = 3600,
							.unwanted_max_s = 43200};

	return occasion->is_metered ? &metered : &normal;
}

int64_t report_pace_repeat_s(const struct report_occasion *occasion)
{
	const struct report_intervals *intervals = intervals_of(occasion);

	return occasion->critical ? intervals->critical_repeat_s : intervals->repeat_s;
}

/* A finding that flaps uses up the budget, but does not delay the first report of another one. */
static bool may_send_change(const struct report_pace *pace, const struct report_occasion *occasion)
{
	return pace->budget_s - occasion->now_s <= (BURST - 1) * intervals_of(occasion)->change_s ||
	       ((occasion->critical | occasion->warnings) & ~pace->problems);
}

bool report_pace_is_due(const struct report_pace *pace, const struct report_occasion *occasion)
{
	int64_t silent_s = occasion->now_s - pace->called_s;

	if (occasion->now_s < pace->retry_s)
		return false;
	if (!pace->digest || silent_s >= report_pace_repeat_s(occasion))
		return true;
	if (occasion->is_waiting &&
	    (pace->waiting_calls < EAGER_CALLS || silent_s >= intervals_of(occasion)->waiting_s))
		return true;
	if (!occasion->is_waiting && pace->waiting_calls)
		return true; /* An operator may be waiting for the outcome of a promotion. */
	return occasion->digest != pace->digest && may_send_change(pace, occasion);
}

static void note_delivery(struct report_pace *pace, const struct report_occasion *occasion)
{
	int64_t change_s = intervals_of(occasion)->change_s;

	if (pace->budget_s <= occasion->now_s) {
		pace->budget_s = occasion->now_s;
		pace->problems = 0;
	}
	if (occasion->digest != pace->digest)
		pace->budget_s = MIN(pace->budget_s + change_s, occasion->now_s + BURST * change_s);
	pace->problems |= occasion->critical | occasion->warnings;
	pace->digest = occasion->digest;
	pace->unreachable_calls = pace->refused_calls = 0;
	pace->waiting_calls++;
	if (!occasion->is_waiting)
		pace->waiting_calls = 0;
}

/* A call that reaches no server costs almost nothing, whereas a refusal costs a TLS handshake.  A
 * revocation may be temporary, because a hub can lag behind the one at which the site joined. */
static int64_t back_off_s(struct report_pace *pace, const struct report_intervals *intervals,
			  enum report_outcome outcome)
{
	int64_t doubled_s = (int64_t)FIRST_RETRY_S << MIN(pace->refused_calls, DOUBLINGS_MAX);

	if (outcome == REPORT_UNREACHABLE)
		return ++pace->unreachable_calls < EAGER_CALLS ? 0 : intervals->unreachable_s;
	pace->refused_calls++;
	if (outcome == REPORT_REVOKED)
		return MIN(doubled_s, intervals->unwanted_max_s);
	return MIN(doubled_s, intervals->refused_max_s);
}

void report_pace_note(struct report_pace *pace, const struct report_occasion *occasion,
		      enum report_outcome outcome)
{
	pace->called_s = occasion->now_s;
	if (outcome == REPORT_SENT) {
		note_delivery(pace, occasion);
		return;
	}
	pace->digest = 0; /* The hub may have stored a report whose answer was lost. */
	pace->retry_s = occasion->now_s + back_off_s(pace, intervals_of(occasion), outcome);
}
