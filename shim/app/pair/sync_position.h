/* SPDX-License-Identifier: Apache-2.0 */
/* sync_position.h - compares what the members of a pair have received from other sites.
 *
 * A position is the encoded version vector of the core group, without this site's own writes.  It
 * is empty on a server that is not a site.  The functions implement the pair_hooks of their name.
 * Threads: the reader's. */
#ifndef SHIM_APP_PAIR_SYNC_POSITION_H
#define SHIM_APP_PAIR_SYNC_POSITION_H

#include "shim/store/store.h"

enum err sync_position_read(struct store_reader *reader, struct arena *arena,
			    struct bytes *ret_position);
enum err sync_position_is_reached(struct store_reader *reader, struct bytes position,
				  bool *ret_is_reached);
/* The result is an encoded vector of dots.  It is also empty on a server that is not a site. */
enum err sync_writes_read(struct store_reader *reader, int64_t after, int64_t last,
			  struct arena *arena, struct bytes *ret_writes);
/* Only for a site that is no hub, because a twin has its own peer. */
enum err sync_acknowledged_read(struct store_reader *reader, int64_t *ret_revision);

#endif
