/* SPDX-License-Identifier: Apache-2.0 */
/* identity_message.h - the messages with which the members of a pair exchange their sync identity.
 *
 * Threads: the pair's loop. */
#ifndef SHIM_APP_PAIR_IDENTITY_MESSAGE_H
#define SHIM_APP_PAIR_IDENTITY_MESSAGE_H

#include "shim/pair/transport/transport.h"

/* The first byte of a message. */
#define MESSAGE_REQUEST 1
#define MESSAGE_IDENTITY 2
#define MESSAGE_READS_KEYS 3 /* precedes the others, and resets what they have said */
#define MESSAGE_LEADS 4 /* follows it if the sender leads */
#define MESSAGE_STORED 5 /* the SHA-256 of the leader's bundle, and the merged one if it differs */
#define MESSAGE_ERROR 6 /* why the sender cannot read or store its files; empty: it can again */
#define MESSAGE_JOINED 7 /* follows MESSAGE_LEADS while the leader is marked (pair_joined.h) */

/* Sends a message, preceded by those that describe the sender. */
enum err identity_message_send(struct transport *transport, const char *data_dir, bool leads,
			       uint8_t kind, struct bytes bundle);

#endif
