/* SPDX-License-Identifier: Apache-2.0 */
/* recovery_record.h - the records of a recovery after a loss
 * (sync/core/engine/recovery/recovery.h).
 *
 * RECOVERY_RECORD is named like the record of a peer.  Releases up to 0.5.0 cannot decode it as
 * one, so they stop sync instead of trusting the vector.
 *
 * Ownership: the caller ends the vectors.  The functions have no state. */
#ifndef SYNC_CORE_LEDGER_RECOVERY_RECORD_H
#define SYNC_CORE_LEDGER_RECOVERY_RECORD_H

#include "sync/core/ledger/records.h"

#define RECOVERY_RECORD "peer/recovery"
#define RECOVERY_RECORD_BYTES_MAX (VECTOR_BYTES_MAX + 64)

struct recovery_record {
	int64_t revision; /* the head after the repair; 0: there is no record */
	unsigned groups;  /* a bit for each group that has not been compared with the peer since */
	bool affects_all; /* Otherwise, only the keys that have a record are affected. */
	bool blocks_clients; /* until the comparison is complete */
	bool may_lack_holds;
	bool may_lack_owners; /* Clients wait until the dependents are protected (lost_owner.h). */
	bool has_served;      /* Clients were served before the comparison. */
	struct vector own;    /* this server's writes before the repair */
	int64_t received;     /* the newest of those that the peer has; 0 before the comparison */
};

/* The record intact:KEY: what the surviving rows of a key prove. */
struct intact_key {
	int64_t revision;   /* of the newest of those rows */
	struct vector seen; /* for each actor, everything up to its newest dot in those rows */
	uint64_t object;    /* effect_of_creation() of the last object in those rows, or 0 */
};

bool recovery_record_encode(const struct recovery_record *record, struct buffer *buffer);
/* Both decoders return a zeroed result for an empty value, and DAMAGED for a malformed one. */
enum err recovery_record_decode(struct bytes value, struct recovery_record *ret_record);
bool intact_key_encode(const struct intact_key *key, struct buffer *buffer);
enum err intact_key_decode(struct bytes value, struct intact_key *ret_key);

#endif
