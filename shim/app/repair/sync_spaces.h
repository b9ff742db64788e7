/* SPDX-License-Identifier: Apache-2.0 */
/* sync_spaces.h - the records of the sync engines in a database that no server has open.
 *
 * Ownership: set the fields up to `list` of a zeroed struct, then sync_spaces_load() and
 * sync_spaces_fini().  Threads: one.  Errors: as in conn.h. */
#ifndef SHIM_APP_REPAIR_SYNC_SPACES_H
#define SHIM_APP_REPAIR_SYNC_SPACES_H

#include "shim/app/repair/write_evidence.h"
#include "shim/store/db/conn.h"
#include "sync/core/ledger/recovery_record.h"
#include "sync/core/limits.h"

struct stored_space {
	struct stored_space *next;
	char prefix[SPACE_BYTES_MAX + 1]; /* of the engine's records */
	size_t peers;
	struct recovery_record recovery; /* as stored */
	bool is_affected;
	int64_t acked; /* the newest revision that a peer has acknowledged */
	/* own_writes_load() sets these three. */
	bool has_own;
	struct actor self;
	struct vector own; /* one interval for each incarnation */
	struct write_evidence evidence;
};

struct sync_spaces {
	struct conn *conn;
	const char *data_dir;
	bool is_hub;
	bool may_lack_identities;
	int64_t old_head;  /* of the damaged database */
	int64_t old_swept; /* a compaction may have removed its rows up to this revision */
	struct stored_space *list;
	char main_prefix[SPACE_BYTES_MAX + 1]; /* of the site, or of a hub's shared sites */
	struct stored_space *last_found;
	struct revision_list rows; /* those that intact_keys_scan() has found readable */
	struct arena arena;	   /* of the results of these functions; the caller may reset it */
};

enum err sync_spaces_load(struct sync_spaces *spaces);
void sync_spaces_fini(struct sync_spaces *spaces);

/* Finds the space of a key, and the engine's name for the key.  The space is NULL if there is none.
 * With `adds`, a space that has lost all its records is added to the list. */
enum err sync_spaces_find(struct sync_spaces *spaces, struct bytes *key, bool adds,
			  struct stored_space **ret_space);
/* Fills an empty buffer with the engine's watermark, if it has one. */
void sync_spaces_watermark(const struct sync_spaces *spaces, const char *prefix,
			   struct buffer *watermark);

/* An empty value stands for a missing record in both directions. */
enum err sync_spaces_get(struct sync_spaces *spaces, const char *prefix, struct record_name name,
			 struct bytes *ret_value);
enum err sync_spaces_set(struct sync_spaces *spaces, const char *prefix, struct record_name name,
			 struct bytes value);
enum err sync_spaces_clear(struct sync_spaces *spaces, const char *prefix, enum record_kind kind);

#endif
