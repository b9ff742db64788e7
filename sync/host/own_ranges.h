/* SPDX-License-Identifier: Apache-2.0 */
/* own_ranges.h - reads a site's ServiceCIDRs, which do not replicate, for its health report.
 *
 * Threads: the engine's. */
#ifndef SYNC_HOST_OWN_RANGES_H
#define SYNC_HOST_OWN_RANGES_H

#include "sync/core/engine/engine.h"
#include "sync/kube/service_ranges.h"

/* The ranges are unknown if a ServiceCIDR is unreadable, or if there is none, as before Kubernetes
 * 1.33. */
struct service_ranges own_ranges_read(struct engine *engine);

#endif
