/* SPDX-License-Identifier: Apache-2.0 */
/* hub.h - the hub's half of identities: its CA, the list of its sites, certificates given out.
 *
 * In DATA_DIR/sync/ (mode 0700, files 0600), each file replaced as a whole and synced:
 *
 *	ca.pem		the CA's private key and certificate
 *	hub.pem		private key and certificate of the hub's port
 *	sites.txt	the list: text for people, read again when it changed
 *	sites.agreed	of several hubs: "revision: N", and their list as this one saw it last
 *	sites.epoch	of several hubs: changes when their list was restored (recovery.h)
 *	advertise	the option sync-advertise of the last start, for `kedge site`
 *	enrol.lock	held while one of them is changed
 *
 * The list alone says who may come: a certificate is admitted whose serial number names the key
 * that the list has for that site.  So a removal needs no revocation list and cannot be undone by
 * an older certificate.
 *
 * Any number of processes may have the folder open: the daemon, and `kedge site`.  A change by one
 * is seen by the others at their next enrol_hub_refresh(), and by all that change something.
 *
 * Ownership: enrol_hub_open() .. enrol_hub_close(); what is given out is copied.
 * Threads: any.  enrol_hub_credentials(), _check() and _list() never wait for the disk; the others
 * do (some ms; up to ENROL_LOCK_WAIT_MS behind another process).  No callback is made under a lock.
 * Time: now_s is Unix time; a clock before ENROL_CLOCK_MIN_S is wrong, and nothing is issued by it.
 * Errors: in problem[] cause and mend.  MALFORMED: what was asked for is wrong; MEMBER_NOT_FOUND,
 * PEER_URL_EXISTS: no such site, there is one; STORAGE, DAMAGED, NOMEM: faults.
 * Limits: sync/core/limits.h, ENROL_*. */
#ifndef SYNC_ENROL_HUB_H
#define SYNC_ENROL_HUB_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "sync/core/causal/dot.h"
#include "sync/core/rules/rules.h"
#include "sync/enrol/address_list.h"
#include "sync/enrol/batch.h"

/* 2026-01-01: before this program was.  A clock that says so was not set. */
#define ENROL_CLOCK_MIN_S INT64_C(1767225600)

#define ENROL_KEY_BYTES 32    /* SHA-256 of a public key (SubjectPublicKeyInfo) */
#define ENROL_SERIAL_BYTES 20 /* of a certificate, at most */

enum enrol_state {
	SITE_INVITED, /* has a token */
	SITE_JOINED,  /* has a certificate */
	SITE_REMOVED, /* had one; listed until it has expired for good, or the name is used anew */
};

struct enrol_site {
	char name[ENROL_NAME_BYTES_MAX + 1];
	enum enrol_state state;
	bool is_shared; /* The profile shared, which only stored data has.  It does not sync. */
	struct site cluster; /* twin: its own, made by `add`; shared: the hub's, the same for all */
	char namespaces[COVER_BYTES_MAX + 1]; /* that the hub has of a twin; "": all */
	int64_t added_s;		      /* when its newest token was made */
	int64_t token_expires_s;
	uint8_t verifier[32]; /* public half of the token's secret */
	/* This invitation replaces a joined or removed entry, which a backup may have. */
	bool has_predecessor;
	/* From here on: once joined. */
	int64_t joined_s;
	uint8_t key[ENROL_KEY_BYTES];
	char serial[2 * ENROL_SERIAL_BYTES +
		    1];	   /* of the newest certificate, as X.509 tools say it */
	int64_t expires_s; /* of the newest certificate */
	int64_t removed_s;
};

struct enrol_hub;

/* Whether the folder is a hub's. */
bool enrol_hub_exists(const char *data_dir);
/* Makes what is missing of CA and certificate; the folder data_dir itself must be there. */
enum err enrol_hub_open(const char *data_dir, int64_t now_s, struct enrol_hub **ret_hub,
			char problem[ENROL_PROBLEM_BYTES]);
void enrol_hub_close(struct enrol_hub *hub);

/* PEM texts, each malloc'ed, for the caller to free; the function does that. */
struct enrol_credentials {
	char *ca;
	char *certificate;
	char *key;
};

void enrol_credentials_fini(struct enrol_credentials *credentials);
bool enrol_hub_credentials(struct enrol_hub *hub, struct enrol_credentials *ret_credentials);

/* Identifies the hub, or the hubs that have one list. */
struct site enrol_hub_shared_cluster(struct enrol_hub *hub);

/* --- the list --------------------------------------------------------------------------------- */

struct enrol_invitation {
	const char *name;
	struct enrol_batch *batch;    /* instead of a name; it receives the outcome of each entry */
	bool replace;		      /* the site is there, and another box becomes it */
	const char *namespaces;	      /* that the hub is to have of it; NULL or empty: all */
	const char *const *addresses; /* where sites reach this hub, by preference */
	size_t address_count;
	int64_t valid_s; /* the token, from now on */
	int64_t now_s;
};

/* A new site, or a new token for one that has not joined: the older token is then void.  replace:
 * for another box that is to be the site; the certificates of the one before are void from now on,
 * and what the hub has of the site comes down to the new one.  Prints the token. */
enum err enrol_hub_add(struct enrol_hub *hub, const struct enrol_invitation *invitation,
		       struct buffer *token, char problem[ENROL_PROBLEM_BYTES]);
/* Checks the invitation for which a data directory would become a hub.  It writes nothing. */
enum err enrol_hub_check_first(const char *data_dir, const struct enrol_invitation *invitation,
			       char problem[ENROL_PROBLEM_BYTES]);
/* Sets the addresses for invitations that have none.  With an empty list, such an invitation gets
 * those of the latest token. */
enum err enrol_hub_set_default_addresses(const char *data_dir, const struct address_list *list,
					 char problem[ENROL_PROBLEM_BYTES]);
void enrol_hub_latest_addresses(struct enrol_hub *hub, struct address_list *ret_list);
/* Its certificates and tokens are void from now on. */
enum err enrol_hub_remove(struct enrol_hub *hub, const char *name, int64_t now_s,
			  char problem[ENROL_PROBLEM_BYTES]);
/* Removes the sites that have the same token as the named site and have not joined, and lists them
 * in `unused`, which is empty at first. */
enum err enrol_hub_remove_unused(struct enrol_hub *hub, const char *name, int64_t now_s,
				 struct enrol_batch *unused, char problem[ENROL_PROBLEM_BYTES]);
/* Only lists them. */
enum err enrol_hub_list_unused(struct enrol_hub *hub, const char *name, struct enrol_batch *unused,
			       char problem[ENROL_PROBLEM_BYTES]);
/* While the data of a removed site is deleted, enrol_hub_refresh() does not report that its name
 * was added again.  False: another purge is under way. */
bool enrol_hub_begin_purge(struct enrol_hub *hub, const char *name);
void enrol_hub_end_purge(struct enrol_hub *hub);
/* Which namespaces of a twin the hub has from now on; empty: all. */
enum err enrol_hub_take(struct enrol_hub *hub, const char *name, const char *namespaces,
			int64_t now_s, char problem[ENROL_PROBLEM_BYTES]);
/* By name; *ret_sites is malloc'ed, for the caller to free; NULL when there are none. */
enum err enrol_hub_list(struct enrol_hub *hub, struct enrol_site **ret_sites, size_t *ret_count);
/* The same from the file of a hub that is not open.  It changes nothing. */
enum err enrol_hub_read_list(const char *data_dir, struct enrol_site **ret_sites,
			     size_t *ret_count);
/* One entry, also of a removed site; false: the list lacks the name. */
bool enrol_hub_find(struct enrol_hub *hub, const char *name, struct enrol_site *ret_site);

/* --- several hubs of one list ----------------------------------------------------------------- */

/* Puts the CA of a file (ca.pem of another hub) into a folder that has none yet, or has it as
 * its CA's successor; and a ca.next.pem that is beside the file (rotation.h).
 * PEER_URL_EXISTS: it has another one. */
enum err enrol_hub_take_ca(const char *data_dir, const char *path,
			   char problem[ENROL_PROBLEM_BYTES]);
/* Reports what enrol_hub_take_ca() would refuse, and writes nothing. */
enum err enrol_hub_check_ca(const char *data_dir, const char *path,
			    char problem[ENROL_PROBLEM_BYTES]);

/* Where the list of all hubs is, with a revision that grows. */
struct enrol_place {
	/* Appends the text; nothing, and revision 0: there is none yet. */
	enum err (*read)(void *context, struct buffer *text, int64_t *ret_revision,
			 char problem[ENROL_PROBLEM_BYTES]);
	/* If it still has that revision, which becomes the new one; else AGAIN. */
	enum err (*write)(void *context, struct bytes text, int64_t *revision,
			  char problem[ENROL_PROBLEM_BYTES]);
	void *context;
};

/* The list here and that of the place become one (list_merge.h).  AGAIN: others were faster each
 * time. */
enum err enrol_hub_share(struct enrol_hub *hub, const struct enrol_place *place, int64_t now_s,
			 char problem[ENROL_PROBLEM_BYTES]);
/* From now on enrol_hub_answer() lets a site join only when the place has that, so a token is for
 * one key at all hubs.  It waits for the place only for who has shown a valid token.  The place is
 * borrowed until this is called with NULL; not while an answer is under way. */
enum err enrol_hub_keep_in(struct enrol_hub *hub, const struct enrol_place *place,
			   char problem[ENROL_PROBLEM_BYTES]);
/* The list is this hub's own from now on: what it agreed on is forgotten. */
enum err enrol_hub_unshare(struct enrol_hub *hub, char problem[ENROL_PROBLEM_BYTES]);

/* --- for the daemon --------------------------------------------------------------------------- */

/* May the peer of a link talk, and who is it?  By what its verified certificate says: common name,
 * and serial number in hexadecimal.  False: why[] tells the peer. */
bool enrol_hub_check(struct enrol_hub *hub, const char *common_name, const char *serial,
		     struct enrol_site *ret_site, char why[ENROL_PROBLEM_BYTES]);

/* One call of Enrol: appends the answer, or says in problem[] for the other side why there is none.
 * What comes is from anybody: it is checked before anything is written.
 * MEMBER_NOT_FOUND means that the site needs a new token. */
enum err enrol_hub_answer(struct enrol_hub *hub, struct bytes request, int64_t now_s,
			  struct buffer *answer, char problem[ENROL_PROBLEM_BYTES]);

enum enrol_change { ENROL_INVITED, ENROL_JOINED, ENROL_REMOVED };

/* Called for each site that came, went or changed since the last time, by whichever process.  One
 * that was removed and added anew is told as ENROL_REMOVED, then ENROL_INVITED. */
typedef void enrol_changed_fn(void *context, enum enrol_change change,
			      const struct enrol_site *site);

/* Reads the list if it changed, tells what did, renews the hub's own certificate when half of its
 * life is over.  Cheap when nothing changed: to be called each second.  The first call tells all
 * sites.  On an error (a list that was edited and is wrong) the last good one stays in force. */
enum err enrol_hub_refresh(struct enrol_hub *hub, int64_t now_s, enrol_changed_fn *changed,
			   void *context, char problem[ENROL_PROBLEM_BYTES]);

#endif
