/* SPDX-License-Identifier: Apache-2.0 */
/* condition.h - one condition of a status, said otherwise: what is shown of a node whose site
 * nobody hears of.
 *
 * The column is an entry of status.conditions.  Fields that are not named here stay, in their
 * order.  Pure; the result is in the arena.
 * Errors: NOMEM (a fault); MALFORMED for what is neither protobuf nor JSON, or no condition. */
#ifndef SYNC_CORE_CODEC_CONDITION_H
#define SYNC_CORE_CODEC_CONDITION_H

#include "sync/core/codec/object.h"

struct condition { /* texts without anything that JSON would escape */
	const char *status;
	const char *reason;
	const char *message;
	int64_t transition_s; /* since 1970, when it came to be so; 0: what the column says */
};

enum err condition_replace(enum object_format format, struct bytes column,
			   const struct condition *condition, struct arena *arena,
			   struct bytes *ret_column);

#endif
