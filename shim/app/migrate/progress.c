/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/migrate/progress.h"

#include "shim/base/clock.h"

#include <stdio.h>
#include <unistd.h>

#define LOOK_KEYS 256 /* the clock is asked once in so many */
#define TERMINAL_NS (NS_PER_SECOND / 5)
#define MB 1000000.0

void progress_begin(struct progress *progress, const char *doing, int64_t keys_total)
{
	*progress = (struct progress){
		.doing = doing,
		.keys_total = keys_total,
		.begun_ns = clock_now_ns(&clock_system),
		.is_terminal = isatty(STDERR_FILENO) == 1,
	};
	progress->told_ns = progress->begun_ns;
}

static void tell(const struct progress *progress, int64_t now_ns, const char *end)
{
	double seconds = (double)(now_ns - progress->begun_ns) / (double)NS_PER_SECOND;

	fprintf(stderr, "%s%s: %lld of %lld keys, %.1f MB, %.1f s%s",
		progress->is_terminal ? "\r" : "", progress->doing, (long long)progress->keys,
		(long long)progress->keys_total, (double)progress->bytes / MB, seconds, end);
}

void progress_step(struct progress *progress, const struct kv *kv)
{
	int64_t now_ns;

	progress->keys++;
	progress->bytes += (int64_t)(kv->key.size + kv->value.size);
	if (progress->keys % LOOK_KEYS)
		return;
	now_ns = clock_now_ns(&clock_system);
	if (now_ns - progress->told_ns <
	    (progress->is_terminal ? TERMINAL_NS : PROGRESS_LINE_S * NS_PER_SECOND))
		return;
	progress->told_ns = now_ns;
	tell(progress, now_ns, progress->is_terminal ? "" : "\n");
}

void progress_end(struct progress *progress)
{
	tell(progress, clock_now_ns(&clock_system), "\n");
}
