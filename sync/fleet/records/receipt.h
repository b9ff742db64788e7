/* SPDX-License-Identifier: Apache-2.0 */
/* receipt.h - the receipt of one Placement at one site, and the site's state that follows from it.
 *
 * A receipt is a ReplicaSet without replicas in the twin.  The controller raises its generation
 * with every write.  The site's controller manager answers by copying the generation to
 * status.observedGeneration, which proves that the site has all earlier writes, and the reverse.
 * The site's kedge then adds whether it holds changes (held_check.h).  Pure. */
#ifndef SYNC_FLEET_RECORDS_RECEIPT_H
#define SYNC_FLEET_RECORDS_RECEIPT_H

#include "sync/fleet/edit/stored.h"
#include "sync/fleet/records/job_list.h"
#include "sync/fleet/records/stability.h"
#include "sync/fleet/records/window.h"
#include "sync/twin/query/object_health.h"

#define RECEIPTS_MAX 1000      /* of one site; more ReplicaSets in the namespace block it */
#define RECEIPT_CAUSE_BYTES 400
#define RECEIPT_FRESH_MS 30000 /* how long after a question its answer counts */
#define RECEIPT_GRACE_MS 30000 /* how long after a delivery a failed object does not count */
#define RECEIPT_BACKOFF_MAX 4  /* that time doubles this often for a site that answers slowly */

enum receipt_request {
	REQUEST_NONE,
	REQUEST_RESET,
	REQUEST_REMOVE,
	REQUEST_SKIP_HOOKS, /* a reset that leaves out missed hooks; it is stored as a reset */
};

/* The changes that a site holds for approval, as far as they may concern one Placement. */
enum receipt_hold {
	HOLD_NONE,
	HOLD_UNATTRIBUTED, /* They may belong to any Placement. */
	HOLD_OWN,
};

/* The numbers name sets of holders (image_holder.h), and 0 stands for none. */
struct receipt_images {
	int64_t running;		    /* of the applied revision */
	int64_t good;			    /* with which the site was last ready */
	int64_t previous;		    /* is kept for a rollback */
	char download[REVISION_NAME_BYTES]; /* the revision for which the site downloads, or "" */
	int64_t download_ms;		    /* when that began */
};

/* These count only for the delivery that the annotation noted-generation names.  A stored receipt
 * can have the notes of an earlier delivery, if release 0.5.0 made its last one. */
struct receipt_notes {
	struct stability stability;
	char good[REVISION_NAME_BYTES]; /* the last passed revision with which the site was ready */
	char migrated[REVISION_NAME_BYTES]; /* a later one that may have migrated data, or "" */
	char prepared[REVISION_NAME_BYTES]; /* the last that ran a Job beside unchanged workloads */
	int64_t rejected;	 /* the sequence of the release that was rolled back, or 0 */
	int64_t rejected_object; /* the identity of the object that failed in it */
	int64_t finishing;	 /* the sequence to which an intermediate revision leads, or 0 */
	int64_t due_ms;		 /* since when the site has been waiting for a window */
	int64_t window_end_ms;	 /* for a delivery whose arrival has not been seen yet */
	int64_t late_ms;	 /* when an arrival after that end was seen */
};

struct receipt {
	int64_t generation; /* 0: there is no receipt */
	int64_t observed;
	char revision[REVISION_NAME_BYTES]; /* what the objects were merged with; "": nothing yet */
	int64_t sequence;		    /* the number of the release that was delivered */
	char applying[REVISION_NAME_BYTES]; /* a delivery that needs more transactions */
	int64_t progress;		    /* how many of its changes are done */
	int64_t previous_sequence;	    /* `sequence` before it began */
	int64_t delivered_generation;	    /* of the last write of objects */
	int64_t delivered_ms;		    /* when the last delivery began, or last advanced */
	int64_t asked_ms;
	int64_t late_answers;		  /* since the last delivery */
	int64_t kept;			  /* objects whose local value won in the last delivery */
	int64_t replaced;		  /* objects whose local value was saved and replaced */
	char values[REVISION_NAME_BYTES]; /* a hash of the ConfigMap `site` */
	int64_t values_ms;		  /* when a delivery last changed it */
	int64_t fields;			  /* a hash of the values in other objects; 0: none */
	int64_t offered_fields, offered_round; /* see control_fields.h */
	enum receipt_request request;
	struct job_list awaited;    /* the identities of Jobs that have not been seen to succeed */
	struct job_list installing; /* the sources of the install hooks that have yet to run */
	int64_t hook_sequence;	    /* see hook_log_position() */
	int64_t recovering; /* the release of which a rebased site has only a part (rebase.h) */
	struct receipt_images images;
	struct receipt_notes notes;
	/* The controller only reads the remaining fields. */
	int64_t checked_generation; /* the delivery after which the site looked for held changes */
	enum receipt_hold hold;
	char hold_cause[RECEIPT_CAUSE_BYTES]; /* a change that has failed admission, and why */
	bool attributes_holds; /* The site keeps `hold` up to date, so its total does not matter. */
};

/* An empty value gives an empty receipt.  false: the value is not readable, or is no receipt. */
bool receipt_read(struct workspace *work, struct bytes value, struct receipt *ret_receipt);

/* The metadata of a receipt that is not stored yet. */
struct receipt_origin {
	const char *placement;
	struct bytes uid_seed;
	int64_t now_ms;
};

/* `old` is the stored value, or empty.  What the site wrote into it stays. */
struct bytes receipt_write(struct workspace *work, const struct receipt *receipt, struct bytes old,
			   const struct receipt_origin *origin);

/* Writes the receipt's `hold`, its cause and `attributes_holds` into `old`, from which the receipt
 * was read, as the result for its last delivery.  Empty if `old` cannot be decoded. */
struct bytes receipt_write_check(struct workspace *work, const struct receipt *receipt,
				 struct bytes old);

/* The revision that the site has or is getting. */
const char *receipt_latest(const struct receipt *receipt);
/* Turns the receipt into a question to the site. */
void receipt_ask(struct receipt *receipt, int64_t now_ms);
/* Whether the last write was a question. */
bool receipt_is_asked(const struct receipt *receipt);
/* Whether the last write was a question, and the site has answered it. */
bool receipt_is_answered(const struct receipt *receipt);
/* Whether the last question is so recent that its answer shows the site is connected. */
bool receipt_is_fresh(const struct receipt *receipt, int64_t now_ms);
/* Whether the site has confirmed that it has all objects of the revision. */
bool receipt_confirms(const struct receipt *receipt, const char *revision);
/* Whether `hold` was determined after the last delivery had arrived. */
bool receipt_is_checked(const struct receipt *receipt);

/* --- the state of a site ---------------------------------------------------------------------- */

enum delivery_state {
	DELIVERY_READY,
	DELIVERY_MODIFIED,
	DELIVERY_PROGRESSING,
	DELIVERY_WAITING,
	DELIVERY_DOWNLOADING,
	DELIVERY_SCHEDULED,
	DELIVERY_AWAY,
	DELIVERY_HELD,
	DELIVERY_BLOCKED,
	DELIVERY_ROLLED_BACK,
	DELIVERY_FAILED,
	DELIVERY_STATES
};

extern const char *const delivery_state_names[DELIVERY_STATES]; /* "Ready" */

enum download_state { DOWNLOAD_NONE, DOWNLOAD_RUNNING, DOWNLOAD_BLOCKED };

struct delivery_facts {
	const struct receipt *receipt;
	const char *revision; /* the Placement's current one */
	int64_t deadline_ms;
	int64_t now_ms;
	int64_t unready_ms; /* when the site stopped being ready with this delivery, or 0 */
	bool keeps_failing; /* It has done so too often. */
	enum window_state window;
	bool awaits_window; /* It has the revision, and needs its window to install an Upgrade. */
	enum download_state download;
	bool is_disconnected;  /* according to the Site object */
	bool has_partial_twin; /* likewise */
	bool has_held_changes; /* the same, for any Placement; false proves nothing, as it lags */
	bool is_blocked;
	bool is_excluded;    /* it is blocked even if it has the revision */
	bool needs_refresh;  /* its values have changed, or a reset was requested */
	bool is_catching_up; /* it runs a hook that it has missed */
			     /* Of the objects; known only if the receipt confirms the revision. */
	enum object_health_state health;
	bool is_modified;
};

enum delivery_state delivery_state_of(const struct delivery_facts *facts);

#endif
