/* SPDX-License-Identifier: Apache-2.0 */
/* service.h - sync inside `kedge serve`: engines, links and identities, on a loop of their own.
 *
 * A server is a hub (it listens for sites), a site (it has joined a hub), or neither.  In the last
 * case there is no daemon, no sync thread and no sync metadata.
 *
 *   sync_daemon_new     reads the identity; before store_open(), which gets the stamp hook
 *   sync_daemon_open    creates the engines; before store_start()
 *   sync_daemon_start   starts the thread, and returns when clients may write
 *   sync_daemon_stop    closes the links; before store_stop()
 *   sync_daemon_free    after store_stop(), before store_close()
 *
 *     writer --- head_moved ---> loop: engines <--- messages --- links (gRPC's threads)
 *       ^                          |  |
 *       +------- jobs -------------+  +--> the list of sites (sync/enrol), renewals
 *
 * Ownership: the caller owns the daemon.  The store, options.listen and options.rules_file must
 * outlive it.
 * Threads: the five functions above run on the caller's thread, and sync_daemon_head_moved() on the
 * writer.  The others run on the daemon's loop unless noted.
 * Errors: problem[] has the cause and the remedy. */
#ifndef SYNC_SERVICE_SERVICE_H
#define SYNC_SERVICE_SERVICE_H

#include "sync/host/daemon.h"
#include "sync/hub/witness_requests.h"

/* *ret_daemon is NULL if this server is neither a hub nor a site. */
enum err sync_daemon_new(const struct sync_options *options, struct sync_daemon **ret_daemon,
			 char problem[SYNC_PROBLEM_BYTES]);
struct store_stamp sync_daemon_stamp(struct sync_daemon *daemon);
enum err sync_daemon_open(struct sync_daemon *daemon, struct store *store,
			  char problem[SYNC_PROBLEM_BYTES]);
enum err sync_daemon_start(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES]);
void sync_daemon_stop(struct sync_daemon *daemon);
void sync_daemon_free(struct sync_daemon *daemon);

/* The store's listener calls this on the writer after each published commit. */
void sync_daemon_head_moved(struct sync_daemon *daemon);

/* Writes the kedge_sync_* metrics as of the last second.  Any thread. */
bool sync_daemon_write_metrics(struct sync_daemon *daemon, struct buffer *out);
/* Appends a summary of the links as of the last second, such as ", 2 of 3 sites linked, the slowest
 * 14 s behind".  Any thread. */
bool sync_daemon_summarize(struct sync_daemon *daemon, struct buffer *out);
/* Appends the result of cards_list_current() as of the last second.  Any thread. */
bool sync_daemon_append_reported_sites(struct sync_daemon *daemon, struct buffer *out);

/* Finds the site with this name, or the only site if name is NULL.  Returns NULL if there is no
 * such site, or if there are several. */
struct inspect;
struct inspect *sync_daemon_inspect(struct sync_daemon *daemon, const char *name);

/* These two return NULL if daemon is NULL, as in a server without sync. */
struct fleet;
const struct fleet *sync_daemon_fleet(struct sync_daemon *daemon);
struct sync_hub *sync_daemon_hub(struct sync_daemon *daemon);

/* Makes a hub the witness of the pairs among its sites. */
void sync_daemon_witness(struct sync_daemon *daemon, sync_witness_fn *fn, void *context);

#endif
