/* SPDX-License-Identifier: Apache-2.0 */
/* test_witness.c - a witness grants the vote for each epoch once, also across restarts, and grants
 * none to a pair that it does not know. */
#include "shim/base/log.h"
#include "shim/pair/witness/witness.h"

#include "tests/lib/cable.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static char directory[64];
static char problem[PAIR_PROBLEM_BYTES];
static struct votes *votes;

static void restart(void)
{
	votes_free(votes);
	assert_int_equal(votes_new(directory, &votes, problem), ERR_OK);
}

static int set_up(void **state)
{
	(void)state;
	snprintf(directory, sizeof(directory), "/tmp/kedge-witness-XXXXXX");
	assert_non_null(mkdtemp(directory));
	restart();
	return 0;
}

static int tear_down(void **state)
{
	char command[128];

	(void)state;
	votes_free(votes);
	votes = NULL;
	snprintf(command, sizeof(command), "rm -rf %s", directory);
	return system(command);
}

static struct witness_reply say(enum witness_request_kind kind, uint8_t member, uint64_t epoch,
				uint64_t run)
{
	struct witness_request question = {
		.kind = kind, .pair = {7}, .member = member, .epoch = epoch, .run = run};
	struct witness_reply reply;

	votes_answer(votes, &question, &reply);
	return reply;
}

static enum witness_reply_kind ask(uint8_t member, uint64_t epoch)
{
	return say(WITNESS_VOTE, member, epoch, 0).kind;
}

static void learn(uint64_t epoch)
{
	uint64_t run = say(WITNESS_POLL, 0, 0, 0).run;

	assert_int_equal(say(WITNESS_REGISTER, 0, epoch, run).kind, REPLY_YES);
}

static void each_epoch_is_granted_once(void **state)
{
	(void)state;
	learn(3);
	assert_int_equal(ask(1, 3), REPLY_YES);
	assert_int_equal(ask(0, 3), REPLY_NO);
	assert_int_equal(ask(1, 3), REPLY_YES); /* the answer may have been lost */
	restart();
	assert_int_equal(ask(0, 3), REPLY_NO);
	assert_int_equal(ask(1, 3), REPLY_YES);
	/* The members have reconnected, and both have epoch 4 or later. */
	assert_int_equal(ask(0, 4), REPLY_YES);
	assert_int_equal(ask(1, 4), REPLY_NO);
	assert_int_equal(ask(1, 2), REPLY_NO);
}

static enum witness_reply_kind ask_as(uint8_t member, uint64_t nonce, uint64_t epoch)
{
	struct witness_request question = {.kind = WITNESS_VOTE,
					   .pair = {7},
					   .member = member,
					   .epoch = epoch,
					   .nonce = nonce};
	struct witness_reply reply;

	votes_answer(votes, &question, &reply);
	return reply.kind;
}

/* A disk was cloned, and both machines act as the second member. */
static void a_clone_does_not_get_the_same_vote(void **state)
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

/* The first member led in epoch 3 when its disk was copied, and has led in epoch 4 since then. */
static void a_registered_epoch_is_not_granted(void **state)
{
	(void)state;
	learn(4);
	assert_int_equal(ask_as(0, 11, 3), REPLY_NO);
	restart();
	assert_int_equal(ask_as(0, 11, 3), REPLY_NO);
	assert_int_equal(ask(0, 3), REPLY_NO); /* of an older release */
	assert_int_equal(ask_as(0, 13, 4), REPLY_YES);
}

static void an_unknown_pair_gets_no_vote(void **state)
{
	uint64_t run;

	(void)state;
	assert_int_equal(ask(0, 3), REPLY_UNKNOWN);
	run = say(WITNESS_POLL, 0, 0, 0).run;
	restart(); /* the witness may have voted and then lost its data */
	assert_int_equal(say(WITNESS_REGISTER, 0, 3, run).kind, REPLY_UNKNOWN);
	assert_int_equal(ask(0, 3), REPLY_UNKNOWN);
	learn(3);
	assert_int_equal(ask(0, 3), REPLY_YES);
	/* For a known pair, a registration can only raise the epoch. */
	learn(2);
	assert_int_equal(say(WITNESS_POLL, 0, 0, 0).epoch, 4);
	learn(9);
	assert_int_equal(ask(1, 8), REPLY_NO);
}

/* A change to the files has no effect on a witness while it runs. */
static void a_file_that_is_gone_is_not_forgotten(void **state)
{
	char command[128];

	(void)state;
	learn(3);
	assert_int_equal(ask(1, 3), REPLY_YES);
	snprintf(command, sizeof(command), "rm -f %s/*", directory);
	assert_int_equal(system(command), 0);
	assert_int_equal(ask(0, 3), REPLY_NO);
	restart();
	assert_int_equal(ask(0, 3), REPLY_UNKNOWN);
}

/* --- a full witness --------------------------------------------------------------------------- */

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
	assert_int_equal(votes_manage(votes, pairs_max, &clock, problem), ERR_OK);
}

static struct witness_reply send_for(uint8_t pair, enum witness_request_kind kind, uint64_t run)
{
	struct witness_request question = {.kind = kind, .pair = {pair}, .epoch = 1, .run = run};
	struct witness_reply reply;

	now_ns++;
	votes_answer(votes, &question, &reply);
	return reply;
}

static enum witness_reply_kind register_pair(uint8_t pair)
{
	return send_for(pair, WITNESS_REGISTER, send_for(pair, WITNESS_POLL, 0).run).kind;
}

static bool is_registered(uint8_t pair)
{
	return send_for(pair, WITNESS_POLL, 0).kind == REPLY_YES;
}

static void unused_entries_make_room_and_used_ones_stay(void **state)
{
	(void)state;
	restart_with_limit(3);
	assert_int_equal(register_pair(1), REPLY_YES);
	assert_true(is_registered(1)); /* a member polls */
	assert_int_equal(register_pair(2), REPLY_YES);
	assert_int_equal(send_for(2, WITNESS_VOTE, 0).kind, REPLY_YES);
	for (uint8_t pair = 10; pair < 20; pair++) {
		restart_with_limit(3);
		assert_int_equal(register_pair(pair), REPLY_YES);
		assert_int_equal(votes_stats(votes).pairs, 3);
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
	assert_int_equal(send_for(1, WITNESS_VOTE, 0).kind, REPLY_YES);
	assert_int_equal(register_pair(2), REPLY_YES);
	assert_true(is_registered(2));
	now_ns += 1000 * VOTES_IDLE_MS * NS_PER_MS;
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
	run = send_for(1, WITNESS_POLL, 0).run;
	assert_int_equal(register_pair(1), REPLY_YES);
	assert_int_equal(register_pair(2), REPLY_YES);
	assert_int_equal(send_for(1, WITNESS_REGISTER, run).kind, REPLY_UNKNOWN);
	assert_int_equal(send_for(1, WITNESS_VOTE, 0).kind, REPLY_UNKNOWN);
}

static void a_pair_is_forgotten_unless_it_has_a_later_vote(void **state)
{
	(void)state;
	learn(3);
	assert_int_equal(ask(1, 3), REPLY_YES);
	assert_int_equal(say(WITNESS_FORGET, 0, 3, 0).kind, REPLY_NO);
	assert_int_equal(ask(0, 3), REPLY_NO);
	assert_int_equal(say(WITNESS_FORGET, 0, 4, 0).kind, REPLY_YES);
	restart();
	assert_int_equal(ask(0, 4), REPLY_UNKNOWN);
}

static void a_directory_name_that_leaves_no_room_is_refused(void **state)
{
	struct votes *other = NULL;
	char name[4096] = "";

	(void)state;
	memset(name, 'a', sizeof(name) - 1);
	assert_int_equal(votes_new(name, &other, problem), ERR_MALFORMED);
}

/* --- a shared backend ------------------------------------------------------------------------- */

static struct {
	uint8_t contents[64];
	size_t size;
	int64_t version;
	bool is_away;
} backend, saved;

static enum err shelf_read(void *context, const char *path, struct buffer *contents,
			   int64_t *ret_version, char why[PAIR_PROBLEM_BYTES])
{
	(void)context;
	(void)path;
	snprintf(why, PAIR_PROBLEM_BYTES, "away");
	*ret_version = backend.version;
	if (backend.is_away)
		return ERR_AGAIN;
	if (!backend.version)
		return ERR_KEY_NOT_FOUND;
	return buffer_append(contents, bytes_of(backend.contents, backend.size)) ? ERR_OK
										 : ERR_NOMEM;
}

static enum err shelf_write(void *context, const char *path, struct bytes contents, int64_t version,
			    char why[PAIR_PROBLEM_BYTES])
{
	(void)context;
	(void)path;
	snprintf(why, PAIR_PROBLEM_BYTES, "overtaken");
	if (version != backend.version)
		return ERR_OVERTAKEN;
	if (contents.size)
		memcpy(backend.contents, contents.data, contents.size);
	backend.size = contents.size;
	backend.version++;
	return ERR_OK;
}

static void use_shelf(void)
{
	static const struct votes_backend functions = {shelf_read, shelf_write, NULL, NULL};

	restart();
	votes_share(votes, &functions);
}

/* Hubs on one etcd cluster: a member may reach any of them. */
static void two_witnesses_with_one_backend_act_as_one(void **state)
{
	struct votes *first, *second;
	uint64_t run;

	(void)state;
	use_shelf();
	first = votes;
	votes = NULL;
	use_shelf();
	second = votes;
	run = say(WITNESS_POLL, 0, 0, 0).run;
	votes = first; /* they are behind a load balancer */
	assert_int_equal(say(WITNESS_REGISTER, 0, 3, 0).kind, REPLY_UNKNOWN);
	assert_int_equal(say(WITNESS_REGISTER, 0, 3, run).kind, REPLY_YES);
	votes = second;
	assert_int_equal(ask(1, 3), REPLY_YES);
	votes = first;
	assert_int_equal(ask(0, 3), REPLY_NO);
	assert_int_equal(ask(1, 3), REPLY_YES);
	saved = backend;
	assert_int_equal(ask(0, 4), REPLY_YES);
	backend.is_away = true;
	assert_int_equal(ask(0, 4), REPLY_REFUSED);
	assert_int_equal(say(WITNESS_REGISTER, 0, 9, 0).kind, REPLY_REFUSED);
	backend = saved; /* the backend was rolled back, so later votes are unknown */
	assert_int_equal(ask(1, 4), REPLY_UNKNOWN);
	assert_int_equal(ask(1, 4), REPLY_UNKNOWN);
	learn(5);
	assert_int_equal(ask(1, 5), REPLY_YES);
	votes = second;
	assert_int_equal(ask(0, 5), REPLY_NO);
	votes_free(first);
}

/* --- over the network ------------------------------------------------------------------------- */

static char address[32];

static void *serve(void *context)
{
	char why[PAIR_PROBLEM_BYTES] = "";

	(void)context;
	witness_serve(&(struct witness_config){.listen = address, .data_dir = directory}, why);
	fprintf(stderr, "%s\n", why);
	return NULL;
}

static void a_member_knows_its_witness_by_the_key(void **state)
{
	struct witness_endpoint at = {0}, other;
	struct witness_request question = {.kind = WITNESS_VOTE, .pair = {9}, .epoch = 1};
	struct witness_reply reply;
	pthread_t thread;
	bool answered = false;

	(void)state;
	snprintf(address, sizeof(address), "127.0.0.1:%u", cable_free_port());
	snprintf(at.address, sizeof(at.address), "%s", address);
	other = at;
	assert_false(witness_ask(&at, &question, &reply, problem));
	assert_non_null(strstr(problem, "cannot query the witness"));
	assert_int_equal(pthread_create(&thread, NULL, serve, NULL), 0);
	for (int i = 0; i < 6000 && !answered; i++) {
		answered = witness_ask(&at, &question, &reply, problem);
		usleep(10000);
	}
	assert_true(answered);
	assert_int_equal(reply.kind, REPLY_UNKNOWN);
	question.kind = WITNESS_REGISTER;
	question.run = reply.run;
	assert_true(witness_ask(&at, &question, &reply, problem));
	assert_int_equal(reply.kind, REPLY_YES);
	question.kind = WITNESS_VOTE;
	assert_true(witness_ask(&at, &question, &reply, problem));
	assert_int_equal(reply.kind, REPLY_YES);
	question.member = 1;
	assert_true(witness_ask(&at, &question, &reply, problem));
	assert_int_equal(reply.kind, REPLY_NO);
	other.key[0] = 1;
	assert_false(witness_ask(&other, &question, &reply, problem));
	assert_non_null(strstr(problem, "key has changed"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(each_epoch_is_granted_once, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_clone_does_not_get_the_same_vote, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_registered_epoch_is_not_granted, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(an_unknown_pair_gets_no_vote, set_up, tear_down),
		cmocka_unit_test_setup_teardown(two_witnesses_with_one_backend_act_as_one, set_up,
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
		cmocka_unit_test_setup_teardown(a_member_knows_its_witness_by_the_key, set_up,
						tear_down),
	};

	log_configure(LOG_ERROR, false);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
