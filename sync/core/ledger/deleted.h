/* SPDX-License-Identifier: Apache-2.0 */
/* deleted.h - the deleted objects that a site or a twin keeps for `kedge undelete`.
 *
 * Each deletion that clients see saves the object's last value, in the same commit.  The records
 * never replicate: each side writes its own.  review_deleted.h keeps them within their bounds.
 *
 *   deleted:REVISION KEY   time | flags | the UID of its namespace | value
 *
 * Threads: deleted_note() runs on the writer, the others on any thread. */
#ifndef SYNC_CORE_LEDGER_DELETED_H
#define SYNC_CORE_LEDGER_DELETED_H

#include "sync/core/ledger/records.h"
#include "sync/core/ledger/scope.h"
#include "sync/core/limits.h"

#include <stdatomic.h>

struct stamper;

struct deleted_usage {
	_Atomic int64_t bytes; /* an upper bound of all deleted_entry_bytes() */
	/* How much less than DELETED_BYTES_MAX the store has space for. */
	_Atomic int64_t shortage_bytes;
};

static inline int64_t deleted_share_bytes(const struct deleted_usage *usage)
{
	return (int64_t)DELETED_BYTES_MAX - atomic_load(&usage->shortage_bytes);
}

struct deleted_entry {
	int64_t revision; /* of the deletion; users know it as the ID */
	struct bytes key;
	int64_t at_ms;
	bool is_own;		    /* A client of this server deleted the object. */
	bool is_with_namespace;	    /* Its namespace was being deleted. */
	struct bytes namespace_uid; /* empty if the namespace was not there */
	struct bytes value;
};

/* Call it before the row of the deletion is written.  It ignores what is not to be kept. */
enum err deleted_note(struct stamper *stamper, struct space_apply *apply, struct bytes key,
		      struct bytes value, bool is_own);

/* Whether the rules let this server keep the key.  `site_rules` is the summary that a hub has of
 * its site's rules (local_rules.h). */
bool deleted_is_allowed(const struct ledger_config *config, const struct scope *scope,
			struct bytes site_rules, struct bytes key);
int64_t deleted_entry_bytes(const struct deleted_entry *entry);

/* Visits the entries, the oldest first, until `fn` returns false.  An entry
 * lives during the call.  One that cannot be decoded has only its revision and its key. */
typedef bool deleted_visit_fn(void *context, const struct deleted_entry *entry);
enum err deleted_scan(struct space_reader *reader, deleted_visit_fn *fn, void *context);
/* Completes an entry that has a revision and a key.  AGAIN: it has been dropped. */
enum err deleted_get_value(struct space_reader *reader, struct arena *arena,
			   struct deleted_entry *entry);

#endif
