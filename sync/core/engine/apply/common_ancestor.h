/* SPDX-License-Identifier: Apache-2.0 */
/* common_ancestor.h - proves that a write of the twin started from the site's base of a field
 * (sync/core/ledger/spec_base.h): it must have seen the base, and none of the site's writes since.
 *
 * The merged state has exactly one birth.  These functions set `saved`, and change nothing in the
 * store. */
#ifndef SYNC_CORE_ENGINE_APPLY_COMMON_ANCESTOR_H
#define SYNC_CORE_ENGINE_APPLY_COMMON_ANCESTOR_H

#include "sync/core/engine/apply/spec_merge.h"
#include "sync/core/ledger/spec_base.h"

/* Records in the bases which of the twin's new writes are proven.  Returns whether there is any new
 * write of a field that has a base. */
bool ancestors_prove(struct spec_merge *spec_merge, struct spec_bases *bases);
/* Returns the value that the twin's new write has replaced without having seen it, if the two can
 * be combined with this base.  Otherwise the result is empty.  `is_waiting` says whether the key is
 * held for a combination. */
struct bytes ancestor_find_overlooked(struct spec_merge *spec_merge, const struct spec_base *base,
				      bool is_waiting);

#endif
