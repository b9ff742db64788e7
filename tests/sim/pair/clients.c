/* SPDX-License-Identifier: Apache-2.0 */
/* clients.c - client requests at either member.  It models the routing of shim/rpc/route.c and
 * shim/pair/forward/forward.c, without their message formats. */
#include "tests/sim/pair/boxes.h"

#include "shim/base/list.h"
#include "shim/store/client_wait.h"

#include <stdlib.h>

#define TIMEOUT_MS 7000
#define LEASE_SECONDS 1000000

enum place {
	HELD,	/* there is no leader */
	AWAY,	/* forwarded to the leader */
	ASKED,	/* waits for a role confirmation */
	WRITES, /* submitted to the store */
	EARLY,	/* waits until its revision is published here */
	GONE,	/* timed out at the client, but still in the store */
};

struct request_of {
	struct request_of *next;
	struct member *port;
	enum asked what;
	enum place place;
	unsigned key;
	uint32_t number;  /* of the write */
	int64_t compared; /* the revision of a CAS or of a compaction */
	int64_t since_ms;
	int64_t least;	  /* the newest revision that clients knew at its start */
	int64_t revision; /* of the answer */
	uint64_t id;
	uint64_t session;
	bool is_relayed; /* forwarded by the peer */
	bool is_done;
	bool has_changed;
	struct op op;
	struct arena arena;
	struct compare compare;
	struct request put;
	char value[16];
};

struct envelope {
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

static const struct asker anyone = {.name = ""};

const char *const test_keys[TEST_KEYS] = {"a", "b", "c", "d", "e", "f"};

unsigned key_index_of(struct bytes key)
{
	return key.size == 1 && key.data[0] >= 'a' && key.data[0] < 'a' + TEST_KEYS
		       ? (unsigned)(key.data[0] - 'a')
		       : TEST_KEYS;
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

static struct request_of *new_request(struct member *port, enum asked what)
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
	struct bytes key = bytes_of_string(test_keys[request->key]);
	struct op *op = &request->op;
	struct put_op put = {.key = key};

	snprintf(request->value, sizeof(request->value), "%u", request->number);
	put.value = bytes_of_string(request->value);
	*op = (struct op){
		.owner = request, .asker = &anyone, .arena = &request->arena, .on_done = on_done};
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

/* The client is told that the outcome is unknown. */
static void is_unknown(struct request_of *request)
{
	if (writes(request) && !request->is_relayed && request->place != GONE)
		boxes_count(request->port->world, BOXES_UNKNOWN);
}

static void read_there(struct request_of *request)
{
	struct member *port = request->port;
	struct range_op op = {.key = bytes_of_string(test_keys[request->key])};
	struct range_result result;
	uint32_t number = 0;

	assert(!store_range(port->reader, &op, &request->arena, &result));
	if (result.kv_count)
		number = write_number_of(result.kvs[0].value);
	boxes_count(port->world, BOXES_READS);
	member_trace(port, "reads %u in %s at revision %lld (asked at %lld, session %llu)", number,
		     test_keys[request->key], (long long)result.revision,
		     (long long)request->since_ms, (unsigned long long)request->session);
	check_answered(port, result.revision, request->least);
	check_read(port, result.revision, request->key, number);
}

static void answer(struct request_of *request)
{
	struct member *port = request->port;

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

/* --- the peer --------------------------------------------------------------------------------- */

static enum err say(struct member *member, uint64_t session, const struct envelope *envelope)
{
	return transport_send(member->transport, session, TRANSPORT_FORWARD,
			      bytes_of(envelope, sizeof(*envelope)));
}

static void send_away(struct request_of *request, struct envelope envelope, enum place place)
{
	request->session = transport_session(request->port->transport);
	envelope.id = request->id = ++request->port->world->last_request;
	request->place = place;
	if (!request->session || say(request->port, request->session, &envelope))
		request->place = HELD;
}

static void hear_request(struct member *member, uint64_t session, const struct envelope *envelope)
{
	bool leads = member->role == PAIR_DEGRADED || member->role == PAIR_LEADER;
	struct envelope no = {.kind = ANSWER, .id = envelope->id, .err = ERR_NOT_LEADER};
	struct request_of *request;

	if (!leads) {
		say(member, session, &no);
		return;
	}
	request = new_request(member, envelope->what);
	request->is_relayed = true;
	request->session = session;
	request->id = envelope->id;
	request->key = envelope->key;
	request->number = envelope->number;
	request->compared = envelope->compared;
	submit(request);
}

static void hear_question(struct member *member, uint64_t session, const struct envelope *envelope)
{
	bool leads = member->role == PAIR_DEGRADED || member->role == PAIR_LEADER;
	bool is_so = envelope->kind == DO_YOU_LEAD ? leads : member->role == PAIR_FOLLOWER;
	struct envelope answer_words = {.kind = ANSWER,
					.id = envelope->id,
					.err = is_so ? ERR_OK : ERR_NOT_LEADER,
					.revision = leads ? store_head(member->store) : 0};

	say(member, session, &answer_words);
}

static void hear_answer(struct member *member, const struct envelope *envelope)
{
	struct request_of *request = member->requests;

	while (request && (request->id != envelope->id || request->is_relayed ||
			   (request->place != AWAY && request->place != ASKED)))
		request = request->next;
	if (!request)
		return;
	if (envelope->err == ERR_NOT_LEADER) {
		request->place = HELD;
	} else if (envelope->err) {
		free_request(request);
	} else {
		request->revision = envelope->revision;
		request->has_changed = envelope->has_changed;
		answer_when_shown(request);
	}
}

void clients_hear(void *context, uint64_t session, struct buffer *message)
{
	struct envelope envelope;

	assert(message->size == sizeof(envelope));
	memcpy(&envelope, buffer_bytes(message).data, sizeof(envelope));
	if (envelope.kind == REQUEST)
		hear_request(context, session, &envelope);
	else if (envelope.kind == ANSWER)
		hear_answer(context, &envelope);
	else
		hear_question(context, session, &envelope);
}

/* --- routing ---------------------------------------------------------------------------------- */

static void decide(struct request_of *request)
{
	const struct envelope envelope = {.kind = REQUEST,
					  .what = request->what,
					  .key = request->key,
					  .number = request->number,
					  .compared = request->compared};
	enum pair_role role = request->port->role;

	if (role != PAIR_DEGRADED && role != PAIR_LEADER && role != PAIR_FOLLOWER)
		return;
	if (client_wait_is_on(request->port->store))
		return;
	if (writes(request) && role == PAIR_FOLLOWER)
		send_away(request, envelope, AWAY);
	else if (writes(request))
		submit(request);
	else if (role == PAIR_DEGRADED || boxes_errs(LOCAL_READ))
		answer_when_shown(request);
	else
		send_away(request,
			  (struct envelope){.kind = role == PAIR_FOLLOWER ? DO_YOU_LEAD
									  : DO_YOU_FOLLOW},
			  ASKED);
}

static void finish_write(struct request_of *request)
{
	enum err e = request->op.err;
	struct envelope envelope = {.kind = ANSWER, .id = request->id, .err = e};

	take_result(request);
	if (request->place == GONE) {
		free_request(request);
	} else if (request->is_relayed) {
		envelope.revision = request->revision;
		envelope.has_changed = request->has_changed;
		say(request->port, request->session, &envelope);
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
	struct member *port = request->port;
	bool has_place = request->place == AWAY || request->place == ASKED;

	if ((request->place == WRITES || request->place == GONE) && request->is_done)
		finish_write(request);
	else if (request->place != GONE && !request->is_relayed &&
		 port->world->now_ms > request->since_ms + TIMEOUT_MS)
		give_up(request);
	else if (has_place && request->session != transport_session(port->transport) &&
		 request->place == AWAY)
		give_up(request);
	else if (has_place && request->session != transport_session(port->transport))
		request->place = HELD;
	else if (request->place == EARLY && request->revision <= store_head(port->store))
		answer(request);
	else if (request->place == HELD)
		decide(request);
}

void clients_go_on(struct member *port)
{
	if (!port->transport) /* the process is ending */
		return;
	for (struct request_of *request = port->requests, *next; request; request = next) {
		next = request->next;
		look_at(request);
	}
}

void clients_forget(struct member *port)
{
	while (port->requests) {
		is_unknown(port->requests);
		free_request(port->requests);
	}
}

bool clients_wait(const struct member *port)
{
	return port->requests;
}

/* --- new requests ----------------------------------------------------------------------------- */

static int64_t seen_revision(struct request_of *request)
{
	struct range_op op = {.key = bytes_of_string(test_keys[request->key]), .keys_only = true};
	struct range_result result;

	assert(!store_range(request->port->reader, &op, &request->arena, &result));
	return result.kv_count ? result.kvs[0].mod_revision : 0;
}

void client_ask(struct member *port, enum asked what, struct chance *chance)
{
	struct boxes *world = port->world;
	struct request_of *request;

	if (!port->is_running || port->must_end || member_is_paused(port))
		return;
	boxes_current = port;
	request = new_request(port, what);
	request->key = chance_below(chance, TEST_KEYS);
	if (world->defers && writes(request) && world->step == world->plan->count)
		request->key = DEFERRED_KEYS; /* the final checks need durable writes */
	request->least = world->known;
	if (what == ASK_PUT || what == ASK_CAS || what == ASK_GRANT)
		request->number = ++world->last_write;
	assert(world->last_write < BOXES_WRITES_MAX);
	if (world->defers && request->key < DEFERRED_KEYS && request->number)
		world->kept[request->number] = true; /* it may be lost */
	if (what == ASK_CAS)
		request->compared = seen_revision(request);
	else if (what == ASK_COMPACT)
		request->compared = world->known - chance_below(chance, 30);
	if (what == ASK_COMPACT && request->compared < 1)
		request->compared = 1;
	member_later(port, DUE_LOOK, 0);
}
