/* SPDX-License-Identifier: Apache-2.0 */
/* service_user.h - the user as which the server runs.
 *
 * That user controls every path in the data directory, so root reads them only in a child process
 * that has become the user.  Ownership: a plain value.
 * Threads: the caller must be the only one. */
#ifndef DEPLOY_MACHINE_DOCTOR_SERVICE_USER_H
#define DEPLOY_MACHINE_DOCTOR_SERVICE_USER_H

#include <jansson.h>
#include <stdbool.h>
#include <sys/types.h>

#define SERVICE_GROUPS_MAX 64

struct service_user {
	uid_t uid;
	gid_t gid;
	gid_t groups[SERVICE_GROUPS_MAX];
	int group_count;
};

/* `unit` has the properties of kedge.service.  If it is NULL, the result is the owner of the data
 * directory, or of the nearest directory above it. */
struct service_user service_user_find(const json_t *unit, const char *data_dir);
/* Gives up root for the rest of the process.  Other users stay who they are. */
bool service_user_become(const struct service_user *user);

#endif
