/* SPDX-License-Identifier: Apache-2.0 */
/* test_witness.c - a witness gives each turn once, also over restarts, and says nothing about pairs
 * that it does not know. */
#include "shim/base/log.h"
#include "shim/pair/witness.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static char folder[64];
static char problem[PAIR_PROBLEM_BYTES];
static struct register_book *book;

static void restart(void)
{
	register_free(book);
	assert_int_equal(register_new(folder, &book, problem), ERR_OK);
}

static int set_up(void **state)
{
	(void)state;
	snprintf(folder, sizeof(folder), "/tmp/kedge-witness-XXXXXX");
	assert_non_null(mkdtemp(folder));
	restart();
	return 0;
}

static int tear_down(void **state)
{
	char command[128];

	(void)state;
	register_free(book);
	book = NULL;
	snprintf(command, sizeof(command), "rm -rf %s", folder);
	return system(command);
}

static struct reply say(enum question_kind kind, uint8_t box, uint64_t turn, uint64_t run)
{
	struct question question = {
		.kind = kind, .pair = {7}, .box = box, .turn = turn, .run = run};
	struct reply reply;

	register_answer(book, &question, &reply);
	return reply;
}

static enum answer_kind ask(uint8_t box, uint64_t turn)
{
	return say(QUESTION_ASK, box, turn, 0).kind;
}

static void learn(uint64_t turn)
{
	uint64_t run = say(QUESTION_LOOK, 0, 0, 0).run;

	assert_int_equal(say(QUESTION_TEACH, 0, turn, run).kind, REPLY_YES);
}

static void a_turn_is_given_once(void **state)
{
	(void)state;
	learn(3);
	assert_int_equal(ask(1, 3), REPLY_YES);
	assert_int_equal(ask(0, 3), REPLY_NO);
	assert_int_equal(ask(1, 3), REPLY_YES); /* the answer may have been lost */
	restart();
	assert_int_equal(ask(0, 3), REPLY_NO);
	assert_int_equal(ask(1, 3), REPLY_YES);
	/* They met: both have turn 4 or more. */
	assert_int_equal(ask(0, 4), REPLY_YES);
	assert_int_equal(ask(1, 4), REPLY_NO);
	assert_int_equal(ask(1, 2), REPLY_NO);
}

static enum answer_kind ask_as(uint8_t box, uint64_t asker, uint64_t turn)
{
	struct question question = {
		.kind = QUESTION_ASK, .pair = {7}, .box = box, .turn = turn, .asker = asker};
	struct reply reply;

	register_answer(book, &question, &reply);
	return reply.kind;
}

/* A disk was copied as an image, and both machines think that they are the second box. */
static void of_two_that_are_one_box_one_gets_a_yes(void **state)
{
	(void)state;
	learn(3);
	assert_int_equal(ask_as(1, 11, 3), REPLY_YES);
	assert_int_equal(ask_as(1, 12, 3), REPLY_NO);
	restart();
	assert_int_equal(ask_as(1, 12, 3), REPLY_NO);
	assert_int_equal(ask_as(1, 11, 3), REPLY_YES);
	assert_int_equal(ask(1, 3), REPLY_YES); /* of an older release */
	assert_int_equal(ask_as(1, 12, 4), REPLY_YES);
}

/* The first box led in turn 3 when its disk was copied, and leads alone in 4 since then. */
static void nobody_gets_a_turn_that_was_taught(void **state)
{
	(void)state;
	learn(4);
	assert_int_equal(ask_as(0, 11, 3), REPLY_NO);
	restart();
	assert_int_equal(ask_as(0, 11, 3), REPLY_NO);
	assert_int_equal(ask(0, 3), REPLY_NO); /* of an older release */
	assert_int_equal(ask_as(0, 13, 4), REPLY_YES);
}

static void who_does_not_know_a_pair_says_no_yes(void **state)
{
	uint64_t run;

	(void)state;
	assert_int_equal(ask(0, 3), REPLY_UNKNOWN);
	run = say(QUESTION_LOOK, 0, 0, 0).run;
	restart(); /* it may have known, said yes, and forgotten */
	assert_int_equal(say(QUESTION_TEACH, 0, 3, run).kind, REPLY_UNKNOWN);
	assert_int_equal(ask(0, 3), REPLY_UNKNOWN);
	learn(3);
	assert_int_equal(ask(0, 3), REPLY_YES);
	/* Who knows the pair learns higher turns alone. */
	learn(2);
	assert_int_equal(say(QUESTION_LOOK, 0, 0, 0).turn, 4);
	learn(9);
	assert_int_equal(ask(1, 8), REPLY_NO);
}

/* What is put back beneath a running witness changes nothing, as long as that runs. */
static void a_file_that_is_gone_is_not_forgotten(void **state)
{
	char command[128];

	(void)state;
	learn(3);
	assert_int_equal(ask(1, 3), REPLY_YES);
	snprintf(command, sizeof(command), "rm -f %s/*", folder);
	assert_int_equal(system(command), 0);
	assert_int_equal(ask(0, 3), REPLY_NO);
	restart();
	assert_int_equal(ask(0, 3), REPLY_UNKNOWN);
}

/* --- a full register -------------------------------------------------------------------------- */

static int64_t now_ns;

static int64_t read_clock(void *context)
{
	(void)context;
	return now_ns;
}

static void restart_with_limit(size_t pairs_max)
{
	static const struct clock clock = {.monotonic_ns = read_clock};

	restart();
	assert_int_equal(register_manage(book, pairs_max, &clock, problem), ERR_OK);
}

static struct reply send_for(uint8_t pair, enum question_kind kind, uint64_t run)
{
	struct question question = {.kind = kind, .pair = {pair}, .turn = 1, .run = run};
	struct reply reply;

	now_ns++;
	register_answer(book, &question, &reply);
	return reply;
}

static enum answer_kind register_pair(uint8_t pair)
{
	return send_for(pair, QUESTION_TEACH, send_for(pair, QUESTION_LOOK, 0).run).kind;
}

static bool is_registered(uint8_t pair)
{
	return send_for(pair, QUESTION_LOOK, 0).kind == REPLY_YES;
}

static void unused_entries_make_room_and_used_ones_stay(void **state)
{
	(void)state;
	restart_with_limit(3);
	assert_int_equal(register_pair(1), REPLY_YES);
	assert_true(is_registered(1)); /* a member polls */
	assert_int_equal(register_pair(2), REPLY_YES);
	assert_int_equal(send_for(2, QUESTION_ASK, 0).kind, REPLY_YES);
	for (uint8_t pair = 10; pair < 20; pair++) {
		restart_with_limit(3);
		assert_int_equal(register_pair(pair), REPLY_YES);
		assert_int_equal(register_stats(book).pairs, 3);
	}
	assert_false(is_registered(18));
	assert_true(is_registered(1) && is_registered(2) && is_registered(19));
	assert_int_equal(register_pair(20), REPLY_REFUSED);
}

static void an_idle_entry_is_evicted_unless_it_holds_a_vote(void **state)
{
	(void)state;
	restart_with_limit(2);
	assert_int_equal(register_pair(1), REPLY_YES);
	assert_int_equal(send_for(1, QUESTION_ASK, 0).kind, REPLY_YES);
	assert_int_equal(register_pair(2), REPLY_YES);
	assert_true(is_registered(2));
	now_ns += 1000 * REGISTER_IDLE_MS * NS_PER_MS;
	assert_int_equal(register_pair(3), REPLY_YES);
	assert_true(is_registered(3));
	assert_int_equal(register_pair(4), REPLY_REFUSED);
	assert_false(is_registered(2));
	assert_true(is_registered(1));
}

static void a_delayed_registration_does_not_revive_an_evicted_entry(void **state)
{
	uint64_t run;

	(void)state;
	restart_with_limit(1);
	run = send_for(1, QUESTION_LOOK, 0).run;
	assert_int_equal(register_pair(1), REPLY_YES);
	assert_int_equal(register_pair(2), REPLY_YES);
	assert_int_equal(send_for(1, QUESTION_TEACH, run).kind, REPLY_UNKNOWN);
	assert_int_equal(send_for(1, QUESTION_ASK, 0).kind, REPLY_UNKNOWN);
}

static void a_pair_is_forgotten_unless_it_has_a_later_vote(void **state)
{
	(void)state;
	learn(3);
	assert_int_equal(ask(1, 3), REPLY_YES);
	assert_int_equal(say(QUESTION_FORGET, 0, 3, 0).kind, REPLY_NO);
	assert_int_equal(ask(0, 3), REPLY_NO);
	assert_int_equal(say(QUESTION_FORGET, 0, 4, 0).kind, REPLY_YES);
	restart();
	assert_int_equal(ask(0, 4), REPLY_UNKNOWN);
}

static void a_directory_name_that_leaves_no_room_is_refused(void **state)
{
	struct register_book *other = NULL;
	char name[4096] = "";

	(void)state;
	memset(name, 'a', sizeof(name) - 1);
	assert_int_equal(register_new(name, &other, problem), ERR_MALFORMED);
}

/* --- on a shelf ------------------------------------------------------------------------------- */

static struct {
	uint8_t contents[64];
	size_t size;
	int64_t version;
	bool is_away;
} shelf, saved;

static enum err shelf_read(void *context, const char *path, struct buffer *contents,
			   int64_t *ret_version, char why[PAIR_PROBLEM_BYTES])
{
	(void)context;
	(void)path;
	snprintf(why, PAIR_PROBLEM_BYTES, "away");
	*ret_version = shelf.version;
	if (shelf.is_away)
		return ERR_AGAIN;
	if (!shelf.version)
		return ERR_KEY_NOT_FOUND;
	return buffer_append(contents, bytes_of(shelf.contents, shelf.size)) ? ERR_OK : ERR_NOMEM;
}

static enum err shelf_write(void *context, const char *path, struct bytes contents, int64_t version,
			    char why[PAIR_PROBLEM_BYTES])
{
	(void)context;
	(void)path;
	snprintf(why, PAIR_PROBLEM_BYTES, "overtaken");
	if (version != shelf.version)
		return ERR_OVERTAKEN;
	if (contents.size)
		memcpy(shelf.contents, contents.data, contents.size);
	shelf.size = contents.size;
	shelf.version++;
	return ERR_OK;
}

static void use_shelf(void)
{
	static const struct register_shelf functions = {shelf_read, shelf_write, NULL};

	restart();
	register_share(book, &functions);
}

/* Hubs over one etcd: a box asks whichever answers. */
static void two_witnesses_with_one_shelf_are_one(void **state)
{
	struct register_book *first, *second;
	uint64_t run;

	(void)state;
	use_shelf();
	first = book;
	book = NULL;
	use_shelf();
	second = book;
	run = say(QUESTION_LOOK, 0, 0, 0).run;
	book = first; /* a balancer lies before them */
	assert_int_equal(say(QUESTION_TEACH, 0, 3, 0).kind, REPLY_UNKNOWN);
	assert_int_equal(say(QUESTION_TEACH, 0, 3, run).kind, REPLY_YES);
	book = second;
	assert_int_equal(ask(1, 3), REPLY_YES);
	book = first;
	assert_int_equal(ask(0, 3), REPLY_NO);
	assert_int_equal(ask(1, 3), REPLY_YES);
	saved = shelf;
	assert_int_equal(ask(0, 4), REPLY_YES);
	shelf.is_away = true;
	assert_int_equal(ask(0, 4), REPLY_REFUSED);
	assert_int_equal(say(QUESTION_TEACH, 0, 9, 0).kind, REPLY_REFUSED);
	shelf = saved; /* it was set back: who knows what it said since */
	assert_int_equal(ask(1, 4), REPLY_UNKNOWN);
	assert_int_equal(ask(1, 4), REPLY_UNKNOWN);
	learn(5);
	assert_int_equal(ask(1, 5), REPLY_YES);
	book = second;
	assert_int_equal(ask(0, 5), REPLY_NO);
	register_free(first);
}

/* --- over the network ------------------------------------------------------------------------- */

#define PORT "23931"

static void *serve(void *context)
{
	char why[PAIR_PROBLEM_BYTES] = "";

	(void)context;
	witness_serve(&(struct witness_config){.listen = "127.0.0.1:" PORT, .data_dir = folder},
		      why);
	fprintf(stderr, "%s\n", why);
	return NULL;
}

static void a_box_knows_its_witness_by_the_key(void **state)
{
	struct witness_at at = {.address = "127.0.0.1:" PORT}, other = at;
	struct question question = {.kind = QUESTION_ASK, .pair = {9}, .turn = 1};
	struct reply reply;
	pthread_t thread;
	bool answered = false;

	(void)state;
	assert_false(witness_ask(&at, &question, &reply, problem));
	assert_non_null(strstr(problem, "cannot query the witness"));
	assert_int_equal(pthread_create(&thread, NULL, serve, NULL), 0);
	for (int i = 0; i < 500 && !answered; i++) {
		answered = witness_ask(&at, &question, &reply, problem);
		usleep(10000);
	}
	assert_true(answered);
	assert_int_equal(reply.kind, REPLY_UNKNOWN);
	question.kind = QUESTION_TEACH;
	question.run = reply.run;
	assert_true(witness_ask(&at, &question, &reply, problem));
	assert_int_equal(reply.kind, REPLY_YES);
	question.kind = QUESTION_ASK;
	assert_true(witness_ask(&at, &question, &reply, problem));
	assert_int_equal(reply.kind, REPLY_YES);
	question.box = 1;
	assert_true(witness_ask(&at, &question, &reply, problem));
	assert_int_equal(reply.kind, REPLY_NO);
	other.key[0] = 1;
	assert_false(witness_ask(&other, &question, &reply, problem));
	assert_non_null(strstr(problem, "key has changed"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_turn_is_given_once, set_up, tear_down),
		cmocka_unit_test_setup_teardown(of_two_that_are_one_box_one_gets_a_yes, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(nobody_gets_a_turn_that_was_taught, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(who_does_not_know_a_pair_says_no_yes, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(two_witnesses_with_one_shelf_are_one, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_file_that_is_gone_is_not_forgotten, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(unused_entries_make_room_and_used_ones_stay, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(an_idle_entry_is_evicted_unless_it_holds_a_vote,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			a_delayed_registration_does_not_revive_an_evicted_entry, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_pair_is_forgotten_unless_it_has_a_later_vote,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_directory_name_that_leaves_no_room_is_refused,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_box_knows_its_witness_by_the_key, set_up,
						tear_down),
	};

	log_configure(LOG_ERROR, false);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
