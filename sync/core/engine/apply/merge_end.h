/* SPDX-License-Identifier: Apache-2.0 */
/* merge_end.h - what a site does after it has merged the entries of a message from its twin.
 *
 * The twin may have created objects in a namespace that the site has deleted meanwhile.  No
 * controller would run or remove them.  On one API server, the deletion of the namespace would have
 * removed them, so the site deletes them too, and keeps them in the conflict journal.
 *
 * Threads: the writer.  Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_ENGINE_APPLY_MERGE_END_H
#define SYNC_CORE_ENGINE_APPLY_MERGE_END_H

#include "sync/core/engine/apply/merge.h"

/* is_complete: the site has now merged everything that the sender's vector covers. */
enum err merge_end(struct merge *merge, bool is_complete);

#endif
