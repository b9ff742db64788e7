/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/compactor.h"

#include "shim/app/config/config.h"
#include "shim/app/config/retention.h"
#include "shim/app/runtime/hub_compaction.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/store/headroom.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct compactor {
	struct store *store;
	struct loop_timer timer;
	struct op op;
	atomic_bool op_busy; /* the writer has it */
	struct retention retention;
	struct hub_compaction hub;
	int ticks; /* since the last compaction */
	size_t sample_count;
	int64_t samples[]; /* heads, oldest first; retention.samples of them */
};

static void compacted(struct op *op)
{
	struct compactor *compactor = container_of(op, struct compactor, op);

	if (!op->err)
		log_info("completed auto compaction", LOG_INT("revision", op->in.compact.revision));
	else if (op->err != ERR_COMPACTED && op->err != ERR_NOT_LEADER)
		log_warn("failed auto compaction", LOG_INT("revision", op->in.compact.revision),
			 LOG_STRING("error", err_text(op->err)));
	atomic_store(&compactor->op_busy, false);
}

static void compact_to(struct compactor *compactor, int64_t revision)
{
	if (revision <= store_compacted(compactor->store) || revision <= 1 ||
	    atomic_exchange(&compactor->op_busy, true))
		return;
	compactor->op = (struct op){
		.kind = OP_COMPACT,
		.in.compact.revision = revision,
		.on_done = compacted,
	};
	if (store_submit(compactor->store, &compactor->op))
		atomic_store(&compactor->op_busy, false);
}

static void remember(struct compactor *compactor, int64_t head)
{
	if (compactor->sample_count == compactor->retention.samples) {
		memmove(compactor->samples, compactor->samples + 1,
			(compactor->sample_count - 1) * sizeof *compactor->samples);
		compactor->sample_count--;
	}
	compactor->samples[compactor->sample_count++] = head;
}

static void on_tick(struct loop_timer *timer)
{
	struct compactor *compactor = container_of(timer, struct compactor, timer);
	int64_t head = store_head(compactor->store);

	if (!compactor->retention.is_periodic) {
		compact_to(compactor, head - compactor->retention.revisions);
		return;
	}
	remember(compactor, head);
	compactor->ticks++;
	if (compactor->sample_count < compactor->retention.samples ||
	    compactor->ticks < SAMPLES_PER_RETENTION)
		return;
	compactor->ticks = 0;
	compact_to(compactor, compactor->samples[0]);
}

static void on_hub_tick(struct loop_timer *timer)
{
	struct compactor *compactor = container_of(timer, struct compactor, timer);
	struct headroom room = store_headroom(compactor->store);
	struct store_stats stats;

	store_stats(compactor->store, &stats);
	compact_to(compactor,
		   hub_compaction_next(&compactor->hub,
				       &(struct store_sample){
					       .now_ms = clock_now_ns(&clock_system) / NS_PER_MS,
					       .head = store_head(compactor->store),
					       .compacted = store_compacted(compactor->store),
					       .in_use_bytes = stats.in_use_bytes,
					       .quota_bytes = stats.quota_bytes,
					       .capacity_bytes = headroom_capacity_bytes(&room),
				       }));
}

enum err compactor_new_for_hub(struct store *store, struct compactor **ret_compactor)
{
	struct compactor *compactor = calloc(1, sizeof *compactor);

	if (!compactor)
		return fault(ERR_NOMEM, "auto compaction");
	compactor->store = store;
	compactor->retention.period_ms = HUB_COMPACTION_SAMPLE_MS;
	compactor->timer.fn = on_hub_tick;
	*ret_compactor = compactor;
	return ERR_OK;
}

enum err compactor_new(struct store *store, const char *mode, const char *retention,
		       struct compactor **ret_compactor, char *problem, size_t problem_bytes)
{
	struct compactor *compactor;
	struct retention parsed;

	if (retention_is_off(retention)) {
		*ret_compactor = NULL;
		return ERR_OK;
	}
	if (!retention_parse(mode, retention, &parsed)) {
		snprintf(problem, problem_bytes,
			 "invalid value --auto-compaction-retention=%s for mode %s: use %s",
			 retention, mode,
			 !strcmp(mode, "periodic") ? "a duration such as 30m or 8h"
						   : "a number of revisions greater than 0");
		return ERR_MALFORMED;
	}
	compactor = calloc(1, sizeof *compactor + parsed.samples * sizeof *compactor->samples);
	if (!compactor)
		return fault(ERR_NOMEM, "auto compaction");
	compactor->store = store;
	compactor->retention = parsed;
	compactor->timer.fn = on_tick;
	*ret_compactor = compactor;
	return ERR_OK;
}

void compactor_start(struct compactor *compactor, struct loop *loop)
{
	if (!compactor)
		return;
	loop_timer_start(loop, &compactor->timer, compactor->retention.period_ms,
			 compactor->retention.period_ms);
}

void compactor_stop(struct compactor *compactor)
{
	if (compactor)
		loop_timer_stop(&compactor->timer);
}

void compactor_free(struct compactor *compactor)
{
	free(compactor);
}
