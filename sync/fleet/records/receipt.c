/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/records/receipt.h"

#include "shim/base/utf8.h"
#include "sync/fleet/mistakes.h"

#include <stdlib.h>

#define RECEIPT_LABEL "kedge.dev/receipt"
#define REQUEST_ANNOTATION "kedge.dev/request"
#define CHECKED_ANNOTATION "kedge.dev/checked-generation"
#define AWAITED_ANNOTATION "kedge.dev/awaited"
#define INSTALLING_ANNOTATION "kedge.dev/installing"
#define STABILITY_ANNOTATION "kedge.dev/stability"
#define NOTED_ANNOTATION "kedge.dev/noted-generation"
#define HELD_ANNOTATION "kedge.dev/held"
#define CAUSE_ANNOTATION "kedge.dev/held-cause"
#define ATTRIBUTES_ANNOTATION "kedge.dev/attributes-holds"

const char *const delivery_state_names[DELIVERY_STATES] = {
	[DELIVERY_READY] = "Ready",
	[DELIVERY_MODIFIED] = "Modified",
	[DELIVERY_PROGRESSING] = "Progressing",
	[DELIVERY_WAITING] = "Waiting",
	[DELIVERY_DOWNLOADING] = "Downloading",
	[DELIVERY_SCHEDULED] = "Scheduled",
	[DELIVERY_AWAY] = "Away",
	[DELIVERY_HELD] = "Held",
	[DELIVERY_BLOCKED] = "Blocked",
	[DELIVERY_ROLLED_BACK] = "RolledBack",
	[DELIVERY_FAILED] = "Failed",
};

static const char *const request_names[] = {
	[REQUEST_NONE] = "", [REQUEST_RESET] = "reset", [REQUEST_REMOVE] = "remove"};

/* Release 0.6.0 writes "true", and reads any text as a hold. */
static const char *const hold_names[] = {
	[HOLD_NONE] = "", [HOLD_UNATTRIBUTED] = "true", [HOLD_OWN] = "own"};

/* An annotation whose value is empty or 0 is absent. */
static const struct {
	const char *name;
	size_t offset;
	bool is_number; /* otherwise a text of REVISION_NAME_BYTES */
} annotations[] = {
	{"kedge.dev/revision", offsetof(struct receipt, revision), false},
	{"kedge.dev/sequence", offsetof(struct receipt, sequence), true},
	{"kedge.dev/hook-sequence", offsetof(struct receipt, hook_sequence), true},
	{"kedge.dev/recovering", offsetof(struct receipt, recovering), true},
	{"kedge.dev/applying", offsetof(struct receipt, applying), false},
	{"kedge.dev/progress", offsetof(struct receipt, progress), true},
	{"kedge.dev/previous-sequence", offsetof(struct receipt, previous_sequence), true},
	{"kedge.dev/delivered-generation", offsetof(struct receipt, delivered_generation), true},
	{"kedge.dev/delivered-ms", offsetof(struct receipt, delivered_ms), true},
	{"kedge.dev/asked-ms", offsetof(struct receipt, asked_ms), true},
	{"kedge.dev/late-answers", offsetof(struct receipt, late_answers), true},
	{"kedge.dev/kept", offsetof(struct receipt, kept), true},
	{"kedge.dev/replaced", offsetof(struct receipt, replaced), true},
	{"kedge.dev/values", offsetof(struct receipt, values), false},
	{"kedge.dev/values-ms", offsetof(struct receipt, values_ms), true},
	{"kedge.dev/fields", offsetof(struct receipt, fields), true},
	{"kedge.dev/offered-fields", offsetof(struct receipt, offered_fields), true},
	{"kedge.dev/offered-round", offsetof(struct receipt, offered_round), true},
	{"kedge.dev/images", offsetof(struct receipt, images.running), true},
	{"kedge.dev/good-images", offsetof(struct receipt, images.good), true},
	{"kedge.dev/previous-images", offsetof(struct receipt, images.previous), true},
	{"kedge.dev/download", offsetof(struct receipt, images.download), false},
	{"kedge.dev/download-ms", offsetof(struct receipt, images.download_ms), true},
	{"kedge.dev/good", offsetof(struct receipt, notes.good), false},
	{"kedge.dev/migrated", offsetof(struct receipt, notes.migrated), false},
	{"kedge.dev/prepared", offsetof(struct receipt, notes.prepared), false},
	{"kedge.dev/rejected", offsetof(struct receipt, notes.rejected), true},
	{"kedge.dev/rejected-object", offsetof(struct receipt, notes.rejected_object), true},
	{"kedge.dev/finishing", offsetof(struct receipt, notes.finishing), true},
	{"kedge.dev/due-ms", offsetof(struct receipt, notes.due_ms), true},
	{"kedge.dev/window-end-ms", offsetof(struct receipt, notes.window_end_ms), true},
	{"kedge.dev/late-ms", offsetof(struct receipt, notes.late_ms), true},
};

#define ANNOTATIONS (sizeof(annotations) / sizeof(*annotations))

/* A site can write anything into its receipt, and the name becomes part of keys and messages. */
static bool read_name(struct bytes text, char *to)
{
	if (text.size >= REVISION_NAME_BYTES)
		return false;
	for (size_t i = 0; i < text.size; i++)
		if (!text.data[i] || !strchr("0123456789abcdef", to[i] = (char)text.data[i]))
			return false;
	return true;
}

/* Annotations that no apiserver wrote, such as unsorted ones, can be neither read nor edited. */
static bool has_opaque_annotations(const struct stored_object *object)
{
	const struct column *column = stored_column(object, "metadata", "annotations");

	return column && column->id.part != PART_ENTRY;
}

static void read_check(struct workspace *work, const struct stored_object *object,
		       struct receipt *receipt)
{
	struct bytes hold = stored_entry(work, object, "annotations", HELD_ANNOTATION);
	struct bytes cause = stored_entry(work, object, "annotations", CAUSE_ANNOTATION);

	receipt->checked_generation = stored_annotation_number(work, object, CHECKED_ANNOTATION);
	if (hold.size)
		receipt->hold = slice_is(hold, hold_names[HOLD_OWN]) ? HOLD_OWN : HOLD_UNATTRIBUTED;
	/* A site on release 0.7.0 ends a hold without removing its cause. */
	if (receipt->hold == HOLD_OWN && cause.size && utf8_is_valid(cause))
		memcpy(receipt->hold_cause, cause.data, utf8_fit(cause, RECEIPT_CAUSE_BYTES - 1));
	receipt->attributes_holds =
		stored_entry(work, object, "annotations", ATTRIBUTES_ANNOTATION).size;
}

bool receipt_read(struct workspace *work, struct bytes value, struct receipt *ret_receipt)
{
	struct receipt receipt = {0};
	struct stored_object object;
	struct bytes request;
	json_t *json;

	*ret_receipt = receipt;
	if (!value.size)
		return true;
	if (!stored_open(work, value, &object) || has_opaque_annotations(&object) ||
	    !stored_entry(work, &object, "labels", RECEIPT_LABEL).size)
		return false;
	for (size_t i = 0; i < ANNOTATIONS; i++) {
		void *field = (char *)&receipt + annotations[i].offset;

		if (annotations[i].is_number)
			*(int64_t *)field =
				stored_annotation_number(work, &object, annotations[i].name);
		else if (!read_name(stored_entry(work, &object, "annotations", annotations[i].name),
				    field))
			return false;
	}
	request = stored_entry(work, &object, "annotations", REQUEST_ANNOTATION);
	for (enum receipt_request i = REQUEST_RESET; i <= REQUEST_REMOVE; i++)
		if (slice_is(request, request_names[i]))
			receipt.request = i;
	receipt.awaited =
		job_list_read(work, stored_entry(work, &object, "annotations", AWAITED_ANNOTATION));
	receipt.installing = job_list_read(
		work, stored_entry(work, &object, "annotations", INSTALLING_ANNOTATION));
	receipt.notes.stability = stability_read(
		work, stored_entry(work, &object, "annotations", STABILITY_ANNOTATION));
	if (stored_annotation_number(work, &object, NOTED_ANNOTATION) !=
	    receipt.delivered_generation)
		receipt.notes = (struct receipt_notes){0};
	read_check(work, &object, &receipt);
	receipt.generation = stored_generation(&object);
	json = stored_json(value);
	receipt.observed = object_json_integer(json, "status.observedGeneration");
	json_decref(json);
	*ret_receipt = receipt;
	return true;
}

static struct bytes build(struct workspace *work, const char *placement, struct bytes uid,
			  int64_t now_ms)
{
	struct bytes name = bytes_of_string(placement);
	struct bytes label = stored_map_entry(work, METADATA_LABELS, RECEIPT_LABEL, name);
	struct bytes container =
		WORKSPACE_JOIN(work, workspace_field(work, 1, BYTES_LITERAL("none")),
			       workspace_field(work, 2, BYTES_LITERAL("none")));
	struct bytes template =
		WORKSPACE_JOIN(work, workspace_field(work, 1, label),
			       workspace_field(work, 2, workspace_field(work, 2, container)));
	struct bytes spec = WORKSPACE_JOIN(
		work, workspace_number(work, 1, 0),
		workspace_field(work, 2, stored_map_entry(work, 1, RECEIPT_LABEL, name)),
		workspace_field(work, 3, template));
	const struct stored_parts parts = {
		.api_version = "apps/v1",
		.kind = "ReplicaSet",
		.namespace = BYTES_LITERAL(RECEIPT_NAMESPACE),
		.name = name,
		.uid = uid,
		.now_ms = now_ms,
		.metadata = label,
		.fields = workspace_field(work, 2, spec),
	};

	return stored_build(work, &parts);
}

struct bytes receipt_write(struct workspace *work, const struct receipt *receipt, struct bytes old,
			   const struct receipt_origin *origin)
{
	struct stored_object object = {0};
	struct stored_edit edit;

	if (old.size)
		stored_open(work, old, &object);
	if (object.type.format != OBJECT_PROTO) {
		struct bytes uid = object.object.uid.size ? object.object.uid
							  : stored_new_uid(work, origin->uid_seed);

		stored_open(work, build(work, origin->placement, uid, origin->now_ms), &object);
	}
	edit = stored_edit_copy(work, &object);
	for (size_t i = 0; i < ANNOTATIONS; i++) {
		const void *field = (const char *)receipt + annotations[i].offset;
		long long number = annotations[i].is_number ? *(const int64_t *)field : 0;

		stored_edit_annotate(
			&edit, annotations[i].name,
			number ? workspace_format(work, "%lld", number)
			       : bytes_of_string(annotations[i].is_number ? "" : field));
	}
	stored_edit_annotate(&edit, REQUEST_ANNOTATION,
			     bytes_of_string(request_names[receipt->request]));
	stored_edit_annotate(&edit, AWAITED_ANNOTATION, job_list_write(work, &receipt->awaited));
	stored_edit_annotate(&edit, INSTALLING_ANNOTATION,
			     job_list_write(work, &receipt->installing));
	stored_edit_annotate(&edit, STABILITY_ANNOTATION,
			     stability_write(work, &receipt->notes.stability));
	stored_edit_annotate(
		&edit, NOTED_ANNOTATION,
		workspace_format(work, "%lld", (long long)receipt->delivered_generation));
	stored_edit_set_generation(&edit, receipt->generation);
	return stored_edit_finish(&edit);
}

struct bytes receipt_write_check(struct workspace *work, const struct receipt *receipt,
				 struct bytes old)
{
	struct stored_object object;
	struct stored_edit edit;

	if (!stored_open(work, old, &object))
		return BYTES_LITERAL("");
	edit = stored_edit_copy(work, &object);
	stored_edit_annotate(
		&edit, CHECKED_ANNOTATION,
		workspace_format(work, "%lld", (long long)receipt->delivered_generation));
	stored_edit_annotate(&edit, HELD_ANNOTATION, bytes_of_string(hold_names[receipt->hold]));
	stored_edit_annotate(&edit, CAUSE_ANNOTATION, bytes_of_string(receipt->hold_cause));
	stored_edit_annotate(&edit, ATTRIBUTES_ANNOTATION,
			     bytes_of_string(receipt->attributes_holds ? "true" : ""));
	return stored_edit_finish(&edit);
}

const char *receipt_latest(const struct receipt *receipt)
{
	return receipt->applying[0] ? receipt->applying : receipt->revision;
}

void receipt_ask(struct receipt *receipt, int64_t now_ms)
{
	bool was_prompt = receipt_is_answered(receipt) && receipt_is_fresh(receipt, now_ms);

	if (receipt_is_asked(receipt) && !was_prompt && receipt->late_answers < RECEIPT_BACKOFF_MAX)
		receipt->late_answers++;
	/* After a restore of the hub, the site may have answered a higher generation. */
	if (receipt->generation < receipt->observed && receipt->observed < INT64_MAX / 2)
		receipt->generation = receipt->observed;
	receipt->generation++;
	receipt->asked_ms = now_ms;
}

bool receipt_is_asked(const struct receipt *receipt)
{
	return receipt->asked_ms && receipt->generation > receipt->delivered_generation;
}

bool receipt_is_answered(const struct receipt *receipt)
{
	return receipt_is_asked(receipt) && receipt->observed >= receipt->generation;
}

bool receipt_is_fresh(const struct receipt *receipt, int64_t now_ms)
{
	int64_t doublings = receipt->late_answers < RECEIPT_BACKOFF_MAX ? receipt->late_answers
									: RECEIPT_BACKOFF_MAX;

	/* The date may have been set back, or may differ between two controllers. */
	return llabs(now_ms - receipt->asked_ms) <= (int64_t)RECEIPT_FRESH_MS << doublings;
}

bool receipt_confirms(const struct receipt *receipt, const char *revision)
{
	return revision[0] && !strcmp(receipt->revision, revision) && !receipt->applying[0] &&
	       receipt->observed >= receipt->delivered_generation;
}

bool receipt_is_checked(const struct receipt *receipt)
{
	return receipt->checked_generation == receipt->delivered_generation;
}

/* --- the state of a site ---------------------------------------------------------------------- */

/* Whether the Site object shows held changes, and the site cannot say whose they are. */
static bool has_any_hold(const struct delivery_facts *facts)
{
	return facts->has_held_changes && !facts->receipt->attributes_holds;
}

static bool is_held(const struct delivery_facts *facts)
{
	return facts->receipt->hold || has_any_hold(facts);
}

static enum delivery_state state_before_delivery(const struct delivery_facts *facts)
{
	const struct receipt *receipt = facts->receipt;

	if (facts->is_disconnected || facts->window == WINDOW_FROZEN)
		return DELIVERY_AWAY;
	if (facts->is_blocked || facts->window == WINDOW_INVALID)
		return DELIVERY_BLOCKED;
	if (facts->is_catching_up && is_held(facts))
		return DELIVERY_HELD;
	if (facts->is_catching_up)
		return facts->health == OBJECT_FAILED ||
				       llabs(facts->now_ms - receipt->delivered_ms) >
					       facts->deadline_ms
			       ? DELIVERY_FAILED
			       : DELIVERY_PROGRESSING;
	if (receipt_is_asked(receipt) && !receipt_is_answered(receipt) &&
	    !receipt_is_fresh(receipt, facts->now_ms))
		return facts->has_held_changes ? DELIVERY_HELD : DELIVERY_AWAY;
	if (facts->download == DOWNLOAD_NONE)
		return facts->window == WINDOW_CLOSED ? DELIVERY_SCHEDULED : DELIVERY_WAITING;
	if (is_held(facts))
		return DELIVERY_HELD;
	return facts->download == DOWNLOAD_BLOCKED ? DELIVERY_BLOCKED : DELIVERY_DOWNLOADING;
}

enum delivery_state delivery_state_of(const struct delivery_facts *facts)
{
	const struct receipt *receipt = facts->receipt;
	const char *latest = receipt_latest(receipt);
	/* A time in the future, which a site can write, must not hold up its stage for ever. */
	int64_t age_ms = llabs(facts->now_ms - receipt->delivered_ms);
	bool is_late = age_ms > facts->deadline_ms;

	if (!latest[0] || strcmp(latest, facts->revision) != 0)
		return state_before_delivery(facts);
	if (facts->is_excluded || facts->awaits_window)
		return state_before_delivery(facts);
	if (receipt->applying[0] && facts->is_blocked)
		return DELIVERY_BLOCKED;
	if (facts->keeps_failing)
		return DELIVERY_FAILED;
	if (facts->unready_ms && facts->health == OBJECT_PROGRESSING)
		is_late &= llabs(facts->now_ms - facts->unready_ms) > facts->deadline_ms;
	if (!receipt_confirms(receipt, facts->revision) || facts->health == OBJECT_PROGRESSING)
		return is_late ? DELIVERY_FAILED : DELIVERY_PROGRESSING;
	/* A Deployment acknowledges a new spec before it clears the failure of the previous one. */
	if (facts->health == OBJECT_FAILED)
		return is_late || age_ms > RECEIPT_GRACE_MS ? DELIVERY_FAILED
							    : DELIVERY_PROGRESSING;
	if (!receipt_is_checked(receipt) && !has_any_hold(facts) && !fleet_mistake(NO_CHECK))
		return is_late ? DELIVERY_FAILED : DELIVERY_PROGRESSING;
	/* A partial twin does not prove success.  A failure stays, so that no halt ends. */
	if (facts->needs_refresh || facts->has_partial_twin)
		return state_before_delivery(facts);
	if (is_held(facts))
		return DELIVERY_HELD;
	return facts->is_modified ? DELIVERY_MODIFIED : DELIVERY_READY;
}
