/* SPDX-License-Identifier: Apache-2.0 */
/* setup_site.c - `kedge setup k3s` and `kedge setup kubeadm`: the order of their steps, and the
 * connection to the hub. */
#include "deploy/machine/setup/distribution.h"
#include "deploy/machine/setup/limit_steps.h"
#include "deploy/machine/setup/nightly_snapshots.h"
#include "deploy/machine/setup/pair_changes.h"
#include "deploy/machine/setup/pair_steps.h"
#include "deploy/machine/setup/programs.h"
#include "deploy/machine/setup/result_check.h"
#include "deploy/machine/setup/virtual_ip_check.h"
#include "shim/app/config/embedded_files.h"
#include "shim/base/user_path.h"
#include "sync/core/object/object_json.h"

#include <string.h>

/* The hub advises replacing the site, which would cut off the first machine of a pair. */
static const struct step_error used_token = {
	"this token was already used with another key",
	"another machine has already joined with this token from the hub. The second machine of a "
	"pair needs the token that begins with \"" SETUP_TOKEN_PREFIX "\". To print it, repeat "
	"the set-up command on the first machine, with --virtual-ip. If there is no such machine, "
	"see " SETUP_MANUAL "how-to/recover-a-machine.md",
};

/* k3s creates the parent of its manifests with mode 0700, but keeps the mode of an existing one. */
static bool make_manifest_parent(const struct setup *setup, const struct machine_plan *plan)
{
	char path[PATH_MAX];

	return setup->is_dry_run || !(plan->options.pod_access || plan->options.hub_manages[0]) ||
	       setup_make_directory(user_path_directory(plan->control_plane.manifest_dir, path),
				    0700);
}

static bool install(struct setup *setup, const struct machine_plan *plan)
{
	return installation_apply_server(setup) && make_manifest_parent(setup, plan) &&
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
		return limit_steps_restore(setup, plan) &&
		       (!plan->distribution->verify || plan->distribution->verify(setup, plan));
	if (setup->site[0])
		return setup_fail(
			"this machine was already the site %s, so the token was not used, but the "
			"site is not in sync. Run `kedge status`. If the hub rejects this machine, "
			"pass the token to `kedge join --replace -`",
			setup->site);
	return setup_fail("the site is not in sync with its hub. To see why, run `kedge status`");
}

static void describe_pod_access(const struct machine_plan *plan, struct managed_files *files)
{
	char path[PATH_MAX];
	struct managed_file *file;

	snprintf(path, sizeof(path), "%s/kedge-pod-access.yaml", plan->control_plane.manifest_dir);
	file = managed_files_add(files, path, NULL);
	if (plan->options.pod_access)
		managed_file_print(file, "%s", embedded_file_text("pod-access.yaml"));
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
	virtual_ip_describe(setup, &plan->ip, &plan->control_plane, files);
	site_options_describe(setup, &plan->options, plan->control_plane.port, files);
	upgrade_consent_describe(setup, &plan->upgrades, files);
	nightly_snapshots_describe(setup, files);
	describe_pod_access(plan, files);
	if (plan->options.virtual_ip)
		setup_say(
			setup, SETUP_CHOICES,
			"Kubernetes replaces the Pods of a machine that has been silent for %d s, "
			"instead of about six minutes. A slow reboot therefore moves them too. "
			"Pods of "
			"StatefulSets wait for their machine, and Pods that exist already keep the "
			"long "
			"delay. A moved Pod needs its image, so set spec.images in your Placements "
			"to "
			"keep every image on both machines.",
			NODE_GRACE_S + NODE_TOLERATION_S);
	return limit_steps_describe(setup, plan, &plan->limit_files) &&
	       plan->distribution->describe(setup, plan, files) &&
	       result_check_kedge(setup, files) && virtual_ip_check_free(setup, plan);
}

/* The hub comes first, so that a refused token changes no setting except the hub's limit.  A pair
 * is created after the files have been written, because they may turn on k3s's leader elections. */
static bool apply(struct setup *setup, const struct machine_plan *plan,
		  const struct managed_files *files)
{
	const struct setup_distribution *distribution = plan->distribution;

	return install_and_join(setup, plan) && pair_steps_join(setup, plan) &&
	       distribution->write_secret(setup, plan) &&
	       result_note_stale_server(setup, plan->options.hub_manages[0]) &&
	       upgrade_consent_prepare(setup, &plan->upgrades) &&
	       managed_files_write(setup, files) && units_reload(setup) &&
	       pair_steps_create(setup, plan) && unit_bring_up(setup, "kedge") &&
	       pair_changes_begin(setup, plan) &&
	       (!distribution->restart || distribution->restart(setup)) && await_hub(setup, plan) &&
	       pair_steps_finish(setup, plan) &&
	       (plan->options.virtual_ip ? unit_bring_up : unit_retire)(setup, "keepalived") &&
	       nightly_snapshots_enable(setup) && setup_enable_checks(setup) &&
	       distribution->finish(setup, plan, files) &&
	       upgrade_consent_finish(setup, &plan->upgrades) && pair_changes_finish(setup, plan);
}

static int run(const struct invocation *call, const struct setup_distribution *distribution)
{
	struct machine_plan plan = {.distribution = distribution};
	struct managed_files files = {0};
	struct setup setup;
	bool ok = setup_begin(&setup, call) && prepare(&setup, &plan, &files) &&
		  apply(&setup, &plan, &files) && installation_finish(&setup);

	managed_files_fini(&files);
	machine_plan_fini(&plan);
	return setup_end(&setup, ok);
}

int setup_k3s_run(const struct invocation *call)
{
	return run(call, &distribution_k3s);
}

int setup_kubeadm_run(const struct invocation *call)
{
	return run(call, &distribution_kubeadm);
}
