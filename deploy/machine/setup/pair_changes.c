/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/pair_changes.h"

#include "deploy/machine/setup/pair_steps.h"
#include "deploy/machine/setup/programs.h"
#include "shim/net/host_port.h"
#include "shim/pair/membership/membership.h"
#include "shim/pair/transport/addresses.h"

#include <string.h>
#include <unistd.h>

#define REPLICATION_PORT 2392
#define PEER_TIMEOUT "20s" /* for keepalived to start, and for the members to meet */
#define QUIET_ATTEMPTS 2

/* --- the plan --------------------------------------------------------------------------------- */

/* Puts the machine's address in the place of the first one that the machine no longer has. */
static void update_addresses(struct addresses *addresses, const char *own)
{
	char host[INET6_ADDRSTRLEN], *outdated = addresses->list[0][0] ? NULL : addresses->list[0];
	unsigned port = REPLICATION_PORT;

	for (size_t i = 0; i < TRANSPORT_ADDRESSES_MAX && addresses->list[i][0]; i++) {
		struct sockaddr_storage place = {0};
		socklen_t size = addresses_to_socket(addresses->list[i], &place);
		unsigned its_port = host_port_of_socket(&place, host);

		if (!strcmp(host, own))
			return;
		if (!outdated && !addresses_is_local(&place, size)) {
			outdated = addresses->list[i];
			port = its_port;
		}
	}
	if (outdated)
		host_port_join(own, port, outdated, PAIR_ADDRESS_BYTES);
}

static void join_addresses(const char list[][PAIR_ADDRESS_BYTES], char text[HOST_VALUE_BYTES])
{
	size_t size = 0;

	text[0] = 0;
	for (size_t i = 0; i < TRANSPORT_ADDRESSES_MAX && list[i][0] && size < HOST_VALUE_BYTES;
	     i++)
		size += (size_t)snprintf(text + size, HOST_VALUE_BYTES - size, "%s%s", i ? "," : "",
					 list[i]);
}

bool pair_changes_plan(struct setup *setup, struct machine_plan *plan)
{
	const char *given = invocation_text(setup->call, "--address");
	char problem[PAIR_PROBLEM_BYTES];
	struct addresses addresses;

	if (!plan->options.virtual_ip)
		return true;
	if (!addresses_parse(invocation_text(setup->call, "--peer-address"), &addresses, problem))
		return setup_fail(PEER_ADDRESS_USAGE);
	if (!addresses_parse(given, &addresses, problem))
		return setup_fail("%s", problem);
	if (!given) {
		memcpy(addresses.list, plan->member.listen, sizeof(addresses.list));
		update_addresses(&addresses, plan->ip.own_address);
	}
	join_addresses(addresses.list, plan->address);
	setup_say(setup, SETUP_CHOICES, "%s",
		  pair_steps_wants_available(setup, &plan->member) ? POLICY_AVAILABLE_COST
								   : POLICY_SAFE_COST
			  " If nobody can intervene at the site, consider --policy available.");
	return true;
}

/* --- the changes ------------------------------------------------------------------------------ */

bool pair_changes_address(const struct setup *setup, const struct machine_plan *plan)
{
	char stored[HOST_VALUE_BYTES];

	join_addresses(plan->member.listen, stored);
	return plan->is_member && (strcmp(stored, plan->address) != 0 ||
				   invocation_has(setup->call, "--peer-address"));
}

static bool changes_witness(const struct setup *setup, const struct member_record *member)
{
	const char *given = invocation_text(setup->call, "--witness");

	return given && member->witness[0] && strcmp(given, member->witness) != 0;
}

static bool changes_policy(const struct setup *setup, const struct member_record *member)
{
	return pair_steps_wants_available(setup, member) != member->is_available ||
	       (member->is_policy_pending && invocation_has(setup->call, "--policy"));
}

/* Members that are just reconnecting interrupt `kedge pair set`. */
static bool run_with_retries(const struct setup *setup, const struct kedge_step *step)
{
	struct kedge_step quiet = *step;

	quiet.hides_errors = true;
	for (int i = 0; i < QUIET_ATTEMPTS; i++) {
		if (setup->is_dry_run || kedge_step_run(setup, &quiet))
			return true;
		sleep(1);
	}
	return kedge_step_run(setup, step);
}

static const struct kedge_step set_witness = {
	.words = {"pair", "set"}, .passed_flags = {"--witness", "--witness-token-file"}};

bool pair_changes_begin(struct setup *setup, const struct machine_plan *plan)
{
	const struct kedge_step set_address = {.words = {"pair", "set", "--address", plan->address},
					       .passed_flags = {"--peer-address"}};
	struct kedge_step try_witness = set_witness;

	if (!plan->is_member)
		return true;
	if (pair_changes_address(setup, plan)) {
		setup_say(setup, SETUP_CHANGES,
			  "Update the pair's addresses, with this machine at %s.", plan->address);
		if (!run_with_retries(setup, &set_address))
			return false;
	}
	if (changes_witness(setup, &plan->member)) {
		setup_say(setup, SETUP_CHANGES, "Use the witness at %s.", plan->witness);
		/* Another witness needs the peer, so pair_changes_finish() tries again. */
		try_witness.hides_errors = true;
		if (!setup->is_dry_run)
			(void)kedge_step_run(setup, &try_witness);
	}
	if (changes_policy(setup, &plan->member))
		setup_say(setup, SETUP_CHANGES, "Change the policy of the pair to %s.",
			  invocation_text(setup->call, "--policy"));
	return true;
}

bool pair_changes_finish(struct setup *setup, const struct machine_plan *plan)
{
	const struct kedge_step set_policy = {.words = {"pair", "set"},
					      .passed_flags = {"--policy"}};
	struct member_record now = plan->member;

	if (!plan->is_member)
		return true;
	(void)pair_state_read(setup->config.data_dir, &now);
	if (!pair_changes_address(setup, plan) && !changes_witness(setup, &now) &&
	    !changes_policy(setup, &now))
		return true;
	if (!setup->token && !pair_steps_await_peer(setup, PEER_TIMEOUT))
		setup_say(
			setup, SETUP_NEXT_STEPS,
			"The other machine is not in sync yet. Run the same command there. If the "
			"two still do not connect, add --peer-address %s there.",
			plan->address);
	return (!changes_witness(setup, &now) || run_with_retries(setup, &set_witness)) &&
	       (!changes_policy(setup, &now) || run_with_retries(setup, &set_policy));
}
