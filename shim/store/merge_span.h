/* SPDX-License-Identifier: Apache-2.0 */
/* merge_span.h - remembers which revisions a merge of local writes has taken.  Their order means
 * nothing, so sync must not send only some of them to a peer.
 *
 * One state record holds the first and the last revision, as 8 big-endian bytes each.  A new merge
 * extends the span if the log still has rows of the previous one. */
#ifndef SHIM_STORE_MERGE_SPAN_H
#define SHIM_STORE_MERGE_SPAN_H

#include "shim/store/store.h"

/* On the writer, before client_wait_end(): records the revisions since the wait began. */
enum err merge_span_record(struct apply *apply);
/* Returns the last revision of the merge that contains `revision`, or else `revision` itself. */
enum err merge_span_end(struct store_reader *reader, int64_t revision, int64_t *ret_end);

#endif
