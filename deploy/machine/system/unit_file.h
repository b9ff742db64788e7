/* SPDX-License-Identifier: Apache-2.0 */
/* unit_file.h - the command and the environment of a systemd service, read from its files.
 *
 * This also works in a chroot, and before the service is installed.  Specifiers such as %H and
 * numeric escape sequences are not expanded.
 *
 * Ownership: the caller releases the result.  Threads: any.  Errors: see host_settings.h. */
#ifndef DEPLOY_MACHINE_SYSTEM_UNIT_FILE_H
#define DEPLOY_MACHINE_SYSTEM_UNIT_FILE_H

#include <jansson.h>

/* Returns {"command": [WORD...], "source": FILE, "variables": {NAME: {"value", "source"}}} for
 * NAME.service.  `root` is "", except in tests.  Besides the environment files that the unit names,
 * this reads those that the installers of k3s and RKE2 would put into the unit. */
json_t *unit_file_load(const char *root, const char *name);

#endif
