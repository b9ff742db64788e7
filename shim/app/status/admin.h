/* SPDX-License-Identifier: Apache-2.0 */
/* admin.h - the admin listener of --listen-admin-urls: the status page and nothing that writes.
 *
 * page_request.h lists its URLs.
 *
 * Whoever reaches it reads names of keys, of sites and of clients, never values: so it belongs on
 * loopback.  There it answers only to names that no other page can give itself (a page in the
 * browser of this machine could have its own name point here): localhost and addresses.
 *
 * Ownership: admin_open() .. admin_close(); the program outlives it.
 * Threads: runs where people's questions are answered: sync's loop, or the net loop without sync.
 * Limits: ADMIN_CONNECTIONS_MAX; page_queue.h bounds the share of the loop's time. */
#ifndef SHIM_APP_STATUS_ADMIN_H
#define SHIM_APP_STATUS_ADMIN_H

#include "shim/net/server.h"

#define ADMIN_CONNECTIONS_MAX 32
#define ADMIN_STREAMS_MAX 8 /* per HTTP/2 connection; each request holds a copy of the page */

struct admin;
struct program;

/* Listens; *ret_admin stays NULL where no URL is configured.  After an error it is there, serves
 * nothing, and is to be closed all the same. */
enum err admin_open(struct program *program, const struct tls_config *tls, struct admin **ret_admin,
		    char problem[SERVER_PROBLEM_BYTES]);
void admin_stop(struct admin *admin);  /* any thread; before its loop is to end */
void admin_close(struct admin *admin); /* after that */

#endif
