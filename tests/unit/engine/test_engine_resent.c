/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_resent.c - a machine that is rolled back does not undo what happened since its image,
 * or else the hub reports it. */
#include "sync/core/engine/apply/decide.h"
#include "sync/core/engine/incarnation/proofs.h"
#include "sync/core/ledger/journal.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define KEY(name) "/registry/configmaps/shop/" name
#define OBJECT(data)                                                                               \
	"{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"c\",\"uid\":"      \
	"\"u\"},\"data\":{" data "}}\n"
#define FIRST OBJECT("\"x\":\"first\"")
#define OLD OBJECT("\"x\":\"old\",\"y\":\"old\"")
#define CORRECTED OBJECT("\"x\":\"corrected\"")

enum { HUB, SITE };

static struct engine_rig rig;
static struct rig_site *machine, *other;
static char image[sizeof(machine->dir) + 8];

static void reconnect(void)
{
	rig_connect(&rig, HUB, SITE);
	rig_settle(&rig);
}

static void work(int writes)
{
	for (int i = 0; i < writes; i++) {
		rig_put(machine, KEY("busy"), i % 2 ? FIRST : CORRECTED);
		rig_settle(&rig);
	}
}

/* The image has two writes that the other side has not received. */
static void take_image(size_t number)
{
	rig_new(&rig, 2, true);
	machine = &rig.sites[number];
	other = &rig.sites[!number];
	machine->config.hold_revisions = 1;
	snprintf(image, sizeof(image), "%s.image", machine->dir);
	rig_put(machine, KEY("edited"), FIRST);
	rig_put(machine, KEY("busy"), FIRST);
	reconnect();
	rig_disconnect(&rig, HUB, SITE);
	rig_put(machine, KEY("deleted"), FIRST);
	rig_put(machine, KEY("edited"), OLD);
	rig_stop(machine);
	rig_copy_folder(machine->dir, image);
	rig_start(machine);
	work(3);
}

static void correct_and_roll_back(struct rig_site *corrector)
{
	reconnect();
	rig_delete(corrector, KEY("deleted"));
	rig_put(corrector, KEY("edited"), CORRECTED);
	work(2 * POINTS_MAX);
	rig_disconnect(&rig, HUB, SITE);
	rig_stop(machine);
	rig_copy_folder(image, machine->dir);
	rig_remove_folder(image);
	rig_start(machine);
}

struct entry_count {
	const char *key;
	bool is_resent;
	size_t count;
};

static bool count_entry(void *context, struct bytes name, struct bytes value)
{
	struct entry_count *wanted = context;
	struct journal_entry entry;

	(void)name;
	assert_true(journal_decode(value, &entry));
	wanted->count += bytes_equal(entry.key, bytes_of_string(wanted->key)) &&
			 journal_entry_is_resent(&entry) == wanted->is_resent;
	return true;
}

static size_t entries_at_hub(const char *key, bool is_resent)
{
	struct entry_count wanted = {key, is_resent, 0};

	assert_int_equal(
		records_scan(&rig.sites[HUB].engine->reader, RECORD_JOURNAL, count_entry, &wanted),
		ERR_OK);
	return wanted.count;
}

static void expect_corrections(void)
{
	reconnect();
	assert_true(machine->notices[NOTICE_INCARNATION] > 0);
	assert_null(rig_get(other, KEY("deleted")));
	assert_string_equal(rig_get(other, KEY("edited")), CORRECTED);
	assert_int_equal(entries_at_hub(KEY("deleted"), true), 0);
	rig_expect_equal(&rig);
}

static void old_writes_stay_superseded_and_new_ones_arrive(void **state)
{
	(void)state;
	for (int variant = 0; variant < 16; variant++) {
		take_image(variant & 1);
		correct_and_roll_back(variant & 2 ? machine : other);
		rig_put(machine, KEY("new"), FIRST);
		work(variant & 4 ? 3 * POINTS_MAX : 0);
		if (variant & 8)
			rig_compact(machine);
		expect_corrections();
		assert_non_null(rig_get(other, KEY("new")));
		rig_free(&rig);
	}
}

static void a_write_is_proven_although_its_key_changed_again_in_the_outage(void **state)
{
	(void)state;
	take_image(SITE);
	rig_put(machine, KEY("deleted"), OLD);
	rig_put(machine, KEY("edited"), FIRST);
	correct_and_roll_back(other);
	expect_corrections();
	rig_free(&rig);
}

/* A full resync carries no proofs. */
static void without_a_proof_the_values_stay_and_the_hub_reports_them(void **state)
{
	(void)state;
	for (size_t number = HUB; number <= SITE; number++) {
		take_image(number);
		engine_tick(machine->engine);
		rig_compact(machine);
		correct_and_roll_back(other);
		work(3 * POINTS_MAX);
		rig_put(machine, KEY("new"), FIRST);
		reconnect();
		assert_non_null(rig_get(other, KEY("deleted")));
		assert_int_equal(entries_at_hub(KEY("deleted"), true), 1);
		assert_int_equal(entries_at_hub(KEY("edited"), true), number == HUB ? 2 : 1);
		assert_int_equal(entries_at_hub(KEY("new"), true), 0);
		assert_true(rig.sites[HUB].notices[NOTICE_RESENT] > 0);
		rig_expect_equal(&rig);
		rig_free(&rig);
	}
}

static size_t count_proofs(struct engine_peer *peer, struct chain_point *last)
{
	struct bytes proofs;
	struct arena arena;
	struct wire wire;
	size_t count = 0;

	arena_init(&arena, MIB);
	assert_int_equal(proofs_load(peer, &arena, &proofs), ERR_OK);
	for (wire = wire_of(proofs); proofs_next(&wire, last);)
		count++;
	arena_fini(&arena);
	return count;
}

static void proofs_are_bounded_and_are_not_sent_without_need(void **state)
{
	struct engine_peer *peer;
	struct chain_point last;
	char key[64];

	(void)state;
	take_image(SITE);
	rig_remove_folder(image);
	for (int i = 0; i < PROOFS_MAX + 100; i++) {
		snprintf(key, sizeof(key), KEY("%d"), i);
		rig_put(machine, key, FIRST);
	}
	reconnect();
	rig_disconnect(&rig, HUB, SITE);
	reconnect();
	peer = container_of(other->engine->peers.next, struct engine_peer, node);
	assert_int_equal(count_proofs(peer, &last), 0);
	peer->proofs_from = 1;
	assert_int_equal(count_proofs(peer, &last), PROOFS_MAX);
	assert_int_equal(last.revision, store_head(machine->store));
	rig_free(&rig);
}

static void expect_success(void *context, enum err e)
{
	(void)context;
	assert_int_equal(e, ERR_OK);
}

/* The check of a fleet receipt is such an automatic write. */
static void only_the_decision_of_an_operator_saves_the_value_that_it_replaces(void **state)
{
	(void)state;
	for (int is_automatic = 0; is_automatic < 2; is_automatic++) {
		struct decision decision = {.key = BYTES_LITERAL(KEY("edited")),
					    .value = BYTES_LITERAL(CORRECTED),
					    .is_automatic = is_automatic};

		rig_new(&rig, 1, true);
		rig_put(&rig.sites[HUB], KEY("edited"), FIRST);
		decision.seen = store_head(rig.sites[HUB].store);
		assert_int_equal(
			engine_decide(rig.sites[HUB].engine, &decision, expect_success, NULL),
			ERR_OK);
		rig_settle(&rig);
		assert_string_equal(rig_get(&rig.sites[HUB], KEY("edited")), CORRECTED);
		assert_int_equal(entries_at_hub(KEY("edited"), false), !is_automatic);
		rig_free(&rig);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(old_writes_stay_superseded_and_new_ones_arrive),
		cmocka_unit_test(a_write_is_proven_although_its_key_changed_again_in_the_outage),
		cmocka_unit_test(without_a_proof_the_values_stay_and_the_hub_reports_them),
		cmocka_unit_test(proofs_are_bounded_and_are_not_sent_without_need),
		cmocka_unit_test(only_the_decision_of_an_operator_saves_the_value_that_it_replaces),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
