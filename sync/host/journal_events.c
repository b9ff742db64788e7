/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/journal_events.h"

#include "shim/base/clock.h"

#include <inttypes.h>
#include <stdatomic.h>

#define RECENT_NS (NS_PER_SECOND * 24 * 3600)

static struct {
	const char *metric;
	const char *help;
	_Atomic uint64_t count;
	_Atomic int64_t recent_until_ns;
} events[JOURNAL_EVENTS] = {
	[JOURNAL_OVERFLOW] = {.metric = "kedge_conflict_journal_overflows_total",
			      .help = "Times a full conflict journal dropped values."},
	[JOURNAL_RESENT] = {.metric = "kedge_resent_reports_total",
			    .help = "Reports of writes that were sent again after a rollback and "
				    "may have undone a deletion."},
};

void journal_events_count(enum journal_event event)
{
	atomic_fetch_add(&events[event].count, 1);
	atomic_store(&events[event].recent_until_ns, clock_now_ns(&clock_system) + RECENT_NS);
}

bool journal_events_is_recent(enum journal_event event)
{
	return clock_now_ns(&clock_system) < atomic_load(&events[event].recent_until_ns);
}

bool journal_events_write_metrics(struct buffer *out)
{
	bool fits = true;

	for (int i = 0; fits && i < JOURNAL_EVENTS; i++)
		fits = buffer_append_format(out,
					    "# HELP %s %s\n# TYPE %s counter\n%s %" PRIu64 "\n",
					    events[i].metric, events[i].help, events[i].metric,
					    events[i].metric, atomic_load(&events[i].count));
	return fits;
}
