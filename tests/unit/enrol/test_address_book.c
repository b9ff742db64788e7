/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/enrol/enrol_rig.h"

#include "sync/enrol/address_book.h"
#include "sync/enrol/file.h"

#define FIRST "hub.example.com:2390"
#define SECOND "[2001:db8::1]:2390"
#define OWN FIRST "," SECOND

static struct enrol_rig rig;
static struct address_book book;
static char sync_dir[PATH_BYTES];

/* Loads the book, as a restart does. */
static void expect(const char *addresses, size_t preferred_count)
{
	struct enrol_self *self = enrol_rig_self(&rig);
	char text[ADDRESS_LIST_TEXT_BYTES];
	struct enrol_identity identity;

	enrol_self_identity(self, &identity);
	enrol_self_close(self);
	address_book_load(rig.site_dir, &identity, &book);
	assert_string_equal(address_list_print(&book.all, text), addresses);
	assert_int_equal(book.preferred_count, preferred_count);
}

static void learn(const char *working, const char *advertised)
{
	struct address_list list;

	assert_true(address_list_parse(&list, bytes_of_string(advertised), ENROL_ADDRESSES_MAX));
	assert_int_equal(address_book_learn(&book, rig.site_dir, working, &list, rig.problem),
			 ERR_OK);
}

static void join(const char *name)
{
	struct token token;

	assert_int_equal(enrol_rig_add(&rig, name, &token), ERR_OK);
	assert_int_equal(enrol_rig_join(&rig, &token, true), ERR_OK);
}

static int set_up(void **state)
{
	(void)state;
	enrol_rig_open(&rig);
	folder_of(rig.site_dir, sync_dir);
	join("berlin");
	expect(OWN, 2);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	enrol_rig_close(&rig);
	return 0;
}

static void test_only_working_addresses_displace_one_that_has_worked(void **state)
{
	(void)state;
	learn(SECOND, "a:1");
	expect(OWN ",a:1", 2);
	learn("a:1", "wrong:1");
	learn(FIRST, "wrong:2");
	learn(FIRST, "");
	expect(OWN ",a:1,wrong:2", 2);
	learn("b:1", "b:1");
	learn("c:1", "c:1");
	learn("d:1", "d:1");
	expect("d:1,c:1,b:1," OWN, 1);
}

static void test_an_unchanged_book_is_not_written(void **state)
{
	struct file_look before, after;

	(void)state;
	learn(FIRST, "");
	assert_false(file_exists(sync_dir, ADDRESS_BOOK_FILE));
	learn(FIRST, "a:1");
	file_look(sync_dir, ADDRESS_BOOK_FILE, &before);
	learn(FIRST, "a:1");
	file_look(sync_dir, ADDRESS_BOOK_FILE, &after);
	assert_int_equal(before.inode, after.inode);
}

static void test_a_pin_lasts_until_the_hub_advertises_the_address(void **state)
{
	(void)state;
	learn(FIRST, "a:1");
	assert_int_equal(enrol_move(rig.site_dir, (const char *[]){"vpn:1"}, 1, rig.problem),
			 ERR_OK);
	expect("vpn:1", 1);
	learn("vpn:1", "a:1");
	expect("vpn:1", 1);
	learn("vpn:1", "a:1,vpn:1");
	expect("vpn:1,a:1", 1);
}

static void test_a_new_identity_gets_nothing_from_the_previous_hub(void **state)
{
	(void)state;
	learn(FIRST, "a:1");
	join("paris");
	learn(FIRST, "a:1");
	assert_false(file_exists(sync_dir, ADDRESS_BOOK_FILE));
}

static void test_the_file_of_another_identity_is_ignored_and_replaced(void **state)
{
	(void)state;
	assert_int_equal(file_replace(sync_dir, ADDRESS_BOOK_FILE,
				      BYTES_LITERAL("identity: 00000000\nadvertised: a:1\n"),
				      rig.problem),
			 ERR_OK);
	expect(OWN, 2);
	learn(FIRST, "b:1");
	expect(OWN ",b:1", 2);
}

static void test_an_invalid_list_is_refused_as_a_whole(void **state)
{
	char too_long[LINK_ADDRESS_BYTES + 1];
	const char *const lists[] = {"a:1,b", "a:1\nworked: b:1", "a:0",
				     ",",     "a:1,b:1,c:1",	  too_long};
	struct address_list list;

	(void)state;
	snprintf(too_long, sizeof(too_long), "%0*d:1", LINK_ADDRESS_BYTES - 2, 0);
	for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++) {
		assert_false(address_list_parse(&list, bytes_of_string(lists[i]), 2));
		assert_int_equal(list.count, 0);
	}
}

#define WITH_SITE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_SITE(test_only_working_addresses_displace_one_that_has_worked),
		WITH_SITE(test_an_unchanged_book_is_not_written),
		WITH_SITE(test_a_pin_lasts_until_the_hub_advertises_the_address),
		WITH_SITE(test_a_new_identity_gets_nothing_from_the_previous_hub),
		WITH_SITE(test_the_file_of_another_identity_is_ignored_and_replaced),
		cmocka_unit_test(test_an_invalid_list_is_refused_as_a_whole),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
