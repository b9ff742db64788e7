/* SPDX-License-Identifier: Apache-2.0 */
/* automatic_addresses.h - the addresses of a Service that an apiserver has chosen.
 *
 * A restored hub chooses others for the same manifest.  They are therefore no part of a Service's
 * content, and a site keeps those that it has.
 * Ownership: results are in the workspace.  Pure. */
#ifndef SYNC_FLEET_OBJECTS_AUTOMATIC_ADDRESSES_H
#define SYNC_FLEET_OBJECTS_AUTOMATIC_ADDRESSES_H

#include "sync/fleet/workspace.h"

#define SERVICE_KEYS "services/specs/"

/* The Service with placeholders for its automatic addresses. */
struct bytes automatic_addresses_hide(struct workspace *work, struct bytes service);
/* The Service with the twin's automatic addresses in place of those that it shares with `old`. */
struct bytes automatic_addresses_keep(struct workspace *work, struct bytes service,
				      struct bytes old, struct bytes twin);

#endif
