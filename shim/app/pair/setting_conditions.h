/* SPDX-License-Identifier: Apache-2.0 */
/* setting_conditions.h - the conditions of a member whose settings do not fit its machine or its
 * peer.  This is a part of pair_conditions(). */
#ifndef SHIM_APP_PAIR_SETTING_CONDITIONS_H
#define SHIM_APP_PAIR_SETTING_CONDITIONS_H

#include "shim/app/pair/paired_conditions.h"

void pair_setting_conditions(const struct pair_view *view, pair_condition_fn *fn, void *context);

#endif
