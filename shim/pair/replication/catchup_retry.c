/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/replication/catchup_retry.h"

#include "shim/base/disk_space.h"
#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "shim/base/retry_delay.h"
#include "shim/pair/replication/replication_internal.h"
#include "shim/pair/replication/snapshot_install.h"
#include "shim/store/files/backup.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define CHECK_MS 500
#define NO_SPACE_MS 600000 /* then the member asks again, because the data may have shrunk */
#define CHEAP_BYTES ((int64_t)(4 * MIB)) /* a copy that is interrupted earlier restarts at once */

static bool has_space(const struct replication *stream, int64_t bytes)
{
	return disk_space_of(stream->config.data_dir).free_bytes >= bytes;
}

static void set_state(struct replication *stream, bool is_copying, struct catchup_delay delay)
{
	pthread_mutex_lock(&stream->lock);
	stream->retry.is_copying = is_copying;
	stream->retry.delay = delay;
	stream->copied_rows = stream->copied_bytes = 0;
	pthread_mutex_unlock(&stream->lock);
	stream->retry.until_ns = clock_now_ns(&clock_system) + delay.ms * NS_PER_MS;
}

static bool is_due(const struct replication *stream)
{
	const struct catchup_retry *retry = &stream->retry;

	return clock_now_ns(&clock_system) >= retry->until_ns ||
	       (retry->delay.needed_bytes && has_space(stream, retry->delay.needed_bytes));
}

static void on_timer(struct loop_timer *timer)
{
	struct replication *stream = container_of(timer, struct replication, retry.timer);

	if (is_due(stream))
		follower_send_position(stream);
}

bool catchup_retry_postpones(struct replication *stream)
{
	if (stream->role != PAIR_CATCHING_UP || is_due(stream)) {
		set_state(stream, false, (struct catchup_delay){0});
		return false;
	}
	replication_send_number(stream, 0, STREAM_FIELD_DECLINED, 1);
	stream->retry.timer.fn = on_timer;
	loop_timer_start(stream->loop, &stream->retry.timer, CHECK_MS, CHECK_MS);
	return true;
}

/* An incomplete copy from before a crash may occupy the space that the next one needs. */
static void remove_leftover(const struct replication *stream)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" COPY_NAME FRESH_PART, stream->config.data_dir);
	unlink(path);
}

bool catchup_retry_accepts(struct replication *stream, const Kedge__Stream__PairBegin *begin)
{
	int64_t bytes = begin->needed_bytes;

	if (bytes > 0 && !begin->is_copy) { /* New rows fill the free pages first. */
		struct store_stats stats;

		store_stats(stream->store, &stats);
		bytes -= stats.file_bytes - stats.in_use_bytes;
	}
	if (!stream->snapshot && !has_space(stream, bytes))
		remove_leftover(stream);
	if (stream->role != PAIR_CATCHING_UP || has_space(stream, bytes)) {
		set_state(stream, begin->is_copy, (struct catchup_delay){0});
		return true;
	}
	log_error("pair: cannot catch up: the disk is too full for the leader's data. Free space on"
		  " the disk",
		  LOG_INT("needed-bytes", bytes));
	set_state(stream, false, (struct catchup_delay){.ms = NO_SPACE_MS, .needed_bytes = bytes});
	follower_send_position(stream);
	return false;
}

static void back_off(struct replication *stream, enum err e)
{
	struct catchup_delay delay = {.error = e};

	pthread_mutex_lock(&stream->lock);
	if (e || stream->copied_bytes > CHEAP_BYTES)
		delay.ms = retry_delay_ms(++stream->retry.failures, stream->copied_bytes);
	pthread_mutex_unlock(&stream->lock);
	set_state(stream, false, delay);
	if (delay.ms)
		log_warn("pair: the copy of the leader's database failed, and will be repeated",
			 LOG_STRING("error", e ? err_text(e) : "it was interrupted"),
			 LOG_INT("retry-ms", delay.ms));
}

void catchup_retry_after_error(struct replication *stream, enum err e)
{
	if (!stream->retry.is_copying)
		return;
	back_off(stream, e);
	follower_send_position(stream);
}

void catchup_retry_stop(struct replication *stream)
{
	loop_timer_stop(&stream->retry.timer);
	if (stream->retry.is_copying && !snapshot_install_is_due(stream->config.data_dir))
		back_off(stream, ERR_OK);
}
