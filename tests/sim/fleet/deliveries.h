/* SPDX-License-Identifier: Apache-2.0 */
/* deliveries.h - judges the transactions that write to a twin. */
#ifndef TESTS_SIM_FLEET_DELIVERIES_H
#define TESTS_SIM_FLEET_DELIVERIES_H

#include "tests/sim/fleet/history.h"

/* One transaction that writes to a twin. */
struct delivery {
	const struct sim_controller *controller;
	const struct etcd_txn *txn;
	const struct sim_site *site;
	int placement;
	struct receipt before, after;
	const char *name; /* of the target; "" for a removal */
	const struct known_revision *base, *target;
	struct release goal; /* the target, or the release to which a missed hook leads */
	bool is_rollback;    /* according to the controller */
};

void check_delivery(const struct sim_controller *controller, const struct etcd_txn *txn);
bool is_reset(const struct delivery *delivery);
/* The puts come first, and a deletion has an empty value. */
struct kv write_at(const struct etcd_txn *txn, size_t i);
void delivery_fail(const struct delivery *delivery, const char *invariant, const char *what,
		   const char *key) __attribute__((noreturn));

#endif
