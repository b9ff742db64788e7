/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_overlay.c - what a hub shows of a site's nodes while it does not hear of the site. */
#include "sync/core/codec/object.h"
#include "sync/core/engine/engine.h"
#include "sync/core/limits.h"
#include "tests/unit/engine/engine_rig.h"
#include "tests/unit/sync/fake_object.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define NODE "/registry/minions/n"
#define OTHER "/registry/minions/other"
#define POD "/registry/pods/default/p"
#define SITE 0
#define HUB 1
#define EVEN_MS INT64_C(1700000000000) /* 2023-11-14T22:13:20Z */

static const char *const ready =
	"{\"type\":\"Ready\",\"status\":\"True\",\"lastHeartbeatTime\":\"2023-11-14T22:12:00Z\","
	"\"lastTransitionTime\":\"2023-11-14T20:00:00Z\",\"reason\":\"KubeletReady\","
	"\"message\":\"kubelet is posting ready status\"}";
static const char *const unknown =
	"{\"type\":\"Ready\",\"status\":\"Unknown\",\"lastHeartbeatTime\":\"2023-11-14T22:12:00Z\","
	"\"lastTransitionTime\":\"2023-11-14T22:13:20Z\",\"reason\":\"SiteNotLinked\",\"message\":"
	"\"The site is disconnected from its hub; last in sync 2023-11-14T22:13:20Z.\"}";

/* Texts live until the eighth call after. */
static const char *node(const char *label, const char *spec, const char *condition)
{
	static char texts[8][2048];
	static size_t at;
	char *text = texts[at++ % 8];

	snprintf(text, sizeof(texts[0]),
		 "{\"kind\":\"Node\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"n\",\"uid\":"
		 "\"u\",\"creationTimestamp\":\"2023-11-14T20:00:00Z\",\"labels\":{\"l\":\"%s\"}},"
		 "\"spec\":{\"podCIDR\":\"10.0.0.0/24\"%s},\"status\":{\"conditions\":[{\"type\":"
		 "\"DiskPressure\",\"status\":\"False\"},%s],\"phase\":\"-\"}}\n",
		 label, spec, condition);
	return text;
}

#define CORDONED ",\"unschedulable\":true"

struct fixture {
	struct engine_rig rig;
	struct rig_site *site;
	struct rig_site *hub;
};

static void connect(struct fixture *fixture)
{
	fixture->rig.link_count = 0;
	rig_connect(&fixture->rig, SITE, HUB);
	rig_settle(&fixture->rig);
}

static void cut(struct fixture *fixture)
{
	rig_disconnect(&fixture->rig, SITE, HUB);
	rig_settle(&fixture->rig);
}

static void overlay(struct fixture *fixture, bool on)
{
	engine_overlay(fixture->hub->engine, on, on ? EVEN_MS : 0);
	rig_settle(&fixture->rig);
}

/* A node that both sides have, and the link cut. */
static void begin(struct fixture *fixture)
{
	rig_new_twin(&fixture->rig, 1, 1);
	fixture->site = &fixture->rig.sites[SITE];
	fixture->hub = &fixture->rig.sites[HUB];
	connect(fixture);
	rig_put(fixture->site, NODE, node("a", "", ready));
	rig_settle(&fixture->rig);
	cut(fixture);
}

static void end(struct fixture *fixture)
{
	rig_free(&fixture->rig);
}

static void expect(struct rig_site *site, const char *value)
{
	const char *found = rig_get(site, NODE);

	assert_non_null(found);
	assert_string_equal(found, value);
}

/* Linked and even, and shown as it is: both sides know and show the same. */
static void expect_even(struct fixture *fixture)
{
	const struct rig_link *link;
	struct peer_status status;

	connect(fixture);
	link = &fixture->rig.links[fixture->rig.link_count - 1];
	overlay(fixture, false);
	rig_expect_same(fixture->site, fixture->hub);
	engine_check(link->from->engine, link->peer);
	rig_settle(&fixture->rig);
	engine_peer_status(link->peer, &status);
	assert_true(status.check.count && status.check.is_equal);
}

static void test_hub_shows_unknown_and_the_site_what_it_is(void **state)
{
	struct fixture fixture;
	int64_t head;

	(void)state;
	begin(&fixture);
	rig_put(fixture.site, POD, node("a", "", ready)); /* no key of a node */
	overlay(&fixture, true);
	expect(fixture.hub, node("a", "", unknown));
	expect(fixture.site, node("a", "", ready));
	head = store_head(fixture.hub->store);
	overlay(&fixture, true);
	assert_int_equal(store_head(fixture.hub->store), head);
	expect_even(&fixture);
	expect(fixture.hub, node("a", "", ready));
	head = store_head(fixture.hub->store);
	overlay(&fixture, false);
	assert_int_equal(store_head(fixture.hub->store), head);
	end(&fixture);
}

/* In messages to the site: the overlay, the node. */
static bool is_seen, is_named;

static bool has(struct bytes message, const char *text)
{
	return memmem(message.data, message.size, text, strlen(text)) != NULL;
}

static bool look_for_it(struct rig_link *link, struct bytes message)
{
	is_seen |= link->from->number == HUB && has(message, "SiteNotLinked");
	is_named |= link->from->number == HUB && has(message, NODE);
	return false;
}

static uint64_t bytes_of_a_link(struct fixture *fixture)
{
	uint64_t before = fixture->rig.bytes;

	is_seen = is_named = false;
	fixture->rig.spy = look_for_it;
	connect(fixture);
	fixture->rig.spy = NULL;
	return fixture->rig.bytes - before;
}

static void test_the_site_hears_nothing_of_it(void **state)
{
	uint64_t ordinary, overlaid;
	struct fixture fixture;

	(void)state;
	begin(&fixture);
	ordinary = bytes_of_a_link(&fixture);
	cut(&fixture);
	overlay(&fixture, true);
	overlaid = bytes_of_a_link(&fixture);
	assert_false(is_seen);
	assert_false(is_named);
	/* Two windows with nothing in them and their acknowledgements, as after any row. */
	assert_in_range(overlaid, 1, ordinary + 200);
	expect(fixture.site, node("a", "", ready));
	expect(fixture.hub, node("a", "", unknown)); /* until it is even, its host says */
	expect_even(&fixture);
	end(&fixture);
}

static void test_a_write_at_the_hub_arrives_without_it(void **state)
{
	struct fixture fixture;

	(void)state;
	begin(&fixture);
	overlay(&fixture, true);
	rig_put(fixture.hub, NODE, node("a", CORDONED, unknown));
	expect(fixture.hub, node("a", CORDONED, unknown));
	rig_put(fixture.hub, NODE, node("b", CORDONED, unknown));
	overlay(&fixture, true);
	expect(fixture.hub, node("b", CORDONED, unknown));
	bytes_of_a_link(&fixture);
	assert_true(is_named);
	assert_false(is_seen);
	expect(fixture.site, node("b", CORDONED, ready));
	expect_even(&fixture);
	expect(fixture.hub, node("b", CORDONED, ready));
	end(&fixture);
}

static void test_writes_on_both_sides_meet_without_it(void **state)
{
	char gone[512];
	struct fixture fixture;

	(void)state;
	snprintf(gone, sizeof(gone), "%s", ready);
	memcpy(strstr(gone, "22:12"), "22:19", 5);
	begin(&fixture);
	overlay(&fixture, true);
	rig_put(fixture.hub, NODE, node("a", CORDONED, unknown));
	rig_put(fixture.site, NODE, node("a", "", gone));
	bytes_of_a_link(&fixture);
	assert_false(is_seen);
	expect(fixture.site, node("a", CORDONED, gone));
	expect(fixture.hub, node("a", CORDONED, gone)); /* a merge shows it by its state */
	expect_even(&fixture);
	end(&fixture);
}

static void test_who_writes_the_condition_itself_is_heard(void **state)
{
	struct fixture fixture;

	(void)state;
	begin(&fixture);
	overlay(&fixture, true);
	rig_put(fixture.hub, NODE, node("a", "", "{\"type\":\"Ready\",\"status\":\"False\"}"));
	expect(fixture.hub, node("a", "", "{\"type\":\"Ready\",\"status\":\"False\"}"));
	expect_even(&fixture);
	expect(fixture.site, node("a", "", "{\"type\":\"Ready\",\"status\":\"False\"}"));
	end(&fixture);
}

/* What comes in as a delta is one against what the site shows. */
static void test_a_delta_from_the_site_fits(void **state)
{
	struct fixture fixture;

	(void)state;
	begin(&fixture);
	overlay(&fixture, true);
	rig_put(fixture.site, NODE, node("c", "", ready));
	connect(&fixture);
	expect(fixture.hub, node("c", "", ready));
	assert_int_equal(fixture.hub->notices[NOTICE_BASE_UNKNOWN], 0);
	assert_int_equal(fixture.site->notices[NOTICE_BASE_UNKNOWN], 0);
	expect_even(&fixture);
	end(&fixture);
}

static void test_a_delta_from_the_hub_fits(void **state)
{
	struct fixture fixture;

	(void)state;
	begin(&fixture);
	overlay(&fixture, true);
	connect(&fixture);
	rig_put(fixture.hub, NODE, node("d", CORDONED, unknown));
	rig_settle(&fixture.rig);
	expect(fixture.site, node("d", CORDONED, ready));
	assert_int_equal(fixture.hub->notices[NOTICE_BASE_UNKNOWN], 0);
	assert_int_equal(fixture.site->notices[NOTICE_BASE_UNKNOWN], 0);
	expect_even(&fixture);
	end(&fixture);
}

static void test_a_comparison_leaves_it_out(void **state)
{
	struct fixture fixture;

	(void)state;
	begin(&fixture);
	overlay(&fixture, true);
	rig_put(fixture.hub, NODE, node("e", CORDONED, unknown));
	fixture.rig.link_count = 0;
	rig_connect(&fixture.rig, SITE, HUB);
	fixture.rig.spy = look_for_it;
	is_seen = false;
	while (rig_step(&fixture.rig))
		;
	engine_compare(fixture.site->engine, fixture.rig.links[0].peer);
	rig_settle(&fixture.rig);
	fixture.rig.spy = NULL;
	assert_false(is_seen);
	assert_true(fixture.site->notices[NOTICE_SESSION_DONE] > 0);
	expect(fixture.site, node("e", CORDONED, ready));
	cut(&fixture);
	expect_even(&fixture);
	end(&fixture);
}

static void test_nodes_come_and_go_meanwhile(void **state)
{
	struct fixture fixture;

	(void)state;
	begin(&fixture);
	overlay(&fixture, true);
	rig_delete(fixture.hub, NODE);
	rig_put(fixture.hub, OTHER, node("a", "", ready));
	overlay(&fixture, true);
	assert_null(rig_get(fixture.hub, NODE));
	assert_string_equal(rig_get(fixture.hub, OTHER), node("a", "", unknown));
	expect_even(&fixture);
	assert_null(rig_get(fixture.site, NODE));
	assert_string_equal(rig_get(fixture.site, OTHER), node("a", "", ready));
	end(&fixture);
}

static void test_it_outlives_a_restart(void **state)
{
	struct fixture fixture;

	(void)state;
	begin(&fixture);
	overlay(&fixture, true);
	rig_put(fixture.hub, NODE, node("f", "", unknown));
	rig_hub_stop(&fixture.rig);
	rig_hub_start(&fixture.rig);
	rig_settle(&fixture.rig);
	expect(fixture.hub, node("f", "", unknown));
	/* A host that does not know since when leaves it as it is. */
	engine_overlay(fixture.hub->engine, true, 0);
	rig_settle(&fixture.rig);
	expect(fixture.hub, node("f", "", unknown));
	expect_even(&fixture);
	expect(fixture.site, node("f", "", ready));
	end(&fixture);
}

static void test_other_rules_leave_it_on(void **state)
{
	char problem[RULES_PROBLEM_BYTES];
	struct fixture fixture;
	struct rules *rules;

	(void)state;
	begin(&fixture);
	overlay(&fixture, true);
	assert_int_equal(rules_parse(BYTES_LITERAL("rules: [{key: nodes, winners: {spec: cloud}}]"),
				     &rules, problem),
			 ERR_OK);
	assert_int_equal(engine_set_rules(fixture.hub->engine, rules), ERR_OK);
	rig_settle(&fixture.rig);
	expect(fixture.hub, node("a", "", unknown));
	assert_int_equal(engine_set_rules(fixture.hub->engine, fixture.rig.rules), ERR_OK);
	rig_settle(&fixture.rig);
	expect(fixture.hub, node("a", "", unknown));
	expect_even(&fixture);
	end(&fixture);
	rules_free(rules);
}

static void expect_all(struct rig_site *site, unsigned count, const char *condition)
{
	char key[64];

	for (unsigned i = 0; i < count; i++) {
		snprintf(key, sizeof(key), "/registry/minions/%u", i);
		assert_string_equal(rig_get(site, key), node("a", "", condition));
	}
}

/* Pages of a merge show some of them as they are before the site is even, and the link goes. */
static void test_many_nodes_are_shown_in_pages(void **state)
{
	const unsigned count = 2 * PAGE_KEYS_MAX + 10;
	struct fixture fixture;
	char key[64];

	(void)state;
	begin(&fixture);
	for (unsigned i = 0; i < count; i++) {
		snprintf(key, sizeof(key), "/registry/minions/%u", i);
		rig_put(fixture.hub, key, node("a", "", ready));
	}
	overlay(&fixture, true);
	expect_all(fixture.hub, count, unknown);
	rig_put(fixture.site, NODE, node("g", "", ready));
	connect(&fixture);
	expect(fixture.hub, node("g", "", ready));
	cut(&fixture);
	overlay(&fixture, true);
	expect(fixture.hub, node("g", "", unknown));
	expect_all(fixture.hub, count, unknown);
	expect_all(fixture.site, count, ready);
	expect_even(&fixture);
	expect_all(fixture.hub, count, ready);
	end(&fixture);
}

static void test_what_is_no_such_node_stays(void **state)
{
	static const char *const values[] = {"not an object", "{\"kind\":\"Node\"}",
					     "k8s:enc:aescbc:v1:key:xxxx"};
	struct fixture fixture;

	(void)state;
	begin(&fixture);
	for (size_t i = 0; i < 3; i++) {
		rig_put(fixture.hub, OTHER, values[i]);
		overlay(&fixture, true);
		assert_string_equal(rig_get(fixture.hub, OTHER), values[i]);
		overlay(&fixture, false);
		assert_string_equal(rig_get(fixture.hub, OTHER), values[i]);
	}
	end(&fixture);
}

/* --- protobuf --------------------------------------------------------------------------------- */

static void put_bytes(struct rig_site *site, const char *key, struct bytes value)
{
	char text[64];
	struct op op = {.kind = OP_PUT};

	snprintf(text, sizeof(text), "%s%s", site->space, key);
	op.in.put.key = bytes_of_string(text);
	op.in.put.value = value;
	rig_do(site, &op);
}

static void set_text(struct node *element, const char *name, unsigned number, const char *text)
{
	snprintf(fake_child(element, name, number, NODE_TEXT)->text, sizeof(element->text), "%s",
		 text);
}

/* As an apiserver writes it. */
static void put_node(struct rig_site *site)
{
	struct buffer value = BUFFER_INIT(MIB);
	struct node object = {.name = "Node", .type = NODE_STRUCT};
	struct node *metadata = fake_child(&object, "metadata", 1, NODE_STRUCT), *status, *list;

	set_text(metadata, "name", 1, "n");
	set_text(metadata, "uid", 5, "u");
	status = fake_child(&object, "status", 3, NODE_STRUCT);
	list = fake_child(status, "conditions", 4, NODE_LIST);
	list = fake_child(list, "", 0, NODE_STRUCT);
	set_text(list, "type", 1, "Ready");
	set_text(list, "status", 2, "True");
	set_text(list, "message", 6, "posting");
	fake_encode(&object, ENCODING_PROTO, &value);
	put_bytes(site, NODE, buffer_bytes(&value));
	buffer_fini(&value);
	fake_free_children(&object);
}

static void test_protobuf_is_written_by_number(void **state)
{
	/* type, status, lastTransitionTime 1700000000, reason, message */
	static const char wanted[] =
		"\x22\x74\x0a\x05Ready\x12\x07Unknown\x22\x08\x08\x80\xe2\xcf\xaa"
		"\x06\x10\0\x2a\x0dSiteNotLinked\x32\x49The site is disconnected";
	struct range_op range = {.key = BYTES_LITERAL("/sites/s0" NODE)};
	struct range_result result;
	struct fixture fixture;
	struct object object;
	struct arena arena;

	(void)state;
	begin(&fixture);
	connect(&fixture);
	put_node(fixture.site);
	rig_settle(&fixture.rig);
	cut(&fixture);
	overlay(&fixture, true);
	arena_init(&arena, MIB);
	assert_int_equal(store_range(fixture.hub->reader, &range, &arena, &result), ERR_OK);
	assert_int_equal(object_split(result.kvs[0].value, &arena, &object), ERR_OK);
	assert_int_equal(object.format, OBJECT_PROTO);
	assert_non_null(memmem(result.kvs[0].value.data, result.kvs[0].value.size, wanted,
			       sizeof(wanted) - 1));
	arena_fini(&arena);
	expect_even(&fixture);
	end(&fixture);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_hub_shows_unknown_and_the_site_what_it_is),
		cmocka_unit_test(test_the_site_hears_nothing_of_it),
		cmocka_unit_test(test_a_write_at_the_hub_arrives_without_it),
		cmocka_unit_test(test_writes_on_both_sides_meet_without_it),
		cmocka_unit_test(test_who_writes_the_condition_itself_is_heard),
		cmocka_unit_test(test_a_delta_from_the_site_fits),
		cmocka_unit_test(test_a_delta_from_the_hub_fits),
		cmocka_unit_test(test_a_comparison_leaves_it_out),
		cmocka_unit_test(test_nodes_come_and_go_meanwhile),
		cmocka_unit_test(test_it_outlives_a_restart),
		cmocka_unit_test(test_other_rules_leave_it_on),
		cmocka_unit_test(test_many_nodes_are_shown_in_pages),
		cmocka_unit_test(test_what_is_no_such_node_stays),
		cmocka_unit_test(test_protobuf_is_written_by_number),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
