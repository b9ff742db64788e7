/* SPDX-License-Identifier: Apache-2.0 */
/* control_addresses.h - keeps a cluster IP or node port with its Service while sites may have it.
 *
 * The fleet apiserver frees an address as soon as its Service is deleted.  A reservation would come
 * too late, and the apiserver's repair loops would remove it.  So an address that the apiserver
 * chose is corrected before its first release, in one transaction with the apiserver's allocation
 * records.  A Service gets its previous address back, and gives up that of another Service.
 * If no address is free, the Service keeps its own, and site_check_addresses() blocks the sites.
 * Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_ADDRESSES_H
#define SYNC_FLEET_CONTROL_CONTROL_ADDRESSES_H

#include "sync/fleet/control/control.h"

/* Call it after the survey and before each attempt to release.  It reads only while the Placement
 * has a changed Service and is not verified.  Returns false if the attempt must be skipped. */
bool control_keep_addresses(struct fleet_controller *controller,
			    struct tracked_placement *placement);

#endif
