/* SPDX-License-Identifier: Apache-2.0 */
/* k3s.c - the part of `kedge setup k3s` that is specific to k3s.  The secret is the k3s token. */
#include "deploy/machine/setup/distribution.h"

#include "deploy/machine/setup/k3s_config.h"
#include "deploy/machine/setup/k3s_network.h"
#include "deploy/machine/setup/k3s_token.h"
#include "deploy/machine/setup/programs.h"
#include "deploy/machine/setup/result_check.h"
#include "shim/base/user_path.h"

#include <errno.h>
#include <string.h>

static bool describe(struct setup *setup, struct machine_plan *plan, struct managed_files *files)
{
	return k3s_token_choose(setup, plan) && k3s_config_describe(setup, plan, files) &&
	       managed_files_check(files) && result_check_k3s(setup, files);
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

static bool write_token(struct setup *setup, const struct machine_plan *plan)
{
	return k3s_token_write(setup, plan) && settle_lost_settings(setup, plan);
}

static json_t *read_token(const struct setup *setup, const struct machine_plan *plan)
{
	(void)setup;
	return json_string(plan->k3s_token);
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

static bool finish(struct setup *setup, const struct machine_plan *plan,
		   const struct managed_files *files)
{
	say_next_steps(setup, plan, files);
	return k3s_enable_renewal(setup);
}

const struct setup_distribution distribution_k3s = {
	.name = "k3s",
	.marker_file = K3S_GUARD_FILE,
	.secret_name = "k3s-token",
	.plan = k3s_config_plan,
	.describe = describe,
	.write_secret = write_token,
	.restart = k3s_network_apply,
	.verify = k3s_token_verify,
	.read_secret = read_token,
	.finish = finish,
};
