/* SPDX-License-Identifier: Apache-2.0 */
/* line.c - shim/pair/line.h between two simulated boxes: one cable that is cut, carries one way
 * only or is slow, one connection at a time, and the same beats.
 *
 * What is under way while a cable is cut arrives when it is mended, as TCP repeats it, if the
 * connection still stands at both ends. */
#include "shim/pair/line.h"

#include "shim/base/list.h"
#include "tests/sim/boxes/boxes.h"

#include <stdlib.h>

#define KIND_SESSION 0 /* the channels come after it */
#define RESEND_MS 20
#define BREAK_MS_MAX 5

struct line {
	struct line_config config;
	struct box *box;
	uint8_t own[BOX_FINGERPRINT_BYTES];
	bool listens, calls;
	struct loop_timer beat, broken;
	uint64_t connection; /* 0: none */
	uint64_t session;
	uint64_t number, confirmed;
	unsigned idle_beats;
	bool is_silent, is_stalled;
};

/* --- the way to the other --------------------------------------------------------------------- */

static struct line *other_of(const struct line *line)
{
	return line->box->world->boxes[!line->box->number]->line;
}

static bool both_ways(const struct boxes *world)
{
	return world->passes[0] && world->passes[1];
}

/* Whether the other end would take a connection. */
static bool can_meet(const struct line *line, const struct line *other)
{
	return other && both_ways(line->box->world) && !box_is_paused(other->box) &&
	       !line->is_stalled && !other->is_stalled &&
	       ((line->calls && other->listens) || (other->calls && line->listens)) &&
	       !memcmp(line->config.other, other->own, sizeof(other->own)) &&
	       !memcmp(other->config.other, line->own, sizeof(line->own));
}

static bool is_heard(const struct line *line)
{
	const struct line *other = other_of(line);

	return other && line->connection && other->connection == line->connection &&
	       both_ways(line->box->world) && !box_is_paused(other->box);
}

/* --- messages --------------------------------------------------------------------------------- */

static void post(struct line *line, unsigned kind, struct bytes message)
{
	struct boxes *world = line->box->world;
	struct pipe *pipe = &world->pipes[!line->box->number][kind];
	struct letter *letter = malloc(sizeof(*letter) + message.size);

	assert(letter);
	*letter = (struct letter){
		.connection = line->connection,
		.at_ms = world->now_ms + chance_between(&line->box->chance, 0, world->slow_ms),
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
	boxes_later(world, DUE_PARCEL, letter->at_ms - world->now_ms, !line->box->number, 0);
}

/* What was written apart is told in a moment, and mostly when the faults of a run are over: by
 * themselves they hardly ever take a question or an answer of it. */
static bool breaks_under(struct line *line, enum line_channel channel)
{
	struct boxes *world = line->box->world;

	if (channel != LINE_APART || !both_ways(world) || !chance_one_in(&world->breaks, 3))
		return false;
	boxes_count(world, BOXES_UNTOLD);
	box_tell(line->box, "loses the connection, and a word of what was written apart");
	for (unsigned box = 0; box < 2; box++)
		boxes_later(world, DUE_BROKEN, 0, box, line->connection);
	return true;
}

enum err line_send(struct line *line, uint64_t session, enum line_channel channel,
		   struct bytes message)
{
	if (!line->session || line->box->is_over || (session && session != line->session))
		return ERR_STOPPED;
	if (!breaks_under(line, channel))
		post(line, 1 + channel, message);
	return ERR_OK;
}

bool line_is_taken(const struct line *line)
{
	(void)line;
	return false;
}

uint64_t line_session(struct line *line)
{
	return line->session;
}

void line_state(const struct line *line, struct line_state *ret_state)
{
	*ret_state = (struct line_state){.session = line->session, .connections = !!line->session};
}

/* --- sessions --------------------------------------------------------------------------------- */

static void link_over(struct line *line, uint64_t connection, uint64_t session)
{
	line->connection = connection;
	line->session = session;
	line->is_silent = false;
	line->confirmed = line->number;
	boxes_count(line->box->world, BOXES_SESSIONS);
	box_tell(line->box, "is linked");
	line->config.on_linked(line->config.context, session);
}

/* The other end notices, if anything passes. */
static void drop(struct line *line)
{
	struct boxes *world = line->box->world;

	if (line->connection && world->passes[line->box->number] && !line->box->has_no_power)
		boxes_later(world, DUE_BROKEN, chance_between(&line->box->chance, 0, BREAK_MS_MAX),
			    !line->box->number, line->connection);
	line->connection = line->session = 0;
}

static void fall_silent(struct line *line)
{
	bool was_silent = line->is_silent;

	line->is_silent = true;
	loop_timer_stop(&line->broken);
	drop(line);
	if (was_silent)
		return;
	box_tell(line->box, "hears nothing of the other");
	line->config.on_silent(line->config.context);
}

/* The first box chooses. */
static void choose(struct line *line)
{
	struct line *other = other_of(line);
	uint64_t connection;

	if (line->box->number || line->session || !can_meet(line, other))
		return;
	connection = ++line->box->world->last_connection;
	line->connection = connection;
	post(line, KIND_SESSION, bytes_of(NULL, 0));
	link_over(line, connection, connection);
}

static void on_broken_for_long(struct loop_timer *timer)
{
	struct line *line = container_of(timer, struct line, broken);

	if (!line->session)
		fall_silent(line);
}

void line_heed_break(struct line *line, uint64_t connection)
{
	if (!line || line->connection != connection)
		return;
	line->connection = line->session = 0;
	choose(line);
	if (!line->session)
		loop_timer_start(line->config.loop, &line->broken, LINE_BROKEN_MS, 0);
}

static void heed(struct line *line, const struct letter *letter)
{
	struct buffer message = BUFFER_INIT(LINE_MESSAGE_BYTES_MAX);
	const struct line_receiver *receiver;

	if (letter->kind == KIND_SESSION) {
		if (other_of(line) && other_of(line)->connection == letter->connection)
			link_over(line, letter->connection, letter->connection);
		return;
	}
	if (letter->connection != line->connection || !line->session)
		return;
	receiver = &line->config.receivers[letter->kind - 1];
	if (!receiver->on_message)
		return;
	assert(buffer_append(&message, bytes_of(letter->bytes, letter->size)));
	receiver->on_message(receiver->context, line->session, &message);
	buffer_fini(&message);
}

/* One that is due, of the lowest channel: a message of who leads overtakes groups. */
void line_heed_parcel(struct box *box)
{
	struct boxes *world = box->world;

	for (unsigned kind = 0; kind <= LINE_CHANNELS; kind++) {
		struct pipe *pipe = &world->pipes[box->number][kind];
		struct letter *letter = pipe->first;

		if (!letter || letter->at_ms > world->now_ms)
			continue;
		if (!world->passes[!box->number]) {
			boxes_later(world, DUE_PARCEL, RESEND_MS, box->number, 0);
			return;
		}
		pipe->first = letter->next;
		if (!pipe->first)
			pipe->last = NULL;
		if (box->line && !box->is_over)
			heed(box->line, letter);
		free(letter);
		boxes_later(world, DUE_PARCEL, 0, box->number, 0);
		return;
	}
}

/* --- beats ------------------------------------------------------------------------------------ */

static void on_beat(struct loop_timer *timer)
{
	struct line *line = container_of(timer, struct line, beat);

	line->number++;
	line->is_stalled = line->config.stalled_ms(line->config.context) >= LINE_STALLED_MS ||
			   box_hangs_for_ms(line->box) >= LINE_STALLED_MS;
	line->idle_beats = line->session ? 0 : line->idle_beats + 1;
	if (is_heard(line))
		line->confirmed = line->number;
	if (line->is_stalled && line->session)
		fall_silent(line);
	else if (!line->is_silent && (line->number - line->confirmed > LINE_BEATS_MAX ||
				      line->idle_beats > LINE_BEATS_MAX))
		fall_silent(line);
	choose(line);
}

/* --- life ------------------------------------------------------------------------------------- */

enum err line_new(const struct line_config *config, struct line **ret_line,
		  char problem[LINE_PROBLEM_BYTES])
{
	struct line *line = calloc(1, sizeof(*line));

	(void)problem;
	assert(line && boxes_current);
	line->config = *config;
	line->box = boxes_current;
	line->listens = config->listen[0];
	line->calls = config->others[0];
	box_key_fingerprint(config->key, line->own);
	line->beat.fn = on_beat;
	line->broken.fn = on_broken_for_long;
	line->box->line = line;
	loop_timer_start(config->loop, &line->beat, 1, LINE_BEAT_MS);
	*ret_line = line;
	return ERR_OK;
}

void line_free(struct line *line)
{
	if (!line)
		return;
	loop_timer_stop(&line->beat);
	loop_timer_stop(&line->broken);
	drop(line);
	line->box->line = NULL;
	free(line);
}

/* --- keys: a name, and the same as its fingerprint -------------------------------------------- */

bool box_key_make(struct buffer *pem)
{
	static const char digits[] = "0123456789abcdef";
	uint8_t random[BOX_FINGERPRINT_BYTES / 2];
	char name[BOX_FINGERPRINT_BYTES];

	boxes_random_bytes(random, sizeof(random));
	for (size_t i = 0; i < sizeof(name); i++)
		name[i] = digits[random[i / 2] >> 4 * (i % 2) & 15];
	return buffer_append(pem, bytes_of(name, sizeof(name)));
}

bool box_key_fingerprint(struct bytes pem, uint8_t ret_fingerprint[BOX_FINGERPRINT_BYTES])
{
	assert(pem.size == BOX_FINGERPRINT_BYTES);
	memcpy(ret_fingerprint, pem.data, BOX_FINGERPRINT_BYTES);
	return true;
}
