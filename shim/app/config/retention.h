/* SPDX-License-Identifier: Apache-2.0 */
/* retention.h - what --auto-compaction-mode and -retention ask for. */
#ifndef SHIM_CONFIG_RETENTION_H
#define SHIM_CONFIG_RETENTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RETENTION_SAMPLES_MAX 16384 /* heads; with one per 6 min that is over two months */
#define SAMPLES_PER_RETENTION 10

struct retention {
	bool is_periodic;
	int64_t revisions; /* to keep, where it is not periodic */
	uint64_t period_ms;
	size_t samples; /* heads to remember, where it is */
};

/* Nothing is to be compacted. */
bool retention_is_off(const char *text);
/* Whether the text is one of this mode. */
bool retention_parse(const char *mode, const char *text, struct retention *ret_retention);

#endif
