/* SPDX-License-Identifier: Apache-2.0 */
/* renew.c - `kedge k3s renew`: collects the facts for renewal_plan.h, and restarts k3s. */
#include "deploy/machine/upkeep/upkeep.h"

#include "deploy/machine/doctor/kube_api.h"
#include "deploy/machine/doctor/shop_check.h"
#include "deploy/machine/doctor/shop_judge.h"
#include "deploy/machine/setup/managed_files.h"
#include "deploy/machine/system/systemctl.h"
#include "deploy/machine/upkeep/renewal_plan.h"
#include "deploy/machine/upkeep/restart_lock.h"
#include "shim/app/cli/verb.h"
#include "shim/app/serve/preflight.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/problem_table.h"
#include "shim/metrics/kube_certificates.h"
#include "sync/core/object/object_json.h"
#include "sync/enrol/hub.h"

#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* The time of this file is that of the last restart. */
#define RESTART_STAMP SETUP_SECRETS_DIR "/k3s-restarted"

static void add_obstacle(struct renewal_facts *facts, enum obstacle kind, const char *cause)
{
	if (!facts->obstacles[kind][0])
		snprintf(facts->obstacles[kind], OBSTACLE_BYTES, "%s", cause);
}

static int64_t written_s(const char *path)
{
	struct stat file;

	return stat(path, &file) ? 0 : file.st_mtime;
}

/* --- facts ------------------------------------------------------------------------------------ */

/* The agent's certificates need no check, because they are issued at every start. */
static enum certificate_need read_certificates(const struct k3s_server *k3s,
					       struct renewal_facts *facts)
{
	enum certificate_need result = CERTIFICATE_LASTS;
	struct kube_certificates found;
	const time_t now = time(NULL);
	struct tm local = {0};

	localtime_r(&now, &local);
	*facts = (struct renewal_facts){
		.now_s = now, .local_hour = local.tm_hour, .restarted_s = written_s(RESTART_STAMP)};
	if (now < ENROL_CLOCK_MIN_S)
		add_obstacle(facts, OBSTACLE_CANNOT_START, "the clock is not set");
	kube_certificates_read_k3s(k3s->data_dir, &found);
	for (const struct kube_certificate *at = found.soonest; at < found.soonest + found.count;
	     at++) {
		const enum certificate_need need =
			renewal_need(facts, at->expiry_s, written_s(at->path));

		if (at->expiry_s <= now && strstr(at->path, "/tls/server-ca.crt"))
			add_obstacle(facts, OBSTACLE_CANNOT_START,
				     "the CA of k3s has expired, or the clock is wrong");
		if (at->is_ca || need == CERTIFICATE_LASTS || result == CERTIFICATE_IS_DUE)
			continue;
		result = need;
		facts->expiry_s = at->expiry_s;
	}
	return result;
}

static void check_inputs(struct renewal_facts *facts)
{
	json_t *running = json_load_file(K3S_RUNNING_INPUTS, 0, NULL), *next = k3s_start_inputs();
	char name[K3S_NAME_BYTES] = "the configuration", cause[OBSTACLE_BYTES];

	if (!next) {
		add_obstacle(facts, OBSTACLE_CANNOT_START, "the program of k3s is missing");
	} else if (!running || k3s_find_change(running, next, name)) {
		snprintf(cause, sizeof(cause), "%s has changed since k3s started", name);
		add_obstacle(facts, OBSTACLE_CHANGE, cause);
	}
	json_decref(running);
	json_decref(next);
}

static void take_finding(struct renewal_facts *facts, const struct finding *finding)
{
	const enum problem_id id =
		finding->alert ? problem_named(finding->alert) : PROBLEM_MACHINE_CHECK;

	if (!finding->text || !finding->subject)
		return;
	if (finding->level == FINDING_UNKNOWN && !strcmp(finding->subject, "distribution"))
		add_obstacle(facts, OBSTACLE_UNVERIFIED, finding->text);
	if (finding->level != FINDING_WRONG || !strcmp(finding->subject, SUBJECT_BOOT))
		return;
	if (id == PROBLEM_KUBERNETES_CANNOT_RESTART || id == PROBLEM_KUBERNETES_USES_OTHER_STORE)
		add_obstacle(facts, OBSTACLE_CANNOT_START, finding->text);
	if (id == PROBLEM_KUBERNETES_DOWN || id == PROBLEM_FAILOVER_BROKEN ||
	    id == PROBLEM_VIRTUAL_IP_BROKEN)
		add_obstacle(facts, OBSTACLE_NO_FAILOVER, finding->text);
}

/* shop_check() asks the API server of the other machine only if its Node is ready. */
static size_t count_ready_servers(const struct k3s_server *k3s)
{
	struct kube_api api;

	kube_api_of_k3s(k3s, &api);
	return kube_api_ready_servers(&api, "").count;
}

static void take_survey(const struct k3s_server *k3s, const struct machine_survey *survey,
			struct renewal_facts *facts)
{
	const enum unit_state unit = systemctl_state(json_object_get(survey->units, "k3s.service"));
	const json_t *problems = json_object_get(survey->status, "problems");
	const json_t *pair = json_object_get(survey->status, "pair-status");

	if (!survey_is_serving(survey))
		add_obstacle(facts, OBSTACLE_CANNOT_START, "kedge does not serve clients");
	/* A start can hang if the clock is set forward while it runs. */
	if (unit == UNIT_STARTING || unit == UNIT_RESTARTING)
		add_obstacle(facts, OBSTACLE_UNVERIFIED, "k3s is still starting");
	else if (unit != UNIT_RUNNING)
		add_obstacle(facts, OBSTACLE_CANNOT_START, "k3s is stopped");
	for (size_t i = 0; i < survey->findings->count; i++)
		take_finding(facts, &survey->findings->list[i]);
	for (size_t i = 0; i < json_array_size(problems); i++)
		if (object_json_is(json_array_get(problems, i), "alert",
				   problem_kinds[PROBLEM_CLOCK_WRONG].name))
			add_obstacle(facts, OBSTACLE_CHANGE, "the clock is wrong");
	facts->lacks_peer = pair && (!object_json_is(pair, "replication", "in sync") ||
				     count_ready_servers(k3s) < 2);
	if (facts->lacks_peer)
		add_obstacle(facts, OBSTACLE_NO_FAILOVER, "the other machine is not ready");
}

static void check_machine(const struct k3s_server *k3s, struct renewal_facts *facts)
{
	struct findings findings = {0};
	struct config config;
	struct machine_survey survey = {
		.config = &config, .preflight = preflight_check, .findings = &findings};

	if (upkeep_load_config(&config)) {
		survey_begin(&survey);
		shop_check(&survey);
		take_survey(k3s, &survey, facts);
		survey_fini(&survey);
	} else {
		add_obstacle(facts, OBSTACLE_UNVERIFIED, "the configuration of kedge is invalid");
	}
	check_inputs(facts);
	findings_fini(&findings);
	config_fini(&config);
}

bool upkeep_may_restart(bool needs_peer)
{
	const struct k3s_server k3s = k3s_server_of("k3s");
	struct renewal_facts facts = {0};

	signal(SIGPIPE, SIG_IGN);
	check_machine(&k3s, &facts);
	if (needs_peer && facts.lacks_peer)
		add_obstacle(&facts, OBSTACLE_CANNOT_START, "the other machine is not ready");
	if (!facts.obstacles[OBSTACLE_CANNOT_START][0])
		return true;
	plain_line(stdout, "kedge does not restart k3s, because %s.",
		   facts.obstacles[OBSTACLE_CANNOT_START]);
	return false;
}

/* --- outcomes --------------------------------------------------------------------------------- */

static int withhold(const char *cause)
{
	(void)setup_write_file(K3S_WITHHELD_FILE, bytes_of_string(cause), 0644);
	plain_line(stdout, "kedge does not restart k3s, because %s.", cause);
	return EXIT_OK;
}

static int report(const char *outcome)
{
	unlink(K3S_WITHHELD_FILE);
	puts(outcome);
	return EXIT_OK;
}

/* systemctl returns when k3s reports that it is ready.  If it does not, the lock stays. */
static int restart(struct restart_lock *lock)
{
	const int64_t started_s = written_s(K3S_RUNNING_INPUTS);
	char problem[PROBLEM_BYTES];

	if (!setup_write_file(RESTART_STAMP, BYTES_LITERAL(""), 0600))
		return withhold(RESTART_STAMP " cannot be written");
	fputs("kedge: restarting k3s, so that it renews its certificates.\n", stderr);
	if (systemctl_run("try-restart", "k3s.service", problem))
		return report("k3s has restarted.");
	/* If the old process still runs, the attempt says nothing about the certificates. */
	if (started_s && written_s(K3S_RUNNING_INPUTS) == started_s)
		unlink(RESTART_STAMP);
	*lock = (struct restart_lock){0};
	return verb_cannot(problem, "restart k3s");
}

/* The checks run again with the lock, because the other machine may have restarted meanwhile. */
static int restart_in_turn(const struct k3s_server *k3s, struct renewal_facts *facts)
{
	struct restart_lock lock;
	const enum restart_lock_result result = restart_lock_take(&lock);
	const char *obstacle;
	int status;

	if (result == RESTART_LOCK_BUSY)
		add_obstacle(facts, OBSTACLE_CANNOT_START,
			     "another restart of k3s has not finished");
	else if (result == RESTART_LOCK_CLAIMED) /* A claim never expires, but certificates do. */
		add_obstacle(facts, OBSTACLE_NO_FAILOVER, "an upgrade of kedge has not finished");
	else if (result == RESTART_LOCK_FAILED)
		add_obstacle(facts, OBSTACLE_UNVERIFIED,
			     "a write with the datastore settings of k3s has failed");
	else
		check_machine(k3s, facts);
	obstacle = renewal_obstacle(facts);
	status = obstacle ? withhold(obstacle) : restart(&lock);
	restart_lock_release(&lock);
	return status;
}

int k3s_renew_run(const struct invocation *call)
{
	const struct k3s_server k3s = k3s_server_of("k3s");
	struct renewal_facts facts;
	enum certificate_need need;
	const char *obstacle;
	int status;

	(void)call;
	if (!upkeep_begin(&status))
		return status;
	signal(SIGPIPE, SIG_IGN);
	/* After a rotation, k3s may have the only copy, which its uninstaller would delete. */
	if (k3s_has_endpoint(&k3s))
		(void)upkeep_keep_server_token(&k3s);
	need = read_certificates(&k3s, &facts);
	if (need == CERTIFICATE_LASTS)
		return report("No certificate of k3s is due for renewal.");
	if (need == CERTIFICATE_WAS_NOT_RENEWED)
		return withhold("its last restart did not renew the certificate");
	check_machine(&k3s, &facts);
	obstacle = renewal_obstacle(&facts);
	if (obstacle)
		return withhold(obstacle);
	if (renewal_waits_for_night(&facts))
		return report("kedge restarts k3s in the next night.");
	return restart_in_turn(&k3s, &facts);
}
