/* SPDX-License-Identifier: Apache-2.0 */
/* object_facts.h - what an object's metadata says about how it is delivered.
 *
 * The facts are read once, when a revision is loaded.  Names are represented by their CRC-32C, and
 * those numbers are stored in receipts and rollout records.  Pure. */
#ifndef SYNC_FLEET_OBJECTS_OBJECT_FACTS_H
#define SYNC_FLEET_OBJECTS_OBJECT_FACTS_H

#include "sync/fleet/edit/stored.h"

/* The Helm operation that created a hook.  A rollback counts as an upgrade.  The numbers of both
 * enumerations are stored. */
enum hook_cause { CAUSE_UNKNOWN, CAUSE_INSTALL, CAUSE_UPGRADE, CAUSE_DELETE };
enum hook_install_event { BEFORE_INSTALL = 1, AFTER_INSTALL = 2 };

struct object_facts {
	uint32_t identity; /* of the key and the UID at the fleet */
	uint32_t content;  /* is the same if the object is created again from its manifest */
	uint32_t release;  /* 0: the object belongs to no Helm release */
	uint32_t source;   /* of a hook; it is the same each time that the hook runs */
	enum hook_cause cause;
	unsigned install_events;
	bool is_hook;
	bool is_hook_run;      /* a Job or Pod that a Helm operation waits for */
	bool is_pre_hook;      /* it may run before Helm changes the other objects */
	bool prepares_upgrade; /* a pre-upgrade hook, or a Job or Pod that is no hook */
	bool is_delete_hook;
	bool shows_release; /* the object exists only while its release is installed */
	bool has_site_fields;
};

/* false: out of memory. */
bool object_facts_read(struct bytes key, struct bytes value, struct object_facts *ret_facts);

#endif
