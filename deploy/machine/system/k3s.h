/* SPDX-License-Identifier: Apache-2.0 */
/* k3s.h - the k3s or RKE2 server on this machine.  RKE2 uses the datastore code of k3s.
 *
 * Ownership: results are values.  Threads: any. */
#ifndef DEPLOY_MACHINE_SYSTEM_K3S_H
#define DEPLOY_MACHINE_SYSTEM_K3S_H

#include "deploy/machine/system/k3s_settings.h"

#include <limits.h>

#define K3S_PATH_BYTES (HOST_VALUE_BYTES + 64)
#define K3S_TOKEN_HASH_BYTES 65

struct k3s_server {
	const char *program; /* "k3s" or "rke2" */
	char data_dir[HOST_VALUE_BYTES];
};

/* Finds a setting; see k3s_settings_get(). */
bool k3s_setting(const char *program, const char *name, char ret_value[HOST_VALUE_BYTES]);
/* Finds the value that a setting of k3s would have without K3S_CONFIG_DROP_IN. */
bool k3s_user_setting(const char *name, char ret_value[HOST_VALUE_BYTES]);
/* Finds the file that gives a setting of k3s its value. */
bool k3s_setting_source(const char *name, char ret_file[HOST_VALUE_BYTES]);

/* The server need not be installed yet. */
struct k3s_server k3s_server_of(const char *program);
/* Returns false if neither program has a configuration or a server directory here. */
bool k3s_find(struct k3s_server *ret_server);

/* Whether the configuration file or the systemd unit sets datastore-endpoint. */
bool k3s_has_endpoint(const struct k3s_server *server);

/* Whether k3s has a setting NAME that is not false, or passes NAME=VALUE to a component. */
bool k3s_mentions(const char *word);

/* Writes "FILE, line N" if a configuration file is not valid YAML. */
void k3s_find_syntax_error(const struct k3s_server *server, char ret_where[K3S_PATH_BYTES]);

/* Whether the directory of an embedded etcd exists.  If so, the server ignores its endpoint. */
bool k3s_embedded_etcd(const struct k3s_server *server, char ret_dir[PATH_MAX]);
/* The same for an import: the directory that has `file` (may be NULL), or that of k3s_find(). */
bool k3s_embedded_etcd_of_import(const char *file, char ret_dir[PATH_MAX]);

/* Returns the configured token, or else the one that the server has generated. */
bool k3s_read_token(const struct k3s_server *server, char ret_token[HOST_VALUE_BYTES]);

enum k3s_token { K3S_TOKEN_UNSET, K3S_TOKEN_DIFFERENT, K3S_TOKEN_MATCHES };

/* Compares the server's token with the hash in the name of the key /bootstrap/HASH. */
enum k3s_token k3s_token_match(const struct k3s_server *server, const char *hash);
/* Returns all digits of that hash. */
const char *k3s_token_hash(const char *token, char ret_digits[K3S_TOKEN_HASH_BYTES]);
bool k3s_token_has_hash(const char *token, const char *hash);

#endif
