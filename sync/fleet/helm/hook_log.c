/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/helm/hook_log.h"

#include <assert.h>

void hook_log_read(const json_t *record, struct hook_log *ret_log)
{
	const json_t *runs = json_object_get(record, "hooks");

	*ret_log = (struct hook_log){.forgotten = object_json_integer(record, "forgottenHooks")};
	for (size_t i = 0; i < json_array_size(runs) && i < HOOK_LOG_MAX; i++) {
		const json_t *json = json_array_get(runs, i);
		struct hook_run *run = &ret_log->runs[ret_log->count++];

		TEXT_SET(run->revision, object_json_text(json, "revision"));
		run->sequence = object_json_integer(json, "sequence");
		run->first_sequence = object_json_integer(json, "firstSequence");
		run->identity = (uint32_t)object_json_integer(json, "identity");
		run->release = (uint32_t)object_json_integer(json, "release");
		run->source = (uint32_t)object_json_integer(json, "source");
		run->cause = (enum hook_cause)object_json_integer(json, "cause");
		run->install_events = (unsigned)object_json_integer(json, "installEvents");
		run->waits = json_is_true(json_object_get(json, "waits"));
	}
}

static json_t *write_run(const struct hook_run *run)
{
	return json_pack("{ss sI sI sI sI sI si si sb}", "revision", run->revision, "sequence",
			 (json_int_t)run->sequence, "firstSequence",
			 (json_int_t)run->first_sequence, "identity", (json_int_t)run->identity,
			 "release", (json_int_t)run->release, "source", (json_int_t)run->source,
			 "cause", (int)run->cause, "installEvents", (int)run->install_events,
			 "waits", run->waits);
}

bool hook_log_write(const struct hook_log *log, json_t *record)
{
	json_t *runs;
	int failed = 0;

	if (!log->count)
		return true;
	runs = json_array();
	for (size_t i = 0; i < log->count; i++)
		failed |= json_array_append_new(runs, write_run(&log->runs[i]));
	failed |= json_object_set_new(record, "hooks", runs);
	failed |= json_object_set_new(record, "forgottenHooks", json_integer(log->forgotten));
	return !failed;
}

static const struct hook_run *find_run(const struct hook_log *log, uint32_t identity)
{
	for (size_t i = 0; i < log->count; i++)
		if (log->runs[i].identity == identity)
			return &log->runs[i];
	return NULL;
}

const char *hook_log_last(const struct hook_log *log)
{
	return log->count ? log->runs[log->count - 1].revision : "";
}

/* --- adding and dropping runs ----------------------------------------------------------------- */

/* Drops the oldest run up to the limit.  false: there is no such run. */
static bool drop_run(struct hook_log *log, int64_t limit, bool keeps_installs)
{
	for (size_t i = 0; i < log->count && log->runs[i].sequence <= limit; i++) {
		struct hook_run *run = &log->runs[i];

		if (keeps_installs && run->install_events)
			continue;
		log->forgotten = run->sequence > log->forgotten ? run->sequence : log->forgotten;
		memmove(run, run + 1, (--log->count - i) * sizeof(*run));
		return true;
	}
	return false;
}

static void add_run(struct hook_log *log, struct hook_run run)
{
	for (size_t i = 0; i < log->count; i++) {
		struct hook_run *earlier = &log->runs[i];

		if (earlier->source != run.source || !earlier->install_events)
			continue;
		run.first_sequence = earlier->first_sequence;
		run.install_events |= run.cause == CAUSE_DELETE ? earlier->install_events : 0;
		earlier->install_events = 0;
	}
	if (log->count == HOOK_LOG_MAX && !drop_run(log, INT64_MAX, true))
		drop_run(log, INT64_MAX, false);
	assert(log->count < HOOK_LOG_MAX);
	log->runs[log->count++] = run;
}

void hook_log_add(struct hook_log *log, const struct fleet_revision *revision,
		  const struct fleet_revision *last, int64_t sequence, int64_t unneeded)
{
	for (size_t i = 0; i < revision->count; i++) {
		const struct object_facts *facts = &revision->objects[i].facts;
		struct hook_run run = {
			.sequence = sequence,
			.first_sequence = sequence,
			.identity = facts->identity,
			.release = facts->release,
			.source = facts->source,
			.cause = facts->cause,
			.install_events = facts->is_delete_hook ? 0 : facts->install_events,
		};

		TEXT_SET(run.revision, revision->name);
		if (facts->is_hook_run && !revision_has_same(last, &revision->objects[i]))
			add_run(log, run);
	}
	while (drop_run(log, unneeded, true))
		;
}

void hook_log_note_uninstalls(struct hook_log *log, const struct fleet_revision *previous,
			      const struct fleet_revision *next)
{
	for (size_t i = 0; i < log->count; i++) {
		struct hook_run *run = &log->runs[i];

		if (revision_has_release(previous, run->release) &&
		    !revision_has_release(next, run->release))
			run->install_events = 0;
	}
}

/* --- one site --------------------------------------------------------------------------------- */

int64_t hook_log_end(const struct hook_log *log)
{
	return log->count ? log->runs[log->count - 1].sequence : 0;
}

int64_t hook_log_position(const struct receipt *receipt)
{
	return receipt->hook_sequence > receipt->sequence ? receipt->hook_sequence
							  : receipt->sequence;
}

bool hook_log_is_ahead(const struct hook_log *log, const struct receipt *receipt, int64_t sequence)
{
	int64_t end = hook_log_end(log);

	return end && sequence >= end &&
	       (receipt->installing.count || hook_log_position(receipt) < end);
}

bool hook_log_is_awaited(const struct hook_log *log, const struct receipt *receipt)
{
	for (uint32_t i = 0; i < receipt->awaited.count; i++)
		if (find_run(log, receipt->awaited.ids[i]))
			return true;
	return false;
}
