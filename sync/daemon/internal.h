/* SPDX-License-Identifier: Apache-2.0 */
/* internal.h - what the daemon's files share.
 *
 * sites.c: sites come and go by the list of sync/enrol; edge.c: one site, its hub and its
 * certificate; daemon.c: life, and what links call. */
#ifndef SYNC_DAEMON_INTERNAL_H
#define SYNC_DAEMON_INTERNAL_H

#include "shim/base/table.h"
#include "sync/daemon/cards.h"
#include "sync/daemon/daemon.h"
#include "sync/daemon/dates.h"
#include "sync/daemon/events.h"
#include "sync/daemon/fleet.h"
#include "sync/daemon/leading.h"
#include "sync/daemon/registry.h"
#include "sync/daemon/renewal.h"
#include "sync/daemon/site.h"
#include "sync/enrol/hub.h"
#include "sync/enrol/join.h"

#include <pthread.h>
#include <stdatomic.h>

#define PROFILES 2
#define SPACES "/sites" /* of a hub: the twins' keys are below it */
#define SUMMARY_BYTES_MAX 128

/* A site of this daemon, in the order in which they came. */
struct daemon_site {
	struct list node;
	struct table_node by_name;
	struct sync_daemon *daemon;
	struct sync_site *site;
	struct enrol_site enrolled; /* on a hub */
	char space[sizeof(SPACES) + 1 + ENROL_NAME_BYTES_MAX];
	char records[ENROL_NAME_BYTES_MAX + 2];
	bool is_hosted;	  /* its keys are in an etcd: hosted.h */
	int64_t traced;	  /* ... and its rows up to this revision were told (trace.h) */
	bool is_removed;  /* no link is admitted any more; the engine goes soon (past.c) */
	bool is_replaced; /* ... or until its links are down, for `successor` */
	bool is_past;	  /* ... or not at all, as it was removed before this start: past.c */
	struct enrol_site successor; /* of the same name: another site, or the same once more */
	int64_t retry_ms; /* of one that failed: when it is tried again, and how long that waits */
	int64_t pause_ms;
	struct card_record cards[CARD_PLACES];
};

/* An enrolled site for which no engine could be made. */
struct missing_site {
	struct list node;
	struct enrol_site enrolled;
	char why[512];
	int64_t retry_ms;
	int64_t pause_ms;
};

struct sync_daemon {
	struct sync_options options;
	char *data_dir;
	char *database;
	struct rules *rules[PROFILES];
	struct rules *former[FORMER_RULES_MAX]; /* merges under way may point into them */
	size_t former_count;
	struct buffer rules_text; /* of the file, as it is in effect */
	struct rules_exchange *exchange;
	struct loop_task reload;
	atomic_bool reload_is_posted;
	struct loop *loop;
	struct links *links;
	struct store *store;
	struct stampers *stampers;
	/* What engines have in common: the first on the loop, the next on the writer. */
	struct delta_context *deltas;
	struct delta_context *writer_deltas;
	struct store_reader *reader;
	struct list sites;
	struct table by_name; /* the same: 10,000 of them may dial at once */
	struct list missing;
	struct list left;      /* stamp on until their successors have the space (succession.h) */
	struct keeper *keeper; /* with it: what hubs have in common */
	struct pauses *pauses; /* with a keeper: the pauses that all hubs share */
	struct list hosted;    /* all twins, where an etcd has them: hosted.h */
	struct list past;      /* the same, of removed sites; without engines */
	struct list joins;     /* that wait; the first is being answered */
	struct fleet fleet;
	size_t not_ready; /* sites whose identity is not certain yet */
	struct loop_timer timer;
	bool is_running; /* the loop's thread is */
	atomic_bool is_stopping;
	bool is_hub;
	bool list_changed; /* of sites, since the last sites_tick() */
	bool has_links;	   /* they were started */
	/* A hub has the first, from open on; a site the second. */
	struct enrol_hub *hub;
	struct enrol_self *self;
	struct enrol_identity identity;
	struct registry registry;
	char hub_state[LINK_PROBLEM_BYTES]; /* how it goes with the hub, in words */
	char refusal[LINK_PROBLEM_BYTES];   /* refusal.h */
	struct renewal renewal;
	struct leading leading;
	sync_witness_fn *witness; /* of a hub; NULL: it is none */
	void *witness_context;
	int64_t boot_ms;    /* by the date: dates.c */
	struct cards cards; /* a hub's */
	struct events events;

	atomic_bool head_is_posted; /* or will be looked at after the pause */
	int64_t head_seen;
	struct loop_timer pause;
	struct loop_task begin;
	struct loop_task head_moved;
	struct loop_task stop;
	pthread_mutex_t lock; /* guards the rest, for who looks from outside the loop */
	pthread_cond_t changed;
	bool is_ready;
	bool links_are_down;
	struct buffer metrics;
	char summary[SUMMARY_BYTES_MAX];
};

/* Makes an engine; enrolled: on a hub, NULL where one engine serves all. */
enum err daemon_add_site(struct sync_daemon *daemon, const struct enrol_site *enrolled,
			 struct daemon_site **ret_site);
/* Listens for sites, or will dial the hub: daemon_links.c. */
enum err daemon_open_links(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES]);
enum err daemon_start_links(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES]);
struct sync_site_config daemon_site_config(struct sync_daemon *daemon, struct daemon_site *site,
					   const struct enrol_site *enrolled);
struct daemon_site *daemon_find_site(struct sync_daemon *daemon, const char *name);
struct daemon_site *daemon_only_site(struct sync_daemon *daemon); /* NULL: none, or several */
/* Among the daemon's sites, and out of them. */
void daemon_keep_site(struct sync_daemon *daemon, struct daemon_site *site);
void daemon_drop_site(struct daemon_site *site);
/* One that was dropped, and may be in another list. */
void daemon_free_site(struct daemon_site *site);
/* Stops its engine, and drops and frees it; false: not yet, for links or work are left. */
bool daemon_end_site(struct daemon_site *site);
void daemon_close_links(struct sync_daemon *daemon, const char *why); /* of all sites */
/* Puts a problem into words; ERR_STORAGE. */
enum err daemon_say(char problem[SYNC_PROBLEM_BYTES], const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* --- rules.c ---------------------------------------------------------------------------------- */

enum err rules_open(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES]);
void rules_close(struct sync_daemon *daemon);
/* Says in the log what of the file is for sites that are not there. */
void rules_look_at_sites(struct sync_daemon *daemon);
const struct rules *rules_of_site(const struct sync_daemon *daemon, const struct daemon_site *site);

/* --- metrics.c */

void metrics_make(struct sync_daemon *daemon);

/* --- asks.c ----------------------------------------------------------------------------------- */

#define PAUSE_AT_HUB "sync with this site is paused at the hub; run `kedge resume` on the hub"

bool pause_is_on(struct sync_daemon *daemon, const char *name);

/* --- retry.c ---------------------------------------------------------------------------------- */

/* Makes an engine for the site, now or later; NULL: later. */
struct daemon_site *retry_add(struct sync_daemon *daemon, const struct enrol_site *enrolled);
void retry_forget(struct sync_daemon *daemon, const char *name);
/* Gives engines that have ended, or that another site's are to replace, their successors. */
void retry_tick(struct sync_daemon *daemon);
/* Without the rest of the pause; false: no site of this name lacks an engine. */
void retry_now(struct daemon_site *site);
bool retry_missing_now(struct sync_daemon *daemon, const char *name);
void retry_fini(struct sync_daemon *daemon);

/* --- past.c ----------------------------------------------------------------------------------- */

enum err past_open(struct sync_daemon *daemon);
void past_tick(struct sync_daemon *daemon);

/* --- sites.c ------------------------------------------------------------------------------- */

enum err sites_open(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES]);
/* Sites that came and went by `kedge site`, and the hub's own certificate. */
void sites_tick(struct sync_daemon *daemon);
bool sites_admit(struct sync_daemon *daemon, const struct link_peer *peer,
		 char why[LINK_PROBLEM_BYTES]);
struct daemon_site *sites_of_peer(struct sync_daemon *daemon, const struct link_peer *peer);

/* --- joins.c ------------------------------------------------------------------------------- */

void joins_add(struct sync_daemon *daemon, struct bytes request, struct link_reply *reply);

/* --- edge.c -------------------------------------------------------------------------------- */

enum err edge_open(struct sync_daemon *daemon);
/* The same while it runs, for the box that leads from now on; what fails is tried again. */
void edge_open_again(struct sync_daemon *daemon);
void edge_tick(struct sync_daemon *daemon); /* renews the certificate */

#endif
