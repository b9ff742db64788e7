/* SPDX-License-Identifier: Apache-2.0 */
/* pieces.h - records that do not fit into the transaction of their commit.  Internal to
 * sync/mirror.
 *
 * A key's record holds every conflicting version, so it can be several times the size of the
 * object.  When etcd refuses a commit as too large, the commit is sent again with its long records
 * split: the pieces go first, in transactions of their own, and the commit writes references to
 * them (reference.h).  Records are split only after a refusal, so releases up to 0.3.0 can still
 * read everything that they could have written themselves.
 *
 * Pieces that no record refers to are deleted after the next commit, by whichever hub has the site.
 *
 * Threads: the worker that runs the mirror. */
#ifndef SYNC_MIRROR_PIECES_H
#define SYNC_MIRROR_PIECES_H

#include "sync/mirror/commit.h"

/* Records that etcd may have these pieces.  record: the key that refers to them; empty: none is
 * known. */
enum err pieces_add(struct mirror *mirror, const struct reference *reference, struct bytes record);
/* Whether the record with this key is stored in pieces. */
bool pieces_has(const struct mirror *mirror, struct bytes record);
void pieces_fini(struct mirror *mirror);

/* Sends the pieces of the commit's long records, and puts references in place of the records. */
enum err pieces_send(struct mirror_commit *commit);
/* etcd has the commit: updates which pieces are in use. */
enum err pieces_note(struct mirror_commit *commit);
/* Deletes unused pieces.  Call only directly after the head was replaced. */
void pieces_sweep(struct mirror *mirror);

#endif
