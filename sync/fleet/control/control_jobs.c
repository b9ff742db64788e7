/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_jobs.h"

#include "sync/fleet/merge/object_update.h"

struct awaited_jobs {
	const struct revision_object *objects[JOB_LIST_MAX];
	const struct kv *twins;
	size_t count;
};

/* Without the twins if they cannot be read. */
static struct awaited_jobs read_awaited(struct fleet_controller *controller, struct workspace *work,
					struct site_slot *slot)
{
	const struct fleet_revision *revision =
		control_revision(controller, slot->placement, slot->receipt.revision);
	struct awaited_jobs jobs = {0};
	struct bytes keys[JOB_LIST_MAX];

	if (!revision || slot->receipt.applying[0])
		return jobs;
	for (size_t i = 0; i < revision->count && jobs.count < JOB_LIST_MAX; i++) {
		const struct revision_object *object = &revision->objects[i];

		if (!job_list_has(&slot->receipt.awaited, object->facts.identity))
			continue;
		keys[jobs.count] = site_twin_key(work, slot->site->name, object->key);
		jobs.objects[jobs.count++] = object;
	}
	jobs.twins = control_get(controller, work, keys, jobs.count, 0);
	if (control_excuse_size(controller))
		control_block(slot, "The Jobs at the site are too large to read");
	return jobs;
}

void control_examine_jobs(struct fleet_controller *controller, struct site_slot *slot)
{
	struct awaited_jobs jobs;
	struct workspace work;

	slot->jobs = (struct job_summary){0};
	if (!slot->receipt.awaited.count)
		return;
	workspace_init(&work);
	jobs = read_awaited(controller, &work, slot);
	for (size_t i = 0; jobs.twins && i < jobs.count; i++) {
		enum job_result result = job_result_of(jobs.twins[i].value);

		slot->jobs.has_success |= result == JOB_SUCCEEDED;
		/* Other Jobs are judged by their health, which accepts a suspended one. */
		if (result == JOB_RUNNING && !jobs.objects[i]->facts.is_hook_run)
			continue;
		if (result > slot->jobs.worst) {
			slot->jobs.worst = result;
			slot->jobs.identity = jobs.objects[i]->facts.identity;
		}
	}
	workspace_fini(&work);
}

static void restore_ttl(struct txn_draft *txn, const struct revision_object *job,
			const struct kv *twin)
{
	json_t *json = stored_json(job->value);
	const json_t *ttl = object_json_at(json, "spec.ttlSecondsAfterFinished");

	txn_draft_require(txn, twin->key, twin->mod_revision);
	if (json_is_integer(ttl))
		txn_draft_put(txn, twin->key,
			      object_job_set_ttl(txn->work, twin->value, json_integer_value(ttl)));
	json_decref(json);
}

bool control_plan_results(struct fleet_controller *controller, struct workspace *work,
			  struct site_slot *slot, const struct site_delivery *delivery,
			  struct site_plan *ret_plan)
{
	struct awaited_jobs jobs = read_awaited(controller, work, slot);

	*ret_plan = (struct site_plan){.txn = {.work = work}, .receipt = delivery->receipt};
	for (size_t i = 0;
	     jobs.twins && i < jobs.count && ret_plan->txn.bytes < FLEET_TXN_BYTES_MAX; i++) {
		if (job_result_of(jobs.twins[i].value) != JOB_SUCCEEDED)
			continue;
		job_list_remove(&ret_plan->receipt.awaited, jobs.objects[i]->facts.identity);
		restore_ttl(&ret_plan->txn, jobs.objects[i], &jobs.twins[i]);
	}
	slot->jobs.has_success = false;
	site_plan_put_receipt(&ret_plan->txn, delivery, &ret_plan->receipt);
	return ret_plan->receipt.awaited.count < delivery->receipt.awaited.count;
}

bool control_describe_jobs(const struct site_slot *slot, const char *detail,
			   char ret_message[FLEET_MESSAGE_BYTES])
{
	static const char *const texts[] = {
		[JOB_RUNNING] = "has not finished",
		[JOB_MISSING] = "was deleted at the site before it had succeeded",
		[JOB_FAILED] = "has failed",
	};
	const struct cached_revision *cached = slot->placement->revisions;
	const struct revision_object *job = NULL;

	for (; slot->jobs.worst && cached && !job; cached = cached->next)
		job = revision_find_identity(cached->revision, slot->jobs.identity);
	if (!job)
		return false;
	if (slot->jobs.worst == JOB_RUNNING)
		message_set(ret_message, "%.*s %s%s", BYTES_ARGS(job->key), texts[JOB_RUNNING],
			    detail);
	else
		message_set(ret_message,
			    "%.*s %s. To run it again, run: kedge fleet reset %s --site %s",
			    BYTES_ARGS(job->key), texts[slot->jobs.worst], slot->placement->name,
			    slot->site->name);
	return true;
}
