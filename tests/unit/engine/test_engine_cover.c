/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_cover.c - a hub that has a part of a site's keys, and other parts later. */
#include "shim/base/version.h"
#include "sync/core/engine/resync/cover.h"
#include "tests/unit/engine/engine_rig.h"
#include "tests/unit/sync/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define SITE 0
#define HUB 1

#define KEY(namespace, name) "/registry/example.com/widgets/" namespace "/" name
#define WIDGET(name, text)                                                                         \
	"{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":\"" name    \
	"\",\"namespace\":\"x\",\"uid\":\"" name "\"},\"spec\":{\"text\":\"" text "\"}}\n"

static void connect(struct engine_rig *rig)
{
	rig->link_count = 0;
	rig_connect(rig, SITE, HUB);
}

static bool is_outdated(const struct engine_rig *rig)
{
	struct peer_status status;

	for (size_t i = 0; i < rig->link_count; i++) {
		if (!rig->links[i].up)
			continue;
		engine_peer_status(rig->links[i].peer, &status);
		if (status.is_outdated)
			return true;
	}
	return false;
}

/* A second passes. */
static void pass(struct engine_rig *rig)
{
	rig->now_ms += 1000;
	engine_tick(rig->sites[SITE].engine);
	engine_tick(rig->sites[HUB].engine);
}

/* As a daemon does: outdated links are made anew. */
static bool link_anew(struct engine_rig *rig)
{
	if (!is_outdated(rig))
		return false;
	rig_disconnect(rig, SITE, HUB);
	connect(rig);
	return true;
}

/* All of the change is done. */
static bool takes(const struct engine *engine, const char *namespaces)
{
	return !strcmp(engine->cover.now, namespaces) && engine->cover.phase != COVER_SWEEPS &&
	       !cover_is_mute(engine);
}

/* Until the hub has what it is to have. */
static void settle(struct engine_rig *rig, const char *namespaces)
{
	const struct engine *hub = rig->sites[HUB].engine;

	for (int round = 0; round < 1000; round++) {
		if (rig_step(rig))
			continue;
		if (!link_anew(rig) && takes(hub, namespaces) && engine_is_silent(hub) &&
		    engine_is_silent(rig->sites[SITE].engine))
			return;
		pass(rig);
	}
	fail_msg("the hub does not come to have \"%s\"", namespaces);
}

static void take(struct engine_rig *rig, const char *namespaces)
{
	assert_int_equal(
		engine_take_namespaces(rig->sites[HUB].engine, bytes_of_string(namespaces)),
		ERR_OK);
}

static void expect(struct rig_site *site, const char *key, const char *value)
{
	const char *found = rig_get(site, key);

	if (!value) {
		assert_null(found);
		return;
	}
	assert_non_null(found);
	assert_string_equal(found, value);
}

static void begin(struct engine_rig *rig)
{
	rig_new_twin(rig, 1, 1);
	connect(rig);
	rig_put(&rig->sites[SITE], KEY("shop", "a"), WIDGET("a", "1"));
	rig_put(&rig->sites[SITE], KEY("dev", "b"), WIDGET("b", "1"));
	rig_put(&rig->sites[SITE], "/registry/namespaces/dev", WIDGET("dev", "1"));
	rig_put(&rig->sites[SITE], "/registry/clusterroles/all", WIDGET("all", "1"));
	settle(rig, "");
	expect(&rig->sites[HUB], KEY("dev", "b"), WIDGET("b", "1"));
}

/* What goes at the hub is not deleted at the site: not when it goes, not when they compare, not
 * when either starts anew. */
static void test_what_the_hub_lets_go_of_stays_at_the_site(void **state)
{
	struct engine_rig rig;

	(void)state;
	begin(&rig);
	take(&rig, "shop");
	settle(&rig, "shop");
	for (int i = 0; i < 3; i++) {
		expect(&rig.sites[HUB], KEY("shop", "a"), WIDGET("a", "1"));
		expect(&rig.sites[HUB], KEY("dev", "b"), NULL);
		expect(&rig.sites[HUB], "/registry/namespaces/dev", NULL);
		expect(&rig.sites[HUB], "/registry/clusterroles/all", WIDGET("all", "1"));
		expect(&rig.sites[SITE], KEY("dev", "b"), WIDGET("b", "1"));
		expect(&rig.sites[SITE], "/registry/namespaces/dev", WIDGET("dev", "1"));
		if (i == 0) {
			engine_compare(rig.sites[SITE].engine, rig.links[0].peer);
			engine_compare(rig.sites[HUB].engine, rig.links[1].peer);
		} else if (i == 1) {
			rig_disconnect(&rig, SITE, HUB);
			rig_hub_stop(&rig);
			rig.sites[HUB].config.ledger.namespaces = BYTES_LITERAL("shop");
			rig_hub_start(&rig);
			rig_stop(&rig.sites[SITE]);
			rig_start(&rig.sites[SITE]);
			connect(&rig);
		}
		settle(&rig, "shop");
	}
	rig_free(&rig);
}

static void test_what_is_taken_again_is_as_it_is_now(void **state)
{
	struct engine_rig rig;

	(void)state;
	begin(&rig);
	rig_put(&rig.sites[SITE], KEY("dev", "c"), WIDGET("c", "1"));
	rig_put(&rig.sites[SITE], KEY("dev", "d"), WIDGET("d", "1"));
	settle(&rig, "");
	take(&rig, "shop");
	settle(&rig, "shop");
	rig_put(&rig.sites[SITE], KEY("dev", "b"), WIDGET("b", "2"));
	rig_delete(&rig.sites[SITE], KEY("dev", "c"));
	rig_put(&rig.sites[HUB], KEY("dev", "own"), WIDGET("own", "hub"));
	settle(&rig, "shop");
	expect(&rig.sites[SITE], KEY("dev", "own"), NULL);
	take(&rig, "shop,d*");
	settle(&rig, "shop,d*");
	expect(&rig.sites[SITE], KEY("dev", "own"), WIDGET("own", "hub"));
	expect(&rig.sites[SITE], KEY("dev", "d"), WIDGET("d", "1"));
	expect(&rig.sites[HUB], KEY("dev", "b"), WIDGET("b", "2"));
	expect(&rig.sites[HUB], KEY("dev", "c"), NULL);
	rig_expect_same(&rig.sites[SITE], &rig.sites[HUB]);
	rig_delete(&rig.sites[HUB], KEY("dev", "d"));
	settle(&rig, "shop,d*");
	expect(&rig.sites[SITE], KEY("dev", "d"), NULL);
	rig_free(&rig);
}

/* A disk that is full at the commit takes back each op of the change in turn; a client writes
 * right after it. */
static void test_a_change_that_is_taken_back_is_done_again(void **state)
{
	struct engine_rig rig;
	struct rig_site *hub = &rig.sites[HUB];
	bool was_refused = true;

	(void)state;
	for (unsigned op = 1; was_refused; op++) {
		begin(&rig);
		take(&rig, "shop");
		settle(&rig, "shop");
		rig_put(hub, KEY("dev", "old"), WIDGET("old", "hub"));
		settle(&rig, "shop");
		hub->takes_back = op;
		take(&rig, "shop,dev");
		for (int round = 0; round < 20 && hub->takes_back; round++)
			if (!rig_step(&rig))
				pass(&rig);
		was_refused = !hub->takes_back;
		assert_true(was_refused || op > 3);
		hub->takes_back = 0;
		assert_false(engine_is_dead(hub->engine));
		rig_put(hub, KEY("dev", "new"), WIDGET("new", "hub"));
		settle(&rig, "shop,dev");
		expect(&rig.sites[SITE], KEY("dev", "old"), WIDGET("old", "hub"));
		expect(&rig.sites[SITE], KEY("dev", "new"), WIDGET("new", "hub"));
		rig_expect_same(&rig.sites[SITE], hub);
		rig_free(&rig);
	}
}

/* What was written at the hub while the site was away is told before it goes. */
static void test_nothing_goes_before_the_site_has_it(void **state)
{
	struct engine_rig rig;

	(void)state;
	begin(&rig);
	rig_disconnect(&rig, SITE, HUB);
	rig_put(&rig.sites[HUB], KEY("dev", "b"), WIDGET("b", "hub"));
	take(&rig, "shop");
	for (int i = 0; i < 5; i++) {
		rig.now_ms += 1000;
		engine_tick(rig.sites[HUB].engine);
		rig_step(&rig);
	}
	expect(&rig.sites[HUB], KEY("dev", "b"), WIDGET("b", "hub"));
	connect(&rig);
	settle(&rig, "shop");
	expect(&rig.sites[HUB], KEY("dev", "b"), NULL);
	expect(&rig.sites[SITE], KEY("dev", "b"), WIDGET("b", "hub"));
	rig_free(&rig);
}

/* Messages alone, while no store turns. */
static void talk(struct engine_rig *rig)
{
	for (unsigned i = 0; i < 20; i++) {
		struct rig_link *link = &rig->links[i % 2];
		struct rig_message *message = link->first;

		if (!message)
			continue;
		link->first = message->next;
		if (!link->first)
			link->last = &link->first;
		rig_deliver(link, bytes_of(message->bytes, message->size));
		free(message);
	}
}

/* A comparison that begins while the writer still has the change knows nothing of what is taken
 * since, and its end must not count as if it did. */
static void test_a_change_amid_a_comparison_deletes_nothing(void **state)
{
	struct engine_rig rig;

	(void)state;
	begin(&rig);
	take(&rig, "shop");
	settle(&rig, "shop");
	take(&rig, "dev");
	rig.is_slow = true;
	pass(&rig);
	engine_compare(rig.sites[HUB].engine, rig.links[1].peer);
	talk(&rig);
	settle(&rig, "dev");
	engine_compare(rig.sites[SITE].engine, rig.links[0].peer);
	settle(&rig, "dev");
	expect(&rig.sites[SITE], KEY("dev", "b"), WIDGET("b", "1"));
	expect(&rig.sites[SITE], KEY("shop", "a"), WIDGET("a", "1"));
	expect(&rig.sites[HUB], KEY("dev", "b"), WIDGET("b", "1"));
	rig_free(&rig);
}

#define BLOB(namespace, name) "/registry/example.com/blobs/" namespace "/" name

static struct rules *rules_without_blobs(void)
{
	static const char text[] = "rules:\n  - {key: example.com/blobs, flow: never}\n";
	char problem[RULES_PROBLEM_BYTES] = "";
	struct rules *rules;

	if (rules_parse(bytes_of_string(text), &rules, problem))
		fail_msg("%s", problem);
	return rules;
}

static void set_rules(struct engine_rig *rig, const struct rules *rules)
{
	assert_int_equal(engine_set_rules(rig->sites[HUB].engine, rules), ERR_OK);
	assert_int_equal(engine_set_rules(rig->sites[SITE].engine, rules), ERR_OK);
}

/* Steps of stores and links, and ticks: a change of what is taken begins with one. */
static void go_on(struct engine_rig *rig, unsigned steps)
{
	for (unsigned i = 0; i < steps; i++)
		if (!rig_step(rig))
			pass(rig);
}

static void begin_without_blobs(struct engine_rig *rig, const struct rules *rules)
{
	begin(rig);
	set_rules(rig, rules);
	take(rig, "shop");
	settle(rig, "shop");
	rig_put(&rig->sites[SITE], BLOB("dev", "site"), "1");
	rig_put(&rig->sites[SITE], BLOB("shop", "site"), "1");
	rig_put(&rig->sites[HUB], BLOB("dev", "hub"), "1");
	rig_put(&rig->sites[HUB], BLOB("shop", "hub"), "1");
	rig_put(&rig->sites[HUB], KEY("dev", "hub"), WIDGET("hub", "1"));
	settle(rig, "shop");
	expect(&rig->sites[SITE], BLOB("shop", "hub"), NULL);
	expect(&rig->sites[HUB], BLOB("shop", "site"), NULL);
}

/* Keys may begin to travel for both reasons at once: whichever comes first, and however far it is
 * when the other comes, nobody takes one of them for deleted. */
static void test_other_rules_amid_a_change_lose_nothing(void **state)
{
	struct rules *narrow = rules_without_blobs();
	struct engine_rig rig;

	(void)state;
	for (unsigned run = 0; run < 60; run++) {
		begin_without_blobs(&rig, narrow);
		if (run % 2)
			take(&rig, "shop,dev");
		else
			set_rules(&rig, rig.rules);
		go_on(&rig, run / 2);
		if (run % 2)
			set_rules(&rig, rig.rules);
		else
			take(&rig, "shop,dev");
		go_on(&rig, run % 7);
		rig_put(&rig.sites[HUB], BLOB("dev", "hub"), "2");
		rig_put(&rig.sites[HUB], BLOB("shop", "hub"), "2");
		settle(&rig, "shop,dev");
		engine_compare(rig.sites[SITE].engine, rig.links[0].peer);
		settle(&rig, "shop,dev");
		expect(&rig.sites[SITE], BLOB("dev", "site"), "1");
		expect(&rig.sites[SITE], BLOB("shop", "site"), "1");
		expect(&rig.sites[SITE], BLOB("dev", "hub"), "2");
		expect(&rig.sites[SITE], BLOB("shop", "hub"), "2");
		expect(&rig.sites[SITE], KEY("dev", "b"), WIDGET("b", "1"));
		expect(&rig.sites[SITE], KEY("dev", "hub"), WIDGET("hub", "1"));
		rig_expect_same(&rig.sites[SITE], &rig.sites[HUB]);
		rig_free(&rig);
	}
	rules_free(narrow);
}

/* What was written at the hub in a namespace that it did not take is nobody's deletion, whenever it
 * stops while that namespace comes to be taken. */
static void test_a_stop_amid_a_change_loses_nothing(void **state)
{
	struct engine_rig rig;

	(void)state;
	for (unsigned steps = 0; steps < 12; steps++) {
		begin(&rig);
		take(&rig, "shop");
		settle(&rig, "shop");
		rig_put(&rig.sites[HUB], KEY("dev", "own"), WIDGET("own", "hub"));
		settle(&rig, "shop");
		take(&rig, "shop,dev");
		rig.sites[HUB].config.ledger.namespaces = BYTES_LITERAL("shop,dev");
		engine_tick(rig.sites[HUB].engine);
		for (unsigned i = 0; i < steps || rig.sites[HUB].op; i++)
			rig_step(&rig);
		rig_disconnect(&rig, SITE, HUB);
		rig_hub_stop(&rig);
		rig_hub_start(&rig);
		rig_put(&rig.sites[HUB], KEY("dev", "own"), WIDGET("own", "2"));
		connect(&rig);
		settle(&rig, "shop,dev");
		expect(&rig.sites[SITE], KEY("dev", "own"), WIDGET("own", "2"));
		expect(&rig.sites[SITE], KEY("dev", "b"), WIDGET("b", "1"));
		rig_expect_same(&rig.sites[SITE], &rig.sites[HUB]);
		rig_free(&rig);
	}
}

/* The hello of `from` goes out otherwise. */
static bool say_otherwise(struct rig_link *link, struct bytes bytes, size_t from,
			  void (*change)(struct hello *hello))
{
	struct buffer buffer = BUFFER_INIT(MESSAGE_BYTES_MAX);
	struct message message;
	struct arena arena;
	bool is_hello;

	arena_init(&arena, MESSAGE_ARENA_BYTES_MAX + MIB);
	assert_int_equal(message_decode(bytes, &arena, &message), ERR_OK);
	is_hello = link->from->number == from && message.kind == MESSAGE_HELLO;
	if (is_hello) {
		change(&message.as.hello);
		assert_int_equal(message_encode(&message, &buffer), ERR_OK);
		rig_deliver(link, buffer_bytes(&buffer));
	}
	message_fini(&message);
	arena_fini(&arena);
	buffer_fini(&buffer);
	return is_hello;
}

static void take_shop_alone(struct hello *hello)
{
	hello->namespaces = BYTES_LITERAL("shop");
}

static bool say_shop_alone(struct rig_link *link, struct bytes bytes)
{
	return say_otherwise(link, bytes, HUB, take_shop_alone);
}

/* Whatever goes wrong there: the site heeds nothing of keys that the hub said it does not take. */
static void test_a_hub_has_no_say_in_what_it_does_not_take(void **state)
{
	struct engine_rig rig;

	(void)state;
	begin(&rig);
	rig.spy = say_shop_alone;
	rig_disconnect(&rig, SITE, HUB);
	connect(&rig);
	settle(&rig, "");
	rig_delete(&rig.sites[HUB], KEY("dev", "b"));
	rig_delete(&rig.sites[HUB], KEY("shop", "a"));
	settle(&rig, "");
	expect(&rig.sites[SITE], KEY("shop", "a"), NULL);
	expect(&rig.sites[SITE], KEY("dev", "b"), WIDGET("b", "1"));
	rig_free(&rig);
}

static void omit_proofs(struct hello *hello)
{
	hello->proofs_from = 0;
}

static bool say_as_release_0_5(struct rig_link *link, struct bytes bytes)
{
	return say_otherwise(link, bytes, SITE, omit_proofs);
}

static void test_a_site_without_proofs_is_refused_until_it_is_upgraded(void **state)
{
	struct peer_status status;
	struct engine_rig rig;
	bool is_too_old = false;

	(void)state;
	begin(&rig);
	rig_disconnect(&rig, SITE, HUB);
	rig_delete(&rig.sites[SITE], KEY("dev", "b"));
	rig_delete(&rig.sites[HUB], KEY("shop", "a"));
	rig.spy = say_as_release_0_5;
	connect(&rig);
	while (rig_step(&rig))
		;
	for (size_t i = 0; i < rig.link_count; i++) {
		if (!rig.links[i].up || rig.links[i].from->number != HUB)
			continue;
		engine_peer_status(rig.links[i].peer, &status);
		is_too_old = status.is_too_old && !status.ready;
		assert_string_equal(status.release, KEDGE_VERSION);
	}
	assert_true(is_too_old && rig.sites[SITE].notices[NOTICE_PEER_REFUSED] > 0);
	expect(&rig.sites[HUB], KEY("dev", "b"), WIDGET("b", "1"));
	expect(&rig.sites[SITE], KEY("shop", "a"), WIDGET("a", "1"));
	rig.spy = NULL;
	rig_disconnect(&rig, SITE, HUB);
	connect(&rig);
	settle(&rig, "");
	expect(&rig.sites[HUB], KEY("dev", "b"), NULL);
	expect(&rig.sites[SITE], KEY("shop", "a"), NULL);
	rig_free(&rig);
}

/* --- random runs ------------------------------------------------------------------------------ */

static const char *const lists[] = {"", "a", "b", "a,b", "b,c", "c*"};
static const char *const spaces[] = {"a", "b", "c"};

/* The keys of the site, by a book of its own: what was written last, on whichever side, while the
 * other one had heard of all before. */
struct book {
	unsigned numbers[3][4]; /* 0: no such key */
};

static void names(unsigned space, unsigned name, unsigned number, char key[128], char value[256])
{
	snprintf(key, 128, "/registry/example.com/widgets/%s/k%u", spaces[space], name);
	snprintf(value, 256,
		 "{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":"
		 "\"k%u\",\"namespace\":\"%s\",\"uid\":\"u%u\"},\"spec\":{\"text\":\"%u\"}}\n",
		 name, spaces[space], name, number);
}

static bool has(const struct engine_rig *rig, unsigned space, const char *list)
{
	char key[128], value[256];

	names(space, 0, 0, key, value);
	return rules_covers(rig->rules, bytes_of_string(list), bytes_of_string(key));
}

static void write_some(struct engine_rig *rig, struct book *book, const char *list)
{
	unsigned space = random_below(3), name = random_below(4);
	unsigned *number = &book->numbers[space][name];
	size_t where = has(rig, space, list) ? random_below(2) : SITE;
	char key[128], value[256];

	names(space, name, 1 + random_below(100000), key, value);
	if (*number && !random_below(3)) {
		rig_delete(&rig->sites[where], key);
		*number = 0;
		return;
	}
	*number = 1 + random_below(100000);
	names(space, name, *number, key, value);
	rig_put(&rig->sites[where], key, value);
}

static void check(struct engine_rig *rig, const struct book *book, const char *list)
{
	char key[128], value[256];

	for (unsigned space = 0; space < 3; space++)
		for (unsigned name = 0; name < 4; name++) {
			unsigned number = book->numbers[space][name];

			names(space, name, number, key, value);
			expect(&rig->sites[SITE], key, number ? value : NULL);
			expect(&rig->sites[HUB], key,
			       number && has(rig, space, list) ? value : NULL);
		}
}

static void disturb(struct engine_rig *rig)
{
	switch (random_below(6)) {
	case 0:
		rig_disconnect(rig, SITE, HUB);
		connect(rig);
		break;
	case 1:
		rig_disconnect(rig, SITE, HUB);
		rig_stop(&rig->sites[SITE]);
		rig_start(&rig->sites[SITE]);
		connect(rig);
		break;
	case 2:
		rig_disconnect(rig, SITE, HUB);
		rig_hub_stop(rig);
		rig_hub_start(rig);
		connect(rig);
		break;
	case 3:
		rig_put(&rig->sites[SITE], "/registry/leases/a/stays", "-");
		rig_compact(&rig->sites[SITE]);
		break;
	default:
		for (unsigned steps = random_below(6); steps; steps--)
			rig_step(rig);
	}
}

static void test_random_changes_lose_nothing(void **state)
{
	(void)state;
	random_start("test_engine_cover");
	for (unsigned run = 0; run < random_runs(10); run++) {
		const char *list = "";
		struct book book = {0};
		struct engine_rig rig;

		rig_new_twin(&rig, 1, 1);
		connect(&rig);
		for (int i = 0; i < 12; i++) {
			for (unsigned count = random_below(6); count; count--) {
				write_some(&rig, &book, list);
				settle(&rig, list);
			}
			list = lists[random_below(sizeof(lists) / sizeof(*lists))];
			rig.sites[HUB].config.ledger.namespaces = bytes_of_string(list);
			take(&rig, list);
			for (unsigned count = random_below(4); count; count--) {
				engine_tick(rig.sites[HUB].engine);
				rig_step(&rig); /* no op is left when one stops */
				disturb(&rig);
			}
			settle(&rig, list);
			check(&rig, &book, list);
		}
		rig_free(&rig);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_what_the_hub_lets_go_of_stays_at_the_site),
		cmocka_unit_test(test_what_is_taken_again_is_as_it_is_now),
		cmocka_unit_test(test_a_change_that_is_taken_back_is_done_again),
		cmocka_unit_test(test_nothing_goes_before_the_site_has_it),
		cmocka_unit_test(test_a_change_amid_a_comparison_deletes_nothing),
		cmocka_unit_test(test_other_rules_amid_a_change_lose_nothing),
		cmocka_unit_test(test_a_stop_amid_a_change_loses_nothing),
		cmocka_unit_test(test_a_hub_has_no_say_in_what_it_does_not_take),
		cmocka_unit_test(test_a_site_without_proofs_is_refused_until_it_is_upgraded),
		cmocka_unit_test(test_random_changes_lose_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
