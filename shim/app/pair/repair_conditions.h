/* SPDX-License-Identifier: Apache-2.0 */
/* repair_conditions.h - the conditions of a pair that concern corruption (shim/pair/repair).
 * They are part of pair_conditions().  Pure, like that function. */
#ifndef SHIM_APP_PAIR_REPAIR_CONDITIONS_H
#define SHIM_APP_PAIR_REPAIR_CONDITIONS_H

#include "shim/app/pair/paired_conditions.h"

void pair_repair_conditions(const struct pair_view *view, pair_condition_fn *fn, void *context);
/* The advice for a leader whose peer is disconnected.  A corrupt leader must not replace it. */
const char *pair_replacement_advice(const struct pair_status *status);

#endif
