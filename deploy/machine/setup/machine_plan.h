/* SPDX-License-Identifier: Apache-2.0 */
/* machine_plan.h - what the set-up of a site will do, from its token, its flags and the machine.
 *
 * Ownership: zero the plan and set its distribution, and end with machine_plan_fini().
 * Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_MACHINE_PLAN_H
#define DEPLOY_MACHINE_SETUP_MACHINE_PLAN_H

#include "deploy/machine/setup/site_options.h"
#include "deploy/machine/setup/upgrade_consent.h"
#include "deploy/machine/setup/virtual_ip.h"
#include "deploy/machine/system/k3s_guard.h"
#include "shim/pair/state.h"

struct machine_plan {
	const struct setup_distribution *distribution;
	struct site_options options;
	struct upgrade_consent upgrades;
	struct virtual_ip ip;
	struct managed_files limit_files; /* see limit_steps.h */

	struct bytes hub_token;	 /* empty: none was given */
	bool replaces_site;	 /* The hub's token is from `kedge site replace`. */
	json_t *setup_token;	 /* from the other machine, or NULL */
	struct bytes pair_token; /* part of the set-up token */

	bool is_member; /* The machine belonged to a pair before this run. */
	struct member_record member;
	const char *witness;		/* of a pair: HOST:PORT, "hub" or "none" */
	char address[HOST_VALUE_BYTES]; /* for the replication link */

	char endpoint[HOST_VALUE_BYTES]; /* of kedge, for the API server */
	struct control_plane control_plane;

	struct k3s_server k3s;		  /* This field and the next two are only for k3s. */
	char k3s_token[HOST_VALUE_BYTES]; /* "": k3s generates its own */
	bool uses_token_file;		  /* k3s reads K3S_TOKEN_FILE */
};

/* Changes nothing. */
bool machine_plan_make(struct setup *setup, struct machine_plan *plan);
void machine_plan_fini(struct machine_plan *plan);

#endif
