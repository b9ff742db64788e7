/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/pair_steps.h"

#include "deploy/machine/setup/distribution.h"
#include "deploy/machine/setup/k3s_config.h"
#include "deploy/machine/setup/programs.h"
#include "shim/base/pasted.h"
#include "shim/base/small_file.h"
#include "shim/output/out.h"
#include "shim/pair/membership/membership.h"
#include "shim/pair/membership/unused_store.h"
#include "shim/pair/pair.h"
#include "sync/core/object/object_json.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Keeps the token of `kedge pair create`, so that a repeated run prints the same one. */
#define PAIR_TOKEN_FILE SETUP_SECRETS_DIR "/pair-token"
#define START_OVER \
	"To start over, run `systemctl stop kedge.socket kedge.service` and `kedge pair leave`, " \
	"and then repeat this command"

/* --- the plan --------------------------------------------------------------------------------- */

bool pair_steps_load(const struct setup *setup, struct machine_plan *plan)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct pair_state state;
	enum err e = pair_state_open(setup->config.data_dir, &state, problem);

	if (e)
		return e == ERR_KEY_NOT_FOUND || setup_fail("%s", problem);
	plan->is_member = true;
	plan->member = state.member;
	pair_state_close(&state);
	return true;
}

static bool has_met_peer(const struct member_record *member)
{
	static const uint8_t no_id[PAIR_ID_BYTES];

	return memcmp(member->other_id, no_id, sizeof(no_id)) != 0;
}

/* Whether this member has invited a peer that has never connected. */
static bool lacks_peer(const struct member_record *member)
{
	return !member->others[0][0] && !has_met_peer(member);
}

static bool check_joining(const struct setup *setup, struct machine_plan *plan)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct member_record invited;

	if (invitation_parse(plan->pair_token, &invited, problem))
		return setup_fail("%s", problem);
	if (plan->is_member && !lacks_peer(&plan->member) && !has_met_peer(&plan->member) &&
	    strcmp(plan->member.key, invited.key) != 0)
		return setup_fail("this machine has joined with another token, and has never "
				  "reached its peer. " START_OVER);
	if (plan->is_member)
		return !strcmp(plan->member.key, invited.key) ||
		       setup_fail("this machine already belongs to a pair, and the token is for a "
				  "new member. Run `kedge pair status` to see the pair");
	if (!strcasecmp(plan->control_plane.node_name,
			object_json_text(plan->setup_token, "node-name")))
		return setup_fail("both machines have the name %s, but Kubernetes needs different "
				  "node names. Change the host name of this machine",
				  plan->control_plane.node_name);
	if (setup->site[0] || unused_store_may_have_data(setup->config.data_dir))
		return setup_fail(
			"%s has data or belongs to a site, but the second machine of a "
			"pair must be empty. If the other machine's data should take its "
			"place, stop Kubernetes and kedge, and rename that directory and %s",
			setup->config.data_dir, plan->control_plane.state_dir);
	plan->member = invited;
	return true;
}

bool pair_steps_wants_available(const struct setup *setup, const struct member_record *member)
{
	const char *given = invocation_text(setup->call, "--policy");

	return given ? !strcmp(given, "available") : member->is_available;
}

static bool choose_witness(struct setup *setup, struct machine_plan *plan)
{
	const char *given = invocation_text(setup->call, "--witness");
	const bool has_hub = setup->site[0] || plan->hub_token.size;
	/* Only a standalone witness has a port, and an address that can change. */
	const bool moves = given && strchr(given, ':') && strchr(plan->member.witness, ':');

	if ((plan->is_member && !moves) || plan->setup_token)
		plan->witness = plan->member.witness[0] ? plan->member.witness : PAIR_NO_WITNESS;
	else if (given)
		plan->witness = given;
	else
		plan->witness = has_hub ? PAIR_HUB : PAIR_NO_WITNESS;
	if (given && strcmp(given, plan->witness) != 0)
		return setup_fail("the pair exists, and its witness is \"%s\". To change the "
				  "witness, run `kedge pair set --witness %s`",
				  plan->witness, given);
	if (given && !has_hub && !strcmp(given, PAIR_HUB))
		return setup_fail("--witness hub needs a token from the hub");
	if (pair_steps_wants_available(setup, &plan->member))
		setup_say(setup, SETUP_CHOICES, "The witness is \"%s\".", plan->witness);
	else if (!strcmp(plan->witness, PAIR_HUB))
		setup_say(
			setup, SETUP_CHOICES,
			"The hub is the witness, so failover needs the uplink. If a machine fails "
			"while the hub is unreachable, the Kubernetes API stops until one of the "
			"two returns. A witness on a third device at the site avoids this.");
	else if (!strcmp(plan->witness, PAIR_NO_WITNESS))
		setup_say(setup, SETUP_CHOICES,
			  "The pair has no witness. If the first machine fails, the Kubernetes API "
			  "stops until you run `kedge pair promote` on the second. To add a "
			  "witness, run `kedge pair set --witness %s`.",
			  has_hub ? PAIR_HUB : "HOST:PORT");
	else
		setup_say(setup, SETUP_CHOICES, "The witness is %s. Failover needs that device.",
			  plan->witness);
	return true;
}

bool pair_steps_plan(struct setup *setup, struct machine_plan *plan)
{
	const struct kedge_step can_replace = {.words = {"pair", "replace", "--dry-run"}};

	if (!plan->options.virtual_ip && plan->is_member)
		return setup_fail("this machine belongs to a pair, so the command needs "
				  "--virtual-ip, or the token from the other machine");
	if (!plan->options.virtual_ip) {
		setup_say(setup, SETUP_CHOICES,
			  "This is a single machine, so the cluster stops if it fails. "
			  "--virtual-ip makes it the first machine of a pair.");
		return true;
	}
	if (invocation_has(setup->call, "--replace-member") && !lacks_peer(&plan->member) &&
	    !kedge_step_run(setup, &can_replace))
		return false;
	return (!plan->setup_token || check_joining(setup, plan)) &&
	       virtual_ip_locate(plan->options.virtual_ip, plan->options.vrrp_id, &plan->ip) &&
	       choose_witness(setup, plan);
}

/* --- membership ------------------------------------------------------------------------------- */

bool pair_steps_join(struct setup *setup, const struct machine_plan *plan)
{
	const struct kedge_step join = {.words = {"pair", "join", "-", "--address", plan->address},
					.input = plan->pair_token};

	if (!plan->setup_token || plan->is_member)
		return true;
	setup_say(setup, SETUP_CHANGES, "Join the pair of %s, with this machine at %s.",
		  plan->member.others[0], plan->address);
	return unit_note_change(setup, "kedge") &&
	       (setup->is_dry_run || kedge_step_run(setup, &join));
}

static bool save_token_of(const struct setup *setup, const struct kedge_step *step)
{
	json_t *output = kedge_step_output(setup, step);
	bool ok = output &&
		  setup_write_file(PAIR_TOKEN_FILE,
				   bytes_of_string(object_json_text(output, "token")), 0600);

	json_decref(output);
	return ok;
}

bool pair_steps_create(struct setup *setup, const struct machine_plan *plan)
{
	const struct kedge_step create = {
		.words = {"pair", "create", "--address", plan->address, "--witness", plan->witness},
		.passed_flags = {"--witness-token-file", "--policy"},
	};
	char problem[PROBLEM_BYTES];

	if (!plan->options.virtual_ip || plan->setup_token || plan->is_member)
		return true;
	if (setup->is_dry_run && k3s_lacks_elections(problem) && unit_is_active(setup, "k3s"))
		setup_say(setup, SETUP_CHANGES,
			  "Stop here, until you have restarted k3s with leader elections and "
			  "repeated the command.");
	setup_say(setup, SETUP_CHANGES, "Create a pair, with this machine at %s.", plan->address);
	return unit_note_change(setup, "kedge") &&
	       (setup->is_dry_run || save_token_of(setup, &create));
}

/* --- the other machine ------------------------------------------------------------------------ */

static enum progress judge_success(const json_t *output)
{
	return output ? PROGRESS_DONE : PROGRESS_NONE;
}

static enum progress judge_replication(const json_t *status)
{
	const char *replication = object_json_text(status, "replication");

	if (!strcmp(replication, "in sync"))
		return PROGRESS_DONE;
	return !strcmp(replication, "catching up") ? PROGRESS_UNDER_WAY : PROGRESS_NONE;
}

bool pair_steps_await_peer(const struct setup *setup, const char *default_timeout)
{
	const struct kedge_step status = {.words = {"pair", "status"},
					  .hides_errors = true,
					  .default_timeout = default_timeout};

	return kedge_step_await(setup, &status, judge_replication);
}

/* The token has this member's addresses and settings, which this run may have changed. */
static bool has_valid_token(const struct setup *setup)
{
	char text[INVITATION_BYTES_MAX], problem[PAIR_PROBLEM_BYTES];
	uint8_t fingerprint[KEY_FINGERPRINT_BYTES];
	struct member_record member, invited;

	return pair_state_read(setup->config.data_dir, &member) && lacks_peer(&member) &&
	       small_file_read(PAIR_TOKEN_FILE, text, sizeof(text)) > 0 &&
	       !invitation_parse(bytes_of_string(text), &invited, problem) &&
	       member_key_fingerprint(bytes_of_string(invited.key), fingerprint) &&
	       !memcmp(fingerprint, member.other_key, sizeof(fingerprint)) &&
	       !memcmp(invited.others, member.listen, sizeof(member.listen)) &&
	       invited.is_available == pair_steps_wants_available(setup, &member);
}

static bool invite_again(struct setup *setup)
{
	const struct kedge_step check = {.words = {"pair", "replace", "--dry-run"},
					 .hides_errors = true};
	const struct kedge_step replace = {.words = {"pair", "replace"},
					   .passed_flags = {"--policy"}};

	setup_say(setup, SETUP_CHANGES,
		  "Invite a new machine, and revoke the key of the previous one.");
	/* A member that has just started has to reach its witness first.  If it cannot, the next
	 * command prints the cause. */
	(void)kedge_step_await(setup, &check, judge_success);
	return setup->is_dry_run || save_token_of(setup, &replace);
}

static bool report_token(struct setup *setup, const struct machine_plan *plan)
{
	struct buffer token = BUFFER_INIT(PASTED_BYTES_MAX);
	char pair_token[INVITATION_BYTES_MAX], *text = NULL;
	json_t *fields, *secret;

	if (small_file_read(PAIR_TOKEN_FILE, pair_token, sizeof(pair_token)) <= 0)
		return setup_fail("cannot read " PAIR_TOKEN_FILE);
	secret = plan->distribution->read_secret(setup, plan);
	if (!secret)
		return false;
	fields = json_pack("{sO ss so ss sb}", "options", plan->options.json, "pair-token",
			   pair_token, plan->distribution->secret_name, secret, "node-name",
			   plan->control_plane.node_name, "events",
			   setup->config.sync_events || plan->options.writes_events);
	if (upgrade_consent_add_to_token(&plan->upgrades, fields))
		text = json_dumps(fields, JSON_COMPACT | JSON_SORT_KEYS);
	if (text && pasted_encode(&token, SETUP_TOKEN_PREFIX, bytes_of_string(text)))
		setup->token = out_json_text(buffer_bytes(&token));
	free(text);
	json_decref(fields);
	buffer_fini(&token);
	return setup->token || setup_fail("cannot encode the token for the other machine");
}

bool pair_steps_finish(struct setup *setup, const struct machine_plan *plan)
{
	if (!plan->options.virtual_ip)
		return true;
	if (plan->setup_token || (plan->member.others[0][0] && !has_met_peer(&plan->member)))
		return pair_steps_await_peer(setup, NULL) ||
		       setup_fail("this machine is not in sync with the other one at %s, so do not "
				  "start %s yet. To see why, run `kedge pair status`",
				  plan->member.others[0], plan->distribution->name);
	if (plan->is_member && !lacks_peer(&plan->member) &&
	    !invocation_has(setup->call, "--replace-member")) {
		if (!setup->is_dry_run)
			unlink(PAIR_TOKEN_FILE);
		setup_say(setup, SETUP_NEXT_STEPS,
			  "If you have changed an option, change it on the other machine too.");
		return true;
	}
	if (plan->is_member && !has_valid_token(setup) && !invite_again(setup))
		return false;
	setup_say(setup, SETUP_NEXT_STEPS,
		  "On the other machine, run `kedge %s -` and paste the token that this "
		  "command prints last. The token gives full control of the cluster, so keep it "
		  "secret.",
		  setup->call->command);
	return setup->is_dry_run || report_token(setup, plan);
}
