/* SPDX-License-Identifier: Apache-2.0 */
/* undelete_internal.h - what the files of `kedge undelete` share.
 *
 * The command selects entries (undelete_select.c), prepares each object (undelete_object.c), and
 * then writes them one by one as a client would (undelete.c).  A failure is in the reply. */
#ifndef SYNC_UNDO_UNDELETE_INTERNAL_H
#define SYNC_UNDO_UNDELETE_INTERNAL_H

#include "sync/core/codec/lifecycle.h"
#include "sync/core/ledger/deleted.h"
#include "sync/inspect/internal.h"
#include "sync/undo/object_edit.h"

#define DEFINITIONS "apiextensions.k8s.io/customresourcedefinitions"

struct restoration {
	struct undeletion *run;
	struct deleted_entry entry; /* with its value */
	bool is_unfinished;	    /* The object still exists, with a deletionTimestamp. */
	/* The site never learns of the deletion, so the object comes back exactly as it was. */
	bool is_withdrawn;
	int64_t seen; /* the key's newest revision */
	struct bytes value;
	const char *obstacle; /* why it is not restored; or NULL */
	const char *note;
};

struct undeletion {
	struct reply *reply;
	struct workspace work;
	struct bytes key; /* that the command names; or empty */
	int64_t id, from; /* its --id and --from; or 0 */
	bool is_changing;
	struct lifecycle named;	       /* the object of that key */
	int64_t began_ms;	       /* when its deletion began */
	struct deleted_entry *entries; /* Only those of unfinished deletions have their values. */
	size_t entry_count, entry_capacity;
	struct restoration *plan;
	size_t count, capacity;
	bool is_bulk;	/* The user has not named each object. */
	size_t written; /* The plan is done or skipped up to here. */
	size_t pending; /* writes */
};

static inline struct rules_key undelete_parts(const struct undeletion *run, struct bytes key)
{
	return scope_key(run->reply->scope, key);
}

/* --- undelete_select.c --- */

bool undelete_load(struct undeletion *run);
/* Whether the entry matches the key, the ID and the filters of the command. */
bool undelete_is_named(struct undeletion *run, const struct deleted_entry *entry);
/* Fills the plan, in the order of writing. */
void undelete_select(struct undeletion *run);

/* The full key of RESOURCE/NAME. */
struct bytes undelete_key(struct undeletion *run, const char *resource, struct bytes name);
/* The present object; zeroed if there is none, or if it cannot be read. */
struct lifecycle undelete_present(struct undeletion *run, struct bytes key,
				  struct key_report *ret_report);
struct lifecycle undelete_read(struct undeletion *run, struct bytes value);
struct restoration *undelete_planned(struct undeletion *run, struct bytes key);
/* Whether the claim's volume exists or is in the plan, and still waits for a claim of that name. */
bool undelete_has_volume(struct undeletion *run, const struct lifecycle *claim);

/* --- undelete_object.c --- */

/* Fails the reply, because the object with this key is being deleted. */
void undelete_refuse_terminating(struct undeletion *run, struct bytes key);
/* Sets the value, or the obstacle. */
void undelete_prepare(struct undeletion *run, struct restoration *one);

#endif
