/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/machine_plan.h"

#include "deploy/machine/setup/distribution.h"
#include "deploy/machine/setup/pair_changes.h"
#include "deploy/machine/setup/pair_steps.h"
#include "shim/app/cli/paste.h"
#include "shim/base/pasted.h"
#include "shim/base/user_path.h"
#include "sync/core/object/object_json.h"
#include "sync/enrol/token.h"

#include <string.h>

static const struct setup_distribution *const distributions[] = {&distribution_k3s,
								 &distribution_kubeadm, NULL};

static bool is_whole(struct bytes text)
{
	char problem[ENROL_PROBLEM_BYTES];
	struct pasted_payload payload;
	struct token token;

	return pasted_decode(text, SETUP_TOKEN_PREFIX, &payload) == PASTED_WHOLE ||
	       !token_parse(text, &token, problem);
}

static bool take_hub_token(const struct setup *setup, struct bytes text, struct machine_plan *plan)
{
	char problem[ENROL_PROBLEM_BYTES];
	struct token token;
	const char *name;

	if (token_parse(text, &token, problem))
		return setup_fail("%s", problem);
	name = token.name[0] ? token.name : invocation_text(setup->call, "--name");
	if (setup->site[0] && ((name && strcasecmp(setup->site, name) != 0) ||
			       strcmp(setup->hub, token.addresses[0]) != 0))
		return setup_fail("this machine is already the site %s of the hub at %s, but the "
				  "token is for another site or hub. To change the machine's "
				  "identity, run `kedge join --replace -`",
				  setup->site, setup->hub);
	plan->hub_token = text;
	plan->replaces_site = token.is_replacement;
	return true;
}

static bool take_token(const struct setup *setup, struct machine_plan *plan)
{
	struct bytes text =
		paste_read(setup->call->argument, "kedge site add` or `kedge setup", is_whole);
	struct pasted_payload payload;
	enum pasted found = pasted_decode(text, SETUP_TOKEN_PREFIX, &payload);

	if (found == PASTED_OTHER)
		return take_hub_token(setup, text, plan);
	if (found == PASTED_WHOLE)
		plan->setup_token = json_loadb((const char *)payload.data, payload.size, 0, NULL);
	if (json_unpack_ex(plan->setup_token, NULL, JSON_VALIDATE_ONLY, "{s{ss} ss ss}", "options",
			   "virtual-ip", "pair-token", "node-name"))
		return setup_fail("characters of the token are missing or changed. To print the "
				  "token again, run `kedge %s` on the other machine",
				  setup->call->command);
	if (!json_object_get(plan->setup_token, plan->distribution->secret_name))
		return setup_fail(
			"the token is not from `kedge %s`. Use the same command on both machines",
			setup->call->command);
	plan->pair_token = bytes_of_string(object_json_text(plan->setup_token, "pair-token"));
	return true;
}

/* A flag that would have no effect probably shows a misunderstanding. */
static bool check_flags(const struct setup *setup, const struct machine_plan *plan)
{
	const bool is_first = plan->options.virtual_ip && !plan->setup_token;
	const char *const on_first = "with --virtual-ip, on the first machine of a pair";
	const struct {
		const char *flag;
		bool applies;
		const char *when;
	} rules[] = {
		{"--witness", is_first, on_first},
		{"--witness-token-file", is_first, on_first},
		{"--policy", is_first, on_first},
		{"--peer-address", plan->is_member, "on a machine that belongs to a pair"},
		{"--promote-from-hub", plan->options.virtual_ip,
		 "to a pair, which needs --virtual-ip"},
		{"--vrrp-id", plan->options.virtual_ip, "to a pair, which needs --virtual-ip"},
		{"--address", plan->options.virtual_ip, "to a pair, which needs --virtual-ip"},
		{"--replace-member", plan->is_member && !plan->setup_token,
		 "on the remaining machine of a pair"},
		{"--k3s-token-file", !plan->setup_token, "on the first machine"},
		{"--trust-twin", plan->replaces_site && plan->options.hub_manages[0],
		 "with --hub-manages and a token from `kedge site replace`"},
		{"--name", plan->hub_token.size, "with a token from the hub"},
		{"--name-from", plan->hub_token.size, "with a token from the hub"},
	};

	for (size_t i = 0; i < sizeof(rules) / sizeof(*rules); i++)
		if (!rules[i].applies && invocation_has(setup->call, rules[i].flag))
			return setup_fail("%s applies only %s", rules[i].flag, rules[i].when);
	if (!setup->has_systemd && (setup->call->argument || plan->options.virtual_ip))
		return setup_fail("systemd is not running. In an image, run this command without a "
				  "token and without --virtual-ip");
	return true;
}

/* Both members of a pair need the same setting. */
static bool choose_events(const struct setup *setup, struct machine_plan *plan)
{
	plan->options.writes_events = setup_enables_events(
		setup, plan->setup_token
			       ? json_is_true(json_object_get(plan->setup_token, "events"))
			       : !user_path_exists(K3S_CONFIG_DROP_IN) &&
					 !user_path_exists(plan->distribution->marker_file) &&
					 !plan->is_member);
	return true;
}

/* Messages of the server and the checks name the command for k3s, so this one corrects them. */
static bool check_distribution(const struct machine_plan *plan)
{
	for (const struct setup_distribution *const *other = distributions; *other; other++)
		if (*other != plan->distribution && user_path_exists((*other)->marker_file))
			return setup_fail(
				"this machine was set up for %s, so use `kedge setup %s` with the "
				"same options. To change the distribution, delete %s first",
				(*other)->name, (*other)->name, (*other)->marker_file);
	return true;
}

static bool choose_endpoint(const struct setup *setup, struct machine_plan *plan)
{
	const char *url = strstr(setup->config.advertise_client_urls, "https://");

	if (!url || setup->config.cert_dir[0] != '/' || strchr(setup->config.cert_dir, '\''))
		return setup_fail(SERVICE_CONFIG_FILE
				  " needs an absolute cert-dir and an https URL in "
				  "advertise-client-urls, as in `kedge setup show kedge.yaml`");
	snprintf(plan->endpoint, sizeof(plan->endpoint), "%.*s", (int)strcspn(url, ", "), url);
	return true;
}

bool machine_plan_make(struct setup *setup, struct machine_plan *plan)
{
	if (setup->config.sync_listen[0])
		return setup_fail(
			"this machine is a hub. Run the command on a machine of the site");
	plan->control_plane = (struct control_plane){.port = "6443"};
	return check_distribution(plan) && choose_endpoint(setup, plan) &&
	       (!setup->call->argument || take_token(setup, plan)) &&
	       plan->distribution->plan(setup, plan) && pair_steps_load(setup, plan) &&
	       site_options_load(setup, json_object_get(plan->setup_token, "options"),
				 plan->is_member, &plan->options) &&
	       choose_events(setup, plan) &&
	       upgrade_consent_load(setup, plan->setup_token, &plan->upgrades) &&
	       check_flags(setup, plan) && pair_steps_plan(setup, plan) &&
	       pair_changes_plan(setup, plan);
}

void machine_plan_fini(struct machine_plan *plan)
{
	json_decref(plan->options.json);
	json_decref(plan->setup_token);
	managed_files_fini(&plan->limit_files);
	explicit_bzero(plan, sizeof(*plan));
}
