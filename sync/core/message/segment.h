/* SPDX-License-Identifier: Apache-2.0 */
/* segment.h - the messages of a resumable transfer.  api/proto/sync.proto describes the fields. */
#ifndef SYNC_CORE_MESSAGE_SEGMENT_H
#define SYNC_CORE_MESSAGE_SEGMENT_H

#include "shim/base/bytes.h"
#include "sync/core/group.h"

enum { LANE_PAGES = GROUPS, LANES }; /* the lane of a window is its group */

struct segment {
	uint32_t lane;
	uint64_t whole_digest;
	uint64_t whole_bytes;
	uint64_t offset;
	struct bytes reused;
	struct bytes data;
	bool is_delta;
};

struct segment_ack {
	uint32_t lane;
	uint64_t whole_digest;
	uint64_t received;
	struct bytes kept;
};

#endif
