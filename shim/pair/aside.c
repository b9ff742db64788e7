/* SPDX-License-Identifier: Apache-2.0 */
/* aside.c - before the leader's data replaces this member's, everything that the leader lacks is
 * either merged (telling.h) or saved to a file beside the database (kept_files.h).  Until one of
 * the two has succeeded, the member does not join. */
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/kept_files.h"
#include "shim/pair/pair_internal.h"

#include <stdio.h>

#define AGAIN_MS 10000

/* --- saving ----------------------------------------------------------------------------------- */

/* Off the loop, because it reads and writes the whole database. */
static void save(struct loop_job *job)
{
	struct pair *pair = container_of(job, struct pair, saving);
	char path[KEPT_PATH_BYTES];

	pair->save_error =
		kept_file_name(pair->data_dir, pair->save_kind, path, pair->save_problem);
	if (!pair->save_error)
		pair->save_error = store_snapshot_save(pair->data_dir, path, pair->save_problem);
	if (pair->save_error)
		return;
	if (pair->save_kind == KEPT_DIVERGED)
		log_warn("pair: the leader lacks acknowledged writes of this member; the database "
			 "was"
			 " saved to a file, which `kedge snapshot restore` opens",
			 LOG_STRING("file", path));
	else
		log_info("pair: the leader lacks this member's last write, which was probably never"
			 " acknowledged; the database was saved to a file as a precaution",
			 LOG_STRING("file", path));
}

static void on_again(struct loop_timer *timer)
{
	struct pair *pair = container_of(timer, struct pair, save_again);

	pair_set_aside(pair);
}

static void release(struct pair *pair, const struct lineage_release *how)
{
	pair->state.box.history.release = *how;
	if (!pair_write_facts(pair))
		return;
	rules_set_aside(&pair->rules);
	pair_decide(pair);
}

static void on_saved(struct loop_job *job)
{
	struct pair *pair = container_of(job, struct pair, saving);
	char problem[PAIR_PROBLEM_BYTES];

	pair->is_saving = false;
	if (pair->is_stopping || pair->is_fatal)
		return;
	pair->cannot_save = pair->save_error != ERR_OK;
	if (!pair->save_error) {
		if (pair->save_kind == KEPT_DIVERGED)
			pair->state.box.history.incidents |= INCIDENT_DATA_KEPT;
		release(pair, &(struct lineage_release){.at = pair->save_head});
		return;
	}
	snprintf(problem, sizeof(problem),
		 "cannot save this member's database before the leader's replaces it, so the member"
		 " waits: %.300s",
		 pair->save_problem);
	pair_say_problem(pair, problem);
	pair->save_again.fn = on_again;
	loop_timer_start(pair->loop, &pair->save_again, AGAIN_MS, 0);
}

static void start_saving(struct pair *pair, enum kept_kind kind)
{
	pair->save_kind = kind;
	pair->save_head = pair->rules.head;
	pair->saving.work = save;
	pair->saving.done = on_saved;
	pair->is_saving = !loop_offload(pair->loop, &pair->saving);
}

/* --- whether to save -------------------------------------------------------------------------- */

/* The leader has been told this member's head, and makes all clients relist beyond it. */
static bool is_told(const struct pair *pair)
{
	const struct rules *rules = &pair->rules;

	if (!rules->linked || rules->other.heard != rules->number || rules->head < 0 ||
	    (rules->other.has_lineage && !rules->kin.is_known))
		return false;
	return pair->telling.is_told || !rules->other.merges;
}

static bool is_merged(const struct pair *pair)
{
	const struct rules *rules = &pair->rules;

	return rules->facts.fork && !rules->facts.strange && pair->telling.is_told &&
	       !pair->has_unnoted && !rules->kin.own_needs_file &&
	       (rules->kin.is_known || !rules->facts.peer_restored);
}

void pair_set_aside(struct pair *pair)
{
	const struct rules *rules = &pair->rules;
	struct lineage_release merge = pair->state.box.history.release;

	if (pair->is_saving || pair->is_stopping || pair->is_fatal || pair->save_again.loop)
		return;
	if (rules_must_keep_tail(rules)) {
		start_saving(pair, KEPT_UNCONFIRMED);
		return;
	}
	if (!rules->facts.apart || rules->is_aside || !is_told(pair))
		return;
	merge.at = rules->head;
	if (rules->kin.is_known && rules->kin.own == SURPLUS_NONE)
		release(pair, &pair->state.box.history.release);
	else if (is_merged(pair))
		release(pair, &merge);
	else
		start_saving(pair, KEPT_DIVERGED);
}
