/* SPDX-License-Identifier: Apache-2.0 */
/* The defaults of a site's apiserver. */
#include "sync/fleet/control/control_admission.h"
#include "sync/fleet/edit/wire_edit.h"
#include "tests/unit/fleet/shop.h"
#include "tests/unit/fleet/wire_objects.h"

#define INGRESS "ingress/shop/x"

static bool admit(struct site_change *change, const struct fleet_revision *target)
{
	struct site_delivery delivery = {.rules = rules,
					 .site = "berlin",
					 .placement = "shop",
					 .destination = target,
					 .changes = {change, 1},
					 .read_end = 1};

	change->twin = hub_find(site_twin_key(&work, "berlin", change->key));
	return control_admit(hub.controller, &work, target, &delivery);
}

static void put_default_class(const char *name, int year)
{
	hub_put(TEXT(BERLIN "ingressclasses/%s", name),
		JSON("{'apiVersion':'networking.k8s.io/v1','kind':'IngressClass','metadata':{"
		     "'name':'%s','creationTimestamp':'%d-01-01T00:00:00Z','annotations':{"
		     "'ingressclass.kubernetes.io/is-default-class':'true'}}}",
		     name, year));
}

static const char *class_after(const char *host, struct bytes class)
{
	hub_put(FLEET_OBJECTS INGRESS, wire_object("networking.k8s.io/v1", "Ingress", "{}",
						   MESSAGE(2, MESSAGE(3, STRING(1, host)), class)));
	assert_string_equal(settle(), "Complete");
	assert_contains(site_summary("berlin"), "Ready:");
	assert_contains(json_at(hub_get(BERLIN INGRESS), "spec.rules"), host);
	return field_of(hub_get(BERLIN INGRESS), "spec.ingressClassName");
}

/* A controller that adds a finalizer or an annotation does this. */
static void add_manager(const char *key)
{
	struct bytes metadata = wire_edit_append(&work, wire_edit_part(hub_get(key), WIRE_METADATA),
						 17, STRING(1, "controller"));

	hub_put(key, wire_edit_with_part(&work, hub_get(key), WIRE_METADATA, metadata));
}

static void an_ingress_gets_and_keeps_the_default_class_of_its_site(void **state)
{
	(void)state;
	begin();
	put_default_class("nginx", 2020);
	assert_string_equal(class_after("a.example", NO_OBJECT), "nginx");
	assert_string_equal(field_of(hub_get(OSLO INGRESS), "spec.ingressClassName"), "");
	add_manager(BERLIN INGRESS);
	assert_contains(site_summary("berlin"), "Ready:");
	put_default_class("traefik", 2021);
	put_default_class("named", 2019);
	assert_string_equal(class_after("b.example", NO_OBJECT), "nginx");
	assert_string_equal(class_after("c.example", STRING(4, "named")), "named");
	assert_string_equal(class_after("d.example", NO_OBJECT), "traefik");
}

static struct bytes admitted_pod(struct bytes fields)
{
	struct bytes pod =
		wire_object("v1", "Pod", "{}", MESSAGE(2, MESSAGE(2, STRING(1, "main")), fields));
	struct site_change change = {
		.key = BYTES_LITERAL("pods/shop/x"), .before = pod, .after = pod};

	assert_true(admit(&change, &revision_empty));
	assert_true(bytes_equal(change.before, change.after));
	return change.after;
}

static void a_pod_gets_its_token_pull_secrets_and_priority(void **state)
{
	struct bytes pod;

	(void)state;
	begin();
	hub_put(BERLIN "priorityclasses/x",
		object_of("PriorityClass", SITE_UID, "", "'globalDefault':true,'value':-7"));
	hub_put(BERLIN "serviceaccounts/shop/quiet",
		object_of(
			"ServiceAccount", SITE_UID, "",
			"'automountServiceAccountToken':false,'imagePullSecrets':[{'name':'p'}]"));
	pod = admitted_pod(NO_OBJECT);
	assert_string_equal(field_of(pod, "spec.serviceAccountName"), "default");
	assert_string_equal(field_of(pod, "spec.priority"), "-7");
	assert_contains(json_at(pod, "spec.containers"), "account','name':'kube-api-access-kedge'");
	assert_string_equal(
		json_at(pod, "spec.volumes"),
		"[{'name':'kube-api-access-kedge','projected':{'defaultMode':420,'sources':["
		"{'serviceAccountToken':{'expirationSeconds':3607,'path':'token'}},{'configMap':"
		"{'items':[{'key':'ca.crt','path':'ca.crt'}],'name':'kube-root-ca.crt'}},"
		"{'downwardAPI':{'items':[{'fieldRef':{'apiVersion':'v1',"
		"'fieldPath':'metadata.namespace'},'path':'namespace'}]}}]}}]");
	pod = admitted_pod(WORKSPACE_JOIN(&work, STRING(8, "quiet"), STRING(24, "named")));
	assert_string_equal(json_at(pod, "spec.volumes"), "");
	assert_string_equal(json_at(pod, "spec.imagePullSecrets"), "[{'name':'p'}]");
	assert_string_equal(field_of(pod, "spec.priorityClassName"), "named");
	assert_string_equal(json_at(admitted_pod(STRING(8, "missing")), "spec.volumes"), "");
	hub_put(BERLIN "priorityclasses/x", object_of("PriorityClass", SITE_UID, "", "'value':9"));
	assert_string_equal(field_of(admitted_pod(STRING(24, "x")), "spec.priority"), "9");
	assert_string_equal(field_of(admitted_pod(NO_OBJECT), "spec.priority"), "0");
	pod = admitted_pod(WORKSPACE_JOIN(&work, STRING(24, "x"), workspace_number(&work, 25, 5)));
	assert_string_equal(field_of(pod, "spec.priority"), "5");
}

static const char *admitted_class(struct bytes spec, size_t class_count)
{
	struct revision_object class = {
		.key = BYTES_LITERAL("storageclasses/x"),
		.value = object_of(
			"StorageClass", FLEET_UID,
			"'annotations':{'storageclass.kubernetes.io/is-default-class':'true'},",
			"'provisioner':'p'")};
	struct site_change change = {
		.key = BYTES_LITERAL("persistentvolumeclaims/shop/x"),
		.after = wire_object("v1", "PersistentVolumeClaim", "{}",
				     MESSAGE(2, STRING(1, "ReadWriteOnce"), spec))};

	assert_true(
		admit(&change, &(struct fleet_revision){.objects = &class, .count = class_count}));
	return field_of(change.after, "spec.storageClassName");
}

static void a_new_claim_gets_a_default_class_that_is_delivered_with_it(void **state)
{
	(void)state;
	begin();
	assert_string_equal(admitted_class(NO_OBJECT, 1), "x");
	assert_string_equal(admitted_class(NO_OBJECT, 0), "");
	assert_string_equal(admitted_class(STRING(5, ""), 1), "");
}

static bool orphans(const char *key, const char *uid)
{
	struct site_change change = {.key = bytes_of_string(key),
				     .before = config_map(uid, "", "")};

	hub_put(TEXT(BERLIN "%s", key), change.before);
	assert_true(admit(&change, &revision_empty));
	return change.orphans;
}

static void an_unapproved_deletion_orphans_the_claims_that_it_owns(void **state)
{
	(void)state;
	begin();
	hub_put(BERLIN "persistentvolumeclaims/shop/x",
		object_of("PersistentVolumeClaim", FLEET_UID,
			  "'ownerReferences':[{'uid':'" SITE_UID "'}],", "'spec':{}"));
	assert_true(orphans(SETTINGS, SITE_UID));
	assert_true(orphans("jobs/shop/x", SITE_UID));
	assert_true(orphans("clusterroles/x", SITE_UID));
	assert_false(orphans(SETTINGS, FLEET_UID));
	assert_false(orphans("statefulsets/shop/x", SITE_UID));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_claim_gets_a_default_class_that_is_delivered_with_it),
		cmocka_unit_test(an_ingress_gets_and_keeps_the_default_class_of_its_site),
		cmocka_unit_test(a_pod_gets_its_token_pull_secrets_and_priority),
		cmocka_unit_test(an_unapproved_deletion_orphans_the_claims_that_it_owns),
	};

	return cmocka_run_group_tests(tests, objects_setup, objects_teardown);
}
