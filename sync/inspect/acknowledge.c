/* SPDX-License-Identifier: Apache-2.0 */
/* acknowledge.c - ends the warning about lost edits, without a change of any object. */
#include "sync/inspect/internal.h"

#include "sync/core/engine/decision/lost_edit_sync.h"
#include "sync/core/ledger/lost_edits.h"
#include "sync/core/ledger/siblings.h"

struct acknowledgment {
	struct reply *reply;
	struct bytes key; /* empty: all keys that the filters select */
	struct lost_table stored;
	struct lost_table added;
	json_t *keys; /* the first ones */
	int64_t count;
};

static bool is_selected(const struct acknowledgment *acknowledgment, struct bytes key)
{
	if (acknowledgment->key.size)
		return bytes_equal(key, acknowledgment->key) ||
		       bytes_equal(key, lost_edits_key(acknowledgment->key));
	return reply_wants(acknowledgment->reply, key);
}

static void count_key(struct acknowledgment *acknowledgment, struct bytes key)
{
	if (acknowledgment->count++ < INSPECT_LIMIT_DEFAULT)
		json_array_append_new(acknowledgment->keys,
				      out_json_text(reply_key_text(acknowledgment->reply, key)));
}

static bool add_conflict(void *context, struct bytes key, struct bytes value)
{
	struct acknowledgment *acknowledgment = context;
	struct siblings_record record = siblings_decode(value);

	if (!is_selected(acknowledgment, key) ||
	    lost_table_acknowledges(&acknowledgment->stored, key, &record.loss))
		return true;
	if (!lost_table_first(&acknowledgment->stored, key, LOST_WARNS))
		count_key(acknowledgment, key);
	lost_table_add_loss(&acknowledgment->added, key, &record.loss, LOST_ENDED);
	return true;
}

static enum err collect(struct acknowledgment *acknowledgment, struct bytes *ret_table)
{
	struct reply *reply = acknowledgment->reply;
	struct space_reader *reader = &reply->inspect->reader;
	const struct lost_table *stored = &acknowledgment->stored;
	enum err e = lost_table_read(reader, &reply->arena, &acknowledgment->stored);

	if (!e)
		e = lost_table_decode(bytes_of(NULL, 0), &reply->arena, &acknowledgment->added);
	for (size_t i = 0; !e && i < stored->count; i++) {
		struct lost_entry entry = stored->entries[i];

		if (entry.phase != LOST_WARNS || !is_selected(acknowledgment, entry.key))
			continue;
		if (&stored->entries[i] == lost_table_first(stored, entry.key, LOST_WARNS))
			count_key(acknowledgment, entry.key);
		entry.phase = lost_edits_acknowledged(entry.key);
		lost_table_add(&acknowledgment->added, &entry);
	}
	if (!e)
		e = engine_records(reader, RECORD_SIBLINGS, bytes_of(NULL, 0), add_conflict,
				   acknowledgment);
	return e ? e : lost_table_encode(&acknowledgment->added, &reply->arena, ret_table);
}

static void acknowledge(struct acknowledgment *acknowledgment)
{
	struct reply *reply = acknowledgment->reply;
	struct bytes table = {0};

	if (reply_error(reply, collect(acknowledgment, &table)) || !table.size ||
	    reply->question.is_dry_run)
		return;
	reply->waits = true;
	if (reply_error(reply, lost_edit_sync_merge(reply->inspect->config.engine, table,
						    reply_decided, reply)))
		reply->waits = false;
}

void conflicts_acknowledge_key(struct reply *reply, struct bytes key)
{
	acknowledge(&(struct acknowledgment){.reply = reply, .key = key});
}

void conflicts_acknowledge(struct reply *reply)
{
	const struct question *question = &reply->question;
	struct acknowledgment acknowledgment = {.reply = reply};

	if (!question->subject == !question->all ||
	    (question->subject &&
	     (!question->subject[0] || question->namespace || question->kind))) {
		reply_fail(reply, "Only --all takes --namespace and --kind",
			   "exactly one of KEY and --all is required");
		return;
	}
	if (question->subject)
		acknowledgment.key = reply_key(reply, question->subject);
	if (reply_failed(reply))
		return;
	acknowledgment.keys = json_array();
	acknowledge(&acknowledgment);
	if (question->subject && !acknowledgment.count && !reply_failed(reply))
		reply_fail(reply, "`kedge conflicts acknowledge --all --dry-run` lists the keys",
			   "this key has no lost edit that is not acknowledged");
	out_json(&reply->out, "keys", acknowledgment.keys);
	out_number(&reply->out, "count", acknowledgment.count);
	if (question->is_dry_run && question->form == OUT_JSON)
		out_truth(&reply->out, "dry-run", true);
	out_format(&reply->out, "text", "%s",
		   question->is_dry_run	  ? "Dry run: nothing was changed."
		   : acknowledgment.count ? "Acknowledged the lost edits. No object was changed."
					  : "There is no lost edit to acknowledge.");
}
