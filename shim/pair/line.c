/* SPDX-License-Identifier: Apache-2.0 */
/* line.c - which connection carries the session, and whether the other is there. */
#include "shim/pair/line_internal.h"

#include "shim/base/clock.h"
#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "shim/net/tcp.h"

#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#define KIND_LINE 0 /* of wire.h; the channels come after it */
#define GREETING_BYTES_MAX (4 * KIB)
#define GREETING_BEATS 20 /* until a connection must have shown a key and said hello */
#define DUMB_BEATS 4	  /* a connection that is so far behind another loses the session */

static const struct wire_events events;

/* --- small things ----------------------------------------------------------------------------- */

static uint64_t random_number(void)
{
	uint64_t number = 0;

	while (!number)
		if (getrandom(&number, sizeof(number), 0) != (ssize_t)sizeof(number))
			number = (uint64_t)clock_now_ns(&clock_system);
	return number;
}

void line_problem(struct line *line, const char *address, const char *why)
{
	char problem[LINE_PROBLEM_BYTES];

	snprintf(problem, sizeof(problem), "%s: %s", address, why);
	if (!strcmp(problem, line->problem))
		return;
	snprintf(line->problem, sizeof(line->problem), "%s", problem);
	log_info("pair: a replication connection failed", LOG_STRING("address", address),
		 LOG_STRING("why", why));
}

void line_say(struct talk *talk, const Kedge__Pair__PairLine *words)
{
	uint8_t bytes[512];
	size_t size = kedge__pair__pair_line__get_packed_size(words);

	if (size <= sizeof(bytes))
		wire_send(talk->wire, KIND_LINE,
			  bytes_of(bytes, kedge__pair__pair_line__pack(words, bytes)),
			  LINE_UNSENT_BYTES_MAX);
}

void line_say_beat(struct talk *talk)
{
	struct line *line = talk->line;
	Kedge__Pair__PairLine words = KEDGE__PAIR__PAIR_LINE__INIT;
	Kedge__Pair__PairBeat beat = KEDGE__PAIR__PAIR_BEAT__INIT;

	beat.number = line->number;
	beat.heard = talk->heard;
	beat.stalled_ms = line->is_stalled ? LINE_STALLED_MS : 0;
	words.beat = &beat;
	pthread_mutex_lock(&line->lock);
	line_say(talk, &words);
	pthread_mutex_unlock(&line->lock);
}

/* --- sessions --------------------------------------------------------------------------------- */

void line_drop(struct talk *talk)
{
	struct line *line = talk->line;

	pthread_mutex_lock(&line->lock);
	if (line->active == talk) {
		line->active = NULL;
		line->session = 0;
	}
	pthread_mutex_unlock(&line->lock);
	if (talk->dialled >= 0)
		line->others[talk->dialled].is_dialled = false;
	list_remove(&talk->node);
	wire_close(talk->wire); /* frees the talk */
}

/* From here on messages go over this connection, and the former one is over. */
static void link_over(struct talk *talk, uint64_t session)
{
	struct line *line = talk->line;
	Kedge__Pair__PairLine words = KEDGE__PAIR__PAIR_LINE__INIT;
	struct talk *former;

	words.session = session;
	pthread_mutex_lock(&line->lock);
	if (line->is_chooser)
		line_say(talk, &words);
	former = line->active;
	line->active = talk;
	line->session = session;
	pthread_mutex_unlock(&line->lock);
	if (former && former != talk)
		line_drop(former);
	line->is_silent = false;
	line->taken_at = 0;
	line->problem[0] = 0;
	log_info("pair: connected to the other member", LOG_STRING("address", talk->address));
	line->config.on_linked(line->config.context, session);
}

static bool is_usable(const struct talk *talk)
{
	return talk->is_greeted && talk->is_fit;
}

/* The connection that is the least behind. */
static struct talk *best(struct line *line)
{
	struct talk *found = NULL;

	list_for_each (node, &line->talks) {
		struct talk *talk = container_of(node, struct talk, node);

		if (is_usable(talk) && (!found || talk->confirmed > found->confirmed))
			found = talk;
	}
	return found;
}

/* One box alone chooses, or both might choose another. */
static void choose(struct line *line)
{
	struct talk *talk = best(line);

	if (!line->is_chooser || !talk || line->is_stalled || talk == line->active)
		return;
	if (!line->active || line->active->confirmed + DUMB_BEATS <= talk->confirmed)
		link_over(talk, random_number());
}

static void fall_silent(struct line *line, const char *why)
{
	bool was_silent = line->is_silent;

	line->is_silent = true;
	loop_timer_stop(&line->broken);
	while (!list_is_empty(&line->talks))
		line_drop(container_of(line->talks.next, struct talk, node));
	if (was_silent)
		return;
	log_warn("pair: the other member is unreachable", LOG_STRING("why", why));
	line->config.on_silent(line->config.context);
}

static void on_broken_for_long(struct loop_timer *timer)
{
	struct line *line = container_of(timer, struct line, broken);

	if (!line->session)
		fall_silent(line, "all connections to it were lost");
}

/* --- beats ------------------------------------------------------------------------------------ */

static bool is_lonely(const struct line *line)
{
	list_for_each (node, &line->talks)
		if (container_of(node, struct talk, node)->is_greeted)
			return false;
	return true;
}

/* Who does not say who it is goes after a while. */
static void age(struct line *line)
{
	list_for_each_safe (node, after, &line->talks) {
		struct talk *talk = container_of(node, struct talk, node);

		if (!talk->is_greeted && ++talk->age_beats > GREETING_BEATS) {
			line_problem(line, talk->address, "the handshake timed out");
			line_drop(talk);
		}
	}
}

static void on_beat(struct loop_timer *timer)
{
	struct line *line = container_of(timer, struct line, beat);
	const struct line_config *config = &line->config;
	int64_t stalled_ms = config->stalled_ms ? config->stalled_ms(config->context) : 0;

	line->number++;
	line->is_stalled = stalled_ms >= LINE_STALLED_MS;
	line->lonely_beats = is_lonely(line) ? line->lonely_beats + 1 : 0;
	line->idle_beats = line->session ? 0 : line->idle_beats + 1;
	age(line);
	list_for_each (node, &line->talks) {
		struct talk *talk = container_of(node, struct talk, node);

		if (talk->is_greeted)
			line_say_beat(talk);
	}
	if (line->is_stalled && line->session)
		fall_silent(line, "this member's disk is not responding");
	else if (!line->is_silent && (line->number - line->confirmed > LINE_BEATS_MAX ||
				      line->idle_beats > LINE_BEATS_MAX))
		fall_silent(line, "it does not answer heartbeats");
	choose(line);
	reach_dial(line);
}

static void heed_beat(struct talk *talk, const Kedge__Pair__PairBeat *beat)
{
	struct line *line = talk->line;

	talk->heard = beat->number;
	talk->heard_at = line->number;
	if (beat->heard > talk->confirmed && beat->heard <= line->number)
		talk->confirmed = beat->heard;
	if (talk->confirmed > line->confirmed)
		line->confirmed = talk->confirmed;
	talk->is_fit = beat->stalled_ms < LINE_STALLED_MS;
	if (!talk->is_fit && line->session)
		fall_silent(line, "its disk is not responding");
	else
		choose(line);
}

/* --- what comes ------------------------------------------------------------------------------- */

static void heed(struct talk *talk, const struct buffer *message)
{
	struct bytes bytes = buffer_bytes(message);
	Kedge__Pair__PairLine *words = kedge__pair__pair_line__unpack(NULL, bytes.size, bytes.data);
	struct line *line = talk->line;

	if (!words || (!talk->is_greeted && !words->hello)) {
		line_problem(line, talk->address, "the peer does not use the pair protocol");
		line_drop(talk);
	} else if (words->hello) {
		hello_heed(talk, words->hello);
	} else if (words->is_taken) {
		hello_heed_taken(talk);
	} else if (words->beat) {
		heed_beat(talk, words->beat);
	} else if (words->session && !line->is_chooser) {
		link_over(talk, words->session);
	}
	if (words)
		kedge__pair__pair_line__free_unpacked(words, NULL);
}

static void on_message(struct wire *wire, unsigned kind, struct buffer *message)
{
	struct talk *talk = wire->owner;
	struct line *line = talk->line;
	const struct line_receiver *receiver;

	if (kind == KIND_LINE) {
		heed(talk, message);
		return;
	}
	if (talk != line->active || kind > LINE_CHANNELS)
		return;
	receiver = &line->config.receivers[kind - 1];
	if (receiver->on_message)
		receiver->on_message(receiver->context, line->session, message);
}

static void on_broken(struct wire *wire, const char *why)
{
	struct talk *talk = wire->owner;
	struct line *line = talk->line;
	bool was_active = talk == line->active;

	if (talk->dialled >= 0 && !talk->is_greeted)
		line->others[talk->dialled].failures++;
	if (why[0])
		line_problem(line, talk->address, hello_in_words(talk, why));
	if (hello_is_unknown(talk, why) && line->config.on_unknown)
		line->config.on_unknown(line->config.context);
	line_drop(talk);
	if (!was_active)
		return;
	choose(line);
	if (!line->session)
		loop_timer_start(line->config.loop, &line->broken, LINE_BROKEN_MS, 0);
	reach_dial(line);
}

/* --- life ------------------------------------------------------------------------------------- */

static void end(struct line *line)
{
	if (!line->is_closed || line->handles)
		return;
	tls_context_free(line->tls);
	SSL_CTX_free(line->ssl);
	pthread_mutex_destroy(&line->lock);
	free(line);
}

static void on_freed(struct wire *wire)
{
	struct talk *talk = wire->owner;
	struct line *line = talk->line;

	free(talk);
	line->handles--;
	end(line);
}

static const struct wire_events events = {hello_say, on_message, on_broken, on_freed};

static void make_room(struct line *line)
{
	struct talk *oldest = NULL;
	size_t strangers = 0;

	list_for_each (node, &line->talks) {
		struct talk *talk = container_of(node, struct talk, node);

		if (talk->is_greeted || talk->dialled >= 0)
			continue;
		strangers++;
		oldest = oldest ? oldest : talk;
	}
	if (strangers >= LINE_STRANGERS_MAX)
		line_drop(oldest);
}

void line_add(struct line *line, int fd, int dialled, const char *address)
{
	struct talk *talk = calloc(1, sizeof(*talk));
	const struct wire_config config = {line->config.loop, line->tls, &line->lock,
					   &events,	      talk,	 GREETING_BYTES_MAX};

	make_room(line);
	if (!talk || wire_new(&config, fd, dialled >= 0, &talk->wire)) {
		free(talk);
		return;
	}
	talk->line = line;
	talk->dialled = dialled;
	talk->is_fit = false;
	snprintf(talk->address, sizeof(talk->address), "%s", address);
	list_append(&line->talks, &talk->node);
	line->handles++;
	if (dialled >= 0)
		line->others[dialled].is_dialled = true;
}

enum err line_new(const struct line_config *config, struct line **ret_line,
		  char problem[LINE_PROBLEM_BYTES])
{
	struct line *line = calloc(1, sizeof(*line));
	enum err e;

	if (!line)
		return fault(ERR_NOMEM, "the replication link");
	line->config = *config;
	line->config.key = bytes_of(NULL, 0);
	line->config.listen = line->config.others = NULL;
	line->life = random_number();
	line->beat.fn = on_beat;
	line->broken.fn = on_broken_for_long;
	list_init(&line->talks);
	pthread_mutex_init(&line->lock, NULL);
	e = reach_keys(line, config, problem);
	if (!e)
		e = reach_open(line, config, problem);
	if (e) {
		line_free(line);
		return e;
	}
	loop_timer_start(config->loop, &line->beat, 1,
			 config->beat_ms ? config->beat_ms : LINE_BEAT_MS);
	*ret_line = line;
	return ERR_OK;
}

void line_free(struct line *line)
{
	if (!line)
		return;
	loop_timer_stop(&line->beat);
	loop_timer_stop(&line->broken);
	reach_close(line);
	while (!list_is_empty(&line->talks))
		line_drop(container_of(line->talks.next, struct talk, node));
	line->is_closed = true;
	end(line);
}

/* --- messages --------------------------------------------------------------------------------- */

uint64_t line_session(struct line *line)
{
	uint64_t session;

	pthread_mutex_lock(&line->lock);
	session = line->session;
	pthread_mutex_unlock(&line->lock);
	return session;
}

enum err line_send(struct line *line, uint64_t session, enum line_channel channel,
		   struct bytes message)
{
	enum err e = ERR_STOPPED;

	if (message.size > LINE_MESSAGE_BYTES_MAX)
		return ERR_REQUEST_TOO_LARGE;
	pthread_mutex_lock(&line->lock);
	if (line->active && (!session || session == line->session))
		e = wire_send(line->active->wire, channel + 1, message, LINE_UNSENT_BYTES_MAX);
	pthread_mutex_unlock(&line->lock);
	return e;
}

size_t line_unsent_bytes(struct line *line)
{
	size_t bytes = 0;

	pthread_mutex_lock(&line->lock);
	if (line->active)
		bytes = line->active->wire->waiting_bytes;
	pthread_mutex_unlock(&line->lock);
	return bytes;
}

void line_state(const struct line *line, struct line_state *ret_state)
{
	struct line_state state = {.session = line->session};

	list_for_each (node, &line->talks)
		state.connections += container_of(node, struct talk, node)->is_greeted;
	if (line->active) {
		snprintf(state.address, sizeof(state.address), "%s", line->active->address);
		state.round_trip_us = tcp_round_trip_us(line->active->wire->fd);
	}
	snprintf(state.problem, sizeof(state.problem), "%s", line->problem);
	*ret_state = state;
}
