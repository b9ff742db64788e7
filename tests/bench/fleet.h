/* SPDX-License-Identifier: Apache-2.0 */
/* fleet.h - the sites of fleet.c in a hub's list, each with a certificate. */
#ifndef TESTS_BENCH_FLEET_H
#define TESTS_BENCH_FLEET_H

#include "sync/core/causal/dot.h"

#include <stddef.h>

#define FLEET_SITE_NAME_BYTES 32

struct fleet_site {
	char name[FLEET_SITE_NAME_BYTES];
	struct site cluster;
	char *certificate; /* PEM, as the next two */
};

struct fleet_list {
	char *ca, *key; /* one key for all: that is quicker */
	struct fleet_site *sites;
};

/* By one change of the list: `kedge site add` and `kedge join` would be two for each. */
void fleet_enter(const char *hub_folder, size_t count, struct fleet_list *ret_list);

_Noreturn void fleet_die(const char *why);

#endif
