/* SPDX-License-Identifier: Apache-2.0 */
/* keep_local.h - applies `flow: never` of a misspelled rule to the objects that its author meant.
 *
 * Only flows change.  rules_hash() keeps its value, because every release has stored that hash for
 * the same file, and peers compare it.  Internal to sync/core/rules. */
#ifndef SYNC_CORE_RULES_KEEP_LOCAL_H
#define SYNC_CORE_RULES_KEEP_LOCAL_H

#include "sync/core/rules/file.h"
#include "sync/core/rules/spelling.h"

/* Changes the finished table and sorts it again, which invalidates pointers to its rules.  Returns
 * false if correctly spelled rules set the flow of all the objects, or if the table is full.
 * Sets reader->no_memory if memory runs out. */
bool keep_local(struct reader *reader, const struct spelling *spelling, unsigned line);

#endif
