/* SPDX-License-Identifier: Apache-2.0 */
/* config_verb.h - selects the configuration that `kedge config` and `kedge doctor` examine. */
#ifndef SHIM_APP_COMMANDS_CONFIG_VERB_H
#define SHIM_APP_COMMANDS_CONFIG_VERB_H

#include "shim/app/cli/invocation.h"
#include "shim/app/config/config.h"

/* Loads FILE, or the flags of `kedge serve`, or else the service's file if it exists.  Errors in
 * the configuration become findings, and *ret_is_valid tells whether there are none.  Returns an
 * exit status; after EXIT_OK the caller calls config_fini() and findings_fini(). */
int config_select(const struct invocation *call, struct config *config, struct findings *findings,
		  bool *ret_is_valid);

#endif
