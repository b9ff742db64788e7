/* SPDX-License-Identifier: Apache-2.0 */
/* k3s_settings.h - the settings with which k3s or RKE2 would start.
 *
 * The rules are those of pkg/configfilearg in k3s.  It reads config.yaml, and then the YAML files
 * in config.yaml.d in the order of their names.  A key replaces the earlier value, unless it ends
 * with "+".  The result becomes flags, which precede those of the command line.  An environment
 * variable counts only for a setting that has no flag.
 *
 * Ownership: end with k3s_settings_fini().  Threads: any.
 * Errors: a file that cannot be used adds no settings, and sets `error`. */
#ifndef DEPLOY_MACHINE_SYSTEM_K3S_SETTINGS_H
#define DEPLOY_MACHINE_SYSTEM_K3S_SETTINGS_H

#include "deploy/machine/system/host_settings.h"
#include "shim/base/bytes.h"

#include <jansson.h>

#define K3S_CONFIG_FILE "/etc/rancher/k3s/config.yaml"
/* `kedge setup k3s` writes this file. */
#define K3S_CONFIG_DROP_IN K3S_CONFIG_FILE ".d/50-kedge.yaml"
/* The copy of that file with which k3s was started.  systemd removes it when k3s stops. */
#define K3S_RUNNING_COPY "/run/kedge-k3s/started.yaml"
/* `kedge k3s network` writes this file for a single start of k3s, so it is never loaded. */
#define K3S_OFFLINE_DROP_IN K3S_CONFIG_FILE ".d/40-kedge-network.yaml"

struct k3s_settings {
	json_t *values;		      /* {NAME: [{"value": TEXT, "source": FILE}...]} */
	char file[HOST_VALUE_BYTES];  /* the main configuration file */
	char error[HOST_VALUE_BYTES]; /* "", "FILE: CAUSE", or "FILE, line N" if `is_invalid` */
	bool is_invalid;	      /* k3s would refuse the file too */
};

/* `program` is "k3s" or "rke2", and `root` is "", except in tests.  Unless `drop_in` is NULL, it
 * takes the place of K3S_CONFIG_DROP_IN. */
void k3s_settings_load(struct k3s_settings *settings, const char *root, const char *program,
		       const struct bytes *drop_in);
/* Adds one YAML file to settings that are zeroed or loaded. */
void k3s_settings_merge(struct k3s_settings *settings, const char *path, struct bytes text);
void k3s_settings_fini(struct k3s_settings *settings);

/* Whether the flag collects its values.  Otherwise, the last value counts. */
bool k3s_settings_is_list(const char *name);
/* Joins a list with commas.  Leaves `ret_value` unchanged if the setting is missing or empty. */
bool k3s_settings_get(const struct k3s_settings *settings, const char *name,
		      char ret_value[HOST_VALUE_BYTES]);
/* Returns the file that has the last value, or "". */
const char *k3s_settings_source(const struct k3s_settings *settings, const char *name);
/* Whether a list such as kubelet-arg has this NAME=VALUE as its last argument with that name. */
bool k3s_settings_has_argument(const struct k3s_settings *settings, const char *argument);

#endif
