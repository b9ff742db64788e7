/* SPDX-License-Identifier: Apache-2.0 */
/* status.h - what the hub learns about an upgrade.  Pure. */
#ifndef DEPLOY_MACHINE_UPGRADE_STATUS_H
#define DEPLOY_MACHINE_UPGRADE_STATUS_H

#include "deploy/machine/upgrade/judge.h"

/* Returns the new status of the Upgrade, which the caller releases, or NULL if `object` needs no
 * update.  No decision depends on the status, because the hub can write it. */
json_t *upgrade_status(const json_t *object, const struct upgrade_facts *facts,
		       const struct upgrade_report *own);
/* Appends the last lines of a program's output to a message, each after a line feed.  They are
 * shortened, valid UTF-8, and without URLs, credentials and the names of keys. */
void upgrade_quote(char message[UPGRADE_TEXT_BYTES], const char *output, int lines_max);

#endif
