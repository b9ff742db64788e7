/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/service_check.h"
#include "deploy/machine/doctor/shop_judge.h"
#include "deploy/machine/doctor/workloads.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(*(array)))

/* `summary` has "ALERT/GRACE ", "note " or "unknown " for each finding that is not ok. */
static void expect(struct findings *findings, const char *summary, const char *word)
{
	char found[1024] = "";
	bool has_word = !word[0];

	for (size_t i = 0; i < findings->count; i++) {
		const struct finding *finding = &findings->list[i];
		char *end = found + strlen(found);

		has_word |= strstr(finding->text, word) != NULL;
		if (finding->level >= FINDING_WARNING)
			snprintf(end, 64, "%s/%d ", finding->alert + strlen("Kedge"),
				 finding->grace_s);
		else if (finding->level != FINDING_OK)
			snprintf(end, 64, "%s ",
				 finding->level == FINDING_NOTE ? "note" : "unknown");
	}
	findings_fini(findings);
	assert_string_equal(found, summary);
	if (!has_word)
		fail_msg("no finding has the text \"%s\"", word);
}

/* The text has single quotes in place of double quotes. */
static json_t *parse(const char *text)
{
	char copy[2048];
	json_t *json;

	snprintf(copy, sizeof(copy), "%s", text);
	for (char *at = copy; (at = strchr(at, '\''));)
		*at = '"';
	json = json_loads(copy, 0, NULL);
	assert_non_null(json);
	return json;
}

static void an_outage_has_its_root_cause(void **state)
{
	static const struct {
		struct outage_facts facts;
		const char *summary, *word;
	} rows[] = {
		{{.unit = UNIT_STOPPED}, "ServerDown/15 ", "stopped"},
		{{.file_error = "owner"}, "ServerDown/15 ", "owner"},
		{{.unit = UNIT_STARTING}, "ServerDown/115 ", "starting"},
		{{.unit = UNIT_RUNNING}, "ServerDown/15 ", "respond"},
		{{.unit = UNIT_STARTING, .disk_hangs = true}, "ServerDown/15 ", "disk"},
		{{.is_read_only = true, .config_error = "x"}, "ServerDown/15 ", "read-only"},
		{{.is_full = true, .last_failure = "x"}, "ServerDown/15 ", "full"},
		{{UNIT_FAILED, "exit-code", .exit_status = 4}, "ServerDown/0 ", "corrupt"},
		{{UNIT_RESTARTING, "signal", .exit_status = 4}, "ServerDown/15 ", "signal"},
		{{UNIT_FAILED, "exit-code", .exit_status = 2}, "ServerDown/0 ", "configuration"},
		{{UNIT_FAILED, .config_error = "line 4"}, "ServerDown/0 ", "line 4"},
		{{.has_process = true, .config_error = "x"}, "ServerDown/15 ", "respond"},
		{{UNIT_RESTARTING, .result = "oom-kill"}, "ServerDown/15 ", "memory"},
		{{UNIT_RESTARTING, .last_failure = "in use"}, "ServerDown/15 ", "in use"},
	};
	struct findings findings = {0};

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		outage_judge(&rows[i].facts, &findings);
		expect(&findings, rows[i].summary, rows[i].word);
	}
}

#define NEW .service = "k3s", .store_serves = true, .has_credentials = EVIDENCE_NO, .api_error = "x"
#define INSTALLED .service = "k3s", .store_serves = true, .has_credentials = EVIDENCE_YES
#define WORKS INSTALLED, .uses_store = EVIDENCE_YES

static void kubernetes_is_healthy_only_with_evidence(void **state)
{
	static const struct {
		struct kubernetes_facts facts;
		const char *summary, *word;
	} rows[] = {
		{{WORKS}, "", "uses this kedge"},
		{{WORKS, .has_own_database = true}, "", ""},
		{{INSTALLED}, "unknown ", ""},
		{{.service = "k3s", .lacks_endpoint = true}, "unknown ", ""},
		{{NEW, .unit = UNIT_MISSING}, "note ", ""},
		{{NEW, .store_has_cluster = true}, "KubernetesDown/1800 ", ""},
		{{NEW, .unit = UNIT_RESTARTING}, "KubernetesDown/115 ", "exiting"},
		{{NEW, .store_has_cluster = true, .lacks_endpoint = true},
		 "KubernetesCannotRestart/65 KubernetesDown/115 ",
		 ""},
		{{INSTALLED, .unit = UNIT_STOPPED, .api_error = "x"},
		 "KubernetesDown/115 ",
		 "stopped"},
		{{INSTALLED, .api_error = "expired"}, "KubernetesDown/115 ", "expired"},
		{{"k3s", .has_credentials = EVIDENCE_YES, .api_error = "x"},
		 "KubernetesDown/115 ",
		 "kedge"},
		{{WORKS, .has_restarted = true}, "KubernetesDown/115 ", "exiting"},
		{{INSTALLED, .uses_store = EVIDENCE_NO}, "KubernetesUsesOtherStore/65 ", ""},
		{{INSTALLED, .uses_store = EVIDENCE_NO, .lacks_endpoint = true,
		  .has_own_database = true},
		 "KubernetesUsesOtherStore/15 ",
		 ""},
		{{WORKS, .lacks_endpoint = true}, "KubernetesCannotRestart/65 ", "endpoint"},
		{{WORKS, .is_disabled = true}, "KubernetesCannotRestart/65 ", "enabled"},
		{{WORKS, .empty_file = "a.key"}, "KubernetesCannotRestart/65 ", "a.key"},
	};
	struct findings findings = {0};

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		kubernetes_judge(&rows[i].facts, &findings);
		expect(&findings, rows[i].summary, rows[i].word);
	}
}

static void a_list_of_this_store_has_one_of_its_revisions(void **state)
{
	(void)state;
	assert_int_equal(revisions_judge(500, 700, 900), EVIDENCE_YES);
	assert_int_equal(revisions_judge(500, 501, 500), EVIDENCE_YES);
	assert_int_equal(revisions_judge(500, 400, 900), EVIDENCE_NO);
	assert_int_equal(revisions_judge(500, INT64_MAX, 900), EVIDENCE_NO);
	assert_int_equal(revisions_judge(500, 0, 900), EVIDENCE_UNKNOWN);
	assert_int_equal(revisions_judge(500, 700, 0), EVIDENCE_UNKNOWN);
}

#define LINKED "10.0.0.10", "eth0", .has_link = true, .has_own_address = true
#define READY LINKED, .keepalived = UNIT_RUNNING
#define ELSEWHERE .is_held_elsewhere = EVIDENCE_YES

static void exactly_one_machine_holds_the_virtual_ip(void **state)
{
	static const struct {
		struct virtual_ip_facts facts;
		const char *summary, *word;
	} rows[] = {
		{{READY, ELSEWHERE}, "", ""},
		{{READY, .is_held_here = true, .is_held_elsewhere = EVIDENCE_NO}, "", ""},
		{{READY, .is_held_here = true}, "unknown ", ""},
		{{READY, .is_held_here = true, ELSEWHERE}, "VirtualIpBroken/65 ", "both"},
		{{READY, .is_held_elsewhere = EVIDENCE_NO}, "VirtualIpBroken/65 ", "no machine"},
		{{READY, ELSEWHERE, .api_error = "refused"}, "KubernetesDown/115 ", "refused"},
		{{READY, ELSEWHERE, .is_disabled = true}, "FailoverBroken/65 ", "reboot"},
		{{LINKED, ELSEWHERE, .keepalived = UNIT_FAILED}, "FailoverBroken/65 ", "running"},
		{{LINKED, ELSEWHERE, .keepalived = UNIT_STARTING}, "FailoverBroken/115 ", ""},
		{{LINKED, ELSEWHERE}, "unknown ", ""},
		{{"10.0.0.10", .interface = "eth0"}, "FailoverBroken/65 unknown ", "down"},
		{{"10.0.0.10", "eth0", .has_link = true, ELSEWHERE},
		 "FailoverBroken/65 ",
		 "no address"},
		{{.address = "10.0.0.10"}, "FailoverBroken/65 unknown ", "lacks"},
	};
	struct findings findings = {0};

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		virtual_ip_judge(&rows[i].facts, &findings);
		expect(&findings, rows[i].summary, rows[i].word);
	}
}

#define NODE(more) "{'status': {'conditions': [{'type': 'Ready', 'status': 'True'}]}, " more "}"
#define TUNNEL(rest) NODE("'metadata': {'annotations': {'flannel.alpha.coreos.com/" rest "}}")

static void a_node_takes_pods_and_their_traffic(void **state)
{
	static const struct {
		const char *node;
		bool is_foreign;
		const char *summary;
	} rows[] = {
		{TUNNEL("public-ip': '10.0.0.1'"), false, ""},
		{TUNNEL("public-ip': '10.0.0.10'"), false, "FailoverBroken/65 "},
		{TUNNEL("public-ip': '10.0.0.7'"), true, "FailoverBroken/65 "},
		{TUNNEL("public-ip-overwrite': '203.0.113.1'"), true, ""},
		{NODE("'spec': {'unschedulable': true}"), false, "FailoverBroken/115 "},
		{"{}", false, "FailoverBroken/115 "},
	};
	struct findings findings = {0};

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		json_t *node = parse(rows[i].node);
		json_t *nodes = json_pack("[Oo]", node, parse(NODE("'spec': {}")));

		node_judge(&(struct node_facts){node, nodes, true, "10.0.0.10", rows[i].is_foreign},
			   &findings);
		json_decref(nodes);
		expect(&findings, rows[i].summary, "");
		json_decref(node);
	}
}

#define TAINTED(key) NODE("'spec': {'taints': [{'key': 'own'}, {'key': '" key "'}]}")
#define FULL TAINTED("node.kubernetes.io/disk-pressure")
#define CORDONED \
	NODE("'spec': {'unschedulable': true, 'taints': [{'key': " \
	     "'node.kubernetes.io/unschedulable'}]}")

static void a_tainted_node_takes_no_pods(void **state)
{
	static const struct {
		const char *nodes, *summary, *word;
	} rows[] = {
		{"[" FULL "]", "PodsCannotRun/115 ", "disk-pressure"},
		{"[{}]", "PodsCannotRun/115 ", "not ready"},
		{"[" TAINTED("node.kubernetes.io/out-of-service") "]", "PodsCannotRun/115 ",
		 "out-of"},
		{"[" TAINTED("example.com/gpu") "]", "", "ready for Pods"},
		{"[" CORDONED "]", "note ", "cordoned"},
		{"[" FULL ", " FULL "]", "PodsCannotRun/115 FailoverBroken/115 ", ""},
		{"[" FULL ", " CORDONED "]", "PodsCannotRun/115 FailoverBroken/115 ", ""},
		{"[" FULL ", " TAINTED("own") "]", "FailoverBroken/115 ", "disk-pressure"},
		{"[" TAINTED("own") ", " FULL "]", "", "ready for Pods"},
	};
	struct findings findings = {0};

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		json_t *nodes = parse(rows[i].nodes);

		node_judge(&(struct node_facts){json_array_get(nodes, 0), nodes,
						json_array_size(nodes) > 1, "", false},
			   &findings);
		expect(&findings, rows[i].summary, rows[i].word);
		json_decref(nodes);
	}
}

#define WITH_STATUS(owner, status) \
	"{'metadata': {'namespace': 'shop', 'ownerReferences': [{'kind': '" owner "', " \
	"'name': 'web'}]}, 'status': {" status "}}"
#define WAITS(owner, reason) \
	WITH_STATUS(owner, \
		    "'containerStatuses': [{'state': {'waiting': {'reason': '" reason "'}}}]")
#define NO_SANDBOX "'conditions': [{'type': 'PodReadyToStartContainers', 'status': 'False'}]"
#define NO_NODE "'conditions': [{'type': 'PodScheduled', 'status': 'False'}]"
#define SERVES WITH_STATUS("StatefulSet", "'conditions': [{'type': 'Ready', 'status': 'True'}]")

static void a_workload_that_is_down_for_lack_of_its_image_is_reported(void **state)
{
	static const struct {
		const char *pods;
		bool is_for_hub;
		const char *summary, *word;
	} rows[] = {
		{"[" WAITS("StatefulSet", "ImagePullBackOff") "]", false, "PodsCannotRun/115 ",
		 "StatefulSet shop/web"},
		{"[" WAITS("StatefulSet", "ErrImagePull") "]", true, "PodsCannotRun/115 ",
		 "unlisted"},
		{"[" WAITS("StatefulSet", "ErrImagePull") ", " SERVES "]", false, "", ""},
		{"[" WAITS("StatefulSet", "ContainerCreating") "]", false, "", ""},
		{"[" WITH_STATUS("StatefulSet", NO_SANDBOX) "]", false, "PodsCannotRun/115 ",
		 "waiting"},
		{"[" WITH_STATUS("StatefulSet", NO_NODE) "]", false, "PodsCannotRun/115 ",
		 "accepts"},
		{"[" WITH_STATUS("StatefulSet", "'phase': 'Pending'") "]", false,
		 "PodsCannotRun/115 ", ""},
		{"[" WAITS("StatefulSet", "CrashLoopBackOff") "]", false, "", ""},
		{"[" WAITS("DaemonSet", "ErrImagePull") "]", false, "", ""},
	};
	struct findings findings = {0};

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		json_t *pods = parse(rows[i].pods);

		workloads_judge(
			&(struct workload_facts){.pods = pods, .is_for_hub = rows[i].is_for_hub},
			&findings);
		expect(&findings, rows[i].summary, rows[i].word);
		json_decref(pods);
	}
}

#define POD(namespace, owner, spec) \
	"{'metadata': {'name': 'web-5f-x', 'namespace': '" namespace "', " \
	"'labels': {'pod-template-hash': '5f'}, " \
	"'ownerReferences': [{'kind': '" owner "', 'name': 'web-5f'}]}, " \
	"'status': {'phase': 'Running'}, 'spec': {'nodeName': 'a', " spec "}}"
#define DAEMON \
	"{'metadata': {'ownerReferences': [{'kind': 'DaemonSet'}]}, " \
	"'status': {'phase': 'Running'}, 'spec': {" IMAGE("absent") "}}"
#define IMAGE(name) "'containers': [{'image': '" name "'}]"
#define CLAIM(name) "'volumes': [{'persistentVolumeClaim': {'claimName': '" name "'}}]"
#define WEB(spec) POD("shop", "ReplicaSet", spec)

static void workloads_that_cannot_move_are_named_unless_they_are_local(void **state)
{
	static const struct {
		const char *pod, *summary, *word;
	} rows[] = {
		{WEB(IMAGE("nginx")), "", ""},
		{WEB(IMAGE("nginx:1@sha256:ab")), "", ""},
		{WEB(IMAGE("host:5000/app")), "", ""},
		{WEB(IMAGE("nginx:2")), "note ", "Deployment shop/web "},
		{WEB("'initContainers': [{'image': 'own'}]"), "note ", "image"},
		{WEB("'containers': [{'image': 'nginx', 'imagePullPolicy': 'Always'}]"), "note ",
		 "Always"},
		{WEB("'volumes': [{'emptyDir': {}}, {'image': {'reference': 'own'}}]"), "note ",
		 "only on one"},
		{WEB("'volumes': [{'image': {'reference': 'nginx', 'pullPolicy': 'Always'}}]"),
		 "note ", "Always"},
		{WEB("'ephemeralContainers': [{'image': 'own'}]"), "", ""},
		{DAEMON, "", ""},
		{WEB(CLAIM("disk")), "note ", "volume"},
		{WEB(CLAIM("nfs")), "", ""},
		{POD("other", "ReplicaSet", CLAIM("disk")), "", ""},
		{POD("other", "ReplicaSet", IMAGE("own")), "note ", "1 unlisted"},
		{POD("private", "ReplicaSet", IMAGE("own")), "note ", "1 unlisted"},
		{POD("hidden", "ReplicaSet", IMAGE("own")), "note ", "1 unlisted"},
	};
	json_t *nodes =
		parse("[{'metadata': {'name': 'a'}, 'status': {'images': [{'names': ['own']}]}}, "
		      "{'status': {'images': [{'names': ['docker.io/library/nginx@sha256:ab', "
		      "'docker.io/library/nginx:latest', 'host:5000/app:latest']}]}}]");
	json_t *volumes =
		parse("[{'status': {'phase': 'Bound'}, 'spec': {'local': {}, 'claimRef': "
		      "{'namespace': 'shop', 'name': 'disk'}}}, {'status': {'phase': 'Bound'}, "
		      "'spec': {'claimRef': {'namespace': 'shop', 'name': 'nfs'}}}]");
	json_t *pods = json_array(),
	       *images = json_object_get(json_object_get(json_array_get(nodes, 1), "status"),
					 "images");
	struct workload_facts facts = {nodes, pods, volumes, true, NULL, "shop,private,hidden"};
	char problem[RULES_PROBLEM_BYTES] = "";
	struct findings findings = {0};
	struct rules *rules = NULL;

	(void)state;
	if (rules_parse(
		    BYTES_LITERAL("profile: twin\nnamespaces: [{namespace: private, flow: never}]\n"
				  "rules: [{key: deployments/hidden, flow: never}]\n"),
		    &rules, problem))
		fail_msg("%s", problem);
	facts.rules = rules;
	for (size_t i = 0; i < COUNT(rows); i++) {
		json_array_clear(pods);
		json_array_append_new(pods, parse(rows[i].pod));
		json_array_append_new(pods, parse(rows[i].pod));
		workloads_judge(&facts, &findings);
		expect(&findings, rows[i].summary, rows[i].word);
	}
	facts.is_for_hub = false;
	workloads_judge(&facts, &findings);
	expect(&findings, "note ", "hidden/web");
	while (json_array_size(images) < 50)
		json_array_append_new(images, json_object());
	workloads_judge(&facts, &findings);
	expect(&findings, "unknown ", "");
	rules_free(rules);
	json_decref(nodes);
	json_decref(volumes);
	json_decref(pods);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_outage_has_its_root_cause),
		cmocka_unit_test(kubernetes_is_healthy_only_with_evidence),
		cmocka_unit_test(a_list_of_this_store_has_one_of_its_revisions),
		cmocka_unit_test(exactly_one_machine_holds_the_virtual_ip),
		cmocka_unit_test(a_node_takes_pods_and_their_traffic),
		cmocka_unit_test(a_tainted_node_takes_no_pods),
		cmocka_unit_test(a_workload_that_is_down_for_lack_of_its_image_is_reported),
		cmocka_unit_test(workloads_that_cannot_move_are_named_unless_they_are_local),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
