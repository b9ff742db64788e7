/* SPDX-License-Identifier: Apache-2.0 */
/* pending.c - what was merged and is not shown, until somebody lets it through or refuses it. */
#include "shim/base/grow.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/gate/reads.h"
#include "sync/core/engine/gate/rejection.h"
#include "sync/core/engine/gate/release.h"
#include "sync/core/engine/gate/verdict.h"
#include "sync/core/ledger/former_owners.h"
#include "sync/core/ledger/mismatch_record.h"
#include "sync/core/ledger/unsendable.h"
#include "sync/core/rules/site_secrets.h"
#include "sync/inspect/internal.h"
#include "sync/inspect/pending_at_site.h"

static bool look_at_held(struct reply *reply, struct key_report *ret_report)
{
	if (!reply_look(reply, ret_report) ||
	    (!ret_report->is_held && pending_at_site_redirect(reply)))
		return false;
	if (!ret_report->found && !ret_report->is_held)
		reply_no_key(reply);
	else if (!ret_report->is_held)
		reply_fail(reply, "`kedge pending list` shows the pending changes",
			   "the key has no change that is pending approval");
	return ret_report->is_held;
}

/* --- what it would change --------------------------------------------------------------------- */

void pending_diff(struct reply *reply)
{
	static const char *const names[] = {"now", "approved"};
	struct shown shown[2];
	struct out *out = &reply->out;
	struct key_report report;

	if (!look_at_held(reply, &report) || !objects_of_held(reply, &report, shown))
		return;
	out_bytes(out, "key", reply_key_text(reply, report.key));
	out_bytes(out, "held", report.held.why);
	out_bytes(out, "approve", bytes_of_string(objects_change(shown)));
	out_bytes(out, "reject",
		  report.live ? BYTES_LITERAL("keeps what is here, everywhere")
			      : BYTES_LITERAL("deletes it, everywhere"));
	objects_differences(reply, report.key, shown, names);
}

/* --- approve and reject ----------------------------------------------------------------------- */

/* Page by page, each in one go on the writer; what is held may be more than fits into an answer. */
struct judging {
	enum verdict verdict;
	struct bytes only; /* this key, and what goes with it; empty: all that are wanted */
	struct bytes *keys;
	size_t count;
	const char *remark; /* on the plan of a rejection, or NULL */
	size_t capacity;
	size_t next; /* the first key of the current page */
	bool has_released;
	bool has_trials;     /* Changes wait for their trial. */
	const char *skipped; /* why --all has not approved a change, or NULL */
	struct release_counts dependents;
	size_t done;
	json_t *left; /* what stays held, and why */
};

/* Whether --all skips the change.  An approval would discard the only copy of a value that is too
 * large for sync, or replace the keys of the site's k3s.  Of a mismatch, --all only keeps an object
 * that one side lacks, because any other decision may discard the only intact copy. */
static bool needs_its_key(const struct reply *reply, struct bytes key,
			  const struct held_record *held)
{
	bool approves = reply->judging->verdict == VERDICT_APPROVE;
	enum mismatch_kind mismatch = mismatch_of(held);

	return ignore_is_reason(held->why) || unsendable_is_held(held) ||
	       ignore_is_momentary(held) ||
	       (mismatch && mismatch != (approves ? MISMATCH_ONLY_AT_PEER : MISMATCH_ONLY_HERE)) ||
	       (approves && held->cause == HELD_UNFIT &&
		rule_is_bootstrap(rules_find(reply->scope->view.rules, key)));
}

/* Returns NULL unless an approval would overrule a check, which needs the key. */
static const char *why_skipped(struct bytes why)
{
	if (bytes_equal(why, FORMER_OWNER_WHY))
		return "The return of a deleted owner is still pending, and `kedge pending list` "
		       "shows its key. Restart kube-controller-manager, and then approve that key.";
	if (trial_is_overruled_by_approval(why))
		return "Changes that have not passed the site's admission are still pending, and "
		       "`kedge pending list` shows why. To overrule it, approve each key.";
	if (reads_is_doubt(why))
		return "Changes that the local apiserver may be unable to decrypt are still "
		       "pending. `kedge pending list` shows their keys and the remedy.";
	return NULL;
}

static bool gather(void *context, struct bytes key, struct bytes record)
{
	struct reply *reply = context;
	struct judging *judging = reply->judging;
	struct held_record held;

	if (!held_record_decode(record, &held)) {
		reply_error(reply, fault(ERR_DAMAGED, "the record of a key that is held"));
		return false;
	}
	if (judging->only.size
		    ? !bytes_equal(key, judging->only) && !bytes_equal(held.with, judging->only)
		    : !reply_wants(reply, key) || needs_its_key(reply, key, &held))
		return true;
	if (!judging->only.size && judging->verdict == VERDICT_APPROVE && why_skipped(held.why)) {
		judging->skipped = why_skipped(held.why);
		return true;
	}
	if ((judging->count < judging->capacity ||
	     grow_in_arena(&reply->arena, &judging->keys, &judging->capacity, PAGE_KEYS_MAX,
			   sizeof(*judging->keys))) &&
	    arena_copy(&reply->arena, key, &judging->keys[judging->count++]))
		return true;
	reply_error(reply, fault(ERR_NOMEM, "a key that is held"));
	return false;
}

static size_t page_count(const struct judging *judging)
{
	size_t left = judging->count - judging->next;

	return left < PAGE_KEYS_MAX ? left : PAGE_KEYS_MAX;
}

/* Returns NULL if there is nothing to say. */
static const char *describe_outcome(const struct judging *judging)
{
	if (judging->dependents.rejected)
		return "Some changes were rejected automatically, because a change that they need "
		       "was rejected or replaced. The server's log names them.";
	if (judging->remark)
		return judging->remark;
	if (judging->skipped)
		return judging->skipped;
	if (judging->done && judging->verdict == VERDICT_APPROVE && judging->has_trials)
		return "The approved changes become visible once they have passed the site's "
		       "admission. `kedge pending list` shows those that fail.";
	if (judging->dependents.waiting)
		return "This server still holds changes that depend on others. `kedge pending "
		       "list` shows which.";
	if (!judging->done)
		return NULL;
	return judging->verdict == VERDICT_APPROVE
		       ? "The approved changes are now visible to local clients."
		       : "Kept the local versions, which replicate to the other sites.";
}

static void tell_verdict(struct reply *reply)
{
	const struct judging *judging = reply->judging;
	struct out *out = &reply->out;
	const char *outcome = describe_outcome(judging);
	bool approves = judging->verdict == VERDICT_APPROVE;

	if (reply_failed(reply)) {
		json_decref(judging->left);
		return;
	}
	out_number(out, approves ? "approved" : "rejected", (int64_t)judging->done);
	if (json_array_size(judging->left))
		out_json(out, "still-held", judging->left);
	else
		json_decref(judging->left);
	pending_at_site_note(reply);
	if (judging->dependents.waiting)
		out_number(out, "dependent", (int64_t)judging->dependents.waiting);
	if (outcome)
		out_bytes(out, "text", bytes_of_string(outcome));
}

static void judge_next(struct reply *reply);

static void judged(void *context, enum err e, const enum err *results)
{
	struct reply *reply = context;
	struct judging *judging = reply->judging;

	reply->waits = false;
	reply_error(reply, e);
	for (size_t i = 0; !e && i < page_count(judging); i++) {
		struct bytes key = reply_key_text(reply, judging->keys[judging->next + i]);

		judging->done += !results[i];
		if (results[i] && json_array_append_new(judging->left, out_json_text(key)))
			reply_error(reply, fault(ERR_NOMEM, "a key"));
	}
	judging->has_trials |= engine_has_untried(reply->inspect->config.engine);
	judging->next += page_count(judging);
	if (!reply->is_asking)
		judge_next(reply);
}

static void released(void *context, enum err e, struct release_counts counts)
{
	struct reply *reply = context;

	reply->waits = false;
	reply->judging->has_released = true;
	reply->judging->dependents = counts;
	reply_error(reply, e);
	if (!reply->is_asking)
		judge_next(reply);
}

/* The store may refuse at once, from within the call. */
static void judge_next(struct reply *reply)
{
	struct judging *judging = reply->judging;
	bool asking = reply->is_asking;

	reply->is_asking = true;
	while (!reply->waits && !reply_failed(reply) && page_count(judging)) {
		enum err e;

		reply->waits = true;
		e = engine_give_verdict(reply->inspect->config.engine, judging->verdict,
					judging->keys + judging->next, page_count(judging), judged,
					reply);
		if (reply_error(reply, e))
			reply->waits = false;
	}
	if (!reply->waits && !reply_failed(reply) && judging->done && !judging->has_released) {
		reply->waits = true;
		release_dependents(reply->inspect->config.engine, released, reply);
	}
	reply->is_asking = asking;
	if (reply->waits)
		return;
	tell_verdict(reply);
	if (!asking)
		reply_give(reply);
}

/* Counts the keys that the verdict would be given on, and names the first of them. */
static void preview(struct reply *reply)
{
	struct judging *judging = reply->judging;
	struct out *out = &reply->out;

	out_truth(out, "dry-run", true);
	out_begin_list(out, "keys");
	for (size_t i = 0; i < judging->count; i++)
		if (judging->done++ < reply->question.limit)
			out_bytes(out, NULL, reply_key_text(reply, judging->keys[i]));
	out_end(out);
	out_number(out, judging->verdict == VERDICT_APPROVE ? "would-approve" : "would-reject",
		   (int64_t)judging->done);
}

static void plan_rejection(struct reply *reply)
{
	struct judging *judging = reply->judging;
	struct rejection_keys plan = {.keys = judging->keys, .count = judging->count};

	if (reply_error(reply, rejection_plan(reply->inspect->config.engine, &reply->arena, &plan)))
		return;
	if (plan.refused.size) {
		struct bytes key = reply_key_text(reply, plan.refused);

		reply_fail(reply, "Approve the change to that object instead",
			   "the site would delete %.*s and its data, because its former owner or "
			   "claim is deleted",
			   (int)key.size, (const char *)key.data);
	} else if (plan.restores_orphan) {
		judging->remark = "The owner, claim or namespace of a restored object is gone, so "
				  "Kubernetes at the site may delete the object again.";
	} else if (plan.count > judging->count) {
		judging->remark = "The rejection includes the changes that it depends on, such as "
				  "the deletion of an owner. The server's log names them.";
	} else if (plan.undoes_protection) {
		judging->remark =
			"The rejection undoes a change to Retain or to the owners of an object. "
			"From now on, deleting its claim or its old owner deletes the object too.";
	}
	judging->keys = plan.keys;
	judging->count = plan.count;
}

static void judge(struct reply *reply, enum verdict verdict)
{
	struct judging *judging = arena_new(&reply->arena, struct judging);
	struct key_report report;

	if (!judging) {
		reply_error(reply, fault(ERR_NOMEM, "keys"));
		return;
	}
	if (reply->question.id) {
		pending_at_site_decide(reply, verdict == VERDICT_REJECT);
		return;
	}
	judging->verdict = verdict;
	reply->judging = judging;
	if (reply->question.subject) {
		if (!look_at_held(reply, &report))
			return;
		judging->only = report.key;
	} else if (!reply->question.all) {
		reply_fail(reply, "--namespace and --kind restrict --all",
			   "a KEY or --all is required");
		return;
	}
	reply_error(reply, engine_records(&reply->inspect->reader, RECORD_HELD, bytes_of(NULL, 0),
					  gather, reply));
	if (!reply_failed(reply) && verdict == VERDICT_REJECT)
		plan_rejection(reply);
	if (reply_failed(reply))
		return;
	if (reply->question.is_dry_run) {
		preview(reply);
		return;
	}
	judging->left = json_array();
	if (judging->left)
		judge_next(reply);
	else
		reply_error(reply, fault(ERR_NOMEM, "keys"));
}

void pending_approve(struct reply *reply)
{
	judge(reply, VERDICT_APPROVE);
}

void pending_reject(struct reply *reply)
{
	judge(reply, VERDICT_REJECT);
}
