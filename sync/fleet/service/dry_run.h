/* SPDX-License-Identifier: Apache-2.0 */
/* dry_run.h - asks the fleet API server whether it would create a stored object.
 *
 * Threads: any.  The call blocks. */
#ifndef SYNC_FLEET_SERVICE_DRY_RUN_H
#define SYNC_FLEET_SERVICE_DRY_RUN_H

#include "sync/fleet/store.h"
#include "sync/twin/apiserver/apiserver.h"

struct dry_run_result {
	enum fleet_validity validity;
	bool is_server_down;		   /* other objects would get no answer either */
	char message[FLEET_MESSAGE_BYTES]; /* as in store.h; empty for a valid object */
};

/* `key` is an object key.  It does not matter whether the object or its namespace exists. */
struct dry_run_result dry_run_create(const struct apiserver *server, struct bytes key,
				     struct bytes value);
/* Whether the API server's version keeps all fields of a built-in object.  A rejection that does
 * not name a field of the spec, such as that of a policy, counts as valid. */
struct dry_run_result dry_run_compare(const struct apiserver *server, struct bytes key,
				      struct bytes value);

#endif
