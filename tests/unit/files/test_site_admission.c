/* SPDX-License-Identifier: Apache-2.0 */
/* test_site_admission.c - whom a hub admits after a failed call, or a restore of its list. */
#include "sync/enrol/identity.h"
#include "sync/enrol/recovery.h"
#include "sync/enrol/rotation.h"
#include "sync/link/peer.h"
#include "tests/unit/enrol/enrol_rig.h"
#include "tests/unit/files/failing.h"

#include <unistd.h>
#include <utime.h>

static struct enrol_rig rig;

static void ignore(void *context, enum enrol_change change, const struct enrol_site *site)
{
	(void)context;
	(void)change;
	(void)site;
}

static void back_up(void)
{
	rig_copy_file("sync", "backup", "sites.txt");
}

static void restore(void)
{
	rig_copy_file("backup", "sync", "sites.txt");
	enrol_rig_reopen(&rig);
	assert_int_equal(enrol_hub_refresh(rig.hub, rig.now_s, ignore, NULL, rig.problem), ERR_OK);
}

/* Starts a hub in the working directory, and backs up its list, which has another site. */
static void start(void)
{
	struct token token;

	rig = (struct enrol_rig){.hub_dir = ".", .site_dir = "site", .now_s = NOW_S};
	rig_now = &rig;
	enrol_rig_reopen(&rig);
	assert_int_equal(enrol_rig_add(&rig, "other", &token), ERR_OK);
	back_up();
}

static struct token invite(void)
{
	struct token token;

	rig.now_s += HOUR_S;
	assert_int_equal(enrol_rig_add(&rig, "shop", &token), ERR_OK);
	return token;
}

static struct link_peer read_certificate(void)
{
	struct identity_file identity;
	struct link_peer peer;

	assert_int_equal(identity_load("site/sync", &identity, rig.problem), ERR_OK);
	assert_true(peer_of_certificate(identity.pair.certificate, &peer));
	identity_fini(&identity);
	return peer;
}

static struct link_peer join(struct token token)
{
	assert_int_equal(enrol_rig_join(&rig, &token, true), ERR_OK);
	return read_certificate();
}

static enum err remove_site(void)
{
	rig.now_s += HOUR_S;
	return enrol_hub_remove(rig.hub, "shop", rig.now_s, rig.problem);
}

static bool is_admitted(struct link_peer peer)
{
	struct enrol_site site;

	return enrol_hub_check(rig.hub, peer.name, peer.serial, &site, rig.problem);
}

static bool rejoins(struct link_peer peer)
{
	const struct enrol_certified certified = {peer.name, peer.serial, peer.comment};
	bool has_rejoined;

	return !enrol_hub_rejoin(rig.hub, &certified, rig.now_s, &has_rejoined, rig.problem) &&
	       has_rejoined;
}

/* Removes the site, and offers the revocations to the directory "site". */
static struct buffer revoke_site(void)
{
	struct buffer sealed = BUFFER_INIT(REVOCATIONS_BYTES_MAX);

	assert_int_equal(remove_site(), ERR_OK);
	assert_int_equal(enrol_hub_refresh(rig.hub, rig.now_s, ignore, NULL, rig.problem), ERR_OK);
	enrol_hub_revocations(rig.hub, &sealed);
	assert_int_equal(revocations_store("site", buffer_bytes(&sealed), rig.problem), ERR_OK);
	return sealed;
}

static enum err take_revocations(const struct buffer *sealed)
{
	size_t count;

	return enrol_hub_take_revocations(rig.hub, buffer_bytes(sealed), rig.now_s, &count,
					  rig.problem);
}

static void test_a_failed_join_can_be_repeated_with_the_same_token(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES); failing_next(); enrol_hub_close(rig.hub)) {
		struct token token;

		start();
		token = invite();
		if (FAILING(enrol_rig_join(&rig, &token, false)) &&
		    text_is("site/sync/site.pem", NULL))
			assert_int_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
		enrol_rig_reopen(&rig);
		assert_true(is_admitted(read_certificate()));
	}
}

static void test_a_reported_removal_lasts_and_keeps_the_other_sites(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next(); enrol_hub_close(rig.hub)) {
		struct enrol_site site;
		struct link_peer peer;
		bool is_removed;

		start();
		peer = join(invite());
		is_removed = !FAILING(remove_site());
		enrol_rig_reopen(&rig);
		assert_false(is_removed && is_admitted(peer));
		assert_true(enrol_hub_find(rig.hub, "other", &site));
	}
}

static void test_a_revocation_keeps_a_site_out_of_a_list_that_never_had_it(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next(); enrol_hub_close(rig.hub)) {
		struct link_peer peer;
		struct buffer sealed;

		start();
		peer = join(invite());
		sealed = revoke_site();
		restore();
		if (!FAILING(take_revocations(&sealed)))
			assert_false(rejoins(peer));
		assert_false(is_admitted(peer));
		buffer_fini(&sealed);
	}
}

static void test_only_the_entry_of_the_certificate_itself_rejoins(void **state)
{
	struct link_peer foreign, peer, wrong[4];

	(void)state;
	failing_new_directory();
	start();
	foreign = join(invite());
	enrol_hub_close(rig.hub);
	failing_new_directory();
	start();
	peer = wrong[0] = wrong[1] = wrong[2] = join(invite());
	wrong[0].name[0] = 'c';
	wrong[1].comment[0] = 0;
	memcpy(wrong[2].serial, foreign.serial, sizeof(foreign.serial));
	wrong[3] = foreign;
	restore();
	for (size_t i = 0; i < 4; i++)
		assert_false(rejoins(wrong[i]) || is_admitted(peer));
	assert_true(rejoins(peer) && is_admitted(peer));
	enrol_hub_close(rig.hub);
}

static void test_the_later_decision_about_a_name_wins(void **state)
{
	struct buffer first, second, stored = BUFFER_INIT(REVOCATIONS_BYTES_MAX);
	struct link_peer old, new;
	struct token token;

	(void)state;
	failing_new_directory();
	start();
	token = invite();
	back_up();
	old = join(token);
	first = revoke_site();
	new = join(invite());
	second = revoke_site();

	restore();
	assert_true(rejoins(old) && rejoins(new));
	assert_false(rejoins(old) || is_admitted(old));
	assert_int_equal(take_revocations(&first), ERR_OK);
	assert_true(is_admitted(new));

	restore();
	assert_true(rejoins(old));
	assert_int_equal(revocations_store("site", buffer_bytes(&first), rig.problem), ERR_OK);
	assert_int_equal(revocations_load("site", &stored, rig.problem), ERR_OK);
	assert_int_equal(take_revocations(&stored), ERR_OK);
	assert_false(is_admitted(old) || rejoins(old) || rejoins(new));
	buffer_fini(&first);
	buffer_fini(&second);
	buffer_fini(&stored);
	enrol_hub_close(rig.hub);
}

static void test_the_token_of_a_removed_site_admits_no_other_machine(void **state)
{
	struct token token;

	(void)state;
	failing_new_directory();
	start();
	token = invite();
	join(token);
	assert_int_equal(remove_site(), ERR_OK);
	rig_remove_folder("site");
	assert_int_equal(enrol_rig_join(&rig, &token, false), ERR_MEMBER_NOT_FOUND);
	enrol_hub_close(rig.hub);
}

#define REVOCATIONS "site/sync/revocations"

static void assert_stored(const struct buffer *sealed)
{
	struct buffer stored = BUFFER_INIT(REVOCATIONS_BYTES_MAX);

	assert_int_equal(revocations_load("site", &stored, rig.problem), ERR_OK);
	assert_true(bytes_equal(buffer_bytes(&stored), buffer_bytes(sealed)));
	buffer_fini(&stored);
}

static void test_only_a_later_removal_replaces_unreadable_revocations(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		struct buffer sealed[3];
		struct utimbuf written;

		start();
		for (size_t i = 0; i < 2; i++) {
			join(invite());
			sealed[i] = revoke_site();
		}
		written = (struct utimbuf){.modtime = rig.now_s};
		assert_int_equal(utime(REVOCATIONS, &written), 0);
		FAILING(revocations_store("site", buffer_bytes(&sealed[0]), rig.problem));
		assert_stored(&sealed[1]);

		assert_int_equal(truncate(REVOCATIONS, REVOCATIONS_BYTES_MAX + 1), 0);
		assert_int_equal(utime(REVOCATIONS, &written), 0);
		join(invite());
		sealed[2] = revoke_site();
		assert_stored(&sealed[2]);
		for (size_t i = 0; i < 3; i++)
			buffer_fini(&sealed[i]);
		enrol_hub_close(rig.hub);
	}
}

static void test_no_rotation_begins_without_a_new_certificate(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		char before[2 * ENROL_SERIAL_BYTES + 1], after[sizeof(before)];

		start();
		enrol_hub_serial(rig.hub, before);
		FAILING(enrol_hub_rotate(rig.hub, rig.now_s, rig.problem));
		enrol_rig_reopen(&rig);
		enrol_hub_serial(rig.hub, after);
		if (!access("sync/ca.next.pem", F_OK))
			assert_string_not_equal(before, after);
		enrol_hub_close(rig.hub);
	}
}

static struct buffer seal(void)
{
	struct buffer sealed = BUFFER_INIT(REVOCATIONS_BYTES_MAX);

	assert_int_equal(enrol_hub_refresh(rig.hub, rig.now_s, ignore, NULL, rig.problem), ERR_OK);
	enrol_hub_revocations(rig.hub, &sealed);
	return sealed;
}

/* Does not advance the clock. */
static void join_and_remove(const char *name)
{
	struct token token;

	assert_int_equal(enrol_rig_add(&rig, name, &token), ERR_OK);
	join(token);
	assert_int_equal(enrol_hub_remove(rig.hub, name, rig.now_s, rig.problem), ERR_OK);
}

static bool is_listed_as_removed(const char *name)
{
	struct enrol_site site;

	return enrol_hub_find(rig.hub, name, &site) && site.state == SITE_REMOVED;
}

static void store(struct bytes sealed)
{
	assert_int_equal(revocations_store("site", sealed, rig.problem), ERR_OK);
}

static void test_a_site_stores_both_removals_of_one_second(void **state)
{
	struct buffer first, both;

	(void)state;
	failing_new_directory();
	start();
	join(invite());
	first = revoke_site();
	join_and_remove("paris");
	both = seal();
	store(buffer_bytes(&both));
	assert_stored(&both);
	store(buffer_bytes(&first));
	assert_stored(&both);
	buffer_fini(&first);
	buffer_fini(&both);
	enrol_hub_close(rig.hub);
}

/* No hub could decrypt the stored revocations any more, however recent they are. */
static void test_revocations_with_another_key_replace_later_ones(void **state)
{
	struct buffer earlier, later;

	(void)state;
	failing_new_directory();
	start();
	join_and_remove("paris");
	earlier = seal();
	enrol_hub_close(rig.hub);
	failing_new_directory();
	start();
	join(invite());
	later = revoke_site();
	store(buffer_bytes(&earlier));
	assert_stored(&earlier);
	buffer_fini(&earlier);
	buffer_fini(&later);
	enrol_hub_close(rig.hub);
}

static void test_revocations_of_an_impossible_size_are_ignored(void **state)
{
	enum { HEADER_BYTES = 40 };
	static const size_t sizes[] = {HEADER_BYTES, REVOCATIONS_BYTES_MAX + 1,
				       4 * REVOCATIONS_BYTES_MAX};
	static uint8_t filler[4 * REVOCATIONS_BYTES_MAX];
	struct buffer sealed;

	(void)state;
	memset(filler, 0x7f, sizeof(filler));
	failing_new_directory();
	start();
	join(invite());
	sealed = revoke_site();
	for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
		size_t count = 1;

		store(bytes_of(filler, sizes[i]));
		assert_stored(&sealed);
		assert_int_equal(enrol_hub_take_revocations(rig.hub, bytes_of(filler, sizes[i]),
							    rig.now_s, &count, rig.problem),
				 ERR_OK);
		assert_int_equal(count, 0);
	}
	buffer_fini(&sealed);
	enrol_hub_close(rig.hub);
}

static void test_a_missing_removal_does_not_bring_an_outdated_one_along(void **state)
{
	struct link_peer added_again;
	struct buffer sealed;

	(void)state;
	failing_new_directory();
	start();
	join(invite());
	join_and_remove("paris");
	sealed = revoke_site();
	added_again = join(invite());
	restore();
	assert_true(rejoins(added_again));
	assert_int_equal(take_revocations(&sealed), ERR_OK);
	assert_true(is_listed_as_removed("paris"));
	assert_true(is_admitted(added_again));
	buffer_fini(&sealed);
	enrol_hub_close(rig.hub);
}

static void test_revocations_contain_the_newest_removals(void **state)
{
	struct buffer sealed;
	char name[16];

	(void)state;
	failing_new_directory();
	start();
	for (int i = 0; i <= REVOCATIONS_MAX; i++, rig.now_s++) {
		snprintf(name, sizeof(name), "s%d", i);
		join_and_remove(name);
	}
	sealed = seal();
	restore();
	assert_int_equal(take_revocations(&sealed), ERR_OK);
	for (int i = 0; i <= REVOCATIONS_MAX; i++) {
		snprintf(name, sizeof(name), "s%d", i);
		assert_int_equal(is_listed_as_removed(name), i > 0);
	}
	buffer_fini(&sealed);
	enrol_hub_close(rig.hub);
}

static void test_a_revocation_is_restored_until_the_site_is_forgotten(void **state)
{
	const struct enrol_invitation invitation = {
		.name = "shop", .valid_s = HOUR_S, .now_s = NOW_S};
	struct buffer text = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX), sealed;
	struct enrol_site site;
	struct token token;
	size_t count;

	(void)state;
	failing_new_directory();
	start();
	assert_int_equal(enrol_hub_add(rig.hub, &invitation, &text, rig.problem), ERR_OK);
	assert_int_equal(token_parse(buffer_bytes(&text), &token, rig.problem), ERR_OK);
	rig.now_s = join(token).expires_s + ENROL_READMIT_DAYS * DAY - HOUR_S;
	sealed = revoke_site();
	restore();
	assert_int_equal(enrol_hub_take_revocations(rig.hub, buffer_bytes(&sealed), rig.now_s + 1,
						    &count, rig.problem),
			 ERR_OK);
	assert_int_equal(count, 0);
	assert_int_equal(take_revocations(&sealed), ERR_OK);
	assert_true(enrol_hub_find(rig.hub, "shop", &site));
	assert_int_equal(site.state, SITE_REMOVED);
	buffer_fini(&text);
	buffer_fini(&sealed);
	enrol_hub_close(rig.hub);
}

/* A command is another process, so the server's list in memory lacks the new token. */
static void test_a_rejoin_does_not_replace_a_later_token_that_is_only_on_disk(void **state)
{
	struct enrol_certified certified;
	struct enrol_hub *server;
	struct link_peer peer;
	bool has_rejoined;

	(void)state;
	failing_new_directory();
	start();
	peer = join(invite());
	restore();
	server = rig.hub;
	assert_int_equal(enrol_hub_open(".", rig.now_s, &rig.hub, rig.problem), ERR_OK);
	invite();
	enrol_hub_close(rig.hub);
	rig.hub = server;
	certified = (struct enrol_certified){peer.name, peer.serial, peer.comment};
	assert_int_equal(
		enrol_hub_rejoin(rig.hub, &certified, rig.now_s, &has_rejoined, rig.problem),
		ERR_OK);
	assert_false(has_rejoined);
	enrol_rig_reopen(&rig);
	assert_false(is_admitted(peer));
	enrol_hub_close(rig.hub);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		failing_test(test_a_failed_join_can_be_repeated_with_the_same_token),
		failing_test(test_a_reported_removal_lasts_and_keeps_the_other_sites),
		failing_test(test_a_revocation_keeps_a_site_out_of_a_list_that_never_had_it),
		failing_test(test_no_rotation_begins_without_a_new_certificate),
		failing_test(test_only_a_later_removal_replaces_unreadable_revocations),
		failing_test(test_only_the_entry_of_the_certificate_itself_rejoins),
		failing_test(test_the_later_decision_about_a_name_wins),
		failing_test(test_the_token_of_a_removed_site_admits_no_other_machine),
		failing_test(test_a_site_stores_both_removals_of_one_second),
		failing_test(test_revocations_with_another_key_replace_later_ones),
		failing_test(test_revocations_of_an_impossible_size_are_ignored),
		failing_test(test_a_missing_removal_does_not_bring_an_outdated_one_along),
		failing_test(test_revocations_contain_the_newest_removals),
		failing_test(test_a_revocation_is_restored_until_the_site_is_forgotten),
		failing_test(test_a_rejoin_does_not_replace_a_later_token_that_is_only_on_disk),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
