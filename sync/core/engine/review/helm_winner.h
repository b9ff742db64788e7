/* SPDX-License-Identifier: Apache-2.0 */
/* helm_winner.h - lets a record of a Helm release follow the winner of the release's objects.
 *
 * If both sides upgrade a release, both create a record for the same revision.  The rules select
 * one by `identity`, but the fields of the objects by their creator or preferred side.  If these
 * differ, the site moves the record that should have lost to the conflict journal.  To the hub that
 * is an ordinary write, so the merge and the effective value are the same in all releases.  The
 * other record keeps its birth, so a Helm that is still running can complete it.
 *
 * The site never reads a record, which may be encrypted.  It finds the objects by their annotation.
 * Objects that are in conflict decide; without any, the workloads, Services and ConfigMaps do.
 * The rules' choice stays if the site finds no object, or if a gate could hold the other record.
 *
 * Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_ENGINE_HELM_WINNER_H
#define SYNC_ENGINE_HELM_WINNER_H

#include "sync/core/engine/gate/gate.h"
#include "sync/core/ledger/key.h"

struct helm_winner {	  /* The caller sets the key, and zeroes the rest. */
	struct bytes key; /* of the record */
	struct dot birth; /* that has to become effective; its revision is 0 if none has to */
};

/* In the `prepare` of a job. */
enum err helm_winner_find(struct helm_winner *winner, struct job *job);
/* On the writer, for a key whose state has been read.  It updates that state. */
enum err helm_winner_apply(struct engine *engine, const struct helm_winner *winner,
			   struct open_key *open);

#endif
