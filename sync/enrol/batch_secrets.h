/* SPDX-License-Identifier: Apache-2.0 */
/* batch_secrets.h - recognizes a column of passwords or keys by its heading.  Internal to
 * sync/enrol.
 *
 * Pure; any thread. */
#ifndef SYNC_ENROL_BATCH_SECRETS_H
#define SYNC_ENROL_BATCH_SECRETS_H

#include "shim/base/bytes.h"

#include <stdbool.h>

/* In doubt it returns true, because the user can still ask for a column that was left out. */
bool batch_is_secret(struct bytes heading);

#endif
