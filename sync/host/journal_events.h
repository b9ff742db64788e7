/* SPDX-License-Identifier: Apache-2.0 */
/* journal_events.h - counts what an operator must know about the conflict journals of this process,
 * for `kedge status` and the metrics.
 *
 * The counts belong to the process, because a pair has a journal even without a sync daemon.
 * Threads: any. */
#ifndef SYNC_HOST_JOURNAL_EVENTS_H
#define SYNC_HOST_JOURNAL_EVENTS_H

#include "shim/base/buffer.h"

enum journal_event { JOURNAL_OVERFLOW, JOURNAL_RESENT, JOURNAL_EVENTS };

void journal_events_count(enum journal_event event);
/* Whether the event has occurred in the last 24 hours. */
bool journal_events_is_recent(enum journal_event event);
bool journal_events_write_metrics(struct buffer *out);

#endif
