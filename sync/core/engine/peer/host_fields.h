/* SPDX-License-Identifier: Apache-2.0 */
/* host_fields.h - the fields of a hello that the engine only carries for its host.
 *
 * Threads: the engine's. */
#ifndef SYNC_ENGINE_HOST_FIELDS_H
#define SYNC_ENGINE_HOST_FIELDS_H

#include "sync/core/engine/internal.h"

/* Call it once hello->is_answer is set.  The hello points into the buffer. */
void host_fields_write(struct engine_peer *peer, struct buffer *revocations, struct hello *hello);
/* Returns false if the hello must be ignored. */
bool host_fields_admit(struct engine_peer *peer, const struct hello *hello);
/* Call it once the engine has accepted the peer. */
void host_fields_read(struct engine_peer *peer, const struct hello *hello);

#endif
