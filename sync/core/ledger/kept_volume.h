/* SPDX-License-Identifier: Apache-2.0 */
/* kept_volume.h - which changes of a PersistentVolume would destroy its data, and what a server
 * stores about a volume that it keeps (docs/internals/undo.md).
 *
 * Kubernetes destroys data only after it has seen the volume released with the policy Delete.  A
 * *kept* volume has the policy Retain instead, and KEPT_UNTIL_ANNOTATION.  It is *freed* by setting
 * Delete again, which leaves the annotation.
 *
 * The state record "volume:KEY" has the key as the store names it, so that it can be used without
 * sync.  Its value is the five numbers of struct volume_record.
 *
 * Threads: the writer, for functions with a struct apply or space_apply; the others are pure. */
#ifndef SYNC_CORE_LEDGER_KEPT_VOLUME_H
#define SYNC_CORE_LEDGER_KEPT_VOLUME_H

#include "sync/core/codec/lifecycle.h"
#include "sync/core/ledger/key.h"

#define VOLUME_RECORD "volume:"
#define VOLUME_RECORDS_END "volume;"
#define VOLUME_KEYS "/persistentvolumes/"

enum volume_mark {
	VOLUME_DUE = 1,	      /* The volume must be rewritten as a kept one. */
	VOLUME_RETAINED = 2,  /* The twin has set Retain, although that has lost a conflict. */
	VOLUME_EPHEMERAL = 4, /* Its claim was that of a generic ephemeral volume. */
};

struct volume_record {
	uint64_t binding; /* volume_binding(); a record for another one does not count */
	uint64_t marks;
	uint64_t began;	  /* the revision at which the volume was kept; 0: it has no term */
	uint64_t left_ms; /* of running time */
	uint64_t until_s; /* what the annotation said when the record was written */
};

/* The part of a volume's key before VOLUME_KEYS.  Returns false for any other key. */
bool volume_registry(struct bytes key, struct bytes *ret_registry);
uint64_t volume_binding(struct bytes claim_uid);

static inline bool volume_is_kept(const struct lifecycle *volume)
{
	return volume->kept_until.size && volume->is_retained;
}

bool volume_is_freed(const struct lifecycle *volume);
/* Whether the volume is small enough to be rewritten, and is not being deleted. */
bool volume_can_be_kept(const struct lifecycle *volume, struct bytes value);
/* Whether the change would destroy data that nobody has freed.  `before` is zeroed if the volume
 * did not exist. */
bool volume_change_destroys(const struct lifecycle *before, const struct lifecycle *after,
			    const struct volume_record *record);
/* Whether deleting the object would leave the files of a kept volume behind. */
bool volume_must_stay(const struct lifecycle *volume);

/* The result has no marks and no term unless the value is a record for that binding. */
struct volume_record volume_record_decode(struct bytes value, uint64_t binding);
enum err volume_record_get(struct apply *apply, struct bytes key, uint64_t binding,
			   struct volume_record *ret_record);
/* Deletes the record if it has no marks and no term. */
enum err volume_record_put(struct apply *apply, struct bytes key,
			   const struct volume_record *record);

/* Called for each row that sync writes at a site.  If clients must not see row->shown, it replaces
 * *shown by a harmless value, and marks the volume as due.  The keeper's next write then supersedes
 * the state. */
enum err kept_volume_note_merge(const struct stamper *stamper, struct space_apply *apply,
				const struct key_write *row, struct arena *arena,
				struct shown *shown);

#endif
