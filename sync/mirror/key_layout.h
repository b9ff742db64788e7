/* SPDX-License-Identifier: Apache-2.0 */
/* key_layout.h - the etcd keys that hold a site's objects and its sync state.
 *
 *   /sites/NAME/registry/...    the values, as apiservers read and write them
 *   /sites.sync/NAME/head       the newest commit: its number, a nonce of 16 hex digits, its hub
 *   /sites.sync/NAME/k/KEY      the sync state of a key (struct key_record); KEY begins with "/"
 *   /sites.sync/NAME/r/RECORD   the engine's records (sync/core/ledger/records.h)
 *   /sites.sync/NAME/v1KEY      a copy of a value that is too long for the key's record
 *                  .../v2KEY    a second slot, so that a new copy never overwrites the valid one
 *   /sites.sync/NAME/g/KEY      a gap: a hub has deleted the object, but not written its successor
 *   /sites.sync/NAME/p/ID/N     piece N of a record that etcd refused as too large (pieces.h)
 *
 * All these keys are in the range "/sites" to "/sitet".
 *
 * Ownership: keys and encodings are allocated in the arena.  The functions have no side effects.
 * Errors: NOMEM, and the fault DAMAGED for input that no encoder produces. */
#ifndef SYNC_MIRROR_KEY_LAYOUT_H
#define SYNC_MIRROR_KEY_LAYOUT_H

#include "shim/base/arena.h"
#include "shim/base/err.h"
#include "sync/core/limits.h"

#define LAYOUT_VALUES "/sites/"
#define LAYOUT_STATES "/sites.sync/"
#define LAYOUT_HEAD_KEY_BYTES (sizeof(LAYOUT_STATES "/head") + ENROL_NAME_BYTES_MAX)
#define LAYOUT_LEADER_BYTES 64
#define LAYOUT_HEAD_BYTES (20 + 1 + 16 + 1 + LAYOUT_LEADER_BYTES)

struct site_head {
	int64_t number; /* the newest revision of the site's store at its hub */
	/* Random, so that no two commits have the same head, even after etcd was restored. */
	uint64_t chance;
	char leader[LAYOUT_LEADER_BYTES]; /* the name of the hub, without spaces */
};

/* Writes a NUL-terminated text, and returns its bytes. */
struct bytes head_encode(const struct site_head *head, char ret_text[LAYOUT_HEAD_BYTES + 1]);
bool head_decode(struct bytes text, struct site_head *ret_head);

enum layout_part {
	LAYOUT_HEAD,
	LAYOUT_KEYS,
	LAYOUT_RECORDS,
	LAYOUT_COPIES,
	LAYOUT_OTHER_COPIES,
	LAYOUT_GAPS,
	LAYOUT_PIECES
};

/* Returns the key in `part` that ends with `tail`.  An empty tail gives the prefix of the part. */
bool layout_key(const char *site, enum layout_part part, struct bytes tail, struct arena *arena,
		struct bytes *ret_name);
/* Returns the key of the site's head.  It needs no arena. */
struct bytes layout_head_key(const char *site, char ret_name[LAYOUT_HEAD_KEY_BYTES]);
/* Splits a key below /sites.sync/NAME into its part and its tail, which points into `name`. */
bool layout_part_of(const char *site, struct bytes name, enum layout_part *ret_part,
		    struct bytes *ret_tail);

/* The sync state of a key.  The record contains a compressed copy of the value, because the
 * metadata is valid only for that value, and an apiserver may overwrite the original while no hub
 * runs. */
#ifndef LAYOUT_COPY_BYTES_MAX /* the simulator uses a lower limit */
/* The value and its copy must fit into a transaction of 1.5 MB. */
#define LAYOUT_COPY_BYTES_MAX (512 * 1024)
#endif

struct key_record {
	/* The etcd revision of the value.  0: the value was written together with this record. */
	int64_t mod_revision;
	bool live;
	struct bytes meta; /* sync/core/ledger/row_meta.h */
	struct bytes value;
	bool is_separate;      /* the value is too long for the record; `value` decodes as empty */
	enum layout_part copy; /* the slot that holds such a value; 0: there is no copy */
};

enum err key_record_encode(const struct key_record *record, struct arena *arena,
			   struct bytes *ret_bytes);
enum err key_record_decode(struct bytes bytes, struct arena *arena, struct key_record *ret_record);
/* The encoding of the copy of a long value. */
enum err key_copy_encode(struct bytes value, struct arena *arena, struct bytes *ret_bytes);
enum err key_copy_decode(struct bytes bytes, struct arena *arena, struct bytes *ret_value);

#endif
