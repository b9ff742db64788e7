/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upgrade/site.h"

#include "deploy/machine/doctor/k3s_node.h"
#include "deploy/machine/doctor/survey.h"
#include "deploy/machine/system/upgrade_source.h"
#include "deploy/machine/upgrade/packages.h"
#include "deploy/machine/upgrade/status.h"
#include "deploy/machine/upkeep/restart_lock.h"
#include "deploy/machine/upkeep/site_keys.h"
#include "deploy/machine/upkeep/upkeep.h"
#include "shim/base/base64.h"
#include "shim/base/clock.h"
#include "shim/base/disk_space.h"
#include "shim/base/limits.h"
#include "shim/base/small_file.h"
#include "shim/pair/state.h"
#include "sync/core/object/object_json.h"
#include "sync/fleet/service/time_zones.h"
#include "sync/kube/upgrade_definition.h"

#include <string.h>
#include <unistd.h>

#define NAMESPACE "/api/v1/namespaces/" UPGRADE_NAMESPACE
#define OBJECT "/apis/kedge.dev/v1alpha1/namespaces/" UPGRADE_NAMESPACE "/upgrades/" UPGRADE_NAME
#define CRD "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/" UPGRADE_DEFINITION_NAME
/* Leases in this namespace do not replicate, so the probe costs no traffic. */
#define PROBE "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kedge-upgrade"
#define APPLY "?fieldManager=kedge-upgrade&force=true"
#define HTTP_NOT_FOUND 404
/* This is less than the store's reserve, so a release that only writes too much is reverted. */
#define START_BYTES ((uint64_t)4 * MIB)

/* A machine that replaces a member inherits its claim and its report, and corrects both. */
static const char *const members[] = {"first", "second"};
static const char *const report_keys[] = {"/kedge/upgrade/first", "/kedge/upgrade/second"};

/* Releases the body. */
static bool call_api(const struct upgrade_view *view, const char *method, const char *target,
		     json_t *body)
{
	const int status =
		kube_api_send(&view->api, &(struct kube_call){method, target, body}, NULL);

	json_decref(body);
	return status / 100 == 2;
}

static bool is_absent(const struct upgrade_view *view, const char *target, json_t **ret_json)
{
	return kube_api_send(&view->api, &(struct kube_call){.target = target}, ret_json) ==
	       HTTP_NOT_FOUND;
}

static json_t *empty_object(const char *version, const char *kind)
{
	return json_pack("{ss ss s{ss}}", "apiVersion", version, "kind", kind, "metadata", "name",
			 UPGRADE_NAMESPACE);
}

/* With a resourceVersion, the API server reads from its cache, which only a watch can fill. */
static bool try_write(const struct upgrade_view *view)
{
	json_t *lease = empty_object("coordination.k8s.io/v1", "Lease"), *stored = NULL;
	char cached[UPGRADE_WORD_BYTES];
	bool ok;

	(void)kube_api_send(&view->api, &(struct kube_call){"PATCH", PROBE APPLY, lease}, &stored);
	snprintf(cached, sizeof(cached), PROBE "?resourceVersion=%s",
		 object_json_text(stored, "metadata.resourceVersion"));
	ok = stored && call_api(view, "GET", cached, NULL) && call_api(view, "DELETE", PROBE, NULL);
	json_decref(lease);
	json_decref(stored);
	return ok;
}

static bool is_full(const char *directory)
{
	struct disk_space disk = disk_space_of(directory);

	return disk.free_bytes < (int64_t)START_BYTES || disk.lacks_inodes;
}

static void read_server(struct upgrade_view *view, struct upgrade_facts *facts)
{
	struct member_record member;
	struct config config;
	struct machine_survey survey = {.config = &config};

	if (upkeep_load_config(&config)) {
		survey_begin(&survey);
		for (int attempt = 0; attempt < 2 && !survey.status; attempt++)
			survey.status = survey_ask_server(&survey);
		facts->is_disk_full = is_full(config.data_dir);
	}
	upgrade_read_server(survey.status, &facts->server);
	if (facts->server.is_pair && pair_state_read(config.data_dir, &member)) {
		base64_encode(facts->member_id, bytes_of(member.id, PAIR_ID_BYTES), BASE64_URL);
		base64_encode(facts->peer_id, bytes_of(member.other_id, PAIR_ID_BYTES), BASE64_URL);
	}
	UPGRADE_SET(
		facts->invocation,
		object_json_text(json_object_get(survey.units, "kedge.service"), "InvocationID"));
	view->database_bytes = object_json_integer(survey.status, "database-bytes");
	survey_fini(&survey);
	config_fini(&config);
}

static const char *judge_window(const char *window)
{
	const struct time_zones zones = time_zones_of_system();
	const enum window_state state =
		window ? window_judge(window, &zones, clock_system.wall_ms(NULL)).state
		       : WINDOW_OPEN;

	if (state == WINDOW_INVALID)
		return "The maintenance window is invalid, or the package tzdata is missing.";
	return state == WINDOW_OPEN ? NULL : "The maintenance window is closed.";
}

static void read_request(struct upgrade_view *view, struct upgrade_facts *facts)
{
	json_t *values = NULL;

	facts->has_api = is_absent(view, OBJECT, &view->object);
	if (!view->object)
		return;
	UPGRADE_SET(facts->target, object_json_text(view->object, "spec.kedge"));
	snprintf(facts->request, sizeof(facts->request), "%.64s/%lld/%s",
		 object_json_text(view->object, "metadata.uid"),
		 (long long)object_json_integer(view->object, "metadata.generation"),
		 facts->target);
	facts->has_api = is_absent(view, NAMESPACE "/configmaps/site", &values) || values;
	facts->closed_window =
		judge_window(json_string_value(object_json_at(values, "data." UPGRADE_WINDOW_KEY)));
	json_decref(values);
}

static bool read_report(bool is_second, json_t **ret_report)
{
	json_t *text = site_keys_get(report_keys[is_second]);

	if (!text)
		return false;
	*ret_report = json_loads(json_string_value(text), 0, NULL);
	json_decref(text);
	return true;
}

/* The claim is read first, so the peer's report is at least as new as the end of its claim. */
static void read_turn(struct upgrade_view *view, struct upgrade_facts *facts)
{
	const bool is_second = facts->server.is_second;
	json_t *holder = restart_lock_holder(), *peer = NULL;

	UPGRADE_SET(view->holder, json_is_string(holder) ? json_string_value(holder) : "");
	if (!holder || !read_report(is_second, &view->published) || !read_report(!is_second, &peer))
		facts->turn = TURN_UNKNOWN;
	else if (!view->holder[0])
		facts->turn = json_is_null(holder) ? TURN_FREE : TURN_OF_K3S;
	else if (facts->server.is_pair && !strcmp(view->holder, members[!is_second]))
		facts->turn = TURN_OF_PEER;
	else
		facts->turn = TURN_MINE;
	upgrade_report_decode(peer, &facts->peer);
	upgrade_forget_replaced_peer(facts);
	json_decref(holder);
	json_decref(peer);
}

static void read_cluster(struct upgrade_view *view, bool tries_write, struct upgrade_facts *facts)
{
	const struct k3s_server k3s = k3s_server_of("k3s");
	struct ready_servers ready = {0};

	kube_api_of_k3s(&k3s, &view->api);
	for (int attempt = 0; tries_write && attempt < 2 && !facts->can_write; attempt++)
		facts->can_write = try_write(view);
	read_request(view, facts);
	if (tries_write || release_rank(facts->target) > release_rank(facts->server.version))
		ready = kube_api_ready_servers(&view->api, facts->node);
	facts->is_node_ready = ready.has_node;
	facts->is_peer_node_ready = ready.count > ready.has_node;
	read_turn(view, facts);
}

void upgrade_observe(struct upgrade_view *view, bool tries_write, struct upgrade_facts *ret_facts)
{
	char node[HOST_VALUE_BYTES];

	upgrade_view_fini(view);
	*ret_facts = (struct upgrade_facts){.has_consent = !access(UPGRADE_SOURCE_FILE, F_OK)};
	(void)small_file_read("/proc/sys/kernel/random/boot_id", ret_facts->boot,
			      sizeof(ret_facts->boot));
	k3s_node_name(node);
	UPGRADE_SET(ret_facts->node, node);
	read_server(view, ret_facts);
	/* A connection to the client port would start a server that an operator has stopped. */
	if (ret_facts->server.version[0])
		read_cluster(view, tries_write, ret_facts);
	packages_query(&ret_facts->package);
	ret_facts->now_s = clock_now_ns(&clock_system) / NS_PER_SECOND;
}

/* The definition tells the hub that the site allows upgrades.  Each request refreshes it. */
static void define(const struct upgrade_view *view, const struct upgrade_facts *facts)
{
	if (!facts->has_consent || !facts->has_api)
		return;
	if (!view->object && is_absent(view, NAMESPACE, NULL))
		(void)call_api(view, "PATCH", NAMESPACE APPLY, empty_object("v1", "Namespace"));
	if (view->object ? !object_json_is(view->published, "request", facts->request)
			 : is_absent(view, CRD, NULL))
		(void)call_api(view, "PATCH", CRD APPLY, upgrade_definition());
}

bool upgrade_publish(struct upgrade_view *view, const struct upgrade_facts *facts,
		     const struct upgrade_report *report)
{
	json_t *json = upgrade_report_encode(report), *status;
	char *text = json_dumps(json, JSON_COMPACT);
	const bool ok = text && facts->turn != TURN_UNKNOWN &&
			(json_equal(json, view->published) ||
			 site_keys_put(report_keys[facts->server.is_second], text));

	free(text);
	json_decref(json);
	if (!ok)
		return false;
	define(view, facts);
	/* After a conflict, the next run of either member writes the status. */
	status = view->object ? upgrade_status(view->object, facts, report) : NULL;
	if (status && !json_object_set_new(view->object, "status", status))
		(void)call_api(view, "PUT", OBJECT "/status", json_incref(view->object));
	return true;
}

bool upgrade_claim(const struct upgrade_facts *facts)
{
	return restart_lock_claim(members[facts->server.is_second]);
}

void upgrade_view_fini(struct upgrade_view *view)
{
	json_decref(view->object);
	json_decref(view->published);
	view->object = view->published = NULL;
}
