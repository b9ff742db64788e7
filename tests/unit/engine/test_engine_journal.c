/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_journal.c - which entries a full conflict journal drops. */
#include "sync/core/engine/internal.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/journal.h"
#include "sync/core/ledger/journal_trim.h"
#include "sync/core/limits.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define BUSY "/registry/configmaps/shop/busy"
#define QUIET "/registry/configmaps/shop/quiet"

static struct engine_rig rig;
static struct rig_site *const site = &rig.sites[0];

/* The entries that each of several revisions has of one object. */
struct saved_object {
	const char *key;
	int64_t first, last; /* revisions */
	size_t fields;
	size_t field_bytes;
	char uid;
	int64_t write;
	size_t types; /* The first fields are versions of the type. */
};

static enum err add_entries(struct apply *store, void *context)
{
	static const uint8_t value[MIB];
	const struct saved_object *object = context;
	const struct space space = space_of(&site->config.ledger);
	struct space_apply apply = {&space, store};
	struct journal_entry entry = {.key = bytes_of_string(object->key),
				      .by.revision = object->write,
				      .uid = bytes_of(&object->uid, 1),
				      .sibling.value = {value, object->field_bytes}};
	enum err e = ERR_OK;

	for (int64_t revision = object->first; revision <= object->last; revision++)
		for (size_t i = 0; !e && i < object->fields; i++) {
			entry.id.part = i < object->types ? PART_TYPE : PART_ENTRY;
			e = journal_add(&apply, revision, &entry);
		}
	return e;
}

static void save(struct saved_object object)
{
	rig_do(site, &(struct op){.kind = OP_APPLY, .in.apply = {add_entries, &object}});
}

struct census {
	const char *key;
	size_t count; /* of the key's entries */
	size_t bytes; /* of all entries */
};

static bool count_entry(void *context, struct bytes name, struct bytes value)
{
	struct census *census = context;
	struct journal_entry entry;

	census->count += journal_decode(value, &entry) &&
			 bytes_equal(entry.key, bytes_of_string(census->key));
	census->bytes += name.size + value.size;
	return true;
}

static struct census census_of(const char *key)
{
	struct space_reader reader = engine_reader(site->engine, site->reader);
	struct census census = {.key = key};

	assert_int_equal(records_scan(&reader, RECORD_JOURNAL, count_entry, &census), ERR_OK);
	return census;
}

/* An engine measures its journal when it starts.  Returns the number of jobs that dropped
 * entries. */
static unsigned trim(void)
{
	rig_stop(site);
	rig_start(site);
	for (int i = 0; i < 5; i++) {
		engine_tick(site->engine);
		rig_settle(&rig);
	}
	assert_true(census_of(BUSY).bytes <= JOURNAL_BYTES_MAX);
	assert_int_equal(atomic_load(&site->stamper->journal_bytes), census_of(BUSY).bytes);
	return site->notices[NOTICE_JOURNAL_FULL];
}

static int setup(void **state)
{
	(void)state;
	rig_new(&rig, 1, false);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	rig_free(&rig);
	return 0;
}

static void test_a_busy_key_displaces_only_its_own_values(void **state)
{
	(void)state;
	save((struct saved_object){QUIET, 1, 2, .fields = 1, .field_bytes = MIB});
	save((struct saved_object){BUSY, 2, 31, .fields = 1, .field_bytes = MIB / 2});
	save((struct saved_object){QUIET, 3, 3, .fields = 1, .field_bytes = 100});
	assert_int_equal(trim(), 1);
	assert_int_equal(census_of(QUIET).count, 3);
	assert_int_equal(census_of(BUSY).count, 23);
}

static void test_the_entries_of_one_object_are_dropped_together(void **state)
{
	struct space_reader reader = engine_reader(site->engine, site->reader);
	struct journal_excess excess = {0};

	(void)state;
	save((struct saved_object){BUSY, 1, 6, .fields = 3, .field_bytes = MIB});
	assert_int_equal(journal_find_excess(&reader, SIZE_MAX, &excess), ERR_OK);
	assert_int_equal(excess.count, 6);
	journal_excess_fini(&excess);
	assert_int_equal(trim(), 1);
	assert_int_equal(census_of(BUSY).count, 12);
}

static void test_another_object_of_the_same_write_stays(void **state)
{
	(void)state;
	save((struct saved_object){BUSY, 1, 1, 4, MIB, .uid = 'a'});
	save((struct saved_object){BUSY, 1, 1, 13, MIB, .uid = 'b'});
	assert_int_equal(trim(), 1);
	assert_int_equal(census_of(BUSY).count, 13);
}

static void test_another_write_of_the_same_revision_stays(void **state)
{
	(void)state;
	save((struct saved_object){BUSY, 1, 1, 4, MIB, .write = 1});
	save((struct saved_object){BUSY, 1, 1, 13, MIB, .write = 2});
	assert_int_equal(trim(), 1);
	assert_int_equal(census_of(BUSY).count, 13);
}

static void test_a_later_version_of_the_same_revision_stays(void **state)
{
	(void)state;
	save((struct saved_object){BUSY, 1, 1, 5, MIB, .types = 5});
	save((struct saved_object){BUSY, 1, 1, 1, MIB, .types = 0});
	save((struct saved_object){BUSY, 1, 1, 11, MIB, .types = 1});
	assert_int_equal(trim(), 1);
	assert_int_equal(census_of(BUSY).count, 11);
}

static void test_a_job_drops_a_limited_number_of_entries(void **state)
{
	(void)state;
	save((struct saved_object){BUSY, 1, 10000, .fields = 1, .field_bytes = 1});
	save((struct saved_object){BUSY, 10001, 10017, .fields = 1, .field_bytes = MIB});
	assert_int_equal(trim(), 2);
	assert_int_equal(census_of(BUSY).count, 13);
}

static enum err add_damaged_entry(struct apply *store, void *context)
{
	const struct space space = space_of(&site->config.ledger);
	static const uint8_t value[MIB];
	enum err e = ERR_OK;

	(void)context;
	for (int64_t revision = 2; !e && revision < 20; revision++)
		e = space_set_state(&(struct space_apply){&space, store},
				    record_journal(revision, UINT32_MAX), bytes_of(value, MIB));
	return e;
}

static void test_damaged_entries_are_dropped_too(void **state)
{
	(void)state;
	save((struct saved_object){QUIET, 1, 1, .fields = 1, .field_bytes = 100});
	rig_do(site, &(struct op){.kind = OP_APPLY, .in.apply = {add_damaged_entry, NULL}});
	assert_int_equal(trim(), 1);
	assert_int_equal(census_of(QUIET).count, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_busy_key_displaces_only_its_own_values),
		TEST(test_the_entries_of_one_object_are_dropped_together),
		TEST(test_another_object_of_the_same_write_stays),
		TEST(test_another_write_of_the_same_revision_stays),
		TEST(test_a_later_version_of_the_same_revision_stays),
		TEST(test_a_job_drops_a_limited_number_of_entries),
		TEST(test_damaged_entries_are_dropped_too),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
