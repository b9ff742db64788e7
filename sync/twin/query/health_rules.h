/* SPDX-License-Identifier: Apache-2.0 */
/* health_rules.h - rules that say when an object of some kind is ready or has failed.
 *
 * A list of rules is JSON in the form of a Placement's spec.health (docs/reference/placement.md).
 * health_rules.json has the shipped rules.  Any thread. */
#ifndef SYNC_TWIN_QUERY_HEALTH_RULES_H
#define SYNC_TWIN_QUERY_HEALTH_RULES_H

#include "sync/twin/query/object_health.h"

/* These two are as in the definition of a Placement. */
#define HEALTH_RULES_MAX 64
#define HEALTH_TESTS_MAX 16 /* in one list */
#define HEALTH_FIELD_BYTES 64

/* Returns why the rules are invalid, and a field such as "health[0].ready[1]"; or NULL. */
const char *health_rules_check(const json_t *rules, char ret_field[HEALTH_FIELD_BYTES]);
/* Returns false if no rule decides. */
bool health_rules_judge(const struct health_sources *sources, const json_t *object,
			struct object_health *ret_health);
/* Looks for common signs of failure in an object that has neither a rule nor a condition Ready. */
struct object_health health_rules_guess(const json_t *object);
/* The content of health_rules.json, or NULL if there was no memory. */
const json_t *health_rules_shipped(void);

#endif
