/* SPDX-License-Identifier: Apache-2.0 */
/* test_identity_bundle.c - which bundles give a member of a pair another identity. */
#include "sync/enrol/identity.h"
#include "sync/enrol/identity_bundle.h"
#include "tests/unit/enrol/enrol_rig.h"

static struct enrol_rig rig;
static char member_dir[RIG_PATH_BYTES];

/* Installs the bundle of a data directory at the member.  Returns whether it must restart. */
static bool follow(const char *data_dir)
{
	struct buffer bundle = BUFFER_INIT(IDENTITY_BUNDLE_BYTES_MAX);
	bool is_another;

	assert_int_equal(identity_bundle_gather(data_dir, &bundle, rig.problem), ERR_OK);
	assert_int_equal(identity_bundle_take(member_dir, buffer_bytes(&bundle), NULL, &is_another,
					      rig.problem),
			 ERR_OK);
	identity_bundle_fini(&bundle);
	return is_another;
}

static void join(void)
{
	struct token token;

	assert_int_equal(enrol_rig_add(&rig, "berlin", &token), ERR_OK);
	assert_int_equal(enrol_rig_join(&rig, &token, true), ERR_OK);
}

/* The site has joined, and the member has its identity. */
static void start(void)
{
	enrol_rig_open(&rig);
	snprintf(member_dir, sizeof(member_dir), "%s/member", rig.base);
	assert_int_equal(mkdir(member_dir, 0700), 0);
	join();
	assert_true(follow(rig.site_dir));
}

static void test_a_renewal_keeps_the_identity(void **state)
{
	struct enrol_self *self;

	(void)state;
	start();
	self = enrol_rig_self(&rig);
	rig.now_s += DAY;
	assert_int_equal(enrol_rig_renew(&rig, self), ERR_OK);
	assert_false(follow(rig.site_dir));
	enrol_self_close(self);
	enrol_rig_close(&rig);
}

static void test_a_bundle_without_a_site_ends_the_identity(void **state)
{
	(void)state;
	start();
	assert_true(follow(rig.hub_dir));
	assert_false(follow(rig.hub_dir));
	enrol_rig_close(&rig);
}

static void test_each_part_of_an_identity_counts(void **state)
{
	enum { PROFILE, CLUSTER, HUB_ADDRESS, HUB_COUNT, KEY, PARTS };
	char folder[2 * RIG_PATH_BYTES];

	(void)state;
	for (int part = 0; part < PARTS; part++) {
		struct identity_file identity;
		struct enrol_identity about;

		start();
		snprintf(folder, sizeof(folder), "%s/sync", rig.site_dir);
		assert_int_equal(identity_load(folder, &identity, rig.problem), ERR_OK);
		about = identity.about;
		if (part == PROFILE) {
			about.is_shared = true;
		} else if (part == CLUSTER) {
			about.cluster.bytes[SITE_BYTES - 1] ^= 1;
		} else if (part == HUB_ADDRESS) {
			about.hubs[0][0] = 'p';
		} else if (part == HUB_COUNT) {
			about.hub_count--;
		} else {
			identity_fini(&identity);
			assert_int_equal(
				enrol_hub_remove(rig.hub, "berlin", rig.now_s, rig.problem),
				ERR_OK);
			rig_remove_folder(folder);
			join();
			assert_int_equal(identity_load(folder, &identity, rig.problem), ERR_OK);
		}
		identity.about = about;
		assert_int_equal(identity_save(folder, &identity, rig.problem), ERR_OK);
		identity_fini(&identity);
		if (!follow(rig.site_dir))
			fail_msg("a change of part %d keeps the identity", part);
		enrol_rig_close(&rig);
	}
}

static void test_a_file_is_the_same_only_with_the_same_contents(void **state)
{
	const struct bytes old = BYTES_LITERAL("\006ca.pem\003old"),
			   new = BYTES_LITERAL("\006ca.pem\003new");

	(void)state;
	assert_true(identity_bundle_same_file(old, old, "ca.pem"));
	assert_true(identity_bundle_same_file(old, new, "hub.pem"));
	assert_false(identity_bundle_same_file(old, new, "ca.pem"));
	assert_false(identity_bundle_same_file(BYTES_LITERAL("\006ca.pem\000"), bytes_of(NULL, 0),
					       "ca.pem"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_renewal_keeps_the_identity),
		cmocka_unit_test(test_a_bundle_without_a_site_ends_the_identity),
		cmocka_unit_test(test_each_part_of_an_identity_counts),
		cmocka_unit_test(test_a_file_is_the_same_only_with_the_same_contents),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
