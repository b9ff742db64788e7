/* SPDX-License-Identifier: Apache-2.0 */
/* kind.h - names of resources: as kubectl takes them, and as apiservers store them.
 *
 *   people                         stored below the registry
 *   nodes, Node, no                minions
 *   services, svc                  services/specs
 *   deployments.apps, deploy       deployments
 *   widgets                        example.com/widgets, and whatever other group has widgets
 *
 * Pure; any thread. */
#ifndef SYNC_CORE_RULES_KIND_H
#define SYNC_CORE_RULES_KIND_H

#include "shim/base/bytes.h"

struct kind {
	const char *stored;
	const char *names;  /* "deployments deployment deploy": the plural first; "": no API */
	const char *groups; /* "apps extensions"; "": the core group */
	bool is_namespaced;
};

extern const struct kind rules_kinds[];
extern const size_t rules_kind_count;

/* A built-in kind by any of its names, in capitals or not, with or without version and group, or as
 * it is stored; NULL: it is none. */
const struct kind *kind_find(struct bytes name);
/* The one whose name is nearest to a name that is none; NULL: none is near. */
const struct kind *kind_near(struct bytes name);
/* The built-in kind with whose stored name a path begins, as in "services/specs/shop"; or NULL. */
const struct kind *kind_of_path(struct bytes path);
/* Whether the kind is served in this API group.  The core group is "core". */
bool kind_has_group(const struct kind *kind, struct bytes group);
/* Whether the text is an API version, such as v1 or v2beta1. */
bool kind_is_version(struct bytes text);
/* Whether the name is at most this many edits away from the lower-case word. */
bool name_is_near(struct bytes name, struct bytes word, size_t edits);

/* The name by which kubectl lists it; of what is not built in, itself. */
struct bytes kind_plural(struct bytes name);
/* What a resource is stored as; of what is not built in, itself. */
struct bytes kind_stored(struct bytes name);
/* Whether a stored resource is meant by a plural, with its group or not, or a stored name; `*`
 * stands for any run of bytes. */
bool kind_is(struct bytes wanted, struct bytes resource);

#endif
