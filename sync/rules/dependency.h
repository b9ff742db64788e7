/* SPDX-License-Identifier: Apache-2.0 */
/* dependency.h - whether an object may need another object that was written before it.
 *
 * Kubernetes objects refer to each other by name, so an object depends on every object whose name
 * is one of its strings.  It also depends on its namespace, on its definition, and on policies,
 * which select objects without being named by them.  An encrypted object and kedge's own objects
 * depend on everything.  Pure. */
#ifndef SYNC_RULES_DEPENDENCY_H
#define SYNC_RULES_DEPENDENCY_H

#include "sync/rules/rules.h"

bool dependency_may_exist(const struct rules_key *key, struct bytes value,
			  const struct rules_key *earlier);

#endif
