/* SPDX-License-Identifier: Apache-2.0 */
/* restart_request.h - asks systemd to restart the controller manager on this machine.
 *
 * The server has no right to do that, so it creates a file that kedge-restart-controllers.path
 * watches.  Without systemd, nothing happens.
 *
 * Threads: one at a time.  Errors: a line in the log. */
#ifndef SYNC_HOST_RESTART_REQUEST_H
#define SYNC_HOST_RESTART_REQUEST_H

void restart_request_write(void);

#endif
