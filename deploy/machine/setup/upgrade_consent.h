/* SPDX-License-Identifier: Apache-2.0 */
/* upgrade_consent.h - --upgrades and --upgrade-key, with which a site allows upgrades from the hub.
 *
 * The files of upgrade_source.h are the only record of these options.  Release 0.5.0 would refuse
 * them in SITE_OPTIONS_FILE, and a change of that file restarts the members of a pair.
 * Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_UPGRADE_CONSENT_H
#define DEPLOY_MACHINE_SETUP_UPGRADE_CONSENT_H

#include "deploy/machine/setup/keyring.h"
#include "deploy/machine/setup/managed_files.h"
#include "deploy/machine/system/host_settings.h"

struct upgrade_consent {
	char url[HOST_VALUE_BYTES];   /* without credentials; "": upgrades are off */
	char login[HOST_VALUE_BYTES]; /* "": the repository needs none */
	char password[HOST_VALUE_BYTES];
	struct keyring keyring;
	bool is_given; /* by a flag or the token; otherwise the files stay as they are */
};

/* Flags override the set-up token, which may be NULL, and that overrides the machine's files. */
bool upgrade_consent_load(const struct setup *setup, const json_t *token,
			  struct upgrade_consent *consent);
/* Returns false without a message if memory runs out. */
bool upgrade_consent_add_to_token(const struct upgrade_consent *consent, json_t *token);
/* Adds apt's source, and says what the consent means. */
void upgrade_consent_describe(struct setup *setup, const struct upgrade_consent *consent,
			      struct managed_files *files);
/* Call this before the managed files are written, so that no source is without its key. */
bool upgrade_consent_prepare(struct setup *setup, const struct upgrade_consent *consent);
/* Turns the timer on or off. */
bool upgrade_consent_finish(struct setup *setup, const struct upgrade_consent *consent);

#endif
