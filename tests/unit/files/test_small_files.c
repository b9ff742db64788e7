/* SPDX-License-Identifier: Apache-2.0 */
/* test_small_files.c - files of state and credentials survive the failure of any call. */
#include "deploy/machine/setup/managed_files.h"
#include "deploy/machine/system/k3s_settings.h"
#include "shim/base/user_path.h"
#include "shim/pair/two_slot_file.h"
#include "shim/store/files/datadir.h"
#include "sync/enrol/file.h"
#include "sync/enrol/identity_bundle.h"
#include "tests/unit/files/failing.h"

#include <unistd.h>

/* The length and the bytes of a name, and then of the contents. */
#define BUNDLE BYTES_LITERAL("\006ca.pem\003new\011sites.txt\003new")

static char problem[PROBLEM_BYTES];

static void write_identity(const char *text)
{
	assert_int_equal(mkdir("sync", 0700), 0);
	text_write("sync/ca.pem", text);
	text_write("sync/sites.txt", text);
	text_write("sync/witness", "local");
	text_write("sync/box.a.new", "unfinished");
}

static enum err take(struct bytes bundle)
{
	bool is_another;

	return identity_bundle_take(".", bundle, NULL, &is_another, problem);
}

static void test_an_identity_is_gathered_completely_or_not_at_all(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		struct buffer bundle = BUFFER_INIT(KIB);

		write_identity("new");
		if (!FAILING(identity_bundle_gather(".", &bundle, problem)))
			assert_true(bytes_equal(buffer_bytes(&bundle), BUNDLE));
		identity_bundle_fini(&bundle);
	}
}

static void test_an_identity_is_installed_completely_or_reports_an_error(void **state)
{
	const struct bytes invalid[] = {
		BYTES_LITERAL("\006ca.pem\003bad\007witness\003bad"),
		BYTES_LITERAL("\006ca.pem\003bad\007box.a/b\003bad"),
		BYTES_LITERAL("\007ca.pem\000\003bad"),
		BYTES_LITERAL("\006ca.pem\003bad\006paused\003"),
		BYTES_LITERAL("\006ca.pem\003bad\006"),
	};

	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		write_identity("old");
		text_write("sync/paused.a", "old");
		if (FAILING(take(BUNDLE))) {
			assert_true(text_is("sync/ca.pem", "old") || text_is("sync/ca.pem", "new"));
			assert_int_equal(take(BUNDLE), ERR_OK);
		}
		for (size_t i = 0; i < sizeof(invalid) / sizeof(*invalid); i++)
			assert_int_equal(take(invalid[i]), ERR_MALFORMED);
		assert_true(text_is("sync/ca.pem", "new") && text_is("sync/sites.txt", "new"));
		assert_true(text_is("sync/paused.a", NULL) && text_is("sync/witness", "local"));
	}
}

static void test_a_new_ca_never_has_the_successor_of_the_old_one(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		write_identity("old");
		text_write("sync/ca.next.pem", "other");
		(void)FAILING(take(BUNDLE));
		assert_true(text_is("sync/ca.pem", "old") || text_is("sync/ca.next.pem", NULL));
	}
}

static void test_a_successor_stays_until_it_is_the_ca(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		write_identity("old");
		text_write("sync/ca.next.pem", "new");
		(void)FAILING(take(BYTES_LITERAL("\013ca.next.pem\005newer\006ca.pem\003new")));
		assert_true(text_is("sync/ca.pem", "new") || text_is("sync/ca.next.pem", "new"));
	}
}

static void test_a_merge_does_not_overwrite_a_later_change(void **state)
{
	const struct bytes sent = BUNDLE, merged = BYTES_LITERAL("\011sites.txt\006merged");
	bool is_another;

	(void)state;
	failing_new_directory();
	write_identity("later");
	assert_int_equal(identity_bundle_take(".", merged, &sent, &is_another, problem), ERR_AGAIN);
	assert_true(text_is("sync/sites.txt", "later"));
	assert_int_equal(take(sent), ERR_OK);
	assert_int_equal(identity_bundle_take(".", merged, &sent, &is_another, problem), ERR_OK);
	assert_true(text_is("sync/sites.txt", "merged"));
}

static void test_a_replacement_succeeds_only_if_it_is_durable(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		text_write("key", "old");
		if (FAILING(file_replace(".", "key", BYTES_LITERAL("new"), problem)))
			assert_true(text_is("key", "old") ||
				    (text_is("key", "new") && failing_syncs() == 1));
		else
			assert_true(text_is("key", "new") && failing_syncs() == 2);
		assert_true(text_is("key.new", NULL));
	}
}

static void test_a_new_directory_is_synced_with_all_its_parents(void **state)
{
	char path[PATH_BYTES];

	(void)state;
	for (failing_start(FAIL_ANY); failing_next();)
		if (!FAILING(folder_make("a/b", true, path, problem)))
			assert_int_equal(failing_syncs(), 4);
}

static void test_a_data_directory_is_locked_exactly_if_that_is_reported(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		int first = -1, second = -1;
		bool is_locked = !FAILING(datadir_lock("a/b", &first, problem));

		assert_int_equal(datadir_lock("a/b", &second, problem),
				 is_locked ? ERR_STORAGE : ERR_OK);
		datadir_unlock(first);
		datadir_unlock(second);
	}
}

static enum err append_to_slots(const char *text)
{
	struct buffer contents = BUFFER_INIT(KIB);
	struct slot_file slots;
	enum err e = slot_file_open("slots", true, &slots, &contents, problem);

	if (!e && !buffer_append(&contents, bytes_of_string(text)))
		e = ERR_NOMEM;
	if (!e)
		e = slot_file_write(&slots, buffer_bytes(&contents), problem);
	slot_file_close(&slots);
	buffer_fini(&contents);
	return e;
}

static bool slots_have(const char *text)
{
	struct buffer contents = BUFFER_INIT(KIB);
	bool has = slot_file_read("slots", &contents) &&
		   bytes_equal(buffer_bytes(&contents), bytes_of_string(text));

	buffer_fini(&contents);
	return has;
}

static void test_an_unreadable_slot_does_not_bring_the_older_one_back(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		assert_false(append_to_slots("a") || append_to_slots("b"));
		if (FAILING(append_to_slots("c")))
			assert_true(slots_have("ab") || slots_have("abc"));
		else
			assert_true(slots_have("abc") && failing_syncs() == 1);
	}
}

static void test_a_new_slot_file_is_durable_or_removed(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		if (FAILING(append_to_slots("a")))
			assert_int_equal(text_is("slots", NULL), failing_syncs() < 2);
		else
			assert_true(slots_have("a") && failing_syncs() == 3);
	}
}

static void test_a_file_of_the_user_is_set_aside_without_overwriting_another(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		text_write("file.replaced-1", "first");
		text_write("file", "second");
		if (FAILING(!user_path_set_aside("file")))
			assert_true(text_is("file", "second"));
		else /* a name that cannot be examined is skipped */
			assert_true(text_is("file.replaced-2", "second") ||
				    text_is("file.replaced-3", "second"));
		assert_true(text_is("file.replaced-1", "first"));
	}
}

static void test_a_link_of_the_user_is_neither_replaced_nor_removed(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		assert_int_equal(symlink("elsewhere", "link"), 0);
		assert_false(FAILING(setup_write_file("link", BYTES_LITERAL("new"), 0600) ||
				     user_path_remove("link", S_IFREG)));
	}
}

static void test_setup_never_takes_a_foreign_file_for_its_own(void **state)
{
	static struct managed_files files;

	(void)state;
	managed_file_print(managed_files_add(&files, "file", NULL), "new");
	for (failing_start(FAIL_FILES); failing_next();) {
		text_write("file", "foreign");
		assert_false(FAILING(managed_files_check(&files)));
	}
	managed_files_fini(&files);
}

static void test_unreadable_settings_of_k3s_do_not_count_as_absent(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		struct k3s_settings settings;
		char value[HOST_VALUE_BYTES];

		assert_true(setup_write_file("." K3S_CONFIG_FILE ".d/1.yaml",
					     BYTES_LITERAL("data-dir: /data"), 0644));
		failing_arm();
		k3s_settings_load(&settings, ".", "k3s", NULL);
		if (!failing_disarm(settings.error[0]))
			assert_true(k3s_settings_get(&settings, "data-dir", value));
		k3s_settings_fini(&settings);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		failing_test(test_an_identity_is_gathered_completely_or_not_at_all),
		failing_test(test_an_identity_is_installed_completely_or_reports_an_error),
		failing_test(test_a_new_ca_never_has_the_successor_of_the_old_one),
		failing_test(test_a_successor_stays_until_it_is_the_ca),
		failing_test(test_a_merge_does_not_overwrite_a_later_change),
		failing_test(test_a_replacement_succeeds_only_if_it_is_durable),
		failing_test(test_a_new_directory_is_synced_with_all_its_parents),
		failing_test(test_a_data_directory_is_locked_exactly_if_that_is_reported),
		failing_test(test_an_unreadable_slot_does_not_bring_the_older_one_back),
		failing_test(test_a_new_slot_file_is_durable_or_removed),
		failing_test(test_a_file_of_the_user_is_set_aside_without_overwriting_another),
		failing_test(test_a_link_of_the_user_is_neither_replaced_nor_removed),
		failing_test(test_setup_never_takes_a_foreign_file_for_its_own),
		failing_test(test_unreadable_settings_of_k3s_do_not_count_as_absent),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
