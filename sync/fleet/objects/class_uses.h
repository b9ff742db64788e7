/* SPDX-License-Identifier: Apache-2.0 */
/* class_uses.h - the classes without which an object does not work.
 *
 * Ownership: results are in the workspace.  Pure. */
#ifndef SYNC_FLEET_OBJECTS_CLASS_USES_H
#define SYNC_FLEET_OBJECTS_CLASS_USES_H

#include "sync/fleet/edit/stored.h"

enum class_kind { CLASS_STORAGE, CLASS_INGRESS, CLASS_PRIORITY, CLASS_RUNTIME };

struct class_use {
	enum class_kind kind;
	const char *name;
	const char *field; /* the path of the field that names the class */
};

struct class_uses {
	struct class_use *list;
	size_t count, capacity;
};

/* A workload that may start no Pod needs no class. */
struct class_uses class_uses_of(struct workspace *work, struct bytes key, struct bytes value);
bool class_uses_have(const struct class_uses *uses, const struct class_use *use);

#endif
