/* SPDX-License-Identifier: Apache-2.0 */
/* test_site_access.c - people in a binding reach the sites only with kedge.dev/site-access. */
#include "sync/fleet/objects/site_access.h"
#include "tests/unit/fleet/web.h"
#include "tests/unit/fleet/wire_objects.h"

#define STAFF "rolebindings/shop/staff"
#define GLOBAL "clusterrolebindings/staff"
#define ROME FLEET_TWINS "rome/registry/"

#define ALLOWED "'annotations':{'kedge.dev/site-access':'true'},"
#define OF_CHART "'annotations':{'meta.helm.sh/release-namespace':'shop'},"
#define LABEL(name) "'labels':{'kedge.dev/placement':'" name "'},"
#define FIELD(pointer, value) "\\'/subjects/" pointer "\\':\\'" value "\\'"
#define FIELDS(fields) "'annotations':{'kedge.dev/site-fields':'{" fields "}'},"
#define ALLOWED_FIELDS(fields) \
	"'annotations':{'kedge.dev/site-access':'true','kedge.dev/site-fields':'{" fields "}'},"

#define USER(name) "{'kind':'User','name':'" name "'}"
#define GROUP(name) "{'kind':'Group','name':'" name "'}"
#define APP "{'kind':'ServiceAccount','name':'app'}"
#define ANN USER("ann")
#define BOB USER("bob")

#define WITHHELD(key) "do not get the new users or groups of 1 object: " key "."
#define DELIVERED(key) "get rights at the sites through 1 object: " key "."

static struct bytes binding(const char *metadata, const char *role, const char *subjects)
{
	return object_of("RoleBinding", FLEET_UID, metadata,
			 TEXT("'roleRef':{'name':'%s'},'subjects':[%s]", role, subjects));
}

static void put(const char *key, struct bytes value)
{
	hub_put(TEXT(FLEET_OBJECTS "%s", key), value);
	pass(2 * SETTLE_S);
}

static void put_staff(const char *metadata, const char *subjects)
{
	put(STAFF, binding(metadata, "view", subjects));
}

static const char *subjects_at(const char *key)
{
	return hub_get(key).size ? json_at(hub_get(key), "subjects") : "no binding";
}

#define assert_subjects(key, subjects) assert_string_equal(subjects_at(key), "[" subjects "]")
#define assert_no_subjects(key) assert_string_equal(subjects_at(key), "")
#define assert_absent(key) assert_string_equal(subjects_at(key), "no binding")

/* The current revision then has the binding without the annotation, as after an upgrade. */
static void deliver_staff(const char *subjects)
{
	put_staff(ALLOWED, subjects);
	put_staff("", subjects);
}

static void a_new_binding_of_people_needs_the_annotation(void **state)
{
	const char *revision = status("revision");

	(void)state;
	put_staff("", ANN);
	assert_absent(BERLIN STAFF);
	assert_contains(status("warning"), WITHHELD(STAFF));
	put_staff("'annotations':{'kedge.dev/site-access':'false'},", ANN);
	put(GLOBAL, binding(LABEL("shop"), "view", GROUP("staff")));
	assert_contains(status("warning"), "of 2 objects: " GLOBAL ", " STAFF ".");
	assert_string_equal(status("revision"), revision);
	assert_string_equal(status("phase"), "Complete");
	release("2");
	assert_true(has_image(BERLIN WEB, "2"));
	assert_absent(BERLIN STAFF);
	assert_absent(BERLIN GLOBAL);
	put_staff(ALLOWED, ANN);
	put(GLOBAL, binding(LABEL("none"), "view", GROUP("staff")));
	assert_subjects(OSLO STAFF, ANN);
	assert_string_equal(status("warning"), "");
}

static void the_programs_of_a_binding_arrive_without_its_people(void **state)
{
	(void)state;
	put_staff("", ANN "," APP "," BOB "," GROUP("system:nodes"));
	assert_subjects(OSLO STAFF, APP "," GROUP("system:nodes"));
	assert_contains(status("warning"), WITHHELD(STAFF));
	assert_berlin("Ready");
}

static bool is_withheld(const char *metadata, const char *subject)
{
	return !site_access_limit(&work, BYTES_LITERAL(STAFF), binding(metadata, "view", subject),
				  NO_OBJECT)
			.size;
}

static void only_the_names_of_programs_are_not_people(void **state)
{
	(void)state;
	assert_false(is_withheld("", USER("system:serviceaccount:shop:app")));
	assert_false(is_withheld("", GROUP("system:serviceaccounts:shop")));
	assert_false(is_withheld("", USER("system:node:till")));
	assert_false(is_withheld("", USER("system:kube-scheduler")));
	assert_true(is_withheld("", GROUP("oidc:system:nodes")));
	assert_true(is_withheld("", GROUP("system:authenticated")));
	assert_false(is_withheld(OF_CHART, GROUP("system:authenticated")));
	assert_false(is_withheld("'annotations':{'helm.sh/hook':'pre-install'},",
				 GROUP("system:authenticated")));
	assert_false(is_withheld("'labels':{'app.kubernetes.io/managed-by':'Helm'},",
				 GROUP("system:authenticated")));
	assert_true(is_withheld(OF_CHART, GROUP("system:unauthenticated")));
	assert_true(is_withheld(OF_CHART, USER("system:anonymous")));
	assert_true(is_withheld(OF_CHART, ANN));
	assert_true(is_withheld(FIELDS(FIELD("0/name", "TEAM")), GROUP("system:nodes")));
	assert_true(is_withheld(FIELDS(FIELD("0/kind", "KIND")), APP));
	assert_false(is_withheld(FIELDS(FIELD("0/name", "APP")), APP));
}

static void an_existing_binding_reaches_a_site_that_joins_later(void **state)
{
	(void)state;
	deliver_staff(ANN);
	assert_contains(status("warning"), DELIVERED(STAFF));
	put_staff("", BOB "," ANN "," GROUP("ann"));
	hub_restart_controller();
	put_site("rome", "", "twin");
	release("2");
	pass(SETTLE_S);
	assert_subjects(BERLIN STAFF, ANN);
	assert_subjects(ROME STAFF, ANN);
	assert_contains(status("warning"), WITHHELD(STAFF));
}

static void a_removal_arrives_although_the_same_edit_adds_a_person(void **state)
{
	(void)state;
	deliver_staff(ANN "," BOB);
	put_staff("", BOB "," USER("eve"));
	assert_subjects(OSLO STAFF, BOB);
	put_staff("", USER("eve"));
	assert_no_subjects(OSLO STAFF);
	/* Reverted manifests add people like any other edit. */
	put_staff("", ANN "," BOB);
	assert_no_subjects(OSLO STAFF);
	assert_string_equal(status("phase"), "Complete");
}

static void people_do_not_follow_a_binding_to_another_role(void **state)
{
	(void)state;
	deliver_staff(ANN "," APP);
	put(STAFF, stored_replace_uid(&work, binding("", "view", ANN "," APP),
				      BYTES_LITERAL(FLEET_UID), BYTES_LITERAL(SITE_UID)));
	assert_subjects(OSLO STAFF, ANN "," APP);
	put(STAFF, binding("", "admin", ANN "," APP));
	assert_subjects(OSLO STAFF, APP);
	assert_string_equal(field_of(hub_get(OSLO STAFF), "roleRef.name"), "admin");
}

static void a_binding_that_moves_to_another_placement_is_new(void **state)
{
	(void)state;
	put_setting(FLEET_OBJECTS, "d", "1");
	deliver_staff(ANN);
	put_placement("team", "'siteSelector':{}");
	put_staff(LABEL("team"), ANN);
	assert_absent(OSLO STAFF);
	assert_contains(field_of(hub_get(FLEET_OBJECTS PLACEMENT_KEYS "team"), "status.warning"),
			WITHHELD(STAFF));
	put_staff(ALLOWED LABEL("team"), ANN);
	assert_subjects(OSLO STAFF, ANN);
}

static void site_fields_follow_their_subjects(void **state)
{
	(void)state;
	put_staff(ALLOWED_FIELDS(FIELD("0/name", "SITE_NAME")), GROUP("x"));
	assert_subjects(OSLO STAFF, GROUP("oslo"));
	put_staff(FIELDS(FIELD("0/name", "OTHER") "," FIELD("2/name", "SITE_NAME")),
		  GROUP("x") "," GROUP("x") "," GROUP("y") "," APP);
	assert_subjects(OSLO STAFF, GROUP("oslo") "," APP);
	put_staff(FIELDS(FIELD("0/name", "OTHER")), GROUP("y") "," APP);
	assert_subjects(OSLO STAFF, APP);
	assert_string_equal(status("phase"), "Complete");
}

static void a_rollback_does_not_bring_a_person_back(void **state)
{
	(void)state;
	put_stages("", ROLL_BACK);
	put_staff(ALLOWED, ANN "," BOB "," APP);
	put(GLOBAL, binding(ALLOWED LABEL("shop"), "view", ANN));
	hub_put(FLEET_OBJECTS STAFF, binding(ALLOWED, "view", BOB "," USER("eve")));
	hub_put(FLEET_OBJECTS GLOBAL, NO_OBJECT);
	release("bad");
	pass(UNDONE_S);
	assert_berlin("RolledBack");
	assert_subjects(BERLIN STAFF, BOB "," APP);
	assert_absent(BERLIN GLOBAL);
}

static void a_release_of_another_controller_changes_who_is_new(void **state)
{
	struct fleet_controller *first = hub.controller;

	(void)state;
	put_staff("", ANN);
	hub.controller = hub_new_controller(NULL);
	deliver_staff(ANN);
	fleet_controller_free(hub.controller);
	hub.controller = first;
	fleet_controller_notify(first, BYTES_LITERAL(FLEET_OBJECTS STAFF));
	fleet_controller_notify(first, BYTES_LITERAL(FLEET_ROLLOUTS "shop"));
	pass(2 * SETTLE_S);
	assert_contains(status("warning"), DELIVERED(STAFF));
	assert_subjects(OSLO STAFF, ANN);
}

static void a_lost_revision_is_stored_again_with_its_people(void **state)
{
	const char *revision;

	(void)state;
	deliver_staff(ANN);
	revision = status("revision");
	hub_put(TEXT(FLEET_REVISIONS "shop/%s", revision), NO_OBJECT);
	hub_restart_controller();
	pass(2 * SETTLE_S);
	assert_true(hub_get(TEXT(FLEET_REVISIONS "shop/%s", revision)).size);
	assert_string_equal(status("observedRevision"), revision);
}

static struct bytes wire_binding(struct bytes subjects)
{
	return wire_object("rbac.authorization.k8s.io/v1", "ClusterRoleBinding", "{}",
			   WORKSPACE_JOIN(&work, subjects, MESSAGE(3, STRING(3, "view"))));
}

static void protobuf_keeps_the_bytes_of_the_other_subjects(void **state)
{
	struct bytes ann = MESSAGE(2, STRING(1, "User"), STRING(3, "ann"));
	struct bytes bob = MESSAGE(2, STRING(1, "User"), STRING(3, "bob"));
	struct bytes key = BYTES_LITERAL(GLOBAL), old = wire_binding(ann);

	(void)state;
	assert_true(bytes_equal(
		site_access_limit(&work, key, wire_binding(WORKSPACE_JOIN(&work, bob, ann, bob)),
				  old),
		old));
	assert_true(bytes_equal(site_access_limit(&work, key, wire_binding(bob), old),
				wire_binding(NO_OBJECT)));
	assert_true(bytes_equal(site_access_limit(&work, key, BYTES_LITERAL("damaged"), old), old));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_new_binding_of_people_needs_the_annotation, begin_web),
		cmocka_unit_test_setup(the_programs_of_a_binding_arrive_without_its_people,
				       begin_web),
		cmocka_unit_test_setup(only_the_names_of_programs_are_not_people, begin_web),
		cmocka_unit_test_setup(an_existing_binding_reaches_a_site_that_joins_later,
				       begin_web),
		cmocka_unit_test_setup(a_removal_arrives_although_the_same_edit_adds_a_person,
				       begin_web),
		cmocka_unit_test_setup(people_do_not_follow_a_binding_to_another_role, begin_web),
		cmocka_unit_test_setup(a_binding_that_moves_to_another_placement_is_new, begin_web),
		cmocka_unit_test_setup(site_fields_follow_their_subjects, begin_web),
		cmocka_unit_test_setup(a_rollback_does_not_bring_a_person_back, begin_web),
		cmocka_unit_test_setup(a_release_of_another_controller_changes_who_is_new,
				       begin_web),
		cmocka_unit_test_setup(a_lost_revision_is_stored_again_with_its_people, begin_web),
		cmocka_unit_test_setup(protobuf_keeps_the_bytes_of_the_other_subjects, begin_web),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
