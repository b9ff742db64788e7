/* SPDX-License-Identifier: Apache-2.0 */
/* controller.h - the fleet controller: delivers the objects of Placements to the twins of sites.
 *
 * The controller is an ordinary client of the hub's store, and everything in its memory is a cache.
 * It may be stopped between any two transactions, and several controllers may run at once.
 * docs/internals/fleet.md describes the design.
 *
 * Ownership: fleet_controller_new() .. fleet_controller_free(); what the config points to must
 * outlive the controller.  Threads: one at a time.  It neither sleeps nor uses random numbers. */
#ifndef SYNC_FLEET_CONTROLLER_H
#define SYNC_FLEET_CONTROLLER_H

#include "sync/core/rules/rules.h"
#include "sync/fleet/layout.h"
#include "sync/fleet/records/window.h"
#include "sync/fleet/store.h"

#define FLEET_QUIET_MS 10000

struct fleet_config {
	const struct fleet_store *store;
	const struct rules *rules; /* the hub's */
	int kubernetes_minor;	   /* of the fleet apiserver; 0: sites' versions are not checked */
	int binary_minor; /* the newest version as which that apiserver may have stored objects */
	int64_t quiet_ms; /* how long objects must be unchanged to become a revision */
	size_t txn_objects_max; /* 0: FLEET_TXN_OBJECTS_MAX */
	const char *only_site;	/* for commands: ignore all other sites; NULL: none is ignored */
	struct time_zones zones;
};

struct fleet_controller;

/* NULL: out of memory. */
struct fleet_controller *fleet_controller_new(const struct fleet_config *config);
void fleet_controller_free(struct fleet_controller *controller);

/* Reports that a key below FLEET_KEYS or FLEET_TWINS was written or deleted.  Every change after
 * the first step must be reported, including the controller's own.  Reports may be late. */
void fleet_controller_notify(struct fleet_controller *controller, struct bytes key);
/* Whether the controller would ignore the key whatever its state.  Any thread. */
bool fleet_key_is_irrelevant(struct bytes key);
/* Reports that changes may have been missed, or that the store was restored. */
void fleet_controller_reload(struct fleet_controller *controller);

enum fleet_step {
	FLEET_STEP_IDLE,   /* step again after a change, or after a second */
	FLEET_STEP_BUSY,   /* step again at once */
	FLEET_STEP_FAILED, /* the store could not be read; step again after a pause */
};

/* Does a bounded amount of work. */
enum fleet_step fleet_controller_step(struct fleet_controller *controller);

#endif
