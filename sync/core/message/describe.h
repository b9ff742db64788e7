/* SPDX-License-Identifier: Apache-2.0 */
/* describe.h - short descriptions of messages and log rows, for the traces of the simulator and of
 * `kedge trace`.
 *
 * A description that does not fit is truncated. */
#ifndef SYNC_CORE_MESSAGE_DESCRIBE_H
#define SYNC_CORE_MESSAGE_DESCRIBE_H

#include "shim/store/sync.h"
#include "sync/core/message/message.h"

#define DESCRIPTION_BYTES 160

/* For example "changes (3, 5], group 0, 2 keys".  size: the encoded size of the message. */
void describe_message(const struct message *message, size_t size, char text[DESCRIPTION_BYTES]);
/* Describes how a row came into the log, for example "merged, not visible to clients". */
void describe_row(const struct log_row *row, char text[DESCRIPTION_BYTES]);

#endif
