/* SPDX-License-Identifier: Apache-2.0 */
/* site_metric.h - writes lines of the metrics page.
 *
 * A hub with thousands of sites writes half a million lines, for which printf() takes ten times as
 * long.
 * Threads: any.  Errors: false if the buffer is full or memory runs out. */
#ifndef SYNC_HOST_SITE_METRIC_H
#define SYNC_HOST_SITE_METRIC_H

#include "shim/base/buffer.h"

/* Writes one site's sample.  The metric's name is `family` followed by `name`, both constants. */
bool site_metric(struct buffer *out, const char *family, const char *name, const char *site,
		 double value);

/* Writes the HELP and TYPE lines of a metric.  A name that ends in _total is a counter. */
bool metric_head(struct buffer *out, const char *family, const char *name, const char *help);

struct metric_row { /* a metric without a site label */
	const char *name;
	const char *help;
	int64_t value;
};

bool metric_rows(struct buffer *out, const char *family, const struct metric_row *rows,
		 size_t count);

#endif
