/* SPDX-License-Identifier: Apache-2.0 */
/* disk_condition.h - the conditions of a disk that hangs or cannot take a copy. */
#ifndef SHIM_APP_PAIR_DISK_CONDITION_H
#define SHIM_APP_PAIR_DISK_CONDITION_H

#include "shim/app/pair/paired_conditions.h"

/* Calls fn at most once.  Returns whether it has, and thus explained why the member waits. */
bool pair_disk_condition(const struct pair_view *view, pair_condition_fn *fn, void *context);

#endif
