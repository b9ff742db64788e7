/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/undo/undelete.h"

#include "sync/core/engine/gate/reads.h"
#include "sync/core/engine/review/review_deleted.h"
#include "sync/core/object/object_display.h"
#include "sync/fleet/edit/address_pool.h"
#include "sync/undo/undelete_internal.h"

#include <assert.h>
#include <stdlib.h>

#define LIST_ADVICE "`kedge undelete` lists the objects that are kept"

/* --- the answer ------------------------------------------------------------------------------- */

static void put_object(struct undeletion *run, struct bytes value)
{
	json_t *json = stored_json(value);

	if (json && (run->reply->question.full || object_display_hide_secrets(json)))
		out_json(&run->reply->out, "object", json_incref(json));
	json_decref(json);
}

static void put_plan(struct undeletion *run, const char *name, bool is_skipped)
{
	struct out *out = &run->reply->out;

	out_begin_list(out, name);
	for (const struct restoration *one = run->plan; one < run->plan + run->count; one++) {
		const char *note = is_skipped ? one->obstacle : one->note;

		if ((one->obstacle != NULL) != is_skipped)
			continue;
		out_begin(out, NULL);
		out_bytes(out, "key", reply_key_text(run->reply, one->entry.key));
		out_format(out, "note", "%s", note ? note : "");
		out_end(out);
	}
	out_end(out);
	if (run->reply->question.form == OUT_TEXT &&
	    !json_array_size(json_object_get(out->open[0], name)))
		json_object_del(out->open[0], name);
}

static void put_outcome(struct undeletion *run)
{
	struct reply *reply = run->reply;
	size_t count = 0;

	for (size_t i = 0; i < run->count; i++)
		count += !run->plan[i].obstacle;
	if (!reply->question.forgets) {
		put_plan(run, "restored", false);
		put_plan(run, "skipped", true);
	}
	if (reply->question.is_dry_run && !run->is_bulk && run->count == 1)
		put_object(run, run->plan->value);
	if (reply->question.is_dry_run && reply->question.form == OUT_JSON)
		out_truth(&reply->out, "dry-run", true);
	count = reply->question.forgets ? run->entry_count : count;
	out_format(&reply->out, "text", "%s%zu %s %s%s.",
		   reply->question.is_dry_run ? "Dry run: " : "", count,
		   count == 1 ? "object" : "objects", reply->question.is_dry_run ? "would be " : "",
		   reply->question.forgets ? "erased" : "restored");
}

static void end_one(struct undeletion *run)
{
	struct reply *reply = run->reply;

	assert(run->pending);
	if (--run->pending)
		return;
	if (run->is_changing)
		put_outcome(run);
	workspace_fini(&run->work);
	free(run);
	reply->waits = false;
	if (!reply->is_asking)
		reply_give(reply);
}

/* --- listing and erasing ---------------------------------------------------------------------- */

static void keep_named(struct undeletion *run)
{
	size_t count = 0;

	for (size_t i = 0; i < run->entry_count; i++)
		if (undelete_is_named(run, &run->entries[i]))
			run->entries[count++] = run->entries[i];
	run->entry_count = count;
}

static void list(struct undeletion *run)
{
	struct reply *reply = run->reply;
	struct out *out = &reply->out;
	size_t listed = 0;

	keep_named(run);
	out_begin_list(out, "deleted");
	for (; listed < run->entry_count && listed < reply->question.limit; listed++) {
		const struct deleted_entry *entry = &run->entries[run->entry_count - 1 - listed];

		out_begin(out, NULL);
		out_number(out, "id", entry->revision);
		out_bytes(out, "key", reply_key_text(reply, entry->key));
		out_time(out, "deleted-at", entry->at_ms);
		out_end(out);
	}
	out_end(out);
	if (listed < run->entry_count)
		out_format(out, "more", "%zu older; use --namespace, --kind or --limit",
			   run->entry_count - listed);
	if (reply->question.form == OUT_TEXT && !listed)
		json_object_del(out->open[0], "deleted");
	if (!listed)
		out_format(out, "text", "No such deleted objects are kept.");
}

static void on_forgotten(void *context, enum err e)
{
	struct undeletion *run = context;

	reply_error(run->reply, e);
	end_one(run);
}

static void forget(struct undeletion *run)
{
	struct engine *engine = run->reply->inspect->config.engine;

	keep_named(run);
	if (run->key.size && !run->entry_count)
		reply_fail(run->reply, LIST_ADVICE, "there is no such entry");
	if (!run->entry_count || run->reply->question.is_dry_run)
		return;
	run->pending++;
	if (reply_error(run->reply, engine_forget_deleted(engine, run->entries, run->entry_count,
							  on_forgotten, run)))
		run->pending--;
}

/* --- restoring -------------------------------------------------------------------------------- */

static void write_next(struct undeletion *run);

static const char *describe_refusal(struct undeletion *run)
{
	const char *why = run->reply->unreadable;
	const char *remedy = reads_is_doubt(bytes_of_string(why))
				     ? ". If the apiserver can read the object, add --force"
				     : "";

	return (const char *)workspace_format(&run->work, "%s%s", why, remedy).data;
}

static void on_written(void *context, enum err e)
{
	struct restoration *one = context;
	struct reply *reply = one->run->reply;

	if (e == ERR_AGAIN && one->run->is_bulk)
		one->obstacle = "an object with this name was created meanwhile";
	else if (e == ERR_MALFORMED && one->run->is_bulk)
		one->obstacle = describe_refusal(one->run);
	else if (e && one->run->is_bulk)
		reply_fail(reply, "Some objects may be restored. Repeat the command for the others",
			   "%s", err_text(e));
	else
		reply_error(reply, e);
	write_next(one->run);
	end_one(one->run);
}

/* One write at a time, so that the engine's other jobs get their turns. */
static void write_next(struct undeletion *run)
{
	struct restoration *one;
	enum err e;

	while (run->written < run->count && run->plan[run->written].obstacle)
		run->written++;
	if (run->written == run->count || reply_failed(run->reply))
		return;
	one = &run->plan[run->written++];
	run->pending++;
	e = engine_decide(run->reply->inspect->config.engine,
			  &(struct decision){.key = one->entry.key,
					     .seen = one->seen,
					     .value = one->value,
					     .is_automatic = true,
					     .is_forced = run->reply->question.is_forced,
					     .ret_why = &run->reply->unreadable},
			  on_written, one);
	if (e)
		on_written(one, e);
}

static void on_ports_marked(void *run, enum err e)
{
	(void)e;
	end_one(run);
}

/* The API server would give the ports to other Services until its next repair of the bitmap, which
 * also makes up for a failure of this write. */
static void mark_node_ports(struct undeletion *run)
{
	struct decision decision = {
		.key = undelete_key(run, "ranges", BYTES_LITERAL("servicenodeports")),
		.is_automatic = true};
	struct key_report report;

	undelete_present(run, decision.key, &report);
	decision.seen = report.newest_revision;
	decision.value = report.value;
	for (size_t i = 0; report.live && i < run->count; i++) {
		struct service_addresses addresses = {0};

		if (!run->plan[i].obstacle &&
		    slice_is(undelete_parts(run, run->plan[i].entry.key).resource,
			     "services/specs"))
			addresses = service_addresses_of(&run->work, run->plan[i].value);
		for (size_t j = 0; j < addresses.count; j++) {
			const char *port = addresses.list[j].text;
			const struct address_pool pool = address_pool_of_bitmap(
				&run->work, &(struct kv){.value = decision.value});

			if (address_pool_has(&pool, port))
				decision.value = address_pool_move(
					&run->work, &pool, &(struct address_move){port, port});
		}
	}
	if (run->work.failed || bytes_equal(decision.value, report.value))
		return;
	run->pending++;
	if (engine_decide(run->reply->inspect->config.engine, &decision, on_ports_marked, run))
		run->pending--;
}

static void refuse_unknown(struct undeletion *run)
{
	bool is_namespace = slice_is(undelete_parts(run, run->key).resource, "namespaces");

	reply_fail(run->reply,
		   is_namespace ? LIST_ADVICE ". Restore those of an existing namespace with "
					      "--namespace NAME --all"
				: LIST_ADVICE ". Those that a controller creates are not kept, so "
					      "restore their owner",
		   "there is no such deleted object");
}

static const char *copy_text(struct workspace *work, const char *text)
{
	return text ? (const char *)WORKSPACE_JOIN(work, bytes_of_string(text)).data : NULL;
}

/* Preparing an object takes many times its size, so only the results stay. */
static void prepare(struct undeletion *run, struct restoration *one)
{
	struct workspace lasting = run->work;

	workspace_init(&run->work);
	undelete_prepare(run, one);
	one->value = WORKSPACE_JOIN(&lasting, one->value);
	one->obstacle = copy_text(&lasting, one->obstacle);
	one->note = copy_text(&lasting, one->note);
	lasting.failed |= run->work.failed;
	workspace_fini(&run->work);
	run->work = lasting;
}

static void restore(struct undeletion *run)
{
	struct reply *reply = run->reply;
	const struct restoration *named;

	undelete_select(run);
	if (run->key.size && !run->count)
		refuse_unknown(run);
	for (size_t i = 0; i < run->count && !reply_failed(reply); i++)
		prepare(run, &run->plan[i]);
	if (run->work.failed)
		reply_fail(reply, "Restore fewer objects at once, with --namespace or --kind",
			   "out of memory");
	named = run->is_bulk ? NULL : undelete_planned(run, run->key);
	if (named && named->obstacle && !reply->question.is_dry_run)
		reply_fail(reply, "To see the deleted object, add --dry-run", "%s",
			   named->obstacle);
	if (reply->question.is_dry_run || reply_failed(reply))
		return;
	mark_node_ports(run);
	write_next(run);
}

/* --- the command ------------------------------------------------------------------------------ */

static int64_t read_id(struct reply *reply, const char *text)
{
	char *end = NULL;
	long long id = text ? strtoll(text, &end, 10) : 0;

	if (text && (*end || id <= 0))
		reply_fail(reply, LIST_ADVICE ", with their IDs",
			   "the ID is not a positive number");
	return id;
}

static void answer(struct reply *reply)
{
	const struct question *question = &reply->question;
	struct undeletion *run = calloc(1, sizeof(*run));

	if (!run) {
		reply_error(reply, fault(ERR_NOMEM, "an undeletion"));
		return;
	}
	*run = (struct undeletion){
		.reply = reply,
		.key = question->subject ? reply_key(reply, question->subject) : bytes_of(NULL, 0),
		.id = read_id(reply, question->id),
		.from = read_id(reply, question->from),
		.is_changing = question->subject || question->all,
		.pending = 1,
	};
	workspace_init(&run->work);
	reply->waits = true;
	if (question->forgets)
		reply->operation = "erase";
	if (!run->is_changing && (question->forgets || question->id))
		reply_fail(reply, "Name a key, or add --all", "no object is named");
	if (!reply_failed(reply) && undelete_load(run)) {
		if (run->work.failed)
			reply_error(reply, fault(ERR_NOMEM, "the list of deleted objects"));
		else if (!run->is_changing)
			list(run);
		else if (question->forgets)
			forget(run);
		else
			restore(run);
	}
	end_one(run);
}

const struct inspect_action undelete_action = {"undelete", answer};
