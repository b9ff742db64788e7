/* SPDX-License-Identifier: Apache-2.0 */
/* paired_answers.c - what `kedge pair` asks a running server.  The question goes to the pair's
 * thread, its answer comes back to the control socket's. */
#include "shim/base/clock.h"
#include "shim/base/exit.h"
#include "shim/base/list.h"
#include "shim/pair/pair.h"
#include "shim/serve/pair_set.h"
#include "shim/serve/paired.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct question_of {
	struct pair_asked asked;
	struct loop_task answer;
	struct loop *loop;
	const struct store *store;
	struct answer_to to;
	const char *why_not;
};

/* --- status ----------------------------------------------------------------------------------- */

static const char *name_of(uint8_t box)
{
	return box ? "second" : "first";
}

static const char *word_for(enum pair_role role)
{
	static const char *const words[] = {
		[PAIR_WAITS] = "waits",	    [PAIR_ALONE] = "leads alone",
		[PAIR_LEADS] = "leads",	    [PAIR_RESTS] = "hands over",
		[PAIR_FOLLOWS] = "follows", [PAIR_JOINS] = "catches up",
	};

	return words[role];
}

static bool serves(const struct pair_status *status)
{
	return status->role != PAIR_WAITS && status->role != PAIR_JOINS;
}

/* Why a box waits, and what would end it. */
static const char *explain(const struct pair_status *status, bool has_room)
{
	if (!has_room && !status->facts.alone && status->role != PAIR_LEADS)
		return "the disk of this box is almost full, so it leaves the work to the other"
		       " one: make room on it, and it comes back by itself";
	if (status->role != PAIR_WAITS)
		return NULL;
	if (status->line.session)
		return "the two boxes are finding out who leads";
	if (status->facts.apart)
		return "the other box led on, and is silent: start it, and what was written here is"
		       " told to it, or kept. If it is gone for good, `kedge pair go-on` leads with"
		       " what is here";
	if (!status->facts.turn && status->problem[0])
		return NULL; /* that is why */
	if (!status->facts.turn)
		return "this box has not got the data of the other yet: start that, anew if it ran"
		       " before the pair was made, and see that it is reached";
	if (!status->facts.level)
		return "the other box has newer data, and is silent: start it. If it is gone for"
		       " good, `kedge pair go-on` leads with what is here";
	if (status->facts.refused)
		return "the witness says that the other box went on without this one, so that has"
		       " newer data: start it. If it is gone for good, `kedge pair go-on` leads "
		       "with"
		       " what is here";
	if (!status->witness[0] && status->box)
		return "the first box is silent, and its own witness: start it, or say `kedge pair"
		       " go-on` if you know that it is off";
	return "the other box is silent, and the witness has not said yes: start the one or the"
	       " other, or say `kedge pair go-on` if you know that the other box is off";
}

static void put_witness(struct out *out, const struct pair_status *status)
{
	int64_t ago_s = (clock_now_ns(&clock_system) / NS_PER_MS - status->witness_ms) / 1000;

	if (!status->witness[0])
		out_format(out, "witness", "the first box");
	else if (status->witness_problem[0])
		out_bytes(out, "witness", bytes_of_string(status->witness_problem));
	else if (status->witness_ms)
		out_format(out, "witness", "%s answered %lld s ago", status->witness,
			   (long long)ago_s);
	else
		out_format(out, "witness", "%s was not asked yet", status->witness);
}

static void put_status(struct out *out, const struct pair_status *status, bool has_room)
{
	const char *why = explain(status, has_room);
	const struct pair_word *other = &status->other;

	out_format(out, "box", "%s", name_of(status->box));
	out_format(out, "role", "%s", word_for(status->role));
	out_truth(out, "serves", serves(status));
	if (why)
		out_format(out, "because", "%s", why);
	out_format(out, "other", "%s",
		   other->number	  ? word_for(other->role)
		   : status->line.session ? "is here"
					  : "silent");
	if (status->line.session) {
		out_bytes(out, "other-address", bytes_of_string(status->line.address));
		out_number(out, "paths", status->line.connections);
		out_number(out, "round-trip-us", status->line.round_trip_us);
	} else if (status->line.problem[0]) {
		out_bytes(out, "connection", bytes_of_string(status->line.problem));
	}
	out_number(out, "revision", status->stream.head);
	if (status->stream.copied_rows)
		out_number(out, "copied-rows", status->stream.copied_rows);
	out_number(out, "turn", (int64_t)status->facts.turn);
	put_witness(out, status);
	out_format(out, "policy", "%s", status->is_available ? "available" : "safe");
	if (status->event[0]) {
		out_format(out, "last-event", "%s", status->event);
		out_time(out, "last-event-at", status->event_ms);
	}
	if (status->problem[0])
		out_bytes(out, "problem", bytes_of_string(status->problem));
}

static void answer_status(struct question_of *question)
{
	struct buffer text = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);
	struct out out;

	out_init(&out);
	put_status(&out, &question->asked.status, store_has_room(question->store));
	if (out_print(&out, question->to.form, &text))
		answer_error(&question->to, EXIT_FAILED, "memory is out");
	else
		control_answer(question->to.call, EXIT_OK, buffer_bytes(&text));
	out_fini(&out);
	buffer_fini(&text);
}

/* --- any -------------------------------------------------------------------------------------- */

static void answer(struct loop_task *task)
{
	struct question_of *question = container_of(task, struct question_of, answer);

	if (question->why_not)
		answer_error(&question->to, EXIT_FAILED, question->why_not);
	else if (question->asked.wish == WISH_NOTHING)
		answer_status(question);
	else
		answer_say(&question->to, "text",
			   question->asked.wish == WISH_SWITCH
				   ? "The other box takes over; `kedge pair status` tells when."
				   : "This box leads alone.");
	free(question);
}

static void on_done(struct pair_asked *asked, const char *why_not)
{
	struct question_of *question = container_of(asked, struct question_of, asked);

	question->why_not = why_not;
	loop_post(question->loop, &question->answer);
}

static const struct pair_question {
	const char *word;
	enum pair_wish wish;
	bool reconfigures;
} questions[] = {
	{"status", WISH_NOTHING, false}, {"switch", WISH_SWITCH, false},
	{"go-on", WISH_GO_ON, false},	 {"replace", WISH_NOTHING, true},
	{"set", WISH_NOTHING, true},
};

static const struct pair_question *find_question(char **words, int word_count)
{
	int at = 1;

	for (; at < word_count && !strncmp(words[at], "--output", 8); at++)
		at += !words[at][8];
	for (size_t i = 0; at < word_count && i < sizeof(questions) / sizeof(*questions); i++)
		if (!strcmp(words[at], questions[i].word))
			return &questions[i];
	return NULL;
}

void paired_answer(struct program *program, const struct answer_to *to, char **words,
		   int word_count)
{
	const struct pair_question *kind = find_question(words, word_count);
	struct question_of *question;

	if (!kind) {
		answer_error(to, EXIT_USAGE, "a pair is asked for: status, switch, go-on, replace");
		return;
	}
	if (!program->pair) {
		answer_error(
			to, EXIT_FAILED,
			"this server is in no pair: `kedge pair create` and `kedge pair join` make"
			" one, and count from its next start on");
		return;
	}
	if (kind->reconfigures) {
		pair_set_answer(program, to, words, word_count);
		return;
	}
	question = calloc(1, sizeof(*question));
	if (!question) {
		answer_error(to, EXIT_FAILED, "memory is out");
		return;
	}
	question->asked.wish = kind->wish;
	question->asked.done = on_done;
	question->answer.fn = answer;
	question->loop = program_control_loop(program);
	question->store = program->store;
	question->to = *to;
	pair_ask(program->pair, &question->asked);
}
