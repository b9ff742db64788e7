/* SPDX-License-Identifier: Apache-2.0 */
/* place.h - what sync keeps in an etcd of one site, beside the values that apiservers read.
 *
 *   /sites/NAME/registry/...    the values, as apiservers have them
 *   /sites.sync/NAME/head       the newest commit: its number, 16 hex digits of chance, who made it
 *   /sites.sync/NAME/k/KEY      what is known of a key (struct key_record); KEY begins with a slash
 *   /sites.sync/NAME/r/RECORD   the engine's records (sync/ledger/records.h)
 *   /sites.sync/NAME/v1KEY      a copy of a long value, which does not fit into the key's record;
 *                  .../v2KEY    or here, so that the next one leaves it alone until it counts
 *   /sites.sync/NAME/g/KEY      a gap: a hub has deleted the object, and its successor is not there
 *   /sites.sync/NAME/p/ID/N     piece N of a record that etcd refused as too large (pieces.h)
 *
 * All of it is in the range "/sites" to "/sitet".
 *
 * Ownership: names and encodings are in the arena.  Pure.  Errors: NOMEM; DAMAGED, a fault, for
 * what no encode gave. */
#ifndef SYNC_MIRROR_PLACE_H
#define SYNC_MIRROR_PLACE_H

#include "shim/base/arena.h"
#include "shim/base/err.h"
#include "sync/limits.h"

#define PLACE_VALUES "/sites/"
#define PLACE_STATES "/sites.sync/"
#define PLACE_HEAD_NAME_BYTES (sizeof(PLACE_STATES "/head") + ENROL_NAME_BYTES_MAX)
#define PLACE_LEADER_BYTES 64
#define PLACE_HEAD_BYTES (20 + 1 + 16 + 1 + PLACE_LEADER_BYTES)

struct head {
	int64_t number; /* the newest revision of the site's store at its hub */
	uint64_t
		chance; /* so that no two commits have one head, also after a restore of the etcd */
	char leader[PLACE_LEADER_BYTES]; /* a word without spaces */
};

/* A text that ends with 0; gives its bytes. */
struct bytes head_encode(const struct head *head, char ret_text[PLACE_HEAD_BYTES + 1]);
bool head_decode(struct bytes text, struct head *ret_head);

enum place_part {
	PLACE_HEAD,
	PLACE_KEYS,
	PLACE_RECORDS,
	PLACE_COPIES,
	PLACE_OTHER_COPIES,
	PLACE_GAPS,
	PLACE_PIECES
};

/* Of the part's key that ends with the tail; with an empty one: where the part begins. */
bool place_name(const char *site, enum place_part part, struct bytes tail, struct arena *arena,
		struct bytes *ret_name);
/* The same of its head, which needs no arena. */
struct bytes place_head(const char *site, char ret_name[PLACE_HEAD_NAME_BYTES]);
/* Which part a key of the site's states is of, and its tail, which points into it. */
bool place_part_of(const char *site, struct bytes name, enum place_part *ret_part,
		   struct bytes *ret_tail);

/* What is known of a key.  The value stands here once more, compressed: an apiserver may write over
 * the other one while no hub runs, and the meta means something beside its own value alone. */
#ifndef PLACE_COPY_BYTES_MAX /* the simulator has shorter ones */
#define PLACE_COPY_BYTES_MAX (512 * 1024) /* both must fit into the 1.5 MB of a transaction */
#endif

struct key_record {
	/* The version of the value; 0: the one that was written together with this. */
	int64_t mod_revision;
	bool live;
	struct bytes meta; /* sync/ledger/row_meta.h */
	struct bytes value;
	bool is_apart;	      /* a longer one is not in the record: decoded without it */
	enum place_part copy; /* but there; 0: nowhere */
};

enum err key_record_encode(const struct key_record *record, struct arena *arena,
			   struct bytes *ret_bytes);
enum err key_record_decode(struct bytes bytes, struct arena *arena, struct key_record *ret_record);
/* What stands at such a copy. */
enum err key_copy_encode(struct bytes value, struct arena *arena, struct bytes *ret_bytes);
enum err key_copy_decode(struct bytes bytes, struct arena *arena, struct bytes *ret_value);

#endif
