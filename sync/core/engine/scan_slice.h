/* SPDX-License-Identifier: Apache-2.0 */
/* scan_slice.h - limits the time for which a scan occupies the engine's thread.
 *
 * A scan of a large database can take minutes on a slow disk, and all engines of a hub share one
 * thread.  A scan therefore reads one slice, keeps its position, and continues in
 * engine_continue().  The first slice runs at once, so a short scan causes no delay.
 *
 * Threads: the engine's thread. */
#ifndef SYNC_CORE_ENGINE_SCAN_SLICE_H
#define SYNC_CORE_ENGINE_SCAN_SLICE_H

#include "sync/core/engine/engine.h"

#define SCAN_SLICE_MS 10
#define SCAN_LOG_ROWS 32 /* in one read of the log; each row can be a read from the disk */
#define SCAN_REPORT_MS 5000 /* between the messages that show a peer the progress of a scan */

struct scan_slice {
	struct engine *engine;
	int64_t began_ms;
	size_t reads;
};

struct scan_slice scan_slice_begin(struct engine *engine);
/* Call it before each read.  If it returns false, the slice is over, and the host has been asked
 * for another one.  The first read of a slice is always allowed. */
bool scan_slice_allows_read(struct scan_slice *slice);

#endif
