/* SPDX-License-Identifier: Apache-2.0 */
/* systemctl.h - controls the units of the installed package.
 *
 * Threads: the caller must be the only one. */
#ifndef DEPLOY_MACHINE_SYSTEM_SYSTEMCTL_H
#define DEPLOY_MACHINE_SYSTEM_SYSTEMCTL_H

#include "shim/base/problem.h"

#include <jansson.h>
#include <limits.h>
#include <stdbool.h>

/* Whether systemd is running.  It is not while an image is built in a chroot. */
bool systemctl_is_available(void);
/* Runs `systemctl VERB UNIT`, and waits for the result.  `unit` may be NULL. */
bool systemctl_run(const char *verb, const char *unit, char problem[PROBLEM_BYTES]);
/* The same, but it does not wait for the job. */
bool systemctl_queue(const char *verb, const char *unit, char problem[PROBLEM_BYTES]);

/* Returns the properties of some units as {"kedge.service": {"ActiveState": "active"}}, or NULL.
 * `units` ends with NULL.  The values of a repeated property are joined with line feeds. */
json_t *systemctl_show(const char *const *units);

enum unit_state {
	UNIT_UNKNOWN, /* systemd does not run, or does not respond */
	UNIT_MISSING,
	UNIT_STOPPED,
	UNIT_FAILED,
	UNIT_STARTING,
	UNIT_RESTARTING, /* after it has exited by itself */
	UNIT_RUNNING,
};

/* These take the properties of one unit, or NULL. */
enum unit_state systemctl_state(const json_t *unit);
bool systemctl_is_disabled(const json_t *unit);
/* Finds a variable in the unit's environment files, in the unit, or else in this process. */
bool systemctl_variable(const json_t *unit, const char *name, char ret_value[PATH_MAX]);

#endif
