/* SPDX-License-Identifier: Apache-2.0 */
/* site_options.h - the options of a set-up that both machines of a pair share.
 *
 * They are a JSON object whose keys are the names of the flags.  SITE_OPTIONS_FILE keeps that
 * object for later runs, and the set-up token carries it to the second machine.  That token is
 * SETUP_TOKEN_PREFIX and, encoded by pasted_encode(), a JSON object with the members "options",
 * "pair-token", "node-name", "events" and the secret of the distribution (distribution.h).
 *
 * Ownership: the strings belong to `json`, which the caller releases.
 * Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_SITE_OPTIONS_H
#define DEPLOY_MACHINE_SETUP_SITE_OPTIONS_H

#include "deploy/machine/doctor/survey.h"
#include "deploy/machine/setup/managed_files.h"

#define SETUP_TOKEN_PREFIX "kedgesetup1."

struct site_options {
	json_t *json;
	const char *virtual_ip; /* NULL: a single machine */
	int vrrp_id;		/* 0: the default */
	const char *pod_access; /* NULL: off */
	const char *pod_access_namespaces;
	const char *hub_manages; /* "": everything */
	int flash;		 /* The switches have the type that jansson fills in. */
	int metered;
	int approve_from_hub;
	int promote_from_hub;
	bool writes_events; /* not in `json`, because release 0.6.0 refuses unknown options */
};

/* Starts from the options of a token, or else from those of the last run, and applies the flags. */
bool site_options_load(const struct setup *setup, const json_t *of_token, bool is_member,
		       struct site_options *options);
/* Adds SITE_OPTIONS_FILE and the drop-in file of kedge, and says what each option costs. */
void site_options_describe(struct setup *setup, const struct site_options *options,
			   const char *api_port, struct managed_files *files);

#endif
