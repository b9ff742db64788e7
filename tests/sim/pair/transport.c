/* SPDX-License-Identifier: Apache-2.0 */
/* transport.c - simulates shim/pair/transport/transport.h, with the same heartbeats.  There is one
 * connection at a time, over a link that can be cut, one-way or slow.
 *
 * Messages in transit during a cut arrive after the repair, as TCP retransmits them, if both ends
 * still have the connection. */
#include "shim/pair/transport/transport.h"

#include "shim/base/list.h"
#include "tests/sim/pair/boxes.h"

#include <stdlib.h>

#define KIND_SESSION 0 /* the channels come after it */
#define RESEND_MS 20
#define BREAK_MS_MAX 5

struct transport {
	struct transport_config config;
	struct member *member;
	uint8_t own[KEY_FINGERPRINT_BYTES];
	bool listens, calls;
	struct loop_timer beat, broken;
	uint64_t connection; /* 0: none */
	uint64_t session;
	uint64_t number, confirmed;
	unsigned idle_beats;
	bool is_unreachable, is_stalled;
};

/* --- reachability ----------------------------------------------------------------------------- */

static struct transport *other_of(const struct transport *transport)
{
	return transport->member->world->members[!transport->member->number]->transport;
}

static bool both_ways(const struct boxes *world)
{
	return world->passes[0] && world->passes[1];
}

/* Whether the peer would accept a connection. */
static bool can_meet(const struct transport *transport, const struct transport *other)
{
	return other && both_ways(transport->member->world) && !member_is_paused(other->member) &&
	       !transport->is_stalled && !other->is_stalled &&
	       ((transport->calls && other->listens) || (other->calls && transport->listens)) &&
	       !memcmp(transport->config.other, other->own, sizeof(other->own)) &&
	       !memcmp(other->config.other, transport->own, sizeof(transport->own));
}

static bool is_heard(const struct transport *transport)
{
	const struct transport *other = other_of(transport);

	return other && transport->connection && other->connection == transport->connection &&
	       both_ways(transport->member->world) && !member_is_paused(other->member);
}

/* --- messages --------------------------------------------------------------------------------- */

static void post(struct transport *transport, unsigned kind, struct bytes message)
{
	struct boxes *world = transport->member->world;
	struct pipe *pipe = &world->pipes[!transport->member->number][kind];
	struct letter *letter = malloc(sizeof(*letter) + message.size);

	assert(letter);
	*letter = (struct letter){
		.connection = transport->connection,
		.at_ms = world->now_ms +
			 chance_between(&transport->member->chance, 0, world->slow_ms),
		.kind = kind,
		.size = message.size,
	};
	if (message.size)
		memcpy(letter->bytes, message.data, message.size);
	if (pipe->last && letter->at_ms < pipe->last->at_ms)
		letter->at_ms = pipe->last->at_ms;
	if (pipe->last)
		pipe->last->next = letter;
	else
		pipe->first = letter;
	pipe->last = letter;
	boxes_later(world, DUE_PARCEL, letter->at_ms - world->now_ms, !transport->member->number,
		    0);
}

/* Breaks the connection during a merge.  A merge is short and mostly runs after the faults have
 * ended, so the planned faults would hardly ever lose a batch or its answer. */
static bool breaks_under(struct transport *transport, enum transport_channel channel)
{
	struct boxes *world = transport->member->world;

	if (channel != TRANSPORT_DIVERGENCE || !both_ways(world) ||
	    !chance_one_in(&world->breaks, 3))
		return false;
	boxes_count(world, BOXES_UNTOLD);
	member_trace(transport->member,
		     "loses the connection, and a word of what was written apart");
	for (unsigned member = 0; member < 2; member++)
		boxes_later(world, DUE_BROKEN, 0, member, transport->connection);
	return true;
}

enum err transport_send(struct transport *transport, uint64_t session,
			enum transport_channel channel, struct bytes message)
{
	if (!transport->session || transport->member->is_over ||
	    (session && session != transport->session))
		return ERR_STOPPED;
	if (!breaks_under(transport, channel))
		post(transport, 1 + channel, message);
	return ERR_OK;
}

bool transport_is_duplicate(const struct transport *transport)
{
	(void)transport;
	return false;
}

uint64_t transport_session(struct transport *transport)
{
	return transport->session;
}

void transport_state(const struct transport *transport, struct transport_state *ret_state)
{
	*ret_state = (struct transport_state){.session = transport->session,
					      .connections = !!transport->session};
}

/* --- sessions --------------------------------------------------------------------------------- */

static void begin_session(struct transport *transport, uint64_t connection, uint64_t session)
{
	transport->connection = connection;
	transport->session = session;
	transport->is_unreachable = false;
	transport->confirmed = transport->number;
	boxes_count(transport->member->world, BOXES_SESSIONS);
	member_trace(transport->member, "is linked");
	transport->config.on_connected(transport->config.context, session);
}

/* The peer notices the close if the link carries it. */
static void drop(struct transport *transport)
{
	struct boxes *world = transport->member->world;

	if (transport->connection && world->passes[transport->member->number] &&
	    !transport->member->has_no_power)
		boxes_later(world, DUE_BROKEN,
			    chance_between(&transport->member->chance, 0, BREAK_MS_MAX),
			    !transport->member->number, transport->connection);
	transport->connection = transport->session = 0;
}

static void declare_unreachable(struct transport *transport)
{
	bool was_silent = transport->is_unreachable;

	transport->is_unreachable = true;
	loop_timer_stop(&transport->broken);
	drop(transport);
	if (was_silent)
		return;
	member_trace(transport->member, "hears nothing of the other");
	transport->config.on_disconnected(transport->config.context);
}

/* The first member chooses the connection. */
static void choose(struct transport *transport)
{
	struct transport *other = other_of(transport);
	uint64_t connection;

	if (transport->member->number || transport->session || !can_meet(transport, other))
		return;
	connection = ++transport->member->world->last_connection;
	transport->connection = connection;
	post(transport, KIND_SESSION, bytes_of(NULL, 0));
	begin_session(transport, connection, connection);
}

static void on_broken_for_long(struct loop_timer *timer)
{
	struct transport *transport = container_of(timer, struct transport, broken);

	if (!transport->session)
		declare_unreachable(transport);
}

void link_handle_break(struct transport *transport, uint64_t connection)
{
	if (!transport || transport->connection != connection)
		return;
	transport->connection = transport->session = 0;
	choose(transport);
	if (!transport->session)
		loop_timer_start(transport->config.loop, &transport->broken, TRANSPORT_BROKEN_MS,
				 0);
}

static void handle(struct transport *transport, const struct letter *letter)
{
	struct buffer message = BUFFER_INIT(TRANSPORT_MESSAGE_BYTES_MAX);
	const struct transport_receiver *receiver;

	if (letter->kind == KIND_SESSION) {
		if (other_of(transport) && other_of(transport)->connection == letter->connection)
			begin_session(transport, letter->connection, letter->connection);
		return;
	}
	if (letter->connection != transport->connection || !transport->session)
		return;
	receiver = &transport->config.receivers[letter->kind - 1];
	if (!receiver->on_message)
		return;
	assert(buffer_append(&message, bytes_of(letter->bytes, letter->size)));
	receiver->on_message(receiver->context, transport->session, &message);
	buffer_fini(&message);
}

/* Delivers one due message, from the lowest channel first, so that election messages overtake
 * groups. */
void link_deliver(struct member *member)
{
	struct boxes *world = member->world;

	for (unsigned kind = 0; kind <= TRANSPORT_CHANNELS; kind++) {
		struct pipe *pipe = &world->pipes[member->number][kind];
		struct letter *letter = pipe->first;

		if (!letter || letter->at_ms > world->now_ms)
			continue;
		if (!world->passes[!member->number]) {
			boxes_later(world, DUE_PARCEL, RESEND_MS, member->number, 0);
			return;
		}
		pipe->first = letter->next;
		if (!pipe->first)
			pipe->last = NULL;
		if (member->transport && !member->is_over)
			handle(member->transport, letter);
		free(letter);
		boxes_later(world, DUE_PARCEL, 0, member->number, 0);
		return;
	}
}

/* --- heartbeats ------------------------------------------------------------------------------- */

static void on_beat(struct loop_timer *timer)
{
	struct transport *transport = container_of(timer, struct transport, beat);

	transport->number++;
	transport->is_stalled =
		transport->config.stalled_ms(transport->config.context) >= TRANSPORT_STALLED_MS ||
		member_hangs_for_ms(transport->member) >= TRANSPORT_STALLED_MS;
	transport->idle_beats = transport->session ? 0 : transport->idle_beats + 1;
	if (is_heard(transport))
		transport->confirmed = transport->number;
	if (transport->is_stalled && transport->session)
		declare_unreachable(transport);
	else if (!transport->is_unreachable &&
		 (transport->number - transport->confirmed > TRANSPORT_BEATS_MAX ||
		  transport->idle_beats > TRANSPORT_BEATS_MAX))
		declare_unreachable(transport);
	choose(transport);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

enum err transport_new(const struct transport_config *config, struct transport **ret_transport,
		       char problem[TRANSPORT_PROBLEM_BYTES])
{
	struct transport *transport = calloc(1, sizeof(*transport));

	(void)problem;
	assert(transport && boxes_current);
	transport->config = *config;
	transport->member = boxes_current;
	transport->listens = config->listen[0];
	transport->calls = config->others[0];
	member_key_fingerprint(config->key, transport->own);
	transport->beat.fn = on_beat;
	transport->broken.fn = on_broken_for_long;
	transport->member->transport = transport;
	loop_timer_start(config->loop, &transport->beat, 1, TRANSPORT_BEAT_MS);
	*ret_transport = transport;
	return ERR_OK;
}

void transport_free(struct transport *transport)
{
	if (!transport)
		return;
	loop_timer_stop(&transport->beat);
	loop_timer_stop(&transport->broken);
	drop(transport);
	transport->member->transport = NULL;
	free(transport);
}

/* --- keys: a random name that is its own fingerprint ------------------------------------------ */

bool member_key_make(struct buffer *pem)
{
	static const char digits[] = "0123456789abcdef";
	uint8_t random[KEY_FINGERPRINT_BYTES / 2];
	char name[KEY_FINGERPRINT_BYTES];

	boxes_random_bytes(random, sizeof(random));
	for (size_t i = 0; i < sizeof(name); i++)
		name[i] = digits[random[i / 2] >> 4 * (i % 2) & 15];
	return buffer_append(pem, bytes_of(name, sizeof(name)));
}

bool member_key_fingerprint(struct bytes pem, uint8_t ret_fingerprint[KEY_FINGERPRINT_BYTES])
{
	assert(pem.size == KEY_FINGERPRINT_BYTES);
	memcpy(ret_fingerprint, pem.data, KEY_FINGERPRINT_BYTES);
	return true;
}
