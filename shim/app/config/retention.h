/* SPDX-License-Identifier: Apache-2.0 */
/* retention.h - parses --auto-compaction-mode and --auto-compaction-retention. */
#ifndef SHIM_APP_CONFIG_RETENTION_H
#define SHIM_APP_CONFIG_RETENTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RETENTION_SAMPLES_MAX 16384 /* at one sample in 6 minutes, over two months */
#define SAMPLES_PER_RETENTION 10

struct retention {
	bool is_periodic;
	int64_t revisions; /* the number of revisions to keep in revision mode */
	uint64_t period_ms;
	size_t samples; /* the number of sampled heads to keep in periodic mode */
};

/* Returns whether the text disables automatic compaction. */
bool retention_is_off(const char *text);
/* Returns false if the text is invalid for this mode. */
bool retention_parse(const char *mode, const char *text, struct retention *ret_retention);

#endif
