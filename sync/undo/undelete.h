/* SPDX-License-Identifier: Apache-2.0 */
/* undelete.h - `kedge undelete`: lists, restores and erases the deleted objects of a site or twin
 * (sync/core/ledger/deleted.h). */
#ifndef SYNC_UNDO_UNDELETE_H
#define SYNC_UNDO_UNDELETE_H

#include "sync/inspect/inspect.h"

/* For inspect_run(). */
extern const struct inspect_action undelete_action;

#endif
