/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/line.h"

#include "shim/net/call_ask.h"

#include <inttypes.h>
#include <stdio.h>

#define PATIENCE_MORE_MS 50

static struct line *line_of(struct recipe *recipe)
{
	return container_of(recipe, struct line, recipe);
}

/* --- requests --- */

void line_ask_lease(struct recipe *recipe, recipe_answer_fn *on_answer)
{
	Etcdserverpb__LeaseGrantRequest grant = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;

	grant.ttl = LINE_LEASE_SECONDS;
	recipe_ask(recipe, RECIPE_GRANT, &grant.base, on_answer);
}

static Etcdserverpb__RangeRequest first_of(struct bytes prefix, struct bytes end)
{
	Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;

	range.key = recipe_binary(prefix);
	range.range_end = recipe_binary(end);
	range.limit = 1;
	range.sort_target = ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__CREATE;
	range.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__ASCEND;
	return range;
}

void line_ask_first(struct recipe *recipe, struct bytes prefix, struct bytes end,
		    recipe_answer_fn *on_answer)
{
	Etcdserverpb__RangeRequest range = first_of(prefix, end);

	recipe_ask(recipe, RECIPE_RANGE, &range.base, on_answer);
}

static Etcdserverpb__Compare created_at(struct bytes key, int64_t revision)
{
	Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT;

	compare.key = recipe_binary(key);
	compare.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE;
	compare.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION;
	compare.create_revision = revision;
	return compare;
}

void line_ask_if(struct recipe *recipe, struct bytes key, int64_t revision,
		 Etcdserverpb__RequestOp *then, recipe_answer_fn *on_answer)
{
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__Compare compare = created_at(key, revision);

	txn.n_compare = txn.n_success = 1;
	txn.compare = (Etcdserverpb__Compare *[]){&compare};
	txn.success = &then;
	recipe_ask(recipe, RECIPE_TXN, &txn.base, on_answer);
}

/* --- out of the line --- */

static void on_left(struct line_key_user *user)
{
	struct line *line = container_of(user, struct line, user);

	if (line->why)
		recipe_refuse(&line->recipe, line->why);
}

void line_fail(struct line *line, const char *text)
{
	struct call *call = line->recipe.call;

	loop_timer_stop(&line->patience);
	if (!line->user.key) {
		recipe_refuse(&line->recipe, text);
		return;
	}
	if (!call_is_ended(call)) {
		line->why = arena_text(call_arena(call), bytes_of_string(text));
		if (!line->why)
			line->why = err_text(ERR_NOMEM);
	}
	line_key_leave(&line->user);
}

/* Running out of memory may also mean that the answer to a committed write was lost. */
static bool may_have_written(enum err e)
{
	return e == ERR_NOMEM || !(recipe_is_invalid(e) || err_is_passing(e) || e == ERR_CORRUPT);
}

static void fail(struct recipe *recipe, const char *text)
{
	struct line *line = line_of(recipe);

	if (line->entering_after && may_have_written(recipe_error(text))) {
		line_key_note_unknown_entry(&line->user, line->entering_after);
		/* The removal waits for the same disk.  Only a pair needs the client to wait. */
		if (!line_key_is_in_pair(&line->user))
			recipe_refuse(recipe, text);
	}
	line_fail(line, text);
}

/* Returns true if the call has ended, and then gives up its key. */
static bool leave_if_ended(struct line *line)
{
	if (!call_is_ended(line->recipe.call))
		return false;
	line_key_leave(&line->user);
	return true;
}

bool line_settle(struct line *line)
{
	if (leave_if_ended(line))
		return false;
	line_key_note_success(&line->user, line->place);
	line_key_leave(&line->user);
	return true;
}

void line_end(struct call *call)
{
	struct line *line = call_state(call);

	loop_timer_stop(&line->patience);
	line_key_cancel_on_left(&line->user);
	if (line->user.key && !line->recipe.on_answer) /* Otherwise that answer's handler leaves. */
		line_key_leave(&line->user);
	recipe_end(&line->recipe);
}

/* --- in the line --- */

static void look_ahead(struct line *line);

static void on_gone(struct recipe *recipe)
{
	look_ahead(line_of(recipe));
}

static bool is_still_there(struct recipe *recipe, int64_t header_revision,
			   const struct event *event)
{
	(void)recipe;
	(void)header_revision;
	return event->type != EVENT_DELETE;
}

static void on_rewritten(struct recipe *recipe, const void *answer)
{
	const Etcdserverpb__TxnResponse *txn = answer;
	struct line *line = line_of(recipe);

	if (txn->succeeded)
		line->on_turn(line, txn->header->revision);
	else
		line_fail(line, line->expired);
}

/* A new mod_revision keeps the other member of a pair from removing the key. */
static void rewrite_key(struct line *line)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;

	put.key = recipe_binary(line->key);
	put.ignore_value = put.ignore_lease = true;
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	op.request_put = &put;
	line_ask_if(&line->recipe, line->key, line->place, &op, on_rewritten);
}

/* The lease may have ended during the wait.  The key may also have been deleted and created again,
 * which puts it behind other waiters. */
static void on_own_key(struct recipe *recipe, const void *answer)
{
	const Etcdserverpb__RangeResponse *range = answer;
	struct line *line = line_of(recipe);

	if (leave_if_ended(line))
		return;
	if (!range->n_kvs || range->kvs[0]->create_revision != line->place)
		line_fail(line, line->expired);
	else if (line_key_needs_rewrite(&line->user, range->kvs[0]->mod_revision))
		rewrite_key(line);
	else
		line->on_turn(line, range->header->revision);
}

static void read_own_key(struct line *line, recipe_answer_fn *on_answer)
{
	Etcdserverpb__RangeRequest get = ETCDSERVERPB__RANGE_REQUEST__INIT;

	get.key = recipe_binary(line->key);
	get.keys_only = true;
	recipe_ask(&line->recipe, RECIPE_RANGE, &get.base, on_answer);
}

static void on_ahead(struct recipe *recipe, const void *answer)
{
	const Etcdserverpb__RangeResponse *range = answer;
	struct line *line = line_of(recipe);

	if (leave_if_ended(line))
		return;
	if (range->n_kvs)
		recipe_listen(recipe, recipe_bytes(range->kvs[0]->key), bytes_of(NULL, 0),
			      range->header->revision + 1, is_still_there, on_gone);
	else
		read_own_key(line, on_own_key);
}

/* Who came last of those before it. */
static void look_ahead(struct line *line)
{
	Etcdserverpb__RangeRequest range = first_of(line->prefix, line->end);

	range.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
	range.max_create_revision = line->place - 1;
	recipe_ask(&line->recipe, RECIPE_RANGE, &range.base, on_ahead);
}

static void on_patience_over(struct loop_timer *timer)
{
	struct line *line = container_of(timer, struct line, patience);

	if (!line->recipe.stream) { /* a request of its own is under way */
		loop_timer_start(call_loop(line->recipe.call), timer, PATIENCE_MORE_MS, 0);
		return;
	}
	recipe_listen_no_more(&line->recipe);
	line_fail(line, err_text(ERR_TIMEOUT));
}

void line_wait(struct line *line)
{
	struct call *call = line->recipe.call;

	if (leave_if_ended(line))
		return;
	if (!call_hears_end(call)) {
		line->patience.fn = on_patience_over;
		loop_timer_start(call_loop(call), &line->patience,
				 (uint64_t)rpc_of(call)->config.request_timeout_ms, 0);
	}
	look_ahead(line);
}

/* --- into the line --- */

static void on_entered(struct recipe *recipe, const void *answer)
{
	const Etcdserverpb__TxnResponse *txn = answer;
	const Etcdserverpb__RangeResponse *first = txn->responses[1]->response_range;
	struct line *line = line_of(recipe);
	const Mvccpb__KeyValue *former = NULL;
	struct line_key_entry entry;

	if (!txn->succeeded)
		former = txn->responses[0]->response_range->kvs[0];
	line->revision = txn->header->revision;
	line->place = former ? former->create_revision : line->revision;
	line->entering_after = 0;
	entry = (struct line_key_entry){
		.revision = line->revision,
		.create_revision = line->place,
		.former_mod_revision = former ? former->mod_revision : 0,
		.is_first = !first->n_kvs || first->kvs[0]->create_revision == line->place,
	};
	line_key_note_entry(&line->user, &entry);
	if (line_key_is_in_pair(&line->user))
		former = NULL;
	if (!leave_if_ended(line))
		line->on_entered(line, former ? &former->value : NULL, entry.is_first);
}

/* Creates the key unless it exists, and reads which key is first.  In a pair, an existing key is
 * rewritten (see line_key.h). */
static void ask_for_key(struct line *line)
{
	Etcdserverpb__Compare compare = created_at(line->key, 0);
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Etcdserverpb__RangeRequest get = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Etcdserverpb__RangeRequest first = first_of(line->prefix, line->end);
	Etcdserverpb__RequestOp ops[3] = {ETCDSERVERPB__REQUEST_OP__INIT,
					  ETCDSERVERPB__REQUEST_OP__INIT,
					  ETCDSERVERPB__REQUEST_OP__INIT};
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;

	put.key = get.key = compare.key;
	put.value = recipe_binary(line->value);
	put.lease = line->lease;
	ops[0].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	ops[0].request_put = &put;
	ops[1].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	ops[1].request_range = &get;
	ops[2].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	ops[2].request_range = &first;
	txn.n_compare = 1;
	txn.compare = (Etcdserverpb__Compare *[]){&compare};
	txn.n_success = 2;
	txn.n_failure = line_key_is_in_pair(&line->user) ? 3 : 2;
	txn.success = (Etcdserverpb__RequestOp *[]){&ops[0], &ops[2]};
	txn.failure = (Etcdserverpb__RequestOp *[]){&ops[1], &ops[2], &ops[0]};
	recipe_ask(&line->recipe, RECIPE_TXN, &txn.base, on_entered);
}

bool line_prefix(struct call *call, struct bytes name, struct bytes *ret_prefix,
		 struct bytes *ret_end)
{
	uint8_t *text = arena_alloc(call_arena(call), 2 * (name.size + 1));
	uint8_t *end = text + name.size + 1;

	if (!text) {
		call_fail(call, fault(ERR_NOMEM, "a name of %zu bytes", name.size));
		return false;
	}
	wire_put_raw(text, name)[0] = '/';
	wire_put_raw(end, name)[0] = '/' + 1;
	*ret_prefix = bytes_of(text, name.size + 1);
	*ret_end = bytes_of(end, name.size + 1);
	return true;
}

/* The lease as Go prints a signed number in hex. */
static bool name_key(struct line *line)
{
	const uint64_t bits = (uint64_t)line->lease;
	struct bytes prefix = line->prefix;
	struct arena *arena = call_arena(line->recipe.call);
	char number[24];
	int size = snprintf(number, sizeof(number), "%s%" PRIx64, line->lease < 0 ? "-" : "",
			    line->lease < 0 ? -bits : bits);
	uint8_t *text = arena_alloc(arena, prefix.size + (size_t)size);

	if (!text)
		return false;
	wire_put_raw(wire_put_raw(text, prefix), bytes_of(number, (size_t)size));
	line->key = bytes_of(text, prefix.size + (size_t)size);
	return true;
}

/* The key of an earlier successful call was created at or before the revision of this read.  That
 * tells it from a key of this call if the outcome of the transaction remains unknown. */
static void on_read_before_entry(struct recipe *recipe, const void *answer)
{
	const Etcdserverpb__RangeResponse *range = answer;
	struct line *line = line_of(recipe);

	if (leave_if_ended(line))
		return;
	line->entering_after = range->header->revision;
	ask_for_key(line);
}

static void enter(struct line *line, int64_t own_lease)
{
	enum err e = name_key(line) ? line_key_join(&line->user, line->key, own_lease)
				    : fault(ERR_NOMEM, "the name of a key");

	if (e)
		call_fail(line->recipe.call, e);
	else if (!leave_if_ended(line))
		read_own_key(line, on_read_before_entry);
}

static void on_lease(struct recipe *recipe, const void *answer)
{
	const Etcdserverpb__LeaseGrantResponse *granted = answer;
	struct line *line = line_of(recipe);

	line->lease = granted->id;
	enter(line, granted->id);
}

void line_enter(struct line *line)
{
	line->recipe.on_failure = fail;
	line->user = (struct line_key_user){.call = line->recipe.call, .on_left = on_left};
	if (!line_prefix(line->recipe.call, line->name, &line->prefix, &line->end))
		return;
	if (line->lease)
		enter(line, 0);
	else
		line_ask_lease(&line->recipe, on_lease);
}
