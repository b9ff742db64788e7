/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/shop_check.h"

#include "deploy/machine/doctor/distribution.h"
#include "deploy/machine/doctor/failover_check.h"
#include "deploy/machine/doctor/k3s_node.h"
#include "deploy/machine/doctor/limit_check.h"
#include "deploy/machine/doctor/service_check.h"
#include "deploy/machine/doctor/setup_check.h"
#include "deploy/machine/doctor/shop_judge.h"
#include "deploy/machine/doctor/verdict.h"
#include "deploy/machine/system/k3s_guard.h"
#include "shim/app/runtime/recorded_findings.h"
#include "shim/base/slice.h"
#include "shim/store/internal.h"
#include "sync/core/object/object_json.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define STORE_AGE_MAX_S 900
#define STORE_AGE_IN_PAIR_S 120 /* only the store shows a rotation on the other machine */
#define STORE_AGE_AFTER_ERROR_S 40 /* less than GRACE_CHANGE_S, so that old facts raise no alarm */
#define CERTIFICATES_AGE_MAX_S 300
#define GRACE_WITHHELD_S 1200 /* two runs of kedge-renew-k3s.timer */

struct shop {
	const struct machine_survey *survey;
	const json_t *k3s_unit;
	struct k3s_server k3s;
	bool has_k3s;
	bool renews_k3s;
	char inputs[256]; /* of the cached steps */
	struct cluster_facts stored;
	struct kube_api api;
	bool has_credentials;
	bool is_ready;
	json_t *nodes;
};

/* --- the stored cluster and the files of its distribution ------------------------------------- */

static long long changed_s(const struct shop *shop, const char *name)
{
	char path[K3S_PATH_BYTES];
	struct stat file;

	snprintf(path, sizeof(path), "%s/server/%s", shop->k3s.data_dir, name);
	return stat(path, &file) ? 0 : (long long)file.st_ctime;
}

/* The facts are kept as bytes.  That is safe, because each build discards the memory of others. */
static json_t *read_store(void *context)
{
	const struct machine_survey *survey = ((struct shop *)context)->survey;
	char name[HOST_VALUE_BYTES], digits[2 * sizeof(struct cluster_facts) + 1];
	struct cluster_facts facts;

	k3s_node_name(name);
	if (!cluster_facts_read(survey->config->data_dir, name, &survey->user, &facts))
		return NULL;
	slice_hex((const uint8_t *)&facts, sizeof(facts), digits);
	return json_string(digits);
}

static bool load_store(struct shop *shop)
{
	const struct machine_survey *survey = shop->survey;
	bool had_error = json_is_true(json_object_get(survey->memory, "store-error"));
	const int age_s = json_object_get(survey->status, "pair-status") ? STORE_AGE_IN_PAIR_S
									 : STORE_AGE_MAX_S;
	const struct survey_step step = {"store", shop->inputs,
					 had_error ? STORE_AGE_AFTER_ERROR_S : age_s, read_store,
					 shop};
	json_t *digits;
	bool ok;

	/* Opening the database of a stopped server would create files next to it.  A hub is left
	 * out because reading all its twins would take long. */
	if (!survey->status || survey->config->sync_listen[0])
		return false;
	digits = survey_cached(survey->memory, &step, recorded_findings_now_s());
	ok = json_is_string(digits) &&
	     OPENSSL_hexstr2buf_ex((uint8_t *)&shop->stored, sizeof(shop->stored), NULL,
				   json_string_value(digits), 0);
	if (!ok && (shop->has_k3s || kube_api_of_other(&shop->api)))
		findings_say(survey->findings, FINDING_UNKNOWN, "distribution", "run `kedge check`",
			     "the token and the keys of Kubernetes were not checked, because the "
			     "database is damaged or too slow to read");
	json_decref(digits);
	return ok;
}

static void check_distribution(struct shop *shop)
{
	const struct machine_survey *survey = shop->survey;
	struct findings found = {0};
	struct doctor doctor = {.config = survey->config, .findings = &found};

	doctor_distribution(&doctor, load_store(shop) ? &shop->stored : NULL);
	for (size_t i = 0; i < found.count; i++) {
		struct finding finding = found.list[i];

		if (finding.level == FINDING_WRONG && !finding.alert) {
			finding.alert = problem_kinds[PROBLEM_KUBERNETES_CANNOT_RESTART].name;
			finding.grace_s = GRACE_CHANGE_S;
		}
		/* The warnings are advice for a migration, and can name objects that stay local. */
		if (finding.alert || !survey->memory)
			findings_add(survey->findings, &finding);
	}
	json_object_set_new(survey->memory, "store-error", json_boolean(found.wrong_count));
	findings_fini(&found);
}

static json_t *read_certificates(void *context)
{
	const struct shop *shop = context;
	struct findings found = {0};
	json_t *result;

	doctor_kube(&(struct doctor){.findings = &found, .renews_k3s = shop->renews_k3s});
	result = verdicts_encode(&found);
	findings_fini(&found);
	return result;
}

static void report_withheld(struct findings *findings, bool is_overdue)
{
	char cause[HOST_FILE_BYTES];

	if (host_file_read(K3S_WITHHELD_FILE, cause))
		findings_report(findings,
				VERDICT(CONTROL_PLANE_CERTIFICATE_EXPIRES, "renewal",
					is_overdue ? 0 : GRACE_WITHHELD_S,
					"fix the cause. If a change is intended, run `systemctl "
					"restart k3s` on one machine at a time"),
				"kedge does not restart k3s to renew its certificates, because %s",
				cause);
}

static void check_certificates(struct shop *shop)
{
	const struct survey_step step = {"certificates", shop->inputs, CERTIFICATES_AGE_MAX_S,
					 read_certificates, shop};
	json_t *found = survey_cached(shop->survey->memory, &step, recorded_findings_now_s());
	struct findings *findings = shop->survey->findings;
	const size_t problems = findings->warning_count + findings->wrong_count;

	verdicts_decode(found, findings);
	if (shop->renews_k3s)
		report_withheld(findings,
				findings->warning_count + findings->wrong_count > problems);
	json_decref(found);
}

/* --- Kubernetes ------------------------------------------------------------------------------- */

/* A machine can also run a cluster that has nothing to do with this kedge. */
static bool is_meant_for_k3s(const struct shop *shop)
{
	const struct config *config = shop->survey->config;
	char endpoint[HOST_VALUE_BYTES];

	if (shop->survey->is_set_up)
		return true;
	if (!shop->has_k3s)
		return false;
	return (shop->stored.k3s_token_hash[0] && shop->stored.has_api_server) ||
	       (k3s_setting(shop->k3s.program, "datastore-endpoint", endpoint) &&
		(strstr(config->listen_client_urls, endpoint) ||
		 strstr(config->advertise_client_urls, endpoint)));
}

static void find_empty_file(const struct shop *shop, char ret_path[K3S_PATH_BYTES])
{
	char pattern[K3S_PATH_BYTES];
	glob_t files = {0};
	struct stat file;

	snprintf(pattern, sizeof(pattern), "%s/server/tls/{,etcd/}*.{crt,key}", shop->k3s.data_dir);
	(void)glob(pattern, GLOB_BRACE, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++)
		if (!stat(files.gl_pathv[i], &file) && !file.st_size)
			snprintf(ret_path, K3S_PATH_BYTES, "%s", files.gl_pathv[i]);
	globfree(&files);
}

/* In a crash loop, the API can be ready at the moment of a check.  One restart is not a loop. */
static bool keeps_restarting(const struct shop *shop)
{
	json_int_t count = strtol(object_json_text(shop->k3s_unit, "NRestarts"), NULL, 10);
	json_t *memory = shop->survey->memory;
	json_int_t older = count, old = count, last = count;

	(void)json_unpack(json_object_get(memory, "restarts"), "[III]", &older, &old, &last);
	json_object_set_new(memory, "restarts", json_pack("[III]", old, last, count));
	return count > last && count > older + 1;
}

/* The resource version of a list is the revision of the datastore. */
static enum evidence list_nodes(struct shop *shop)
{
	const struct machine_survey *survey = shop->survey;
	int64_t before = object_json_integer(survey->status, "revision"), after = before, listed;

	shop->nodes = kube_api_get(&shop->api, "/api/v1/nodes");
	listed = strtoll(object_json_text(shop->nodes, "metadata.resourceVersion"), NULL, 10);
	if (!survey_is_serving(survey))
		return EVIDENCE_UNKNOWN;
	if (revisions_judge(before, listed, after) == EVIDENCE_NO) {
		json_t *status = survey_ask_server(survey);

		after = object_json_integer(status, "revision");
		json_decref(status);
	}
	return revisions_judge(before, listed, after);
}

static void check_kubernetes(struct shop *shop)
{
	char why[KUBE_API_WHY_BYTES] = "it has not created its certificates",
	     empty_file[K3S_PATH_BYTES] = "";
	char syntax_error[K3S_PATH_BYTES] = "";
	struct kubernetes_facts facts = {
		.store_has_cluster = shop->stored.has_nodes,
		.store_serves = survey_is_serving(shop->survey),
		.api_error = why,
		.empty_file = empty_file,
		.syntax_error = syntax_error,
	};

	if (is_meant_for_k3s(shop)) {
		kube_api_of_k3s(&shop->k3s, &shop->api);
		facts.unit = systemctl_state(shop->k3s_unit);
		facts.is_disabled = systemctl_is_disabled(shop->k3s_unit);
		facts.has_restarted = keeps_restarting(shop);
		facts.has_own_database =
			changed_s(shop, "db/state.db") || changed_s(shop, "db/etcd/member");
		facts.lacks_endpoint = !k3s_has_endpoint(&shop->k3s);
		if (facts.lacks_endpoint && k3s_is_guarded() && !geteuid())
			facts.guard = k3s_guard_judge(&shop->k3s);
		find_empty_file(shop, empty_file);
		k3s_find_syntax_error(&shop->k3s, syntax_error);
	} else if (!shop->stored.has_api_server || !kube_api_of_other(&shop->api)) {
		return;
	}
	facts.service = shop->api.unit;
	if (!access(shop->api.key_file, R_OK))
		facts.has_credentials = EVIDENCE_YES;
	else if (errno == ENOENT)
		facts.has_credentials = EVIDENCE_NO;
	shop->has_credentials = facts.has_credentials == EVIDENCE_YES;
	shop->is_ready = shop->has_credentials && kube_api_is_ready(&shop->api, why);
	if (shop->is_ready)
		facts.uses_store = list_nodes(shop);
	/* A k3s that was configured by hand can have its endpoint in any script. */
	if (!shop->survey->is_set_up &&
	    (!facts.has_own_database || facts.uses_store != EVIDENCE_NO))
		facts.lacks_endpoint = false;
	kubernetes_judge(&facts, shop->survey->findings);
}

/* Each start of the server writes its lock file. */
static long long server_started_s(const char *data_dir)
{
	char path[PATH_MAX];
	struct stat file;

	snprintf(path, sizeof(path), "%s/" STORE_LOCK_NAME, data_dir);
	return lstat(path, &file) ? 0 : (long long)file.st_mtime;
}

void shop_check(struct machine_survey *survey)
{
	struct shop shop = {.survey = survey};

	signal(SIGPIPE, SIG_IGN);
	survey->status = survey_ask_server(survey);
	service_check(survey);
	setup_check(survey);
	shop.has_k3s = k3s_find(&shop.k3s);
	if (!shop.has_k3s)
		shop.k3s = k3s_server_of("k3s");
	if (!strcmp(shop.k3s.program, "k3s"))
		shop.k3s_unit = json_object_get(survey->units, "k3s.service");
	shop.renews_k3s =
		k3s_is_guarded() &&
		systemctl_state(json_object_get(survey->units, K3S_RENEW_TIMER)) == UNIT_RUNNING;
	snprintf(shop.inputs, sizeof(shop.inputs), "%d %lld %lld %lld %lld", shop.renews_k3s,
		 survey->status ? server_started_s(survey->config->data_dir) : 0,
		 changed_s(&shop, "token"), changed_s(&shop, "tls"),
		 changed_s(&shop, "tls/serving-kube-apiserver.crt"));
	check_distribution(&shop);
	check_certificates(&shop);
	check_kubernetes(&shop);
	limit_check_machine(survey, shop.is_ready ? &shop.api : NULL);
	failover_check(survey, shop.has_credentials ? &shop.api : NULL, shop.is_ready, shop.nodes);
	json_decref(shop.nodes);
}
