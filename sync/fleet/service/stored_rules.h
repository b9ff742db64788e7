/* SPDX-License-Identifier: Apache-2.0 */
/* stored_rules.h - the sync rules and the Kubernetes version of the fleet controller.
 *
 * The rules decide which objects belong to a revision, and the version which sites are blocked.  So
 * `kedge fleet serve` stores both in the hub, where the other commands find them.
 * Errors: in `problem`, or else an exit status with a message on stderr.
 * The caller frees the rules. */
#ifndef SYNC_FLEET_SERVICE_STORED_RULES_H
#define SYNC_FLEET_SERVICE_STORED_RULES_H

#include "sync/core/rules/rules.h"
#include "sync/etcd/client.h"

/* Reads the file, and stores it.  NULL stands for the built-in rules. */
int stored_rules_publish(struct etcd_client *etcd, const char *path, struct rules **ret_rules);
enum err stored_rules_fetch(struct etcd_client *etcd, struct rules **ret_rules,
			    char problem[STORE_PROBLEM_BYTES]);

int stored_version_publish(struct etcd_client *etcd, int minor);
/* The minor version is 0 if none is stored. */
enum err stored_version_fetch(struct etcd_client *etcd, int *ret_minor,
			      char problem[STORE_PROBLEM_BYTES]);

#endif
