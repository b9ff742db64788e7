/* SPDX-License-Identifier: Apache-2.0 */
/* encrypted_guard.h - keeps the encrypted objects whose owner a repair may have lost.
 *
 * The server can neither read their owners, nor tell the garbage collector from a user.  It
 * therefore refuses to delete such an object until a client or a sync peer has changed it.
 *
 * The state record "kept-encrypted" has three varints: the first and the last protected revision,
 * and the revision up to which everything is protected until the hub has answered.
 * Releases up to 0.5.0 ignore it.
 *
 * Threads: the writer, for functions with a struct apply.
 * Errors: OWNER_UNKNOWN; those of the store; DAMAGED and NOMEM (faults). */
#ifndef SYNC_CORE_ENGINE_RECOVERY_ENCRYPTED_GUARD_H
#define SYNC_CORE_ENGINE_RECOVERY_ENCRYPTED_GUARD_H

#include "shim/store/sync.h"

/* Whether the object may have an owner that the server cannot read. */
bool encrypted_guard_applies(struct bytes key, struct bytes value);
/* Protects all objects up to this revision. */
enum err encrypted_guard_add(struct apply *apply, int64_t last);
/* Releases those of them that the hub had received, because it has then had their owners too.
 * The objects of an earlier loss stay protected. */
enum err encrypted_guard_settle(struct apply *apply, int64_t received);
/* This is a store_config.check_delete. */
enum err encrypted_guard_check(struct apply *apply, struct bytes key);

#endif
