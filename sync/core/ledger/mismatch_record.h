/* SPDX-License-Identifier: Apache-2.0 */
/* mismatch_record.h - the held record of a key that differs at a peer, although no write explains
 * the difference (sync/core/engine/resync/mismatch.h).
 *
 * It is an unfit record, so release 0.6.0 can list it, and a client's write deletes it.  It is the
 * only unfit record with a `view`, which holds the peer's version:
 *
 *   kind (1 byte) | ID of the peer (16) | the peer's effective value, if it has one
 *
 * Pure; any thread. */
#ifndef SYNC_CORE_LEDGER_MISMATCH_RECORD_H
#define SYNC_CORE_LEDGER_MISMATCH_RECORD_H

#include "sync/core/ledger/held_record.h"

/* Records store these numbers. */
enum mismatch_kind {
	MISMATCH_NONE,
	MISMATCH_ONLY_HERE,
	MISMATCH_ONLY_AT_PEER,
	MISMATCH_OTHER_VERSION
};

#define MISMATCH_HEAD_BYTES (1 + SITE_BYTES)

static inline enum mismatch_kind mismatch_of(const struct held_record *held)
{
	return held->cause == HELD_UNFIT && held->view.size >= MISMATCH_HEAD_BYTES
		       ? (enum mismatch_kind)held->view.data[0]
		       : MISMATCH_NONE;
}

/* Requires the record of a mismatch. */
static inline struct shown mismatch_peer_version(const struct held_record *held)
{
	return (struct shown){.present = mismatch_of(held) != MISMATCH_ONLY_HERE,
			      .value = bytes_of(held->view.data + MISMATCH_HEAD_BYTES,
						held->view.size - MISMATCH_HEAD_BYTES)};
}

#endif
