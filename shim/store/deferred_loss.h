/* SPDX-License-Identifier: Apache-2.0 */
/* deferred_loss.h - records the last crash that may have lost deferred writes (write/deferred.h).
 *
 * The state record "deferred-loss" survives a further restart and replicates to a follower.  It has
 * two numbers of 8 big-endian bytes: the last revision that may be lost, and the Unix time in
 * milliseconds at which the store was opened after the crash.
 *
 * Threads: the writer, or the thread that opens the store.  Errors: those of the store. */
#ifndef SHIM_STORE_DEFERRED_LOSS_H
#define SHIM_STORE_DEFERRED_LOSS_H

#include "shim/base/err.h"

#include <stdint.h>

struct apply;
struct batch;
struct conn;
struct schema_numbers;
struct store;

struct deferred_loss {
	int64_t revision; /* A key that is not newer may have lost a write.  0: no loss. */
	int64_t age_ms;	  /* The crash was at least this long ago. */
};

/* Call while the store is opened, before set_back_mend() moves the head past the lost revisions.
 * A single server commits the record.  A member of a pair moves numbers->light to
 * store_lost_until() instead, because its peer may still have the writes. */
enum err deferred_loss_find(struct store *store, struct conn *conn, struct schema_numbers *numbers);
/* Writes the record in the transaction of a repair that moves the head past the lost revisions. */
enum err deferred_loss_put(struct conn *conn, int64_t revision);
/* batch_jump(), which also writes the record if the head passes store_lost_until(). */
enum err deferred_loss_jump(struct batch *batch, int64_t revision);

enum err deferred_loss_read(struct apply *apply, struct deferred_loss *ret_loss);

#endif
