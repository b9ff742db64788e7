/* SPDX-License-Identifier: Apache-2.0 */
/* test_site_keys.c - a site changes its key after a member of its pair was replaced. */
#include "sync/enrol/site_keys.h"

#include "sync/enrol/file.h"
#include "sync/enrol/key_claim.h"
#include "sync/enrol/message.h"
#include "sync/enrol/rotation.h"
#include "tests/unit/enrol/enrol_rig.h"

static struct enrol_rig rig;
static struct site_keys keys;
static struct buffer request, answer, claim;
static char sync_dir[PATH_BYTES];

static void load(void)
{
	site_keys_fini(&keys);
	assert_int_equal(site_keys_load(sync_dir, &keys, rig.problem), ERR_OK);
}

static void add_key(void)
{
	assert_int_equal(site_keys_add(rig.site_dir, false, rig.problem), ERR_OK);
	load();
}

static void join(void)
{
	struct token token;

	assert_int_equal(enrol_rig_add(&rig, "shop", &token), ERR_OK);
	assert_int_equal(enrol_rig_join(&rig, &token, true), ERR_OK);
	load();
}

static int set_up(void **state)
{
	(void)state;
	enrol_rig_open(&rig);
	folder_of(rig.site_dir, sync_dir);
	request = answer = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX);
	claim = BUFFER_INIT(KEY_CLAIM_BYTES_MAX);
	join();
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	site_keys_fini(&keys);
	buffer_fini(&request);
	buffer_fini(&answer);
	buffer_fini(&claim);
	enrol_rig_close(&rig);
	return 0;
}

static enum err send_request(void)
{
	answer.size = 0;
	return enrol_hub_answer(rig.hub, buffer_bytes(&request), rig.now_s, &answer, rig.problem);
}

static enum err ask(size_t index)
{
	request.size = 0;
	assert_int_equal(site_keys_request(&keys, index, 0, &request, rig.problem), ERR_OK);
	return send_request();
}

static void renew(size_t index)
{
	struct enrol_self *self = enrol_rig_self(&rig);

	assert_int_equal(ask(index), ERR_OK);
	assert_int_equal(enrol_self_take(self, buffer_bytes(&answer), rig.problem), ERR_OK);
	enrol_self_close(self);
	load();
	assert_int_equal(keys.current, index);
}

static bool is_replaced(void)
{
	assert_true(claim.size);
	return key_claim_is_replaced(rig.hub, buffer_bytes(&claim));
}

static void the_old_key_is_valid_until_the_new_one_is_used_a_year_later(void **state)
{
	(void)state;
	key_claim_make(rig.site_dir, &claim);
	add_key();
	renew(0);
	assert_false(is_replaced());
	rig.now_s += 365 * DAY;
	renew(1);
	enrol_rig_reopen(&rig);
	assert_int_equal(ask(0), ERR_MEMBER_NOT_FOUND);
	assert_true(is_replaced());
}

static void lost_replies_and_another_replacement_lock_nobody_out(void **state)
{
	(void)state;
	add_key();
	assert_int_equal(ask(1), ERR_OK);
	add_key();
	key_claim_make(rig.site_dir, &claim);
	assert_false(is_replaced());
	assert_int_equal(ask(2), ERR_OK);
	assert_int_equal(ask(1), ERR_MEMBER_NOT_FOUND);
	renew(2);
}

static void a_later_attempt_changes_no_key_but_repairs_a_lost_reply(void **state)
{
	(void)state;
	add_key();
	for (int has_changed = 0; has_changed <= 1; has_changed++) {
		request.size = 0;
		assert_int_equal(site_keys_request(&keys, 0, 1, &request, rig.problem), ERR_OK);
		assert_int_equal(send_request(), has_changed ? ERR_OK : ERR_MEMBER_NOT_FOUND);
		assert_int_equal(ask(1), ERR_OK);
	}
}

static void a_full_file_keeps_the_key_in_use(void **state)
{
	(void)state;
	for (int i = 0; i < ENROL_KEYS_MAX + 2; i++)
		add_key();
	assert_int_equal(keys.count, ENROL_KEYS_MAX);
	renew(ENROL_KEYS_MAX - 1);
	add_key();
	assert_true(site_keys_is_pending(&keys));
	renew(ENROL_KEYS_MAX - 1);
}

static void an_endorsement_is_valid_for_one_request(void **state)
{
	struct buffer first = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX), csr = first;
	struct enrol_request message;

	(void)state;
	add_key();
	add_key();
	assert_int_equal(site_keys_request(&keys, 1, 0, &first, rig.problem), ERR_OK);
	assert_int_equal(enrol_request_decode(buffer_bytes(&first), &message), ERR_OK);
	assert_true(request_make(keys.list[2], "shop", &csr));
	message.csr = buffer_bytes(&csr);
	for (; message.endorsements.size; message.endorsements.size--) {
		request.size = 0;
		assert_int_equal(enrol_request_encode(&message, &request), ERR_OK);
		assert_int_equal(send_request(), ERR_MEMBER_NOT_FOUND);
	}
	buffer_fini(&first);
	buffer_fini(&csr);
}

static void a_removed_site_gets_no_new_key_but_keeps_its_vote(void **state)
{
	(void)state;
	add_key();
	key_claim_make(rig.site_dir, &claim);
	assert_int_equal(enrol_hub_remove(rig.hub, "shop", ++rig.now_s, rig.problem), ERR_OK);
	assert_int_equal(ask(1), ERR_MEMBER_NOT_FOUND);
	join();
	assert_false(file_exists(sync_dir, SITE_KEYS_FILE));
	assert_false(is_replaced());
}

static void a_hub_restored_to_an_earlier_join_still_votes(void **state)
{
	struct buffer backup = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	char hub_dir[PATH_BYTES];
	bool found;

	(void)state;
	folder_of(rig.hub_dir, hub_dir);
	assert_int_equal(file_read(hub_dir, "sites.txt", &backup, &found, rig.problem), ERR_OK);
	assert_int_equal(enrol_hub_remove(rig.hub, "shop", ++rig.now_s, rig.problem), ERR_OK);
	join();
	assert_int_equal(file_replace(hub_dir, "sites.txt", buffer_bytes(&backup), rig.problem),
			 ERR_OK);
	enrol_rig_reopen(&rig);
	key_claim_make(rig.site_dir, &claim);
	assert_false(is_replaced());
	buffer_fini(&backup);
}

static void a_corrupt_file_is_noticed_and_does_not_prevent_renewal(void **state)
{
	(void)state;
	assert_int_equal(file_replace(sync_dir, SITE_KEYS_FILE, BYTES_LITERAL("#"), rig.problem),
			 ERR_OK);
	load();
	assert_true(keys.is_corrupt);
	key_claim_make(rig.site_dir, &claim);
	assert_int_equal(claim.size, 0);
	renew(0);
	add_key();
	assert_false(keys.is_corrupt);
	renew(1);
}

static enum err fail_to_read(void *context, struct buffer *text, int64_t *ret_revision,
			     char problem[ENROL_PROBLEM_BYTES])
{
	(void)context, (void)text, (void)ret_revision;
	return problem_say(problem, ERR_TIMEOUT, "etcd does not answer");
}

static void a_hub_without_its_etcd_renews_but_changes_no_key(void **state)
{
	static const struct enrol_place place = {.read = fail_to_read};

	(void)state;
	add_key();
	assert_int_equal(enrol_hub_keep_in(rig.hub, &place, rig.problem), ERR_OK);
	assert_int_equal(ask(1), ERR_TIMEOUT);
	renew(0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void a_new_key_does_not_wait_for_the_follower_to_store_a_new_ca(void **state)
{
	(void)state;
	enrol_hub_note_follower(rig.hub, true);
	assert_int_equal(enrol_hub_rotate(rig.hub, rig.now_s, rig.problem), ERR_OK);
	add_key();
	assert_int_equal(ask(0), ERR_BUSY);
	renew(1);
}

/* The site's public key is no secret, so only the signature shows who asks. */
static void a_request_with_a_wrong_signature_gets_no_certificate(void **state)
{
	struct enrol_request decoded;

	(void)state;
	assert_int_equal(ask(0), ERR_OK);
	assert_int_equal(enrol_request_decode(buffer_bytes(&request), &decoded), ERR_OK);
	((uint8_t *)decoded.csr.data)[decoded.csr.size - 1] ^= 1;
	assert_int_equal(send_request(), ERR_MALFORMED);
	assert_int_equal(answer.size, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_old_key_is_valid_until_the_new_one_is_used_a_year_later),
		TEST(lost_replies_and_another_replacement_lock_nobody_out),
		TEST(a_later_attempt_changes_no_key_but_repairs_a_lost_reply),
		TEST(a_full_file_keeps_the_key_in_use),
		TEST(an_endorsement_is_valid_for_one_request),
		TEST(a_removed_site_gets_no_new_key_but_keeps_its_vote),
		TEST(a_hub_restored_to_an_earlier_join_still_votes),
		TEST(a_corrupt_file_is_noticed_and_does_not_prevent_renewal),
		TEST(a_hub_without_its_etcd_renews_but_changes_no_key),
		TEST(a_new_key_does_not_wait_for_the_follower_to_store_a_new_ca),
		TEST(a_request_with_a_wrong_signature_gets_no_certificate),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
