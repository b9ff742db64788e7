/* SPDX-License-Identifier: Apache-2.0 */
/* data_loss.h - finds the decisions after which Kubernetes would delete a volume or dependents.
 *
 * kedge cannot read the references in encrypted objects.
 * Threads: the engine's thread.  Errors: they fail the reply. */
#ifndef SYNC_INSPECT_DATA_LOSS_H
#define SYNC_INSPECT_DATA_LOSS_H

#include "sync/inspect/internal.h"

/* Returns what writing the value would do, such as "replaces a volume", or NULL if it is safe. */
const char *data_loss_find(struct reply *reply, const struct key_report *report,
			   struct bytes value);
/* Fails the reply and returns false, unless the value is safe or the user has accepted the loss. */
bool data_loss_check(struct reply *reply, const struct key_report *report, struct bytes value);

#endif
