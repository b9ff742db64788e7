/* SPDX-License-Identifier: Apache-2.0 */
/* test_removals.c - deletions and recreations at connected and returning sites. */
#include "tests/unit/fleet/hub_backup.h"

#include <errno.h>
#include <stdlib.h>

#define CLAIM "persistentvolumeclaims/shop/data"
#define DB "statefulsets/shop/db"

/* The name of the service is immutable, and the image is not. */
static void put_database(const char *uid, const char *metadata, const char *service, int image)
{
	hub_put(FLEET_OBJECTS DB, JSON("{'apiVersion':'apps/"
				       "v1','kind':'StatefulSet','metadata':{%s'name':'db','uid':'%"
				       "s'},'spec':{'serviceName':'%s','template':{'image':%d}}}",
				       metadata, uid, service, image));
}

static const char *database_at(const char *registry, const char *path)
{
	return field_of(hub_get(TEXT("%s" DB, registry)), path);
}

/* Both sites get the database, and berlin then disconnects.  Returns the UID there. */
static const char *begin_with_database(void)
{
	begin();
	put_database(FLEET_UID, "", "a", 1);
	settle();
	connect_berlin(false);
	assert_string_equal(database_at(BERLIN, "spec.serviceName"), "a");
	return database_at(BERLIN, "metadata.uid");
}

static void a_new_uid_at_the_fleet_does_not_recreate_an_object(void **state)
{
	const char *uid = begin_with_database();

	(void)state;
	put_database(new_uid(), "", "a", 2);
	assert_string_not_equal(settle(), "NeedsApproval");
	connect_berlin(true);
	settle();
	assert_string_equal(database_at(BERLIN, "spec.template.image"), "2");
	assert_string_equal(database_at(BERLIN, "metadata.uid"), uid);
}

static void the_approval_of_a_recreation_covers_a_site_that_missed_it(void **state)
{
	const char *uid = begin_with_database();

	(void)state;
	put_database(new_uid(), "", "b", 1);
	assert_string_equal(settle(), "NeedsApproval");
	assert_contains(status("message"), DB);
	assert_string_equal(database_at(OSLO, "spec.serviceName"), "a");
	assert_true(approve());
	settle();
	assert_string_equal(database_at(OSLO, "spec.serviceName"), "b");
	put_setting(FLEET_OBJECTS, "a", "2"); /* The database is then in a later transaction. */
	settle();
	hub_restart_controller();
	connect_berlin(true);
	settle();
	assert_string_equal(database_at(BERLIN, "spec.serviceName"), "b");
	assert_string_not_equal(database_at(BERLIN, "metadata.uid"), uid);
}

/* Release 0.4.0 made such revisions, and kept no record. */
static void a_recreation_without_a_recorded_approval_blocks_the_site(void **state)
{
	const char *uid = begin_with_database();

	(void)state;
	put_database(new_uid(), "", "b", 1);
	settle();
	assert_true(approve());
	settle();
	hub_put(FLEET_REMOVALS "shop", NO_OBJECT);
	hub_restart_controller();
	connect_berlin(true);
	settle();
	assert_contains(site_summary("berlin"), "Blocked: " DB);
	assert_string_equal(database_at(BERLIN, "metadata.uid"), uid);
}

static void delete_and_orphan(void)
{
	put_database(FLEET_UID,
		     "'deletionTimestamp':'2026-01-01T00:00:00Z','finalizers':['orphan'],", "a", 1);
	hub_run(1);
	assert_int_equal(hub_get(FLEET_OBJECTS DB).size, 0);
}

static void an_orphaning_deletion_orphans_at_every_site(void **state)
{
	(void)state;
	begin_with_database();
	delete_and_orphan();
	hub_restart_controller();
	put_database(new_uid(), "", "b", 1);
	assert_string_equal(settle(), "NeedsApproval");
	assert_true(approve());
	settle();
	put_setting(FLEET_OBJECTS, "a", "2");
	settle();
	connect_berlin(true);
	settle();
	assert_contains((const char *)hub_get(OSLO DB).data, "\"orphan\"");
	assert_contains((const char *)hub_get(BERLIN DB).data, "\"orphan\"");
	hub_put(BERLIN DB, NO_OBJECT); /* The garbage collector has released the dependents. */
	settle();
	assert_string_equal(database_at(BERLIN, "spec.serviceName"), "b");
}

static void a_damaged_record_orphans_only_at_sites_that_are_behind(void **state)
{
	(void)state;
	begin_with_database();
	delete_and_orphan();
	settle();
	assert_true(approve());
	settle();
	hub_put(OSLO DB, NO_OBJECT);
	hub_put(FLEET_REMOVALS "shop", BYTES_LITERAL("{damaged"));
	hub_restart_controller();
	hub_put(FLEET_OBJECTS "configmaps/shop/a", NO_OBJECT);
	assert_true(hub_get(OSLO "configmaps/shop/a").size);
	settle();
	assert_true(approve());
	settle();
	assert_int_equal(hub_get(OSLO "configmaps/shop/a").size, 0);
	connect_berlin(true);
	settle();
	assert_true(hub_get(BERLIN DB).size);
	assert_contains((const char *)hub_get(BERLIN DB).data, "\"orphan\"");
}

static void an_undone_orphaning_does_not_apply_to_a_later_deletion(void **state)
{
	(void)state;
	begin_with_database();
	delete_and_orphan();
	put_database(new_uid(), "", "a", 1);
	settle();
	hub_put(FLEET_OBJECTS DB, NO_OBJECT);
	assert_string_equal(settle(), "NeedsApproval");
	assert_true(approve());
	settle();
	assert_int_equal(hub_get(OSLO DB).size, 0);
}

static void an_object_that_cannot_be_decoded_is_not_ready(void **state)
{
	(void)state;
	begin_with_database();
	hub_put(OSLO DB, BYTES_LITERAL("k8s:enc:aescbc:v1:key:data"));
	assert_string_equal(settle(), "Progressing");
	assert_contains(site_summary("oslo"), "unknown");
}

static void put_claim(const char *registry, const char *size, const char *volume)
{
	hub_put(TEXT("%s" CLAIM, registry),
		object_of(
			"PersistentVolumeClaim", FLEET_UID, "",
			TEXT("'spec':{'resources':{'requests':{'storage':'%s'}},'storageClassName':"
			     "'disk','volumeName':'%s'},'status':{'phase':'Bound'}",
			     size, volume)));
}

static void a_claim_is_expanded_in_place_or_blocks_its_site(void **state)
{
	(void)state;
	begin();
	put_claim(FLEET_OBJECTS, "1G", "");
	put_claim(BERLIN, "1G", "b");
	put_claim(OSLO, "1G", "o");
	hub_put(OSLO "storageclasses/disk",
		object_of("StorageClass", SITE_UID, "", "'allowVolumeExpansion':true"));
	settle();
	put_claim(FLEET_OBJECTS, "1000Mi", "");
	settle();
	assert_string_equal(field_of(hub_get(OSLO CLAIM), "spec.resources.requests.storage"),
			    "1000Mi");
	assert_string_equal(field_of(hub_get(OSLO CLAIM), "spec.volumeName"), "o");
	assert_contains(site_summary("berlin"), "Blocked: " CLAIM);
	put_claim(BERLIN, "2Gi", "b");
	settle();
	assert_contains(site_summary("berlin"), "Ready");
	assert_string_equal(field_of(hub_get(BERLIN CLAIM), "spec.resources.requests.storage"),
			    "2Gi");
}

static void an_approval_after_a_restore_of_the_hub_covers_all_sites(void **state)
{
	struct bytes record;

	(void)state;
	begin_with_database();
	record = hub_get(FLEET_ROLLOUTS "shop");
	put_setting(FLEET_OBJECTS, "a", "2");
	settle();
	put_setting(FLEET_OBJECTS, "a", "1");
	settle();
	hub_put(FLEET_ROLLOUTS "shop", record);
	hub_restart_controller();
	put_database(new_uid(), "", "b", 1);
	settle();
	assert_true(approve());
	settle();
	recover(RECOVER_DECIDES);
	assert_string_equal(database_at(OSLO, "spec.serviceName"), "b");
}

/* --- deletions at the fleet apiserver --------------------------------------------------------- */

#define TERMINATING(finalizer) \
	"'deletionTimestamp':'2026-01-01T00:00:00Z','finalizers':['" finalizer "'],"

static bool exists_at_fleet(const char *key)
{
	return hub_get(TEXT(FLEET_OBJECTS "%s", key)).size;
}

static void a_custom_finalizer_keeps_only_an_object_without_a_placement(void **state)
{
	const struct bytes value = config_map(FLEET_UID, TERMINATING("example.com/keep"), "");

	(void)state;
	begin();
	settle();
	hub_put(FLEET_OBJECTS SETTINGS, value);
	hub_put(FLEET_OBJECTS "configmaps/tools/kept", value);
	hub_put(FLEET_OBJECTS "configmaps/tools/orphaning",
		config_map(FLEET_UID, TERMINATING("orphan"), ""));
	settle();
	assert_false(exists_at_fleet(SETTINGS));
	assert_true(exists_at_fleet("configmaps/tools/kept"));
	assert_false(exists_at_fleet("configmaps/tools/orphaning"));
}

/* The apiserver deletes the objects of a definition, and then the definition. */
static void a_terminating_definition_is_left_to_the_apiserver(void **state)
{
	const char *key = "apiextensions.k8s.io/customresourcedefinitions/widgets.example.com";

	(void)state;
	begin();
	hub_put(TEXT(FLEET_OBJECTS "%s", key),
		JSON("{'apiVersion':'apiextensions.k8s.io/v1','kind':'CustomResourceDefinition',"
		     "'metadata':{%s'name':'widgets.example.com','uid':'%s',"
		     "'labels':{'kedge.dev/placement':'shop'}}}",
		     TERMINATING("customresourcecleanup.apiextensions.k8s.io"), FLEET_UID));
	settle();
	assert_true(exists_at_fleet(key));
}

static void a_large_namespace_is_deleted_after_all_its_objects(void **state)
{
	enum { OBJECTS = 100 }; /* This takes several batches. */

	(void)state;
	begin();
	for (int i = 0; i < OBJECTS; i++)
		hub_put(TEXT(FLEET_OBJECTS "configmaps/tools/%d", i),
			config_map(FLEET_UID, "", ""));
	hub_put(FLEET_OBJECTS "configmaps/tools-2/a", config_map(FLEET_UID, "", ""));
	settle();
	hub_put(FLEET_OBJECTS "namespaces/tools",
		object_of("Namespace", FLEET_UID, "'deletionTimestamp':'2026-01-01T00:00:00Z',",
			  "'spec':{'finalizers':['kubernetes']}"));
	for (int steps = 0; exists_at_fleet("namespaces/tools"); steps++) {
		assert_true(steps < HUB_STEPS_MAX);
		hub_step();
	}
	for (int i = 0; i < OBJECTS; i++)
		assert_false(exists_at_fleet(TEXT("configmaps/tools/%d", i)));
	assert_true(exists_at_fleet("configmaps/tools-2/a"));
}

/* --- failed allocations in Jansson ------------------------------------------------------------ */

#define PADDING_BYTES 3000

static int countdown; /* the allocation that reduces it to 0 fails */

static void *failing_malloc(size_t size)
{
	if (--countdown)
		return malloc(size);
	errno = ENOMEM;
	return NULL;
}

static void *failing_malloc_of_padding(size_t size)
{
	return size / 100 == PADDING_BYTES / 100 ? failing_malloc(size) : malloc(size);
}

/* Adds a long string to the record, and restarts the controller, which fails once to parse it. */
static void fail_to_parse(const char *key)
{
	const char *members = (const char *)hub_get(key).data + 1;

	hub_put(key,
		workspace_format(&work, "{\"padding\":\"%*s\",%s", PADDING_BYTES, "", members));
	hub_restart_controller();
	countdown = 1;
	json_set_alloc_funcs(failing_malloc_of_padding, free);
}

static void assert_allocation_failed(void)
{
	json_set_alloc_funcs(malloc, free);
	assert_true(countdown <= 0);
}

static void a_lack_of_memory_does_not_delete_orphaned_dependents(void **state)
{
	(void)state;
	begin_with_database();
	delete_and_orphan();
	settle();
	assert_true(approve());
	settle();
	fail_to_parse(FLEET_REMOVALS "shop");
	connect_berlin(true);
	settle();
	assert_allocation_failed();
	assert_true(hub_get(BERLIN DB).size);
	assert_contains((const char *)hub_get(BERLIN DB).data, "\"orphan\"");
}

static void a_lack_of_memory_does_not_lose_a_rollout_or_placement(void **state)
{
	(void)state;
	begin_with_database();
	hub_put(FLEET_OBJECTS DB, NO_OBJECT);
	fail_to_parse(FLEET_ROLLOUTS "shop");
	settle();
	assert_allocation_failed();
	assert_string_equal(settle(), "NeedsApproval");
	assert_true(approve());
	fail_to_parse(SHOP);
	settle();
	assert_allocation_failed();
	assert_int_equal(hub_get(OSLO DB).size, 0);
}

static void a_lack_of_memory_does_not_empty_a_record(void **state)
{
	json_t *record = stored_json_parse(JSON("{'a':1}"));
	int round = 0;

	(void)state;
	do {
		struct workspace own;
		struct bytes text;

		workspace_init(&own);
		countdown = ++round;
		json_set_alloc_funcs(failing_malloc, free);
		text = stored_json_print(&own, record);
		json_set_alloc_funcs(malloc, free);
		assert_true(own.failed ? countdown <= 0 : slice_is(text, "{\"a\":1}"));
		workspace_fini(&own);
	} while (countdown <= 0);
	json_decref(record);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_approval_after_a_restore_of_the_hub_covers_all_sites),
		cmocka_unit_test(a_claim_is_expanded_in_place_or_blocks_its_site),
		cmocka_unit_test(a_new_uid_at_the_fleet_does_not_recreate_an_object),
		cmocka_unit_test(the_approval_of_a_recreation_covers_a_site_that_missed_it),
		cmocka_unit_test(a_recreation_without_a_recorded_approval_blocks_the_site),
		cmocka_unit_test(an_orphaning_deletion_orphans_at_every_site),
		cmocka_unit_test(a_damaged_record_orphans_only_at_sites_that_are_behind),
		cmocka_unit_test(an_undone_orphaning_does_not_apply_to_a_later_deletion),
		cmocka_unit_test(an_object_that_cannot_be_decoded_is_not_ready),
		cmocka_unit_test(a_lack_of_memory_does_not_delete_orphaned_dependents),
		cmocka_unit_test(a_lack_of_memory_does_not_lose_a_rollout_or_placement),
		cmocka_unit_test(a_lack_of_memory_does_not_empty_a_record),
		cmocka_unit_test(a_custom_finalizer_keeps_only_an_object_without_a_placement),
		cmocka_unit_test(a_terminating_definition_is_left_to_the_apiserver),
		cmocka_unit_test(a_large_namespace_is_deleted_after_all_its_objects),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
