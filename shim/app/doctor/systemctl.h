/* SPDX-License-Identifier: Apache-2.0 */
/* systemctl.h - controls the units of the installed package.
 *
 * Threads: the caller must be the only one. */
#ifndef SHIM_APP_DOCTOR_SYSTEMCTL_H
#define SHIM_APP_DOCTOR_SYSTEMCTL_H

#include "shim/base/problem.h"

#include <stdbool.h>

/* Whether systemd is running.  It is not while an image is built in a chroot. */
bool systemctl_is_available(void);
/* Runs `systemctl VERB UNIT`, and waits for the result.  `unit` may be NULL. */
bool systemctl_run(const char *verb, const char *unit, char problem[PROBLEM_BYTES]);

#endif
