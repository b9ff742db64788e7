/* SPDX-License-Identifier: Apache-2.0 */
/* setup_k3s.c - `kedge setup k3s`: the order of its steps, and the connection to the hub. */
#include "shim/app/setup/k3s_config.h"
#include "shim/app/setup/k3s_network.h"
#include "shim/app/setup/k3s_token.h"
#include "shim/app/setup/limit_steps.h"
#include "shim/app/setup/nightly_snapshots.h"
#include "shim/app/setup/pair_changes.h"
#include "shim/app/setup/pair_steps.h"
#include "shim/app/setup/programs.h"
#include "shim/app/setup/result_check.h"
#include "shim/app/setup/virtual_ip_check.h"
#include "shim/base/user_path.h"
#include "sync/object/object_json.h"

#include <errno.h>
#include <string.h>

/* The hub advises replacing the site, which would cut off the first machine of a pair. */
static const struct step_error used_token = {
	"this token was already used with another key",
	"another machine has already joined with this token from the hub. The second machine of a "
	"pair needs the token that begins with \"" SETUP_TOKEN_PREFIX "\". To print it, run `kedge "
	"setup k3s --virtual-ip IP` on the first machine. If there is no such machine, "
	"see " SETUP_MANUAL "how-to/recover-a-machine.md",
};

/* k3s creates this directory with mode 0700, but does not change the mode of an existing one. */
static bool make_server_directory(const struct setup *setup, const struct machine_plan *plan)
{
	char path[K3S_PATH_BYTES];

	snprintf(path, sizeof(path), "%s/server", plan->k3s.data_dir);
	return setup->is_dry_run || !(plan->options.pod_access || plan->options.hub_manages[0]) ||
	       setup_make_directory(path, 0700);
}

static bool install(struct setup *setup, const struct machine_plan *plan)
{
	return installation_apply_server(setup) && make_server_directory(setup, plan) &&
	       managed_files_write(setup, &plan->limit_files);
}

static bool install_and_join(struct setup *setup, const struct machine_plan *plan)
{
	struct kedge_step join = {
		.words = {"join", "-", "--dry-run"},
		.passed_flags = {"--name", "--name-from"},
		.input = plan->hub_token,
		.reworded = &used_token,
	};
	json_t *preview;

	if (!plan->hub_token.size || setup->site[0])
		return install(setup, plan);
	preview = kedge_step_output(setup, &join);
	if (!preview || !install(setup, plan)) {
		json_decref(preview);
		return false;
	}
	setup_say(setup, SETUP_CHANGES, "Join the hub at %s as the site %s.",
		  object_json_text(preview, "hub"), object_json_text(preview, "site"));
	json_decref(preview);
	join.words[2] = NULL;
	return unit_note_change(setup, "kedge") &&
	       (setup->is_dry_run || kedge_step_run(setup, &join));
}

/* A follower has no connection to the hub, so it has nothing to wait for. */
static enum progress judge_sync(const json_t *status)
{
	const char *state =
		object_json_text(json_array_get(json_object_get(status, "peers"), 0), "status");
	const char *role = object_json_text(json_object_get(status, "pair-status"), "state");

	if (!strcmp(state, "in sync") || !strcmp(role, "follower"))
		return PROGRESS_DONE;
	if (!strcmp(state, "sending") || !strcmp(state, "receiving") ||
	    !strcmp(state, "full resync"))
		return PROGRESS_UNDER_WAY;
	return PROGRESS_NONE;
}

static bool await_hub(struct setup *setup, const struct machine_plan *plan)
{
	const struct kedge_step status = {.words = {"status"}, .hides_errors = true};

	if (!plan->hub_token.size)
		return true;
	/* The token was not needed, and a pair that is being repaired may have no leader yet. */
	if (setup->site[0] && !plan->replaces_site && pair_changes_address(setup, plan))
		return true;
	if (kedge_step_await(setup, &status, judge_sync))
		return limit_steps_restore(setup, plan) && k3s_token_verify(setup, plan);
	if (setup->site[0])
		return setup_fail(
			"this machine was already the site %s, so the token was not used, but the "
			"site is not in sync. Run `kedge status`. If the hub rejects this machine, "
			"pass the token to `kedge join --replace -`",
			setup->site);
	return setup_fail("the site is not in sync with its hub. To see why, run `kedge status`");
}

static bool prepare(struct setup *setup, struct machine_plan *plan, struct managed_files *files)
{
	if (!machine_plan_make(setup, plan))
		return false;
	/* A new member learns about the hub only from its peer. */
	if (!setup->site[0] && !setup->call->argument && !plan->member.others[0][0])
		setup_say(setup, SETUP_CHOICES,
			  "There is no hub, so no copy of the data leaves the site. To join one, "
			  "repeat this command with a token from the hub.");
	virtual_ip_describe(setup, &plan->ip, plan->k3s.data_dir, files);
	site_options_describe(setup, &plan->options, files);
	upgrade_consent_describe(setup, &plan->upgrades, files);
	nightly_snapshots_describe(setup, files);
	return limit_steps_describe(setup, plan, &plan->limit_files) &&
	       k3s_config_describe(setup, plan, files) && managed_files_check(files) &&
	       result_check_kedge(setup, files) && result_check_k3s(setup, files) &&
	       virtual_ip_check_free(setup, plan);
}

static bool enable_checks(struct setup *setup)
{
	const char *obstacle = unit_obstacle(CHECK_TIMER);

	if (!obstacle)
		return unit_bring_up(setup, CHECK_TIMER);
	setup_say(setup, SETUP_CHOICES,
		  "Nothing checks whether Kubernetes works, because " CHECK_TIMER " is %s.",
		  obstacle);
	return true;
}

/* The set-up lets a reinstalled k3s start without its earlier settings.  A run that brings a token
 * is not meant to decide that.  The next start of k3s would replace the only copy of them. */
static bool settle_lost_settings(struct setup *setup, const struct machine_plan *plan)
{
	static const char *const copies[] = {K3S_SAVED_SETTINGS, K3S_SAVED_REGISTRIES};
	const struct k3s_verdict verdict = k3s_guard_judge(&plan->k3s);

	if (!k3s_is_guarded() || verdict.course != K3S_MUST_NOT_START ||
	    !user_path_exists(K3S_SAVED_SETTINGS))
		return true;
	if (invocation_has(setup->call, "--k3s-token-file"))
		return setup_fail("the token is accepted, but k3s must not start, because %s. To "
				  "fix that, %s",
				  verdict.cause, verdict.remedy);
	for (size_t i = 0; i < sizeof(copies) / sizeof(*copies); i++) {
		if (!user_path_exists(copies[i]))
			continue;
		setup_say(setup, SETUP_CHANGES,
			  "Use the current settings of k3s, and keep the earlier ones as "
			  "%s.replaced-N.",
			  copies[i]);
		if (!setup->is_dry_run && !user_path_set_aside(copies[i]))
			return setup_fail("cannot rename %s: %s", copies[i], strerror(errno));
	}
	return true;
}

/* The hub comes first, so that a refused token changes no setting except the hub's limit.  A pair
 * is created after the files have been written, because they may turn on k3s's leader elections. */
static bool apply(struct setup *setup, const struct machine_plan *plan,
		  const struct managed_files *files)
{
	return install_and_join(setup, plan) && pair_steps_join(setup, plan) &&
	       k3s_token_write(setup, plan) && settle_lost_settings(setup, plan) &&
	       result_note_stale_server(setup, plan->options.hub_manages[0]) &&
	       upgrade_consent_prepare(setup, &plan->upgrades) &&
	       managed_files_write(setup, files) && units_reload(setup) &&
	       pair_steps_create(setup, plan) && unit_bring_up(setup, "kedge") &&
	       pair_changes_begin(setup, plan) && k3s_network_apply(setup) &&
	       await_hub(setup, plan) && pair_steps_finish(setup, plan) &&
	       (plan->options.virtual_ip ? unit_bring_up : unit_retire)(setup, "keepalived") &&
	       nightly_snapshots_enable(setup) && enable_checks(setup) &&
	       k3s_enable_renewal(setup) && upgrade_consent_finish(setup, &plan->upgrades) &&
	       pair_changes_finish(setup, plan);
}

static void say_next_steps(struct setup *setup, const struct machine_plan *plan,
			   const struct managed_files *files)
{
	if (setup->restarts_k3s || k3s_runs_with(files))
		return;
	if (unit_is_active(setup, "k3s")) {
		setup_say(setup, SETUP_NEXT_STEPS,
			  "Run `systemctl restart k3s`, so that k3s reads its new settings.");
		return;
	}
	setup_say(setup, SETUP_NEXT_STEPS,
		  "Install or start the k3s server on this machine. It needs no options.");
	if (!plan->setup_token)
		setup_say(setup, SETUP_NEXT_STEPS,
			  "When k3s is running, copy %s/server/token to a safe place. You cannot "
			  "restore the cluster on a new machine without that file.",
			  plan->k3s.data_dir);
}

int setup_k3s_run(const struct invocation *call)
{
	struct managed_files files = {0};
	struct machine_plan plan = {0};
	struct setup setup;
	bool ok = setup_begin(&setup, call) && prepare(&setup, &plan, &files) &&
		  apply(&setup, &plan, &files) && installation_finish(&setup);

	if (ok)
		say_next_steps(&setup, &plan, &files);
	managed_files_fini(&files);
	machine_plan_fini(&plan);
	return setup_end(&setup, ok);
}
