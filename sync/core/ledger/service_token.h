/* SPDX-License-Identifier: Apache-2.0 */
/* service_token.h - keeps the token of a service account's Secret at the site.
 *
 * Such a Secret can have any name, and users create it in the cloud as well.  So the Secret
 * replicates, but with `credentials: keep` its entry data[token] is an overlay (key.h): clients of
 * the site see the entry, and the key's state does not contain it.  If the entry is missing, as on
 * a replacement machine, the token controller of Kubernetes adds it again.
 *
 * An encrypted Secret has no readable type, and replicates as a whole.
 * Results are in the arena.  Threads: as in key.h. */
#ifndef SYNC_CORE_LEDGER_SERVICE_TOKEN_H
#define SYNC_CORE_LEDGER_SERVICE_TOKEN_H

#include "sync/core/ledger/key.h"

/* The entry data[token] of a service account's Secret; NULL for any other object. */
const struct column *service_token_column(const struct object *object);
/* Whether the object has a token that this server keeps to itself. */
bool service_token_is_kept(const struct stamper *stamper, const struct object *object);

/* If the value has such a token, sets *ret_is_removed and returns the value without it. */
enum err service_token_remove(const struct stamper *stamper, struct bytes value,
			      struct arena *arena, bool *ret_is_removed, struct bytes *ret_value);

/* Adds the token that clients see in a row with an overlay to the effective value of the same
 * object, so that a change from the cloud does not invalidate the token. */
enum err service_token_carry(const struct apply_row *row, const struct row_meta *meta,
			     struct arena *arena, struct visible *visible, bool *ret_is_carried);

#endif
