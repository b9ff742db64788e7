/* SPDX-License-Identifier: Apache-2.0 */
/* config_verb.h - how `kedge config` and `kedge doctor` are told which configuration is meant. */
#ifndef SHIM_VERB_CONFIG_VERB_H
#define SHIM_VERB_CONFIG_VERB_H

#include <stdbool.h>

#define SERVICE_CONFIG_FILE "/etc/kedge/kedge.yaml" /* of the service that is installed */

#define CONFIG_ASKED_FLAGS_MAX 256

/* [FILE] [--output json] [--all] [flags of kedge serve]; zeroed before.  Its texts are the
 * caller's. */
struct config_asked {
	bool json;
	bool all;
	const char *file;
	char *flags[CONFIG_ASKED_FLAGS_MAX + 1]; /* of `kedge serve`, to be loaded */
	int flag_count;
	char file_flag[4200];
};

/* False: usage. */
bool config_asked_read(struct config_asked *asked, int count, char **args);

#endif
