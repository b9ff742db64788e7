/* SPDX-License-Identifier: Apache-2.0 */
/* site_metric.h - a line of the metrics page about one site.
 *
 * A hub of thousands writes half a million of them, for which printf() takes ten times as long.
 * Threads: any.  Errors: false without room or memory. */
#ifndef SYNC_DAEMON_SITE_METRIC_H
#define SYNC_DAEMON_SITE_METRIC_H

#include "shim/base/buffer.h"

/* family and name, which are ours, make the metric's name. */
bool site_metric(struct buffer *out, const char *family, const char *name, const char *site,
		 double value);

/* What stands above the lines of one metric.  A name that ends in _total is a counter's. */
bool metric_head(struct buffer *out, const char *family, const char *name, const char *help);

struct metric_row { /* of no site */
	const char *name;
	const char *help;
	int64_t value;
};

bool metric_rows(struct buffer *out, const char *family, const struct metric_row *rows,
		 size_t count);

#endif
