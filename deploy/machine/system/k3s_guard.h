/* SPDX-License-Identifier: Apache-2.0 */
/* k3s_guard.h - what kedge keeps about k3s, and whether k3s may start with what it has now.
 *
 * The uninstaller of k3s removes the unit with its environment file, /etc/rancher/k3s and the data
 * directory.  It leaves the unit's drop-in files, the node password and the files named here.
 *
 * Ownership: the caller releases JSON results.  Threads: any.  No function changes anything. */
#ifndef DEPLOY_MACHINE_SYSTEM_K3S_GUARD_H
#define DEPLOY_MACHINE_SYSTEM_K3S_GUARD_H

#include "deploy/machine/system/k3s.h"

#define K3S_UNIT_DROP_IN "/etc/systemd/system/k3s.service.d/50-kedge.conf"
#define K3S_GUARD_COMMAND "/kedge k3s prepare" /* follows the directory of the program */
/* A copy of K3S_CONFIG_DROP_IN.  kedge looks after k3s only while this file exists. */
#define K3S_GUARD_FILE "/etc/kedge/k3s.yaml"
/* Only this exit status of `kedge k3s prepare` keeps k3s from starting. */
#define K3S_GUARD_REFUSES 78

#define SETUP_SECRETS_DIR "/var/lib/kedge-setup"
/* Earlier tokens are next to this file, with a suffix. */
#define K3S_TOKEN_FILE SETUP_SECRETS_DIR "/k3s-token"
/* These two are from the last successful start on kedge. */
#define K3S_SAVED_SETTINGS SETUP_SECRETS_DIR "/k3s-config.yaml"
#define K3S_SAVED_REGISTRIES SETUP_SECRETS_DIR "/k3s-registries.yaml"
#define K3S_REGISTRIES "/etc/rancher/k3s/registries.yaml"
/* The k3s_start_inputs() of the running k3s.  systemd removes the file when k3s stops. */
#define K3S_RUNNING_INPUTS "/run/kedge-k3s/inputs.json"
/* Why `kedge k3s renew` has not restarted k3s although that is due. */
#define K3S_WITHHELD_FILE "/run/kedge-k3s/withheld"
#define K3S_RENEW_TIMER "kedge-renew-k3s.timer"

#define K3S_NAME_BYTES 64

bool k3s_is_guarded(void);
/* Whether the drop-in file of k3s names a kedge that has been removed or moved. */
bool k3s_guard_lacks_program(void);

enum k3s_course {
	K3S_HAS_ENDPOINT,
	K3S_MAY_REJOIN, /* Only K3S_CONFIG_DROP_IN is missing. */
	K3S_HAS_LEFT,	/* The operator has moved the cluster to a database of k3s. */
	K3S_MUST_NOT_START,
};

struct k3s_verdict {
	enum k3s_course course;
	char cause[256]; /* of K3S_MUST_NOT_START; it quotes no value */
	const char *remedy;
};

struct k3s_verdict k3s_guard_judge(const struct k3s_server *k3s);

/* The user's settings without the token, as a JSON object that is also a valid config.yaml. */
json_t *k3s_user_config(void);
/* All settings, the environment and the identity of the program, or NULL if that is missing. */
json_t *k3s_start_inputs(void);
/* Finds the name of a member in which two such objects differ. */
bool k3s_find_change(json_t *old, json_t *new, char ret_name[K3S_NAME_BYTES]);

/* Searches all tokens on this machine for the one of the key /bootstrap/HASH. */
bool k3s_token_find(const struct k3s_server *k3s, const char *hash,
		    char ret_token[HOST_VALUE_BYTES]);
/* The same among those that kedge has kept.  An empty hash matches any token. */
bool k3s_token_find_kept(const char *hash, char ret_token[HOST_VALUE_BYTES]);
/* Reads the token that k3s has written at its last start or rotation. */
bool k3s_token_of_server(const struct k3s_server *k3s, char ret_token[HOST_VALUE_BYTES]);
/* Whether k3s reads a token-file other than K3S_TOKEN_FILE, which kedge never changes. */
bool k3s_token_file_is_foreign(void);

#endif
