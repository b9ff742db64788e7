/* SPDX-License-Identifier: Apache-2.0 */
/* clients.c - what clients ask at either box, and who answers: the rules of shim/rpc/route.c and
 * shim/serve/forward.c, without their messages. */
#include "tests/sim/boxes/boxes.h"

#include "shim/base/list.h"

#include <stdlib.h>

#define TIMEOUT_MS 7000
#define LEASE_SECONDS 1000000

enum place {
	HELD,	/* nobody leads */
	AWAY,	/* with who leads */
	ASKED,	/* is it still so? */
	WRITES, /* the store has it */
	EARLY,	/* until its revision is shown here */
	GONE,	/* its client was told that nobody knows; the store has it still */
};

struct request_of {
	struct request_of *next;
	struct box *port;
	enum asked what;
	enum place place;
	unsigned key;
	uint32_t number;  /* of the write */
	int64_t compared; /* of a CAS, or what is to be compacted */
	int64_t since_ms;
	int64_t least;	  /* what clients knew before */
	int64_t revision; /* of the answer */
	uint64_t id;
	uint64_t session;
	bool is_relayed; /* the other box's client's */
	bool is_done;
	bool has_changed;
	struct op op;
	struct arena arena;
	struct compare compare;
	struct request put;
	char value[16];
};

struct words {
	enum { REQUEST, DO_YOU_LEAD, DO_YOU_FOLLOW, ANSWER } kind;
	enum asked what;
	uint64_t id;
	unsigned key;
	uint32_t number;
	int64_t compared;
	enum err err;
	bool has_changed;
	int64_t revision;
};

const char *const box_keys[BOX_KEYS] = {"a", "b", "c", "d", "e", "f"};

unsigned box_key_of(struct bytes key)
{
	return key.size == 1 && key.data[0] >= 'a' && key.data[0] < 'a' + BOX_KEYS
		       ? (unsigned)(key.data[0] - 'a')
		       : BOX_KEYS;
}

static bool writes(const struct request_of *request)
{
	return request->what != ASK_READ;
}

static void free_request(struct request_of *request)
{
	struct request_of **at = &request->port->requests;

	while (*at != request)
		at = &(*at)->next;
	*at = request->next;
	arena_fini(&request->arena);
	free(request);
}

static struct request_of *new_request(struct box *port, enum asked what)
{
	struct request_of *request = calloc(1, sizeof(*request));

	assert(request);
	request->port = port;
	request->what = what;
	request->since_ms = port->world->now_ms;
	request->id = ++port->world->last_request;
	request->next = port->requests;
	arena_init(&request->arena, MIB);
	port->requests = request;
	return request;
}

/* --- the store -------------------------------------------------------------------------------- */

static void on_done(struct op *op)
{
	struct request_of *request = op->owner;

	request->is_done = true;
}

static void make_op(struct request_of *request)
{
	struct bytes key = bytes_of_string(box_keys[request->key]);
	struct op *op = &request->op;
	struct put_op put = {.key = key};

	snprintf(request->value, sizeof(request->value), "%u", request->number);
	put.value = bytes_of_string(request->value);
	*op = (struct op){.owner = request, .arena = &request->arena, .on_done = on_done};
	if (request->what == ASK_PUT) {
		op->kind = OP_PUT;
		op->in.put = put;
	} else if (request->what == ASK_DELETE) {
		op->kind = OP_DELETE;
		op->in.delete_range = (struct delete_op){.key = key};
	} else if (request->what == ASK_COMPACT) {
		op->kind = OP_COMPACT;
		op->in.compact.revision = request->compared;
	} else if (request->what == ASK_DISARM) {
		op->kind = OP_ALARM_CLEAR;
		op->in.alarm = ALARM_NOSPACE;
	} else if (request->what == ASK_GRANT) {
		op->kind = OP_LEASE_GRANT;
		op->in.lease_grant.id = request->number;
		op->in.lease_grant.ttl_seconds = LEASE_SECONDS;
	} else {
		request->compare = (struct compare){.result = COMPARE_EQUAL,
						    .target = COMPARE_MOD,
						    .key = key,
						    .number = request->compared};
		request->put = (struct request){.kind = REQUEST_PUT, .as.put = put};
		op->kind = OP_TXN;
		op->in.txn = (struct txn_op){.compares = &request->compare,
					     .compare_count = 1,
					     .success = &request->put,
					     .success_count = 1};
	}
}

static void submit(struct request_of *request)
{
	make_op(request);
	request->place = WRITES;
	request->is_done = false;
	if (store_submit(request->port->store, &request->op)) {
		request->op.err = ERR_STOPPED;
		request->is_done = true;
	}
}

static void take_result(struct request_of *request)
{
	const struct op *op = &request->op;

	request->revision = op->revision;
	request->has_changed = false;
	if (op->err)
		return;
	if (op->kind == OP_PUT) {
		request->revision = op->out.put.revision;
		request->has_changed = true;
	} else if (op->kind == OP_DELETE) {
		request->revision = op->out.delete_range.revision;
		request->has_changed = op->out.delete_range.deleted;
	} else if (op->kind == OP_TXN) {
		request->revision = op->out.txn.revision;
		request->has_changed = op->out.txn.succeeded;
	} else if (op->kind == OP_COMPACT) {
		boxes_count(request->port->world, BOXES_COMPACTED);
	}
}

/* --- answers ---------------------------------------------------------------------------------- */

/* The client is told that it may have been done. */
static void is_unknown(struct request_of *request)
{
	if (writes(request) && !request->is_relayed && request->place != GONE)
		boxes_count(request->port->world, BOXES_UNKNOWN);
}

static void read_there(struct request_of *request)
{
	struct box *port = request->port;
	struct range_op op = {.key = bytes_of_string(box_keys[request->key])};
	struct range_result result;
	uint32_t number = 0;

	assert(!store_range(port->reader, &op, &request->arena, &result));
	if (result.kv_count)
		number = box_number_of(result.kvs[0].value);
	boxes_count(port->world, BOXES_READS);
	box_tell(port, "reads %u in %s at revision %lld (asked at %lld, session %llu)", number,
		 box_keys[request->key], (long long)result.revision, (long long)request->since_ms,
		 (unsigned long long)request->session);
	check_answered(port, result.revision, request->least);
	check_read(port, result.revision, request->key, number);
}

static void answer(struct request_of *request)
{
	struct box *port = request->port;

	if (!writes(request)) {
		read_there(request);
	} else {
		boxes_count(port->world, BOXES_WRITES);
		if (request->session)
			boxes_count(port->world, BOXES_FORWARDED);
		check_answered(port, request->revision, request->least + request->has_changed);
		if (request->what == ASK_GRANT)
			check_granted(port, request->number);
		if (request->has_changed && request->what != ASK_DELETE)
			check_acked(port, request->number, request->revision);
	}
	free_request(request);
}

static void answer_when_shown(struct request_of *request)
{
	request->place = EARLY;
	if (request->revision <= store_head(request->port->store))
		answer(request);
}

/* --- the other box ---------------------------------------------------------------------------- */

static enum err say(struct box *box, uint64_t session, const struct words *words)
{
	return line_send(box->line, session, LINE_FORWARD, bytes_of(words, sizeof(*words)));
}

static void send_away(struct request_of *request, struct words words, enum place place)
{
	request->session = line_session(request->port->line);
	words.id = request->id = ++request->port->world->last_request;
	request->place = place;
	if (!request->session || say(request->port, request->session, &words))
		request->place = HELD;
}

static void hear_request(struct box *box, uint64_t session, const struct words *words)
{
	bool leads = box->role == PAIR_ALONE || box->role == PAIR_LEADS;
	struct words no = {.kind = ANSWER, .id = words->id, .err = ERR_NOT_LEADER};
	struct request_of *request;

	if (!leads) {
		say(box, session, &no);
		return;
	}
	request = new_request(box, words->what);
	request->is_relayed = true;
	request->session = session;
	request->id = words->id;
	request->key = words->key;
	request->number = words->number;
	request->compared = words->compared;
	submit(request);
}

static void hear_question(struct box *box, uint64_t session, const struct words *words)
{
	bool leads = box->role == PAIR_ALONE || box->role == PAIR_LEADS;
	bool is_so = words->kind == DO_YOU_LEAD ? leads : box->role == PAIR_FOLLOWS;
	struct words answer_words = {.kind = ANSWER,
				     .id = words->id,
				     .err = is_so ? ERR_OK : ERR_NOT_LEADER,
				     .revision = leads ? store_head(box->store) : 0};

	say(box, session, &answer_words);
}

static void hear_answer(struct box *box, const struct words *words)
{
	struct request_of *request = box->requests;

	while (request && (request->id != words->id || request->is_relayed ||
			   (request->place != AWAY && request->place != ASKED)))
		request = request->next;
	if (!request)
		return;
	if (words->err == ERR_NOT_LEADER) {
		request->place = HELD;
	} else if (words->err) {
		free_request(request);
	} else {
		request->revision = words->revision;
		request->has_changed = words->has_changed;
		answer_when_shown(request);
	}
}

void clients_hear(void *context, uint64_t session, struct buffer *message)
{
	struct words words;

	assert(message->size == sizeof(words));
	memcpy(&words, buffer_bytes(message).data, sizeof(words));
	if (words.kind == REQUEST)
		hear_request(context, session, &words);
	else if (words.kind == ANSWER)
		hear_answer(context, &words);
	else
		hear_question(context, session, &words);
}

/* --- who answers ------------------------------------------------------------------------------ */

static void decide(struct request_of *request)
{
	const struct words words = {.kind = REQUEST,
				    .what = request->what,
				    .key = request->key,
				    .number = request->number,
				    .compared = request->compared};
	enum pair_role role = request->port->role;

	if (role != PAIR_ALONE && role != PAIR_LEADS && role != PAIR_FOLLOWS)
		return;
	if (writes(request) && role == PAIR_FOLLOWS)
		send_away(request, words, AWAY);
	else if (writes(request))
		submit(request);
	else if (role == PAIR_ALONE || boxes_errs(LOCAL_READ))
		answer_when_shown(request);
	else
		send_away(
			request,
			(struct words){.kind = role == PAIR_FOLLOWS ? DO_YOU_LEAD : DO_YOU_FOLLOW},
			ASKED);
}

static void finish_write(struct request_of *request)
{
	enum err e = request->op.err;
	struct words words = {.kind = ANSWER, .id = request->id, .err = e};

	take_result(request);
	if (request->place == GONE) {
		free_request(request);
	} else if (request->is_relayed) {
		words.revision = request->revision;
		words.has_changed = request->has_changed;
		say(request->port, request->session, &words);
		free_request(request);
	} else if (e == ERR_NOT_LEADER) {
		request->place = HELD;
	} else if (e) {
		if (e == ERR_TIMEOUT || e == ERR_STOPPED)
			is_unknown(request);
		free_request(request);
	} else {
		answer_when_shown(request);
	}
}

static void give_up(struct request_of *request)
{
	if (request->place == AWAY || request->place == WRITES)
		is_unknown(request);
	if (request->place != WRITES) {
		free_request(request);
		return;
	}
	request->place = GONE;
	atomic_store(&request->op.is_forsaken, true);
}

static void look_at(struct request_of *request)
{
	struct box *port = request->port;
	bool has_place = request->place == AWAY || request->place == ASKED;

	if ((request->place == WRITES || request->place == GONE) && request->is_done)
		finish_write(request);
	else if (request->place != GONE && !request->is_relayed &&
		 port->world->now_ms > request->since_ms + TIMEOUT_MS)
		give_up(request);
	else if (has_place && request->session != line_session(port->line) &&
		 request->place == AWAY)
		give_up(request);
	else if (has_place && request->session != line_session(port->line))
		request->place = HELD;
	else if (request->place == EARLY && request->revision <= store_head(port->store))
		answer(request);
	else if (request->place == HELD)
		decide(request);
}

void clients_go_on(struct box *port)
{
	if (!port->line) /* it ends */
		return;
	for (struct request_of *request = port->requests, *next; request; request = next) {
		next = request->next;
		look_at(request);
	}
}

void clients_forget(struct box *port)
{
	while (port->requests) {
		is_unknown(port->requests);
		free_request(port->requests);
	}
}

bool clients_wait(const struct box *port)
{
	return port->requests;
}

/* --- asking ----------------------------------------------------------------------------------- */

static int64_t seen_revision(struct request_of *request)
{
	struct range_op op = {.key = bytes_of_string(box_keys[request->key]), .keys_only = true};
	struct range_result result;

	assert(!store_range(request->port->reader, &op, &request->arena, &result));
	return result.kv_count ? result.kvs[0].mod_revision : 0;
}

void client_ask(struct box *port, enum asked what, struct chance *chance)
{
	struct boxes *world = port->world;
	struct request_of *request;

	if (!port->is_running || port->must_end || box_is_paused(port))
		return;
	boxes_current = port;
	request = new_request(port, what);
	request->key = chance_below(chance, BOX_KEYS);
	request->least = world->known;
	if (what == ASK_PUT || what == ASK_CAS || what == ASK_GRANT)
		request->number = ++world->last_write;
	assert(world->last_write < BOXES_WRITES_MAX);
	if (what == ASK_CAS)
		request->compared = seen_revision(request);
	else if (what == ASK_COMPACT)
		request->compared = world->known - chance_below(chance, 30);
	if (what == ASK_COMPACT && request->compared < 1)
		request->compared = 1;
	box_later(port, DUE_LOOK, 0);
}
