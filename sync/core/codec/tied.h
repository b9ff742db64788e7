/* SPDX-License-Identifier: Apache-2.0 */
/* tied.h - the entries of a Secret that only work together, such as a certificate and its key.
 *
 * A write that changes one of them counts as a write of both, so that both have the same winner.
 * Pure. */
#ifndef SYNC_CORE_CODEC_TIED_H
#define SYNC_CORE_CODEC_TIED_H

#include "sync/core/codec/object.h"

/* Returns the column that the type of the Secret ties to this one, or NULL. */
const struct column *tied_partner(const struct object *object, const struct column_id *id);

#endif
