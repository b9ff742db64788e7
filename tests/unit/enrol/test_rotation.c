/* SPDX-License-Identifier: Apache-2.0 */
/* A hub gets another CA while its sites go on. */
#include "sync/enrol/box.h"
#include "sync/enrol/bundle_base.h"
#include "sync/enrol/certificate.h"
#include "sync/enrol/rotation.h"
#include "tests/unit/enrol/enrol_rig.h"

#define LOOK_S 61

static void ignore(void *context, enum enrol_change change, const struct enrol_site *site)
{
	(void)context, (void)change, (void)site;
}

/* As the daemon does each second; here a minute later. */
static void refresh(struct enrol_rig *rig)
{
	rig->now_s += LOOK_S;
	if (enrol_hub_refresh(rig->hub, rig->now_s, ignore, NULL, rig->problem))
		fail_msg("%s", rig->problem);
}

static size_t waiting(struct enrol_rig *rig)
{
	struct rotation rotation;

	if (enrol_hub_rotation(rig->hub, rig->now_s, &rotation, rig->problem))
		fail_msg("%s", rig->problem);
	return rotation.begun_s ? rotation.waiting : SIZE_MAX;
}

/* A link with its newest certificate, as the daemon notes it. */
static void come(struct enrol_rig *rig, const char *name)
{
	struct enrol_site site;

	assert_true(enrol_rig_find(rig, name, &site));
	box_note_serial(rig->hub_dir, name, site.serial);
}

/* Whether each takes the other for who it is: by name, since CAs have different ones. */
static bool trusts(const char *ca, const char *certificate)
{
	X509 *whose = certificate_read(bytes_of_string(certificate), 0), *by;
	bool found = false;

	for (size_t i = 0; !found && (by = certificate_read(bytes_of_string(ca), i)); i++) {
		found = certificate_is_from(whose, by);
		X509_free(by);
	}
	X509_free(whose);
	return found;
}

static bool can_link(struct enrol_rig *rig, struct enrol_self *self)
{
	struct enrol_credentials hub, site;
	bool can;

	assert_true(enrol_hub_credentials(rig->hub, &hub));
	assert_true(enrol_self_credentials(self, &site));
	can = trusts(hub.ca, site.certificate) && trusts(site.ca, hub.certificate);
	free(hub.ca), free(hub.certificate), free(hub.key);
	free(site.ca), free(site.certificate), free(site.key);
	return can;
}

static struct enrol_self *join(struct enrol_rig *rig, const char *name)
{
	struct token token;

	snprintf(rig->site_dir, sizeof(rig->site_dir), "%s/%s", rig->base, name);
	assert_int_equal(enrol_rig_add(rig, name, &token), ERR_OK);
	if (enrol_rig_join(rig, &token, true))
		fail_msg("%s", rig->problem);
	return enrol_rig_self(rig);
}

static void test_a_hub_gets_another_ca_and_its_sites_go_on(void **state)
{
	struct enrol_self *berlin, *paris;
	struct enrol_rig rig;

	(void)state;
	enrol_rig_open(&rig);
	berlin = join(&rig, "berlin");
	assert_int_equal(enrol_hub_rotate(rig.hub, rig.now_s, rig.problem), ERR_OK);
	assert_int_equal(enrol_hub_rotate(rig.hub, rig.now_s, rig.problem), ERR_BUSY);
	assert_int_equal(waiting(&rig), 1);
	assert_true(can_link(&rig, berlin));
	paris = join(&rig, "paris"); /* meanwhile */
	assert_true(can_link(&rig, paris));
	come(&rig, "paris");
	refresh(&rig);
	assert_int_equal(waiting(&rig), 1);
	rig.now_s += DAY;
	assert_int_equal(enrol_rig_renew(&rig, berlin), ERR_OK);
	refresh(&rig);
	assert_int_equal(waiting(&rig), 1); /* its answer may be lost: it must come with it */
	assert_true(can_link(&rig, berlin));
	come(&rig, "berlin");
	enrol_rig_reopen(&rig);
	refresh(&rig);
	assert_int_equal(waiting(&rig), SIZE_MAX);
	assert_true(can_link(&rig, berlin));
	assert_true(can_link(&rig, paris));
	enrol_rig_reopen(&rig);
	assert_true(can_link(&rig, berlin));
	enrol_self_close(berlin);
	enrol_self_close(paris);
	berlin = join(&rig, "oslo");
	assert_true(can_link(&rig, berlin));
	enrol_self_close(berlin);
	enrol_rig_close(&rig);
}

/* By `kedge site rotate-ca`, beside the daemon. */
static void test_another_process_begins_and_ends_it(void **state)
{
	struct enrol_hub *daemon;
	struct enrol_self *berlin;
	struct enrol_rig rig;

	(void)state;
	enrol_rig_open(&rig);
	berlin = join(&rig, "berlin");
	daemon = rig.hub;
	rig.hub = NULL;
	enrol_rig_reopen(&rig);
	assert_int_equal(enrol_hub_end_rotation(rig.hub, rig.now_s, rig.problem), ERR_MALFORMED);
	assert_int_equal(enrol_hub_rotate(rig.hub, rig.now_s, rig.problem), ERR_OK);
	enrol_hub_close(rig.hub);
	rig.hub = daemon;
	refresh(&rig);
	assert_int_equal(waiting(&rig), 1);
	rig.hub = NULL;
	enrol_rig_reopen(&rig);
	assert_int_equal(enrol_hub_end_rotation(rig.hub, rig.now_s, rig.problem), ERR_OK);
	enrol_hub_close(rig.hub);
	rig.hub = daemon;
	refresh(&rig);
	assert_int_equal(waiting(&rig), SIZE_MAX);
	assert_false(can_link(&rig, berlin)); /* it has missed it */
	enrol_self_close(berlin);
	enrol_rig_close(&rig);
}

/* ... which has not looked yet, when a site asks: it gets no certificate by the old CA, which would
 * be taken for one by the new. */
static void test_who_asks_right_after_the_beginning_hears_of_it(void **state)
{
	struct enrol_hub *daemon;
	struct enrol_self *berlin;
	struct enrol_rig rig;

	(void)state;
	enrol_rig_open(&rig);
	berlin = join(&rig, "berlin");
	daemon = rig.hub;
	rig.hub = NULL;
	enrol_rig_reopen(&rig);
	assert_int_equal(enrol_hub_rotate(rig.hub, rig.now_s, rig.problem), ERR_OK);
	enrol_hub_close(rig.hub);
	rig.hub = daemon;
	assert_int_equal(enrol_rig_renew(&rig, berlin), ERR_OK);
	come(&rig, "berlin");
	refresh(&rig);
	assert_int_equal(waiting(&rig), SIZE_MAX);
	assert_true(can_link(&rig, berlin));
	enrol_self_close(berlin);
	enrol_rig_close(&rig);
}

static void start_with(struct enrol_rig *rig, const struct enrol_rig *source)
{
	static const struct enrol_place never_asked;
	char path[2 * RIG_PATH_BYTES];

	snprintf(path, sizeof(path), "%s/sync/ca.pem", source->hub_dir);
	if (enrol_hub_take_ca(rig->hub_dir, path, rig->problem))
		fail_msg("%s", rig->problem);
	enrol_rig_reopen(rig);
	assert_int_equal(enrol_hub_keep_in(rig->hub, &never_asked, rig->problem), ERR_OK);
	assert_int_equal(enrol_hub_keep_in(rig->hub, NULL, rig->problem), ERR_OK);
	refresh(rig);
}

static void test_one_of_several_hubs_is_given_both_steps(void **state)
{
	struct enrol_rig source, rig;
	struct enrol_self *berlin;

	(void)state;
	enrol_rig_open(&source);
	enrol_rig_folders(&rig);
	start_with(&rig, &source);
	berlin = join(&rig, "berlin");
	assert_int_equal(enrol_hub_rotate(rig.hub, rig.now_s, rig.problem), ERR_MALFORMED);
	assert_says(&rig, "--sync-ca");
	assert_int_equal(enrol_hub_rotate(source.hub, rig.now_s, rig.problem), ERR_OK);
	start_with(&rig, &source);
	assert_int_equal(waiting(&rig), 1);
	assert_true(can_link(&rig, berlin));
	assert_int_equal(enrol_rig_renew(&rig, berlin), ERR_OK);
	refresh(&rig);
	assert_int_equal(waiting(&rig), 0); /* and it has not ended by itself */
	assert_int_equal(enrol_hub_end_rotation(rig.hub, rig.now_s, rig.problem), ERR_MALFORMED);
	assert_int_equal(enrol_hub_end_rotation(source.hub, rig.now_s, rig.problem), ERR_OK);
	start_with(&rig, &source);
	assert_int_equal(waiting(&rig), SIZE_MAX);
	assert_true(can_link(&rig, berlin));
	enrol_self_close(berlin);
	enrol_rig_close(&rig);
	enrol_rig_close(&source);
}

/* Records that the follower has stored the hub's current files. */
static void confirm_files(struct enrol_rig *rig)
{
	struct buffer bundle = BUFFER_INIT(IDENTITY_BUNDLE_BYTES_MAX);

	assert_int_equal(identity_bundle_gather(rig->hub_dir, &bundle, rig->problem), ERR_OK);
	assert_int_equal(bundle_base_save(rig->hub_dir, buffer_bytes(&bundle), rig->problem),
			 ERR_OK);
	identity_bundle_fini(&bundle);
}

/* Returns a site of a hub that has begun a rotation of which its follower knows nothing. */
static struct enrol_self *rotate_with_follower(struct enrol_rig *rig)
{
	struct enrol_self *berlin;

	enrol_rig_open(rig);
	enrol_hub_note_follower(rig->hub, true);
	berlin = join(rig, "berlin");
	assert_int_equal(enrol_rig_renew(rig, berlin), ERR_OK);
	confirm_files(rig);
	assert_int_equal(enrol_hub_rotate(rig->hub, rig->now_s, rig->problem), ERR_OK);
	return berlin;
}

static void test_a_renewal_waits_until_the_follower_has_the_new_ca(void **state)
{
	struct enrol_rig rig;
	struct enrol_self *berlin = rotate_with_follower(&rig);

	(void)state;
	assert_int_equal(enrol_rig_renew(&rig, berlin), ERR_BUSY);
	assert_true(can_link(&rig, berlin));
	confirm_files(&rig);
	assert_int_equal(enrol_rig_renew(&rig, berlin), ERR_OK);
	enrol_self_close(berlin);
	enrol_rig_close(&rig);
}

static void test_an_urgent_renewal_does_not_wait_for_the_follower(void **state)
{
	struct enrol_rig rig;
	struct enrol_self *berlin = rotate_with_follower(&rig);

	(void)state;
	rig.now_s += (ENROL_SITE_DAYS - 30) * DAY - 1;
	assert_int_equal(enrol_rig_renew(&rig, berlin), ERR_BUSY);
	rig.now_s++;
	assert_int_equal(enrol_rig_renew(&rig, berlin), ERR_OK);
	enrol_self_close(berlin);
	enrol_rig_close(&rig);
}

static void test_a_repeated_join_does_not_wait_for_the_follower(void **state)
{
	struct enrol_rig rig;
	struct token token;

	(void)state;
	enrol_self_close(rotate_with_follower(&rig));
	snprintf(rig.site_dir, sizeof(rig.site_dir), "%s/paris", rig.base);
	assert_int_equal(enrol_rig_add(&rig, "paris", &token), ERR_OK);
	rig.is_answer_lost = true;
	assert_int_not_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	rig.is_answer_lost = false;
	assert_int_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	enrol_rig_close(&rig);
}

static void test_no_certificate_outlasts_the_ca(void **state)
{
	struct enrol_credentials credentials;
	struct enrol_self *berlin;
	struct enrol_site site;
	struct enrol_rig rig;
	int64_t ca_until_s;
	X509 *ca;

	(void)state;
	enrol_rig_open(&rig);
	assert_true(enrol_hub_credentials(rig.hub, &credentials));
	ca = certificate_read(bytes_of_string(credentials.ca), 0);
	ca_until_s = certificate_until_s(ca);
	X509_free(ca);
	free(credentials.ca), free(credentials.certificate), free(credentials.key);

	rig.now_s = ca_until_s - DAY;
	berlin = join(&rig, "berlin");
	assert_true(enrol_rig_find(&rig, "berlin", &site));
	assert_int_equal(site.expires_s, ca_until_s);
	rig.now_s = ca_until_s;
	assert_int_equal(enrol_rig_renew(&rig, berlin), ERR_MALFORMED);
	enrol_self_close(berlin);
	enrol_rig_close(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_one_of_several_hubs_is_given_both_steps),
		cmocka_unit_test(test_a_hub_gets_another_ca_and_its_sites_go_on),
		cmocka_unit_test(test_another_process_begins_and_ends_it),
		cmocka_unit_test(test_who_asks_right_after_the_beginning_hears_of_it),
		cmocka_unit_test(test_a_renewal_waits_until_the_follower_has_the_new_ca),
		cmocka_unit_test(test_an_urgent_renewal_does_not_wait_for_the_follower),
		cmocka_unit_test(test_a_repeated_join_does_not_wait_for_the_follower),
		cmocka_unit_test(test_no_certificate_outlasts_the_ca),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
