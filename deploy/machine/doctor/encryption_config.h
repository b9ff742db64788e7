/* SPDX-License-Identifier: Apache-2.0 */
/* encryption_config.h - whether the EncryptionConfiguration of an API server has a key.
 *
 * Threads: any. */
#ifndef DEPLOY_MACHINE_DOCTOR_ENCRYPTION_CONFIG_H
#define DEPLOY_MACHINE_DOCTOR_ENCRYPTION_CONFIG_H

#include "deploy/machine/doctor/cluster_facts.h"

enum key_match {
	KEY_UNREADABLE, /* the file cannot be read */
	KEY_MISSING,	/* the file has no key with this name */
	KEY_DIFFERENT,	/* the file has the name, but none of its secrets decrypts the sample */
	KEY_NAMED,	/* the file has the name; secretbox and KMS keys are not tried */
	KEY_DECRYPTS,
};

enum key_match encryption_config_match(const char *path, const struct cluster_key *key);

#endif
