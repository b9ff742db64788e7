/* SPDX-License-Identifier: Apache-2.0 */
/* controller_thread.h - runs the fleet controller (sync/fleet) within `kedge fleet serve`.
 *
 * Threads: the controller has one, and each of its two watches has one.  The watches pass keys to
 * the controller through a bounded queue, whose lock is never held during another call. */
#ifndef SYNC_FLEET_SERVICE_CONTROLLER_THREAD_H
#define SYNC_FLEET_SERVICE_CONTROLLER_THREAD_H

#include "sync/twin/apiserver/apiserver.h"

struct controller_thread;

/* Installs the definition of Placement, and reads --sync-rules and --quiet-period.  The hub client
 * must outlive the thread.  Returns an exit status; messages go to stderr. */
int controller_thread_start(const struct invocation *call, struct hub_client *hub,
			    const struct apiserver_settings *settings,
			    struct controller_thread **ret_thread);
/* Enables dry runs.  The server must be ready, and must outlive the thread. */
void controller_thread_use_apiserver(struct controller_thread *thread,
				     const struct apiserver *server);
/* The Unix time of the last step that did not fail, or 0. */
int64_t controller_thread_success_s(const struct controller_thread *thread);
void controller_thread_stop(struct controller_thread *thread);

#endif
