/* SPDX-License-Identifier: Apache-2.0 */
/* diff.c - what this side and its peer would change at each other, before it happens.
 *
 * there: what was written here since the peer acknowledged something last; the log has it, also
 * while there is no link.  here: what has come and waits.  What the peer has written and could not
 * tell is not known, and the answer says so. */
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/pass.h"
#include "sync/core/engine/peer/peer_lag.h"
#include "sync/inspect/internal.h"

struct comparing {
	struct reply *reply;
	struct peer_lag lag;
	struct bytes *keys;
	size_t count;
	bool is_cut; /* there are more */
};

/* --- gathering -------------------------------------------------------------------------------- */

static bool take(void *context, struct bytes key)
{
	struct comparing *comparing = context;
	struct reply *reply = comparing->reply;

	if (!reply_wants(reply, key))
		return true;
	comparing->is_cut = comparing->count == reply->question.limit;
	if (comparing->is_cut)
		return false;
	if (arena_copy(&reply->arena, key, &comparing->keys[comparing->count++]))
		return true;
	reply_error(reply, fault(ERR_NOMEM, "a key"));
	return false;
}

static bool take_held(void *context, struct bytes key, struct bytes record)
{
	return ignore_is_record(record) || take(context, key);
}

static void put_cut(const struct comparing *comparing)
{
	if (comparing->is_cut)
		out_format(&comparing->reply->out, "more",
			   "only the first %zu objects are listed. Raise --limit, or filter with "
			   "--namespace and --kind",
			   comparing->count);
}

/* --- here ------------------------------------------------------------------------------------- */

static void tell_here(struct comparing *comparing, struct bytes key)
{
	static const char *const names[] = {"now", "approved"};
	struct reply *reply = comparing->reply;
	struct key_report report;
	struct shown shown[2];

	if (!reply_report(reply, key, &reply->arena, &report) ||
	    !objects_of_held(reply, &report, shown))
		return;
	out_begin(&reply->out, NULL);
	out_bytes(&reply->out, "key", reply_key_text(reply, key));
	out_bytes(&reply->out, "approve", bytes_of_string(objects_change(shown)));
	out_bytes(&reply->out, "held", report.held.why);
	objects_differences(reply, key, shown, names);
	out_end(&reply->out);
}

static void compare_here(struct comparing *comparing)
{
	struct reply *reply = comparing->reply;

	comparing->count = 0;
	comparing->is_cut = false;
	reply_error(reply, engine_records(&reply->inspect->reader, RECORD_HELD, bytes_of(NULL, 0),
					  take_held, comparing));
	out_begin_list(&reply->out, "here");
	for (size_t i = 0; !reply_failed(reply) && i < comparing->count; i++)
		tell_here(comparing, comparing->keys[i]);
	out_end(&reply->out);
	put_cut(comparing);
}

/* --- there ------------------------------------------------------------------------------------ */

static void tell_there(struct comparing *comparing, struct bytes key)
{
	static const char *const json_names[] = {"there", "here"}, *const labels[] = {"peer",
										      "local"};
	struct reply *reply = comparing->reply;
	const char *const *names = reply->question.form == OUT_TEXT ? labels : json_names;
	struct inspect *inspect = reply->inspect;
	const struct store *store = inspect->config.store;
	struct apply_row rows[2];
	struct shown shown[2];
	enum err e = space_key_at(&inspect->reader, key, comparing->lag.revision, &reply->arena,
				  &rows[0]);

	if (!e)
		e = space_key_at(&inspect->reader, key, store_settled(store), &reply->arena,
				 &rows[1]);
	if (reply_error(reply, e))
		return;
	for (size_t i = 0; i < 2; i++)
		shown[i] = (struct shown){rows[i].live, rows[i].kv.value, NULL};
	if (shown[0].present == shown[1].present &&
	    (!shown[0].present || bytes_equal(shown[0].value, shown[1].value)))
		return; /* taken back since */
	out_begin(&reply->out, NULL);
	out_bytes(&reply->out, "key", reply_key_text(reply, key));
	out_bytes(&reply->out, "sync", bytes_of_string(objects_change(shown)));
	objects_differences(reply, key, shown, names);
	out_end(&reply->out);
}

/* The index in memory names the changed keys, so only those that may be listed are read. */
static enum err take_untold(struct comparing *comparing)
{
	const struct keys_op op = {.key = PASS_ALL, .end = PASS_ALL, .meta_after = INT64_MAX};
	struct inspect *inspect = comparing->reply->inspect;
	struct store_keys *keys = NULL;
	bool found = true, is_untold;
	struct keys_row row;
	int64_t head;
	enum err e = comparing->lag.revision < store_swept(inspect->config.store)
			     ? ERR_COMPACTED
			     : space_keys_open(&inspect->reader, &op, &keys, &head);

	while (!e && found) {
		e = space_keys_next(&inspect->reader, keys, &row, &found);
		if (e || !found || row.newest_revision <= comparing->lag.revision ||
		    !reply_wants(comparing->reply, row.key))
			continue;
		e = engine_is_untold(inspect->config.engine, &inspect->reader, &comparing->lag,
				     row.key, &is_untold);
		found = !is_untold || take(comparing, row.key);
	}
	store_keys_close(keys);
	return e;
}

static void compare_there(struct comparing *comparing)
{
	struct reply *reply = comparing->reply;
	enum err e = take_untold(comparing);

	if (e == ERR_COMPACTED) {
		out_bytes(
			&reply->out, "there",
			BYTES_LITERAL("unknown, because the history since the last connection was "
				      "compacted. A full resync runs when the peer reconnects"));
		return;
	}
	reply_error(reply, e);
	out_begin_list(&reply->out, "there");
	for (size_t i = 0; !reply_failed(reply) && i < comparing->count; i++)
		tell_there(comparing, comparing->keys[i]);
	out_end(&reply->out);
	put_cut(comparing);
}

/* --- all of it -------------------------------------------------------------------------------- */

static void put_peer(struct comparing *comparing)
{
	const char *flag = reply_site_flag(comparing->reply);
	struct reply *reply = comparing->reply;
	const struct inspect_config *config = &reply->inspect->config;
	int64_t even_ms = config->last_even ? config->last_even(config->context) : 0;
	struct out *out = &reply->out;

	out_bytes(out, "peer", bytes_of_string(reply_site(reply, &comparing->lag.site)));
	out_truth(out, "linked", comparing->lag.is_linked);
	out_time(out, "last-even", even_ms);
	if (comparing->lag.is_linked)
		return;
	out_format(out, "not-known",
		   "changes that the peer made while disconnected are not listed. To review them "
		   "before they apply here, run `kedge pause%s`, then `kedge resume --hold%s`",
		   flag, flag);
}

void diff_peer(struct reply *reply)
{
	struct comparing comparing = {.reply = reply};

	if (!engine_peer_lag(reply->inspect->config.engine, &comparing.lag)) {
		reply_fail(reply, "`kedge status` shows why",
			   "this server has never connected to its peer");
		return;
	}
	comparing.keys =
		arena_calloc(&reply->arena, reply->question.limit + 1, sizeof(*comparing.keys));
	if (!comparing.keys) {
		reply_error(reply, fault(ERR_NOMEM, "keys"));
		return;
	}
	put_peer(&comparing);
	compare_there(&comparing);
	if (!reply_failed(reply))
		compare_here(&comparing);
}
