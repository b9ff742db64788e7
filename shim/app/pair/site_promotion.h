/* SPDX-License-Identifier: Apache-2.0 */
/* site_promotion.h - answers `kedge pair promote --site NAME` at a hub.
 *
 * The command only stores or cancels a request (sync/hub/promotion_record.h).
 * Threads: the control socket's loop.  Sync must be running. */
#ifndef SHIM_APP_PAIR_SITE_PROMOTION_H
#define SHIM_APP_PAIR_SITE_PROMOTION_H

#include "shim/app/runtime/request.h"

request_fn site_promotion_answer;

#endif
