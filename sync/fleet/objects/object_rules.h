/* SPDX-License-Identifier: Apache-2.0 */
/* object_rules.h - asks the hub's sync rules about one object of the fleet.  Pure. */
#ifndef SYNC_FLEET_OBJECTS_OBJECT_RULES_H
#define SYNC_FLEET_OBJECTS_OBJECT_RULES_H

#include "sync/core/rules/rules.h"
#include "sync/fleet/edit/stored.h"

struct object_question {
	const struct rules *rules;
	const char *site; /* "" for a question about no particular site */
	struct bytes key;
	const struct stored_object *object; /* provides the owner annotation and a Secret's type */
};

bool object_rules_send_down(struct workspace *work, const struct object_question *question);
/* Whether the site's value of a column wins over the fleet's.  The fleet wins a tie. */
bool object_rules_prefer_site(struct workspace *work, const struct object_question *question,
			      const struct column_id *id);

#endif
