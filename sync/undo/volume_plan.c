/* SPDX-License-Identifier: Apache-2.0 */
/* volume_plan.c - decides what the keeper writes for one volume.
 *
 * A term counts the server's running time, so no wrong clock can shorten it.  The annotation only
 * reports when the term will end. */
#include "shim/base/time_text.h"
#include "sync/kube/object.h"
#include "sync/undo/keeper_internal.h"
#include "sync/undo/object_edit.h"

#include <sys/param.h>

#define TERM_MS_MIN (3600 * MS_PER_SECOND)
#define TERM_MS_DEFAULT (168 * TERM_MS_MIN)
#define UNTIL_SLACK_S 60 /* by which the annotation may be wrong */

enum { REFERENCE_UID = 4 };

static struct volume_plan end_keeping(struct workspace *work, const struct volume_view *view,
				      const char *policy, const char *event)
{
	struct bytes value = object_edit_annotation(work, view->value, KEPT_UNTIL_ANNOTATION, "");

	return (struct volume_plan){object_edit_policy(work, value, policy), .event = event};
}

static const char *own_policy(const struct volume_view *view)
{
	return view->record.marks & VOLUME_RETAINED ? "Retain" : "Delete";
}

/* --- the term --------------------------------------------------------------------------------- */

/* The volume's age, within the limits.  If the clock is before its creation, the age is unknown. */
static int64_t term_ms(const struct keeper_round *round, const struct volume_view *view)
{
	int64_t max_ms = round->keeper->config.term_ms_max, created_s, age_ms = -1;
	json_t *json = stored_json(view->value);

	if (time_parse(object_json_text(json, "metadata.creationTimestamp"), &created_s))
		age_ms = round->wall_ms - created_s * MS_PER_SECOND;
	json_decref(json);
	max_ms = max_ms ? max_ms : TERM_MS_DEFAULT;
	return age_ms < 0 ? max_ms : MIN(MAX(age_ms, TERM_MS_MIN), max_ms);
}

/* A restored database may show a volume as kept that has been in use again since. */
static bool has_term(const struct keeper_round *round, const struct volume_record *record)
{
	const struct store *store = round->keeper->store;
	int64_t began = (int64_t)record->began;

	return began > store_restored(store) && began >= store_moved(store);
}

static int64_t left_ms(const struct keeper_round *round, const struct volume_record *record)
{
	return MAX((int64_t)record->left_ms - round->keeper->unsaved_ms, 0);
}

static int64_t expiry_s(const struct keeper_round *round, const struct volume_record *record)
{
	return (round->wall_ms + left_ms(round, record)) / MS_PER_SECOND;
}

static void announce(struct keeper_round *round, struct bytes value, struct volume_plan *plan)
{
	char until[KUBE_TIME_BYTES];

	plan->record.until_s = (uint64_t)MAX(expiry_s(round, &plan->record), 0);
	kube_time((int64_t)plan->record.until_s * MS_PER_SECOND, until);
	plan->value = object_edit_annotation(&round->work, value, KEPT_UNTIL_ANNOTATION, until);
}

/* Each rewrite can conflict with a command in a disconnected twin, so it is rare. */
static bool is_announced(const struct keeper_round *round, const struct volume_record *record)
{
	int64_t delay_s = expiry_s(round, record) - (int64_t)record->until_s;

	return delay_s > -UNTIL_SLACK_S &&
	       delay_s < MAX(UNTIL_SLACK_S, left_ms(round, record) / MS_PER_SECOND / 8);
}

static struct volume_plan keep(struct keeper_round *round, const struct volume_view *view,
			       bool is_due)
{
	struct volume_plan plan = {.record = view->record};
	struct bytes text = WORKSPACE_JOIN(&round->work, view->volume.kept_until);
	struct volume_record *record = &plan.record;
	int64_t until_s = 0;

	record->marks = 0;
	/* A text that is no time, such as "forever", counts as a term without an end. */
	if (text.size && !time_parse((const char *)text.data, &until_s) && !is_due &&
	    !view->why_freed)
		return plan;
	if (!has_term(round, record) || (!text.size && view->is_refused)) {
		record->began = (uint64_t)round->revision;
		record->left_ms = (uint64_t)(term_ms(round, view) + round->keeper->unsaved_ms);
		plan.event = "keeping a volume that has lost its claim";
	} else if (until_s > (int64_t)record->until_s) { /* A user has extended the term. */
		record->left_ms += ((uint64_t)until_s - record->until_s) * MS_PER_SECOND;
	}
	record->until_s = (uint64_t)MAX(until_s, 0);
	if (is_due) {
		announce(round, object_edit_policy(&round->work, view->value, "Retain"), &plan);
	} else if (!left_ms(round, record) || view->why_freed) {
		return (struct volume_plan){
			object_edit_policy(&round->work, view->value, "Delete"),
			.event = "freed a kept volume, and Kubernetes will delete its data"};
	} else if (!is_announced(round, record)) {
		announce(round, view->value, &plan);
	}
	if (round->saves_time)
		record->left_ms = (uint64_t)left_ms(round, record);
	return plan;
}

/* --- the claim -------------------------------------------------------------------------------- */

static bool is_undeleted(struct workspace *work, struct bytes claim)
{
	struct stored_object object;

	return stored_open(work, claim, &object) &&
	       stored_entry(work, &object, "annotations", UNDELETED_ANNOTATION).size;
}

/* The policy and the phase change together, because Delete must never be seen with Released. */
static struct volume_plan rebind(struct workspace *work, const struct volume_view *view,
				 const struct lifecycle *claim, bool is_ours)
{
	struct volume_plan plan = is_ours ? end_keeping(work, view, own_policy(view), NULL)
					  : (struct volume_plan){.value = view->value};

	plan.value = object_edit_text(work, plan.value, "spec.claimRef.uid", REFERENCE_UID,
				      (const char *)WORKSPACE_JOIN(work, claim->uid).data);
	plan.value = object_edit_phase(work, plan.value, "Bound");
	plan.event = "returned a volume to its claim";
	return plan;
}

static bool is_plain_uid(struct bytes uid)
{
	return uid.size && slice_find_any(uid, "\"\\") == uid.size;
}

struct volume_plan volume_plan(struct keeper_round *round, const struct volume_view *view)
{
	const struct lifecycle *volume = &view->volume;
	const struct volume_plan nothing = {
		.record = {.binding = view->record.binding, .marks = view->record.marks}};
	struct workspace *work = &round->work;
	/* A user may have set Retain since the refusal. */
	bool is_due =
		(view->is_refused && !volume->is_retained) || (view->record.marks & VOLUME_DUE);
	bool is_ours = is_due || volume_is_kept(volume);
	struct lifecycle claim;
	struct stored_object object;
	struct bytes claim_value;
	bool has_claim;

	if (!view->revision || !volume_can_be_kept(volume, view->value) ||
	    !stored_open(work, view->value, &object))
		return (struct volume_plan){0};
	claim_value = keeper_read(round, view->registry,
				  workspace_format(work, "/persistentvolumeclaims/%.*s/%.*s",
						   BYTES_ARGS(volume->claim.namespace),
						   BYTES_ARGS(volume->claim.name)));
	work->failed |= lifecycle_read(claim_value, &work->arena, &claim) != ERR_OK;
	if (work->failed)
		return nothing;
	has_claim = is_plain_uid(claim.uid) && volume->claim.uid.size &&
		    bytes_equal(claim.volume, volume->name) && !claim.is_terminating;
	if (has_claim && !bytes_equal(claim.uid, volume->claim.uid) && !volume_is_freed(volume) &&
	    (is_ours || (volume->is_retained && is_undeleted(work, claim_value))))
		return rebind(work, view, &claim, is_ours);
	if (is_ours && (view->record.marks & VOLUME_RETAINED))
		return end_keeping(work, view, "Retain",
				   "keeping a volume for good, because its twin had set Retain");
	if (!is_due && (volume_is_kept(volume) || volume_is_freed(volume)) &&
	    !volume->is_released && has_claim && bytes_equal(claim.uid, volume->claim.uid))
		return end_keeping(work, view, "Delete", "a kept volume is in use again");
	return is_ours ? keep(round, view, is_due) : nothing;
}
