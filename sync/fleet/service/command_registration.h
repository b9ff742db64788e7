/* SPDX-License-Identifier: Apache-2.0 */
/* command_registration.h - the APIServices and the Service that make the fleet API server pass the
 * requests for commands.kedge.dev and twins.kedge.dev to its egress socket.
 *
 * Every API server that starts deletes the APIService of the commands, so it does not remain if no
 * fleet server serves them.  Those that do write it again in each round.  That of the twins is
 * never deleted: a request in the gap would get the status 404, which tells a client that its
 * object does not exist.
 * Threads: the main thread.  Errors: a failure is logged when it begins. */
#ifndef SYNC_FLEET_SERVICE_COMMAND_REGISTRATION_H
#define SYNC_FLEET_SERVICE_COMMAND_REGISTRATION_H

#include "sync/twin/apiserver/apiserver.h"

struct command_registration {
	bool serves_twins;
	bool is_failing;
};

/* Writes only an object that is missing or has been changed. */
void command_registration_update(struct command_registration *registration,
				 const struct apiserver *server);

#endif
