/* SPDX-License-Identifier: Apache-2.0 */
/* program_change.h - keeps the previous program in an upgrade, and verifies the new one.
 *
 * `path` names the installed program.  Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_PROGRAM_CHANGE_H
#define DEPLOY_MACHINE_SETUP_PROGRAM_CHANGE_H

#include "deploy/machine/setup/setup.h"

#define PREVIOUS_ENDING ".previous"

/* Keeps the program as PATH.previous, unless it is from an upgrade that has failed. */
bool program_change_begin(struct setup *setup, const char *path);
/* Fails if a service runs another kedge, or exits right after an upgrade. */
bool program_change_verify(const struct setup *setup, const char *path);

#endif
