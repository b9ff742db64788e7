/* SPDX-License-Identifier: Apache-2.0 */
/* One list for two hubs: what either changes is at both, also after one was off, and what a person
 * decided stands. */
#include "tests/unit/enrol/enrol_rig.h"

#include "sync/enrol/recovery.h"

#include <unistd.h>

static struct enrol_rig hubs[2];

/* Where both can read it. */
static struct {
	struct buffer text;
	int64_t revision;
	bool refuses_writes;
	void (*meanwhile)(void); /* once, while a write is on its way */
} kept;

static enum err read_kept(void *context, struct buffer *text, int64_t *ret_revision,
			  char problem[ENROL_PROBLEM_BYTES])
{
	(void)context;
	(void)problem;
	assert_true(buffer_append(text, buffer_bytes(&kept.text)));
	*ret_revision = kept.revision;
	return ERR_OK;
}

static enum err write_kept(void *context, struct bytes text, int64_t *revision,
			   char problem[ENROL_PROBLEM_BYTES])
{
	void (*meanwhile)(void) = kept.meanwhile;

	(void)context;
	kept.meanwhile = NULL;
	if (meanwhile)
		meanwhile();
	if (kept.refuses_writes) {
		snprintf(problem, ENROL_PROBLEM_BYTES, "it is away");
		return ERR_TIMEOUT;
	}
	if (*revision != kept.revision)
		return ERR_AGAIN;
	kept.text.size = 0;
	assert_true(buffer_append(&kept.text, text));
	*revision = ++kept.revision;
	return ERR_OK;
}

static const struct enrol_place place = {.read = read_kept, .write = write_kept};

static void path_of(int hub, const char *name, char path[2 * RIG_PATH_BYTES])
{
	snprintf(path, 2 * RIG_PATH_BYTES, "%s/sync/%s", hubs[hub].hub_dir, name);
}

static int setup(void **state)
{
	char ca[2 * RIG_PATH_BYTES];

	(void)state;
	memset(&kept, 0, sizeof(kept));
	kept.text = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	enrol_rig_open(&hubs[0]);
	enrol_rig_folders(&hubs[1]);
	path_of(0, "ca.pem", ca);
	assert_int_equal(enrol_hub_take_ca(hubs[1].hub_dir, ca, hubs[1].problem), ERR_OK);
	enrol_rig_reopen(&hubs[1]);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	for (int i = 0; i < 2; i++)
		enrol_rig_close(&hubs[i]);
	buffer_fini(&kept.text);
	return 0;
}

static struct token token_for(int hub, const char *name, int64_t now_s, bool replace)
{
	const char *address = "hub.example.com:2390";
	const struct enrol_invitation invitation = {.name = name,
						    .replace = replace,
						    .addresses = &address,
						    .address_count = 1,
						    .valid_s = DAY,
						    .now_s = now_s};
	struct buffer text = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX);
	struct token token = {0};

	if (enrol_hub_add(hubs[hub].hub, &invitation, &text, hubs[hub].problem) ||
	    token_parse(buffer_bytes(&text), &token, hubs[hub].problem))
		fail_msg("%s", hubs[hub].problem);
	buffer_fini(&text);
	return token;
}

static struct token invite(int hub, const char *name, int64_t now_s)
{
	return token_for(hub, name, now_s, false);
}

/* The box is that of the hub's rig. */
static enum err join(int hub, const struct token *token)
{
	rig_now = &hubs[hub];
	return enrol_rig_join(&hubs[hub], token, true);
}

/* True: there was something to tell the other hub. */
static bool share(int hub)
{
	int64_t before = kept.revision;

	if (enrol_hub_share(hubs[hub].hub, &place, NOW_S, hubs[hub].problem))
		fail_msg("%s", hubs[hub].problem);
	return kept.revision != before;
}

static struct enrol_site site_at(int hub, const char *name)
{
	struct enrol_site site = {.added_s = 0};

	assert_true(enrol_rig_find(&hubs[hub], name, &site));
	return site;
}

/* Both know it; its box is that of the second hub's rig. */
static void have_berlin(void)
{
	struct token token = invite(1, "berlin", NOW_S);

	hubs[1].now_s += 10;
	assert_int_equal(join(1, &token), ERR_OK);
	share(1);
	share(0);
}

static void renew_berlin(void)
{
	struct enrol_self *self = enrol_rig_self(&hubs[1]);

	hubs[1].now_s += HOUR_S;
	assert_int_equal(enrol_rig_renew(&hubs[1], self), ERR_OK);
	enrol_self_close(self);
}

static void check(int hub, const char *names)
{
	struct enrol_site *sites;
	char found[256] = "";
	size_t count;

	assert_int_equal(enrol_hub_list(hubs[hub].hub, &sites, &count), ERR_OK);
	for (size_t i = 0; i < count; i++)
		if (sites[i].state != SITE_REMOVED)
			snprintf(found + strlen(found), sizeof(found) - strlen(found), "%s%s",
				 found[0] ? " " : "", sites[i].name);
	free(sites);
	assert_string_equal(found, names);
}

static void sites_of_either_hub_are_at_both(void **state)
{
	(void)state;
	invite(0, "berlin", NOW_S);
	assert_true(share(0));
	invite(1, "accra", NOW_S);
	assert_true(share(1));
	check(1, "accra berlin");
	assert_false(share(0));
	check(0, "accra berlin");
	assert_false(share(1));
}

static void a_site_that_one_hub_removed_does_not_come_back(void **state)
{
	(void)state;
	invite(0, "berlin", NOW_S);
	share(0);
	share(1);
	assert_int_equal(enrol_hub_remove(hubs[1].hub, "berlin", NOW_S + 1, hubs[1].problem),
			 ERR_OK);
	assert_true(share(1));
	share(0);
	check(0, "");
	assert_false(share(1));
	check(1, "");
}

static void of_two_changes_the_later_one_counts(void **state)
{
	struct enrol_site *sites;
	size_t count;

	(void)state;
	invite(0, "berlin", NOW_S);
	share(0);
	share(1);
	/* Both let go of it, and one has invited it again since. */
	enrol_hub_remove(hubs[0].hub, "berlin", NOW_S, hubs[0].problem);
	enrol_hub_remove(hubs[1].hub, "berlin", NOW_S, hubs[1].problem);
	invite(1, "berlin", NOW_S + 10);
	share(0);
	share(1);
	share(0);
	assert_int_equal(enrol_hub_list(hubs[0].hub, &sites, &count), ERR_OK);
	assert_int_equal(count, 1);
	assert_int_equal(sites[0].added_s, NOW_S + 10);
	free(sites);
}

/* Lists that are the same on both sides are not read again, and one that changed is. */
static void what_another_hub_came_before_is_told_the_next_time(void **state)
{
	(void)state;
	invite(0, "berlin", NOW_S);
	share(0);
	sleep(2); /* until the file is for sure the one that was seen */
	assert_false(share(0));
	assert_false(share(0));
	invite(0, "accra", NOW_S);
	kept.refuses_writes = true;
	for (int i = 0; i < 2; i++) {
		assert_int_equal(enrol_hub_share(hubs[0].hub, &place, NOW_S, hubs[0].problem),
				 ERR_TIMEOUT);
		sleep(2);
	}
	kept.refuses_writes = false;
	share(0);
	share(1);
	check(1, "accra berlin");
}

static void remove_paris(void)
{
	assert_int_equal(enrol_hub_remove(hubs[0].hub, "paris", NOW_S, hubs[0].problem), ERR_OK);
}

static void what_changes_while_the_list_is_on_its_way_stays(void **state)
{
	(void)state;
	invite(0, "paris", NOW_S);
	kept.meanwhile = remove_paris;
	share(0);
	assert_true(share(0));
	check(0, "");
}

/* --- a hub that was off ----------------------------------------------------------------------- */

static void a_hub_that_was_off_undoes_nothing(void **state)
{
	(void)state;
	invite(1, "paris", NOW_S);
	have_berlin();
	token_for(0, "berlin", NOW_S + 20, true);
	assert_int_equal(enrol_hub_remove(hubs[0].hub, "paris", NOW_S, hubs[0].problem), ERR_OK);
	share(0);
	enrol_rig_reopen(&hubs[1]);
	assert_false(share(1));
	check(1, "berlin");
	assert_int_equal(site_at(1, "berlin").state, SITE_INVITED);
}

static void what_was_decided_at_a_hub_while_it_was_off_counts(void **state)
{
	(void)state;
	invite(1, "paris", NOW_S);
	have_berlin();
	token_for(0, "berlin", NOW_S + 20, true);
	assert_int_equal(enrol_hub_remove(hubs[0].hub, "paris", NOW_S, hubs[0].problem), ERR_OK);
	enrol_rig_reopen(&hubs[0]);
	assert_true(share(0));
	share(1);
	check(1, "berlin");
	assert_int_equal(site_at(1, "berlin").state, SITE_INVITED);
}

/* As after an upgrade; and the clock of the hub that replaces is behind. */
static void without_an_agreement_the_newer_token_counts(void **state)
{
	(void)state;
	have_berlin();
	token_for(0, "berlin", NOW_S - HOUR_S, true);
	share(0);
	assert_int_equal(enrol_hub_unshare(hubs[1].hub, hubs[1].problem), ERR_OK);
	assert_false(share(1));
	assert_int_equal(site_at(1, "berlin").state, SITE_INVITED);
}

static void a_list_that_was_lost_removes_nobody(void **state)
{
	char path[2 * RIG_PATH_BYTES];

	(void)state;
	have_berlin();
	path_of(0, "sites.txt", path);
	assert_int_equal(unlink(path), 0);
	enrol_rig_reopen(&hubs[0]);
	invite(0, "berlin", NOW_S + 20); /* for it knows no better */
	share(0);
	assert_int_equal(site_at(0, "berlin").state, SITE_JOINED);
}

static void a_place_that_was_set_back_removes_nobody(void **state)
{
	struct buffer snapshot = BUFFER_INIT(ENROL_FILE_BYTES_MAX);

	(void)state;
	invite(0, "paris", NOW_S);
	share(0);
	assert_true(buffer_append(&snapshot, buffer_bytes(&kept.text)));
	have_berlin();
	buffer_fini(&kept.text);
	kept.text = snapshot;
	kept.revision = 1;
	assert_true(share(0));
	check(0, "berlin paris");
}

/* --- a restored list (recovery.h) ------------------------------------------------------------- */

static struct buffer take_snapshot(void)
{
	struct buffer snapshot = BUFFER_INIT(ENROL_FILE_BYTES_MAX);

	assert_true(buffer_append(&snapshot, buffer_bytes(&kept.text)));
	return snapshot;
}

/* A hub that remembers nothing has written the restored list again, so its revision is new. */
static void restore(struct buffer snapshot)
{
	buffer_fini(&kept.text);
	kept.text = snapshot;
	kept.revision += 100;
}

static void remove_berlin(int hub, int64_t now_s)
{
	assert_int_equal(enrol_hub_remove(hubs[hub].hub, "berlin", now_s, hubs[hub].problem),
			 ERR_OK);
}

static void a_removal_outlasts_a_restore_that_nobody_noticed(void **state)
{
	struct buffer snapshot;

	(void)state;
	have_berlin();
	snapshot = take_snapshot();
	remove_berlin(0, NOW_S + 20);
	share(0);
	restore(snapshot);
	assert_true(share(0));
	assert_int_equal(site_at(0, "berlin").state, SITE_REMOVED);
}

static void a_new_epoch_keeps_newer_sites_and_a_name_that_was_added_again(void **state)
{
	struct buffer snapshot;

	(void)state;
	have_berlin();
	snapshot = take_snapshot();
	remove_berlin(0, NOW_S + 20);
	invite(0, "berlin", NOW_S + 30);
	invite(0, "oslo", NOW_S + 30);
	share(0);
	restore(snapshot);
	assert_int_equal(enrol_hub_enter_epoch(hubs[0].hub, 2, true, hubs[0].problem), ERR_OK);
	enrol_rig_reopen(&hubs[0]);
	assert_true(share(0));
	check(0, "berlin oslo");
	assert_int_equal(site_at(0, "berlin").state, SITE_INVITED);
}

static void ignore_change(void *context, enum enrol_change change, const struct enrol_site *site)
{
	(void)context;
	(void)change;
	(void)site;
}

static void refresh(int hub)
{
	assert_int_equal(
		enrol_hub_refresh(hubs[hub].hub, NOW_S, ignore_change, NULL, hubs[hub].problem),
		ERR_OK);
}

static size_t take_revocations(int hub, const struct buffer *sealed)
{
	size_t removed;

	refresh(hub);
	assert_int_equal(enrol_hub_take_revocations(hubs[hub].hub, buffer_bytes(sealed), NOW_S,
						    &removed, hubs[hub].problem),
			 ERR_OK);
	return removed;
}

/* Hub 1 has the restored list. */
static void stored_revocations_remove_a_site_again_and_cannot_be_forged(void **state)
{
	struct buffer sealed = BUFFER_INIT(REVOCATIONS_BYTES_MAX);

	(void)state;
	have_berlin();
	remove_berlin(0, NOW_S + 20);
	refresh(0);
	enrol_hub_revocations(hubs[0].hub, &sealed);
	assert_null(memmem(buffer_bytes(&sealed).data, sealed.size, "berlin", 6));
	for (uint8_t *byte = buffer_end(&sealed) - sealed.size; byte < buffer_end(&sealed);
	     byte++) {
		*byte ^= 1;
		assert_int_equal(take_revocations(1, &sealed), 0);
		*byte ^= 1;
	}
	assert_int_equal(take_revocations(1, &sealed), 1);
	assert_int_equal(site_at(1, "berlin").state, SITE_REMOVED);
	invite(1, "berlin", NOW_S - HOUR_S); /* by a clock that is behind */
	assert_int_equal(take_revocations(1, &sealed), 0);
	buffer_fini(&sealed);
}

static void a_site_keeps_the_newest_revocations(void **state)
{
	struct buffer older = BUFFER_INIT(REVOCATIONS_BYTES_MAX), newer = older, stored = older;

	(void)state;
	invite(1, "paris", NOW_S);
	have_berlin();
	enrol_hub_remove(hubs[0].hub, "paris", NOW_S + 20, hubs[0].problem);
	refresh(0);
	enrol_hub_revocations(hubs[0].hub, &older);
	remove_berlin(0, NOW_S + 30);
	refresh(0);
	enrol_hub_revocations(hubs[0].hub, &newer);
	for (int i = 0; i < 3; i++)
		assert_int_equal(revocations_store(hubs[1].site_dir,
						   buffer_bytes(i == 1 ? &newer : &older),
						   hubs[1].problem),
				 ERR_OK);
	assert_int_equal(revocations_load(hubs[1].site_dir, &stored, hubs[1].problem), ERR_OK);
	assert_true(stored.size && bytes_equal(buffer_bytes(&stored), buffer_bytes(&newer)));
	buffer_fini(&older);
	buffer_fini(&newer);
	buffer_fini(&stored);
}

/* --- both change one site --------------------------------------------------------------------- */

static void a_renewal_does_not_undo_a_replacement(void **state)
{
	(void)state;
	have_berlin();
	token_for(0, "berlin", NOW_S + 20, true);
	renew_berlin();
	share(1);
	share(0);
	share(1);
	assert_int_equal(site_at(1, "berlin").state, SITE_INVITED);
}

static void a_renewal_and_other_namespaces_both_count(void **state)
{
	int64_t expires_s;

	(void)state;
	have_berlin();
	assert_int_equal(enrol_hub_take(hubs[0].hub, "berlin", "shop", NOW_S, hubs[0].problem),
			 ERR_OK);
	renew_berlin();
	expires_s = site_at(1, "berlin").expires_s;
	share(1);
	share(0);
	assert_string_equal(site_at(0, "berlin").namespaces, "shop");
	assert_int_equal(site_at(0, "berlin").expires_s, expires_s);
}

/* --- joins ------------------------------------------------------------------------------------ */

static struct token only_token;

static void invite_at_both(void)
{
	for (int i = 0; i < 2; i++)
		assert_int_equal(enrol_hub_keep_in(hubs[i].hub, &place, hubs[i].problem), ERR_OK);
	only_token = invite(0, "berlin", NOW_S);
	share(0);
	share(1);
}

static void a_join_counts_when_all_hubs_can_know_it(void **state)
{
	(void)state;
	invite_at_both();
	kept.refuses_writes = true;
	assert_int_not_equal(join(0, &only_token), ERR_OK);
	assert_int_equal(site_at(0, "berlin").state, SITE_INVITED);
	kept.refuses_writes = false;
	assert_int_equal(join(0, &only_token), ERR_OK);
	assert_int_equal(site_at(0, "berlin").state, SITE_JOINED);
	assert_int_not_equal(join(1, &only_token), ERR_OK);
	assert_says(&hubs[1], "already used");
}

static void join_at_the_second(void)
{
	assert_int_equal(join(1, &only_token), ERR_OK);
	rig_now = &hubs[0];
}

static void of_two_boxes_that_join_at_once_one_is_let_in(void **state)
{
	(void)state;
	invite_at_both();
	kept.meanwhile = join_at_the_second;
	assert_int_not_equal(join(0, &only_token), ERR_OK);
	assert_says(&hubs[0], "already used");
	assert_memory_equal(site_at(0, "berlin").key, site_at(1, "berlin").key, ENROL_KEY_BYTES);
}

/* Its answer was on the way while this hub saw a newer list. */
static enum err read_late(void *context, struct buffer *text, int64_t *ret_revision,
			  char problem[ENROL_PROBLEM_BYTES])
{
	enum err e = read_kept(context, text, ret_revision, problem);

	if (kept.revision == 1) {
		assert_int_equal(enrol_hub_remove(hubs[1].hub, "berlin", NOW_S, problem), ERR_OK);
		share(1);
		share(0);
	}
	return e;
}

static void an_answer_that_was_overtaken_brings_nothing_back(void **state)
{
	const struct enrol_place late = {.read = read_late, .write = write_kept};

	(void)state;
	invite_at_both();
	assert_int_equal(enrol_hub_share(hubs[0].hub, &late, NOW_S, hubs[0].problem), ERR_OK);
	assert_int_equal(kept.revision, 2);
	check(0, "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		CASE(sites_of_either_hub_are_at_both),
		CASE(a_site_that_one_hub_removed_does_not_come_back),
		CASE(of_two_changes_the_later_one_counts),
		CASE(what_another_hub_came_before_is_told_the_next_time),
		CASE(what_changes_while_the_list_is_on_its_way_stays),
		CASE(a_hub_that_was_off_undoes_nothing),
		CASE(what_was_decided_at_a_hub_while_it_was_off_counts),
		CASE(without_an_agreement_the_newer_token_counts),
		CASE(a_list_that_was_lost_removes_nobody),
		CASE(a_place_that_was_set_back_removes_nobody),
		CASE(a_removal_outlasts_a_restore_that_nobody_noticed),
		CASE(a_new_epoch_keeps_newer_sites_and_a_name_that_was_added_again),
		CASE(stored_revocations_remove_a_site_again_and_cannot_be_forged),
		CASE(a_site_keeps_the_newest_revocations),
		CASE(a_renewal_does_not_undo_a_replacement),
		CASE(a_renewal_and_other_namespaces_both_count),
		CASE(a_join_counts_when_all_hubs_can_know_it),
		CASE(of_two_boxes_that_join_at_once_one_is_let_in),
		CASE(an_answer_that_was_overtaken_brings_nothing_back),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
