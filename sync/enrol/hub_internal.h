/* SPDX-License-Identifier: Apache-2.0 */
/* hub_internal.h - what the files hub*.c share, nobody else.
 *
 * Two locks, `change` before `lock`.  change is held over reading and writing files, with the
 * folder's own lock inside; lock only over memory. */
#ifndef SYNC_ENROL_HUB_INTERNAL_H
#define SYNC_ENROL_HUB_INTERNAL_H

#include "sync/enrol/file.h"
#include "sync/enrol/hub.h"
#include "sync/enrol/list.h"
#include "sync/enrol/pair.h"

#include <pthread.h>
#include <stdatomic.h>

#define DAY_S INT64_C(86400)
#define CA_FILE "ca.pem"
#define NEXT_FILE "ca.next.pem"
#define OWN_FILE "hub.pem"
#define LIST_FILE "sites.txt"
#define AGREED_FILE "sites.agreed"
#define EPOCH_FILE "sites.epoch"
#define SEAL_KEY_BYTES 32

/* The list of several hubs, as this one saw it last. */
struct agreement {
	bool is_loaded;
	int64_t revision;
	struct buffer text;
};

/* The newest removals, before they are sealed (hub_revocations.c). */
struct revocations {
	struct buffer plain;
	uint8_t key[SEAL_KEY_BYTES];
	bool has_key;
	bool is_new; /* sites were not told yet */
};

struct enrol_hub {
	char folder[PATH_BYTES];
	const struct enrol_place *place; /* of joins; NULL: the folder alone */
	pthread_mutex_t change;
	struct pair ca;		    /* and its successor; change */
	struct file_look next_look; /* of that one's file, as it was read; change */
	atomic_bool is_turning;	    /* ca.next, for who has no lock */
	atomic_bool has_follower;   /* see enrol_hub_note_follower() */
	int64_t looked_s;	    /* whether the successor can take over; change */
	int64_t own_until_s;	    /* of hub.pem; change */
	struct file_look look;	    /* of the list as it was read; change */
	struct file_look shared;    /* ... as other hubs have it, too; change */
	struct agreement agreed;    /* change */
	struct site_list told;	    /* what refresh has told; change */
	bool is_told;		    /* ... is the list of now; change */
	pthread_mutex_t lock;
	struct site_list list; /* written under change and lock */
	struct buffer ca_pem;  /* the same */
	struct buffer own_pem; /* certificate */
	struct buffer own_key_pem;
	char own_serial[2 * ENROL_SERIAL_BYTES + 1];
	struct revocations revocations;
	char purging[ENROL_NAME_BYTES_MAX + 1]; /* enrol_hub_begin_purge(); "": none */
};

/* One change of the list: the draft is what the disk has, locked against everybody else. */
struct hub_change {
	struct enrol_hub *hub;
	struct site_list draft;
	int lock;
	bool has_lock;
};

/* Followed by hub_change_end(), whatever it returns. */
enum err hub_change_begin(struct enrol_hub *hub, struct hub_change *change,
			  char problem[ENROL_PROBLEM_BYTES]);
/* Puts the draft in force, on the disk and in memory, unless something failed before: e. */
enum err hub_change_end(struct hub_change *change, enum err e, int64_t now_s,
			char problem[ENROL_PROBLEM_BYTES]);

/* Reads the list if it may have changed.  Under change. */
enum err hub_reload(struct enrol_hub *hub, char problem[ENROL_PROBLEM_BYTES]);
/* MEMBER_NOT_FOUND: the file is missing.  The caller frees the list, also after an error. */
enum err hub_read_list(const char *folder, struct site_list *list,
		       char problem[ENROL_PROBLEM_BYTES]);
/* Is this clock one to issue by? */
enum err hub_check_clock(int64_t now_s, char problem[ENROL_PROBLEM_BYTES]);
/* Makes or renews hub.pem where it is time.  Under change and the folder's lock. */
enum err hub_load_own(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES]);
bool hub_own_is_due(const struct enrol_hub *hub, int64_t now_s);

/* --- hub_share.c ------------------------------------------------------------------------------ */

/* By its folder: also while it does not run. */
static inline bool hub_is_shared(const struct enrol_hub *hub)
{
	return file_exists(hub->folder, AGREED_FILE);
}

/* A change that counts once the hub's place has it.  fn runs under change, on the newest list, and
 * again if another hub was faster. */
struct hub_edit {
	enum err (*fn)(void *context, struct site_list *draft);
	void *context;
};

/* Not under change. */
enum err hub_edit_shared(struct enrol_hub *hub, const struct hub_edit *edit, int64_t now_s,
			 char problem[ENROL_PROBLEM_BYTES]);

/* --- recovery.h ------------------------------------------------------------------------------- */

/* Adds the site's entry of the list to its certificate, and signs that again.  Under change. */
bool hub_certify_entry(const struct enrol_hub *hub, const struct enrol_site *site,
		       X509 *certificate);
/* Call it when the list or the CA has changed.  Under change. */
enum err hub_note_revocations(struct enrol_hub *hub, char problem[ENROL_PROBLEM_BYTES]);

/* --- hub_ca.c --------------------------------------------------------------------------------- */

/* What gives sites their certificates. */
static inline const struct pair *hub_issuer(const struct enrol_hub *hub)
{
	return hub->ca.next ? hub->ca.next : &hub->ca;
}

/* Takes over what another process did.  Under change and the folder's lock. */
enum err hub_see_ca(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES]);
/* The same, and ends a rotation that nobody waits for.  Under change. */
enum err hub_turn(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES]);

/* hub_invite.c */
enum err hub_check_namespaces(const char *namespaces, char problem[ENROL_PROBLEM_BYTES]);
enum err hub_no_such_site(const char *name, char problem[ENROL_PROBLEM_BYTES]);

#endif
