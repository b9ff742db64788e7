/* SPDX-License-Identifier: Apache-2.0 */
/* site_internal.h - a site of this daemon, as its files share it: site.c has its life and the
 * engine's host, site_links.c its peers' links.  All on the loop. */
#ifndef SYNC_DAEMON_SITE_INTERNAL_H
#define SYNC_DAEMON_SITE_INTERNAL_H

#include "shim/base/clock.h"
#include "sync/daemon/site.h"

struct sync_site {
	struct sync_site_config config;
	char name[ENROL_NAME_BYTES_MAX + 1];
	struct engine_config engine_config;
	struct stamper *stamper;
	struct engine *engine;
	struct inspect *inspect;
	struct store *store;
	struct watermark_file watermark_file;
	struct buffer watermark;
	uint8_t disk[WATERMARK_DISK_BYTES];
	size_t disk_size;
	struct loop_timer timer;
	/* The engine has one op with the store at a time. */
	struct op *op;
	struct loop_task op_done;
	struct list conns;
	struct sync_conn *connecting; /* inside engine_connected() */
	struct sync_site_counters counters;
	struct boxes boxes;
	unsigned ticks;
	bool is_still; /* nothing is under way, and nothing has happened since */
	int64_t head_seen;
	/* Of a hub's twin: what it says of the site's nodes while nobody hears of the site. */
	int64_t away_from_ms; /* without a link since */
	bool is_overlaid;     /* since the last link went */
	bool may_be_overlaid; /* by a start before this one, too */
	bool is_ready;
	bool is_dead;
};

#endif
