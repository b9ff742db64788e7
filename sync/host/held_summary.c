/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/held_summary.h"

#include "shim/base/clock.h"
#include "shim/base/slice.h"
#include "shim/base/time_text.h"
#include "sync/core/engine/decision/site_holds.h"

static void copy_safely(char *to, size_t capacity, struct bytes text)
{
	size_t size = text.size < capacity ? text.size : capacity - 1;

	for (size_t i = 0; i < size; i++) {
		uint8_t c = text.data[i];

		if (c == '"' || c == '`')
			c = '\'';
		to[i] = (char)(c < ' ' || c > '~' || c == '\\' ? '?' : c);
	}
	to[size] = 0;
	if (size < text.size)
		memset(to + size - 3, '.', 3);
}

void held_summary_of(const struct engine *engine, struct held_summary *ret_summary)
{
	const struct site_holds_view *view = site_holds_view(engine);
	const struct held_set *oldest = view->report.sets;
	struct bytes key;

	*ret_summary = (struct held_summary){.count = view->report.count,
					     .reported_ms = view->reported_ms};
	if (!view->report.set_count)
		return;
	for (size_t i = 1; i < view->report.set_count; i++)
		if (view->report.sets[i].since_ms &&
		    view->report.sets[i].since_ms < oldest->since_ms)
			oldest = &view->report.sets[i];
	key = oldest->key;
	slice_skip(&key, "/registry/");
	ret_summary->set_count = oldest->count;
	copy_safely(ret_summary->key, sizeof(ret_summary->key), key);
	copy_safely(ret_summary->reason, sizeof(ret_summary->reason),
		    bytes_of_string(held_reason_name(oldest->reason)));
	copy_safely(ret_summary->why, sizeof(ret_summary->why), oldest->why);
}

void held_summary_put(const struct engine *engine, struct out *out)
{
	struct held_summary summary;

	held_summary_of(engine, &summary);
	if (!summary.count)
		return;
	out_begin(out, "site-holds");
	out_number(out, "count", summary.count);
	out_time(out, "reported", summary.reported_ms);
	if (summary.key[0]) {
		out_format(out, "key", "%s", summary.key);
		out_number(out, "key-count", summary.set_count);
		out_format(out, "reason", "%s", summary.reason);
		out_format(out, "why", "%s", summary.why);
	}
	out_end(out);
}

static struct bytes text_of(const json_t *object, const char *name)
{
	const json_t *text = json_object_get(object, name);

	return bytes_of(json_string_value(text), json_string_length(text));
}

void held_summary_read(const json_t *row, struct held_summary *ret_summary)
{
	const json_t *holds = json_object_get(row, "site-holds");
	const char *reported = json_string_value(json_object_get(holds, "reported"));
	int64_t reported_s;

	*ret_summary = (struct held_summary){
		.count = json_integer_value(json_object_get(holds, "count")),
		.set_count = json_integer_value(json_object_get(holds, "key-count")),
	};
	if (time_parse(reported, &reported_s))
		ret_summary->reported_ms = reported_s * MS_PER_SECOND;
	copy_safely(ret_summary->key, sizeof(ret_summary->key), text_of(holds, "key"));
	copy_safely(ret_summary->reason, sizeof(ret_summary->reason), text_of(holds, "reason"));
	copy_safely(ret_summary->why, sizeof(ret_summary->why), text_of(holds, "why"));
}

/* --- lost edits ------------------------------------------------------------------------------- */

void lost_summary_of(const struct conflict_counts *counts, struct lost_summary *ret_summary)
{
	*ret_summary = counts->lost;
	copy_safely(ret_summary->key, sizeof(ret_summary->key), bytes_of_string(counts->lost.key));
}

void lost_summary_put(const struct conflict_counts *counts, struct out *out)
{
	struct lost_summary summary;

	lost_summary_of(counts, &summary);
	if (!summary.count)
		return;
	out_begin(out, "lost-edits");
	out_number(out, "count", summary.count);
	out_time(out, "since", summary.since_ms);
	out_format(out, "key", "%s", summary.key);
	out_end(out);
}

void lost_summary_read(const json_t *row, struct lost_summary *ret_summary)
{
	const json_t *lost = json_object_get(row, "lost-edits");
	int64_t since_s;

	*ret_summary =
		(struct lost_summary){.count = json_integer_value(json_object_get(lost, "count"))};
	if (time_parse(json_string_value(json_object_get(lost, "since")), &since_s))
		ret_summary->since_ms = since_s * MS_PER_SECOND;
	copy_safely(ret_summary->key, sizeof(ret_summary->key), text_of(lost, "key"));
}
