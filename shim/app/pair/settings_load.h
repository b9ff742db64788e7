/* SPDX-License-Identifier: Apache-2.0 */
/* settings_load.h - derives the settings that the members compare from the configuration.
 *
 * Names and values are part of the protocol: another spelling in a later release would be reported
 * as a mismatch.  Equivalent options, such as a quota of 0 and of 2 GiB, have the same value. */
#ifndef SHIM_APP_PAIR_SETTINGS_LOAD_H
#define SHIM_APP_PAIR_SETTINGS_LOAD_H

#include "shim/app/config/config.h"
#include "shim/pair/forward/pair_settings.h"

#include <netinet/in.h>

/* Call it once, before other threads use the settings. */
void pair_settings_load(struct pair_settings *settings, const struct config *config);
/* Updates the options that a reload can change. */
void pair_settings_reload(struct pair_settings *settings, const struct config *config);
/* Prints the pair's virtual IP without a port, if it has one. */
void pair_settings_virtual_ip(const struct config *config, char ret_ip[INET6_ADDRSTRLEN]);

#endif
