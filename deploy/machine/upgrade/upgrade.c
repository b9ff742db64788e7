/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upgrade/upgrade.h"

#include "deploy/machine/system/upgrade_source.h"
#include "deploy/machine/upgrade/host.h"
#include "deploy/machine/upgrade/packages.h"
#include "deploy/machine/upgrade/site.h"
#include "deploy/machine/upgrade/status.h"
#include "deploy/machine/upgrade/steps.h"
#include "deploy/machine/upkeep/restart_lock.h"
#include "shim/app/cli/verb.h"
#include "shim/app/config/config_values.h"
#include "shim/base/clock.h"
#include "shim/base/exit.h"
#include "shim/base/log.h"
#include "sync/core/object/object_json.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOCK_FILE "/run/kedge-upgrade.lock"
#define POLL_S 3
#define JOURNAL_LINES 20
#define DURATION_S_MAX 86400

/* --- actions ---------------------------------------------------------------------------------- */

static bool save(struct upgrade_agent *agent)
{
	const struct upgrade_state *state = &agent->state;
	const bool ok = upgrade_state_save(state, agent->output);
	const char *note = ok ? state->message : agent->output;

	fprintf(stderr, "kedge: upgrade from %s to %s, step %s. %.*s\n", state->from,
		state->to[0] ? state->to : "the next version", upgrade_step_name(state->step),
		(int)strcspn(note, "\n"), note);
	return ok;
}

static bool publish(struct upgrade_agent *agent)
{
	struct upgrade_report report;

	upgrade_describe(&agent->state, &agent->facts, &report);
	return upgrade_publish(agent->context, &agent->facts, &report);
}

static bool read_journal(char text[UPGRADE_TEXT_BYTES])
{
	struct upgrade_child child = {0};
	char count[16];

	snprintf(count, sizeof(count), "-n%d", JOURNAL_LINES);
	if (!upgrade_spawn(&child, WORDS("journalctl", "-qb", "-ocat", count, "-ukedge.service")))
		return false;
	text[0] = 0;
	upgrade_quote(text, child.output, JOURNAL_LINES);
	return true;
}

/* Only a visit could replace a release that cannot read the next request. */
static bool test_agent(const struct upgrade_facts *facts)
{
	struct upgrade_child child = {0};
	bool ok = upgrade_spawn(&child, WORDS("systemctl", "cat", UPGRADE_TIMER,
					      "kedge-upgrade.service")) &&
		  upgrade_spawn(&child, WORDS("/usr/bin/kedge", "upgrade", "run", "--output=json"));
	json_t *report = json_loads(strchr(child.output, '{'), JSON_DISABLE_EOF_CHECK, NULL);

	ok = ok && object_json_is(report, "installed", facts->package.version) &&
	     object_json_is(report, "requested", facts->target);
	json_decref(report);
	return ok;
}

static bool dispatch(struct upgrade_agent *agent, enum upgrade_action action)
{
	const struct upgrade_view *view = agent->context;
	struct upgrade_state *state = &agent->state;
	struct upgrade_child child = {0};

	switch (action) {
	case UPGRADE_DO_SAVE:
		return save(agent);
	case UPGRADE_DO_PUBLISH:
		return publish(agent);
	case UPGRADE_DO_DOWNLOAD:
		return packages_download(state, agent->facts.target, view->database_bytes,
					 agent->output);
	case UPGRADE_DO_ADD_SUPERVISOR:
		return upgrade_supervisor_add(agent->output);
	case UPGRADE_DO_CLAIM:
		return upgrade_claim(&agent->facts);
	case UPGRADE_DO_END_CLAIM:
		return restart_lock_end_claim(view->holder);
	case UPGRADE_DO_SWITCHOVER:
		return upgrade_spawn(&child, OLD_KEDGE("pair", "switchover"));
	case UPGRADE_DO_SNAPSHOT:
		return upgrade_save_snapshot(state->from, agent->output);
	case UPGRADE_DO_INSTALL_NEW:
		return packages_install(state->to, state->deadline_s, agent->output);
	case UPGRADE_DO_INSTALL_OLD:
		return packages_revert(state->from, agent->output);
	case UPGRADE_DO_START_UNITS:
		return upgrade_start_units(state->step == UPGRADE_REVERT);
	case UPGRADE_DO_RESTART_SERVER:
		return upgrade_spawn(&child,
				     WORDS("systemctl", "restart", "--no-block", "kedge.service"));
	case UPGRADE_DO_READ_JOURNAL:
		return read_journal(agent->output);
	case UPGRADE_DO_TEST_AGENT:
		return test_agent(&agent->facts);
	case UPGRADE_DO_FLUSH:
		return upgrade_spawn(&child,
				     WORDS("sync", "-f", "/usr/bin", "/etc", "/var/lib/dpkg"));
	}
	return false;
}

static bool perform(struct upgrade_agent *agent, enum upgrade_action action)
{
	const bool ok = dispatch(agent, action);

	agent->facts.now_s = clock_now_ns(&clock_system) / NS_PER_SECOND;
	return ok;
}

/* --- the two processes ------------------------------------------------------------------------ */

static int take_lock(int flags)
{
	const int fd = open(LOCK_FILE, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0 || !flock(fd, LOCK_EX | flags))
		return fd;
	close(fd);
	return -1;
}

static int cannot_load(void)
{
	return verb_cannot("the file is damaged. Install a working package, and delete the file",
			   "read " UPGRADE_DIR "/state.json");
}

static int supervise(struct upgrade_agent *agent)
{
	if (take_lock(0) < 0)
		return verb_cannot(strerror(errno), "lock " LOCK_FILE);
	if (!upgrade_state_load(&agent->state))
		return cannot_load();
	upgrade_resume(agent);
	while (agent->state.step >= UPGRADE_CLAIM) {
		upgrade_observe(agent->context, true, &agent->facts);
		if (!upgrade_advance(agent))
			sleep(POLL_S);
	}
	upgrade_supervisor_remove();
	return EXIT_OK;
}

static int start_supervisor(struct upgrade_agent *agent)
{
	struct upgrade_child child = {0};

	if (!upgrade_supervisor_exists() && !upgrade_supervisor_add(agent->output))
		return verb_cannot(agent->output, "continue the upgrade");
	if (!upgrade_spawn(&child,
			   WORDS("systemctl", "start", "--no-block", UPGRADE_SUPERVISOR_UNIT)))
		return verb_cannot(child.output, "start " UPGRADE_SUPERVISOR_UNIT);
	return EXIT_OK;
}

/* During an upgrade, this may be the program on trial, so it must not take the lock. */
static int poll_request(struct upgrade_agent *agent)
{
	int lock;

	if (agent->state.step >= UPGRADE_CLAIM)
		return start_supervisor(agent);
	if (access(UPGRADE_SOURCE_FILE, F_OK) || (lock = take_lock(LOCK_NB)) < 0)
		return EXIT_OK;
	for (bool continues = upgrade_state_load(&agent->state);
	     continues && agent->state.step < UPGRADE_CLAIM;) {
		upgrade_observe(agent->context, false, &agent->facts);
		continues = upgrade_advance(agent);
	}
	close(lock);
	return agent->state.step >= UPGRADE_CLAIM ? start_supervisor(agent) : EXIT_OK;
}

/* --- commands --------------------------------------------------------------------------------- */

static int print_report(const struct invocation *call, struct upgrade_agent *agent)
{
	const struct upgrade_facts *facts = &agent->facts;
	struct upgrade_report report;
	struct out out;

	if (!facts->now_s)
		upgrade_observe(agent->context, false, &agent->facts);
	upgrade_adopt_request(agent);
	upgrade_describe(&agent->state, facts, &report);
	out_init(&out);
	out_truth(&out, "allowed", facts->has_consent);
	out_format(&out, "installed", "%s", report.version);
	out_format(&out, "requested", "%s", facts->target);
	out_format(&out, "step", "%s", report.step);
	out_format(&out, "reason", "%s", report.reason);
	out_truth(&out, "stalled", report.is_stalled);
	out_format(&out, "text", "%s", report.message);
	return verb_print(call, &out);
}

static int check_repository(struct upgrade_agent *agent)
{
	const char *why = agent->output;

	packages_query(&agent->facts.package);
	if (access(UPGRADE_SOURCE_FILE, F_OK))
		why = "this machine has none. Run `kedge setup k3s --upgrades URL --upgrade-key "
		      "FILE`";
	else if (agent->state.step != UPGRADE_IDLE)
		why = "an upgrade is in progress. Run `kedge upgrade status`";
	else if (take_lock(0) < 0)
		why = strerror(errno);
	else if (packages_check(agent->facts.package.version, agent->output))
		return EXIT_OK;
	fprintf(stderr, "kedge: cannot use the repository for upgrades: %s\n", why);
	return EXIT_FAILED;
}

static int64_t seconds_of(const struct invocation *call, const char *flag, const char *fallback)
{
	int64_t ns = 0;

	(void)duration_parse(invocation_has(call, flag) ? invocation_text(call, flag) : fallback,
			     &ns);
	return ns / NS_PER_SECOND;
}

/* `work` may be NULL. */
static int run_agent(const struct invocation *call, int (*work)(struct upgrade_agent *agent))
{
	struct upgrade_view view = {0};
	struct upgrade_agent agent = {.perform = perform,
				      .context = &view,
				      .settle_s = seconds_of(call, "--settle", "2m"),
				      .deadline_s = seconds_of(call, "--deadline", "10m")};
	int status;

	if (agent.settle_s < 1 || agent.deadline_s < agent.settle_s ||
	    agent.deadline_s > DURATION_S_MAX)
		return verb_usage_error(call, "--settle must be at least 1s, and --deadline must "
					      "be between that time and 24h");
	if (geteuid())
		return verb_cannot("this command must run as root. Repeat it with sudo",
				   "manage upgrades");
	log_set_level(LOG_ERROR);
	umask(022);
	signal(SIGPIPE, SIG_IGN);
	setenv("LC_ALL", "C", 1); /* The output of apt is parsed. */
	if (!upgrade_state_load(&agent.state))
		return cannot_load();
	status = work ? work(&agent) : EXIT_OK;
	if (!status && (!work || work == poll_request))
		status = print_report(call, &agent);
	upgrade_view_fini(&view);
	return status;
}

int upgrade_run(const struct invocation *call)
{
	return run_agent(call, invocation_has(call, "--supervise") ? supervise : poll_request);
}

int upgrade_check_run(const struct invocation *call)
{
	const int status = run_agent(call, check_repository);
	struct out out;

	if (status)
		return status;
	out_init(&out);
	out_format(&out, "text", "The repository has a valid signature and the installed version.");
	return verb_print(call, &out);
}

int upgrade_status_run(const struct invocation *call)
{
	return run_agent(call, NULL);
}
