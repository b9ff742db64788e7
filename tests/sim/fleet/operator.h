/* SPDX-License-Identifier: Apache-2.0 */
/* operator.h - the fleet apiserver and its user.  While the hub is full, they change nothing. */
#ifndef TESTS_SIM_FLEET_OPERATOR_H
#define TESTS_SIM_FLEET_OPERATOR_H

#include "tests/sim/fleet/world.h"

struct sim_object fleet_object(int index);
struct sim_job fleet_job(enum sim_job_kind kind);
/* The parsed value of a key at the hub, or NULL.  The caller releases it. */
json_t *hub_json(const char *prefix, const char *name);
/* The state in the labels of a Site object. */
const char *state_label(const json_t *site, int placement);
struct rollout hub_rollout(int placement);

/* Creates, updates or deletes the object, according to `exists`. */
void operator_write_object(int index, struct sim_object object);
/* Creates the Placement's missing objects, and replaces bad images. */
void operator_apply_manifests(int placement);
void operator_write_placement(int placement, struct placement_model model);
void operator_write_site(const struct sim_site *site, struct site_model model);

/* These run `kedge fleet approve`, `reset` and `remove`. */
void operator_approve(int placement);
void operator_approve_now(int placement);
void operator_skip_away(int placement);
void operator_request(int placement, const struct sim_site *site, enum receipt_request request);

/* Writes the object as an apiserver does, and gives a new one a UID. */
void apiserver_write(struct server *server, const char *prefix, int index,
		     struct sim_object object);

#endif
