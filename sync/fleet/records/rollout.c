/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/records/rollout.h"

#include "sync/fleet/mistakes.h"

#include <assert.h>

const char *const stage_phase_names[STAGE_PHASES] = {
	[STAGE_PENDING] = "Pending",	     [STAGE_NEEDS_APPROVAL] = "NeedsApproval",
	[STAGE_PROGRESSING] = "Progressing", [STAGE_NEEDS_SITES] = "NeedsSites",
	[STAGE_SOAKING] = "Soaking",	     [STAGE_PASSED] = "Passed",
	[STAGE_HALTED] = "Halted",
};

/* --- the record ------------------------------------------------------------------------------- */

static void read_stage(const json_t *json, struct rollout_stage *stage)
{
	TEXT_SET(stage->name, object_json_text(json, "name"));
	TEXT_SET(stage->passed, object_json_text(json, "passed"));
	stage->passed_sequence = object_json_integer(json, "passedSequence");
	stage->soak_since_ms = object_json_integer(json, "soakSinceMs");
	stage->has_new_values = json_is_true(json_object_get(json, "newValues"));
	stage->skips_away = json_is_true(json_object_get(json, "skipAway"));
	stage->trusts_silent = json_is_true(json_object_get(json, "trustSilent"));
	stage->is_open = json_is_true(json_object_get(json, "open"));
	stage->is_approved = json_is_true(json_object_get(json, "approved"));
}

/* A number that could overflow counts as damaged. */
static int64_t read_counter(const json_t *json, const char *name)
{
	int64_t number = object_json_integer(json, name);

	return number < INT64_MAX / 2 ? number : 0;
}

void rollout_read(struct bytes value, struct rollout *ret_rollout)
{
	json_t *json = stored_json_parse(value);
	const json_t *stages = json_object_get(json, "stages");
	struct rollout rollout = {.sequence = read_counter(json, "sequence")};

	TEXT_SET(rollout.current, object_json_text(json, "current"));
	TEXT_SET(rollout.pending, object_json_text(json, "pending"));
	TEXT_SET(rollout.urgent, object_json_text(json, "urgent"));
	rollout.urgent_ms = read_counter(json, "urgentMs");
	rollout.is_pending_approved = json_is_true(json_object_get(json, "pendingApproved"));
	rollout.has_whole_releases = json_is_true(json_object_get(json, "wholeReleases"));
	rollout.uninstalling = (uint32_t)object_json_integer(json, "uninstalling");
	for (size_t i = 0; i < REVISION_HISTORY; i++)
		TEXT_SET(rollout.history[i],
			 json_string_value(json_array_get(json_object_get(json, "history"), i)));
	for (size_t i = 0; i < json_array_size(stages) && i < PLACEMENT_STAGES_MAX; i++)
		read_stage(json_array_get(stages, i), &rollout.stages[rollout.stage_count++]);
	rollout.round = read_counter(json, "round");
	hook_log_read(json, &rollout.hooks);
	lineage_read(json, rollout.sequence, &rollout.lineage);
	json_decref(json);
	*ret_rollout = rollout;
}

/* Returns -1 on failure, as Jansson does. */
static int add_number(json_t *json, const char *name, int64_t number)
{
	return number ? json_object_set_new(json, name, json_integer(number)) : 0;
}

static json_t *write_stage(const struct rollout_stage *stage)
{
	return json_pack("{ss sb sb sI ss sI so* so* so*}", "name", stage->name, "open",
			 stage->is_open, "approved", stage->is_approved, "soakSinceMs",
			 (json_int_t)stage->soak_since_ms, "passed", stage->passed,
			 "passedSequence", (json_int_t)stage->passed_sequence, "newValues",
			 stage->has_new_values ? json_true() : NULL, "skipAway",
			 stage->skips_away ? json_true() : NULL, "trustSilent",
			 stage->trusts_silent ? json_true() : NULL);
}

struct bytes rollout_write(struct workspace *work, const struct rollout *rollout)
{
	json_t *stages = json_array(), *history = json_array(), *json;
	struct bytes value;
	int failed = 0;

	for (size_t i = 0; i < rollout->stage_count; i++)
		failed |= json_array_append_new(stages, write_stage(&rollout->stages[i]));
	for (size_t i = 0; i < REVISION_HISTORY && rollout->history[i][0]; i++)
		failed |= json_array_append_new(history, json_string(rollout->history[i]));
	json = json_pack("{ss sI ss sb so so}", "current", rollout->current, "sequence",
			 (json_int_t)rollout->sequence, "pending", rollout->pending,
			 "pendingApproved", rollout->is_pending_approved, "history", history,
			 "stages", stages);
	if (rollout->has_whole_releases)
		failed |= json_object_set_new(json, "wholeReleases", json_true());
	if (rollout->urgent[0]) {
		failed |= json_object_set_new(json, "urgent", json_string(rollout->urgent));
		failed |= add_number(json, "urgentMs", rollout->urgent_ms);
	}
	failed |= add_number(json, "uninstalling", rollout->uninstalling);
	failed |= add_number(json, "round", rollout->round);
	failed |= !hook_log_write(&rollout->hooks, json);
	failed |= !lineage_write(&rollout->lineage, json);
	value = stored_json_print(work, failed ? NULL : json);
	json_decref(json);
	return value;
}

void rollout_release(struct rollout *rollout, const char *revision)
{
	rollout->has_whole_releases |= !rollout->current[0];
	memmove(rollout->history[1], rollout->history[0],
		sizeof(rollout->history) - sizeof(rollout->history[0]));
	TEXT_SET(rollout->history[0], rollout->current);
	TEXT_SET(rollout->current, revision);
	rollout->sequence++;
	if (strcmp(rollout->urgent, revision) != 0)
		rollout->urgent[0] = 0;
	rollout->pending[0] = 0;
	rollout->is_pending_approved = false;
	for (size_t i = 0; i < rollout->stage_count; i++) {
		rollout->stages[i].is_open = rollout->stages[i].is_approved = false;
		rollout->stages[i].skips_away = rollout->stages[i].trusts_silent = false;
		rollout->stages[i].soak_since_ms = 0;
	}
}

void rollout_restart(struct rollout *rollout)
{
	struct recovery_decision *decision = &rollout->lineage.decision;

	decision->has_restarted = true;
	for (size_t i = 0; i < rollout->stage_count; i++) {
		struct rollout_stage *stage = &rollout->stages[i];

		if (stage->passed_sequence <= decision->sequence)
			stage->passed[0] = 0;
		if (rollout->sequence != decision->sequence)
			continue;
		stage->is_open = stage->is_approved = false;
		stage->soak_since_ms = 0;
	}
}

void rollout_hold(struct rollout *rollout)
{
	rollout->lineage.held = rollout->sequence;
}

bool rollout_concerns_sites(const struct rollout *old, const struct rollout *new)
{
	return strcmp(old->current, new->current) != 0 || old->sequence != new->sequence ||
	       old->lineage.decision.time_ms != new->lineage.decision.time_ms;
}

bool rollout_refers_to(const struct rollout *rollout, const char *revision)
{
	bool refers = !strcmp(rollout->current, revision) || !strcmp(rollout->pending, revision);

	for (size_t i = 0; i < REVISION_HISTORY; i++)
		refers |= !strcmp(rollout->history[i], revision);
	for (size_t i = 0; i < rollout->stage_count; i++)
		refers |= !strcmp(rollout->stages[i].passed, revision);
	for (size_t i = 0; i < rollout->hooks.count; i++)
		refers |= !strcmp(rollout->hooks.runs[i].revision, revision);
	return refers || !strcmp(rollout->lineage.decision.revision, revision);
}

/* --- the decision ----------------------------------------------------------------------------- */

static int64_t min_ready_of(const struct placement_stage *stage, const struct stage_counts *counts)
{
	const struct site_share *share = &stage->min_ready;
	int64_t sites = counts->selected - counts->skipped;

	/* A typing error in the canary's selector must not skip the canary. */
	if (!counts->selected)
		return stage->selector && share->number;
	/* Nor must a canary that cannot take the revision. */
	if (!share->number)
		return stage->selector && counts->incompatible;
	if (share->is_percent)
		return (sites * share->number + 99) / 100;
	return share->number < sites ? share->number : sites;
}

int64_t rollout_failures(const struct stage_counts *counts)
{
	const int64_t *states = counts->states;

	return states[DELIVERY_FAILED] + states[DELIVERY_BLOCKED] - counts->bad_values -
	       counts->incompatible - counts->blocked_ahead +
	       (fleet_mistake(FORGET_REJECTED) ? 0 : states[DELIVERY_ROLLED_BACK]);
}

/* In a large stage, some Pod is always being replaced.  maxFailed covers those sites too. */
bool rollout_is_in_doubt(const struct placement_stage *stage, const struct stage_counts *counts)
{
	return counts->recovering && rollout_failures(counts) + counts->recovering >
					     rollout_failures_allowed(stage, counts);
}

int64_t rollout_sites_needed(const struct placement_stage *stage, const struct stage_counts *counts)
{
	int64_t needed = min_ready_of(stage, counts);

	return needed > counts->ahead ? needed - counts->ahead : needed && !counts->needs_no_proof;
}

int64_t rollout_failures_allowed(const struct placement_stage *stage,
				 const struct stage_counts *counts)
{
	const struct site_share *share = &stage->max_failed;

	return share->is_percent ? counts->selected * share->number / 100 : share->number;
}

/* Stages are known by name, so a stage keeps its record when others are added or removed. */
static void align_stages(const struct placement *placement, struct rollout *rollout)
{
	const struct rollout old = *rollout;

	rollout->stage_count = placement->stage_count;
	for (size_t i = 0; i < placement->stage_count; i++) {
		struct rollout_stage *stage = &rollout->stages[i];

		*stage = (struct rollout_stage){0};
		TEXT_SET(stage->name, placement->stages[i].name);
		for (size_t j = 0; j < old.stage_count; j++)
			if (!strcmp(old.stages[j].name, stage->name))
				*stage = old.stages[j];
	}
}

void rollout_begin_round(const struct placement *placement, struct rollout *rollout,
			 unsigned stages)
{
	align_stages(placement, rollout);
	rollout->round++;
	for (size_t i = 0; i < rollout->stage_count; i++) {
		struct rollout_stage *stage = &rollout->stages[i];

		if (!(stages >> i & 1U))
			continue;
		stage->has_new_values = true;
		stage->is_open = stage->is_approved = false;
		stage->skips_away = stage->trusts_silent = false;
		stage->soak_since_ms = 0;
	}
}

/* The phase of a stage whose turn has come. */
static enum stage_phase judge_sites(const struct placement_stage *stage,
				    const struct stage_counts *counts)
{
	const int64_t *states = counts->states;

	if (rollout_failures(counts) > rollout_failures_allowed(stage, counts))
		return STAGE_HALTED;
	if (states[DELIVERY_PROGRESSING] > counts->recovering || states[DELIVERY_WAITING] ||
	    states[DELIVERY_DOWNLOADING] || states[DELIVERY_SCHEDULED] ||
	    rollout_is_in_doubt(stage, counts))
		return STAGE_PROGRESSING;
	if (counts->ready >= rollout_sites_needed(stage, counts))
		return STAGE_PASSED;
	return counts->recovering ? STAGE_PROGRESSING : STAGE_NEEDS_SITES;
}

static bool has_settled(const struct placement_stage *stage, const struct stage_counts *counts)
{
	return counts->ready - counts->unsettled >= rollout_sites_needed(stage, counts) &&
	       rollout_failures(counts) + counts->recovering + counts->unsettled <=
		       rollout_failures_allowed(stage, counts);
}

/* A site that returns or recovers in the soak time delays the stage, but does not restart it. */
static enum stage_phase soak(const struct placement_stage *stage, const struct stage_counts *counts,
			     int64_t now_ms, struct rollout_stage *record)
{
	enum stage_phase phase = judge_sites(stage, counts);

	if (phase == STAGE_HALTED ||
	    counts->ready + counts->recovering < rollout_sites_needed(stage, counts))
		record->soak_since_ms = 0;
	if (phase != STAGE_PASSED || !stage->soak_ms ||
	    (counts->skipped && counts->skipped == counts->selected))
		return phase;
	if (!record->soak_since_ms)
		record->soak_since_ms = now_ms;
	if (now_ms - record->soak_since_ms < stage->soak_ms || !has_settled(stage, counts))
		return STAGE_SOAKING;
	/* The revision may have cut these sites off after they reported that they were ready. */
	if (!record->trusts_silent &&
	    counts->ready - counts->ready_disconnected < rollout_sites_needed(stage, counts))
		return STAGE_NEEDS_SITES;
	return STAGE_PASSED;
}

bool rollout_has_passed(const struct rollout *rollout, size_t stage)
{
	return !strcmp(rollout->stages[stage].passed, rollout->current) &&
	       !rollout->stages[stage].has_new_values;
}

static enum stage_phase find_phase(const struct placement *placement,
				   const struct rollout_situation *situation,
				   struct rollout *rollout, size_t index, bool is_reached)
{
	const struct placement_stage *stage = &placement->stages[index];
	const struct stage_counts *counts = &situation->counts[index];
	struct rollout_stage *record = &rollout->stages[index];

	/* A rollback to the revision that last passed needs no turn, approval or soak time. */
	if (rollout_has_passed(rollout, index))
		return fleet_mistake(REMEMBERED) ? STAGE_PASSED : judge_sites(stage, counts);
	if (!is_reached) {
		record->soak_since_ms = 0;
		return STAGE_PENDING;
	}
	if (stage->needs_approval && !record->is_approved)
		return STAGE_NEEDS_APPROVAL;
	return soak(stage, counts, situation->now_ms, record);
}

static void summarize(size_t count, struct rollout_verdict *verdict)
{
	verdict->stage = count - 1;
	verdict->is_complete = true;
	for (size_t i = count; i--;)
		if (verdict->phases[i] != STAGE_PASSED) {
			verdict->stage = i;
			verdict->is_complete = false;
		}
	for (size_t i = count; i--;)
		if (verdict->phases[i] == STAGE_HALTED)
			verdict->stage = i;
}

/* Invariant 3: a stage opens for a revision only after its approval and all earlier stages. */
static void assert_may_open(const struct placement *placement, const struct rollout *rollout,
			    const struct rollout_verdict *verdict, size_t stage)
{
	fleet_assert(!placement->stages[stage].needs_approval ||
		     rollout->stages[stage].is_approved);
	for (size_t i = 0; i < stage; i++)
		fleet_assert(rollout_has_passed(rollout, i) && verdict->phases[i] != STAGE_HALTED);
}

void rollout_decide(const struct placement *placement, const struct rollout_situation *situation,
		    struct rollout *rollout, struct rollout_verdict *ret_verdict)
{
	bool is_running = !placement->is_paused && !situation->is_withdrawn;
	bool is_reached = true, is_in_doubt = false;
	int64_t selected = 0;

	assert(placement->stage_count);
	align_stages(placement, rollout);
	for (size_t i = 0; i < placement->stage_count; i++)
		selected += situation->counts[i].selected;
	for (size_t i = 0; i < placement->stage_count; i++) {
		enum stage_phase phase = find_phase(placement, situation, rollout, i, is_reached);
		struct rollout_stage *record = &rollout->stages[i];

		if (phase == STAGE_PASSED && !selected)
			phase = STAGE_NEEDS_SITES;
		if (rollout_has_passed(rollout, i) || (phase == STAGE_PASSED && is_running)) {
			TEXT_SET(record->passed, rollout->current);
			record->passed_sequence = rollout->sequence;
			record->has_new_values = false;
		}
		/* No further site gets the revision until the recovering ones are ready again. */
		is_in_doubt |= rollout_is_in_doubt(&placement->stages[i], &situation->counts[i]);
		record->is_open = is_running && (!is_in_doubt || rollout_has_passed(rollout, i)) &&
				  phase != STAGE_PENDING && phase != STAGE_NEEDS_APPROVAL &&
				  phase != STAGE_HALTED;
		is_reached &= rollout_has_passed(rollout, i) && phase != STAGE_HALTED;
		ret_verdict->phases[i] = phase;
		if (record->is_open && !rollout_has_passed(rollout, i))
			assert_may_open(placement, rollout, ret_verdict, i);
		/* Invariant 8: a stage that has passed is still judged by its sites. */
		fleet_assert(phase != STAGE_PASSED ||
			     judge_sites(&placement->stages[i], &situation->counts[i]) == phase);
	}
	summarize(placement->stage_count, ret_verdict);
}

struct rollout_target rollout_target_of(const struct rollout *rollout, size_t stage,
					const struct receipt *receipt)
{
	const struct rollout_stage *record = &rollout->stages[stage];

	assert(stage < PLACEMENT_STAGES_MAX);
	/* Only a new release or a reset tries a rejected release again. */
	if (receipt->notes.rejected == rollout->sequence && receipt->request == REQUEST_RESET)
		return (struct rollout_target){rollout->current, rollout->sequence};
	if (receipt->notes.rejected && strcmp(receipt->revision, rollout->current) != 0 &&
	    receipt->notes.rejected >=
		    (record->is_open ? rollout->sequence : record->passed_sequence) &&
	    !fleet_mistake(RETRY_REJECTED))
		return (struct rollout_target){receipt->revision, receipt->sequence};
	if (record->is_open || !strcmp(receipt->revision, rollout->current) ||
	    fleet_mistake(ANY_STAGE))
		return (struct rollout_target){rollout->current, rollout->sequence};
	/* A site that came from an earlier stage is ahead.  Going back would delete objects. */
	if (record->passed[0] &&
	    (receipt->sequence < record->passed_sequence || fleet_mistake(STEP_BACK)))
		return (struct rollout_target){record->passed, record->passed_sequence};
	return (struct rollout_target){receipt->revision, receipt->sequence};
}
