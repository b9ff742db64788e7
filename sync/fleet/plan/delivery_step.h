/* SPDX-License-Identifier: Apache-2.0 */
/* delivery_step.h - decides whether a site gets a revision now, and gives the reason.
 *
 * Stages, windows, rollbacks, recovery, downloads and absence meet here.  The controller collects
 * the facts, and carries the step out if the stage has room for it.
 * Ownership: a step points into its facts' records.  Pure. */
#ifndef SYNC_FLEET_PLAN_DELIVERY_STEP_H
#define SYNC_FLEET_PLAN_DELIVERY_STEP_H

#include "sync/fleet/records/rollout.h"

struct step_facts {
	int64_t now_ms;

	/* The Placement. */
	const struct placement *spec;
	const struct rollout *rollout;
	bool is_withdrawn;	/* Its objects are no longer those of the current revision. */
	bool is_superseded;	/* A release that the hub has lost followed the current one. */
	bool has_upgrade;	/* The current revision has an Upgrade. */
	bool has_helm_given_up; /* on a hook that has not finished */

	/* The site. */
	const struct receipt *receipt;
	int stage;
	bool is_disconnected, has_partial_twin, is_blocked;
	bool has_early_answer; /* Its last answer arrived before the write was due. */
	bool backs_off;	       /* Its last write has just failed. */
	bool is_failed;	       /* Its state is Failed. */
	bool has_failed;     /* with the revision that it has, which need not be the current one */
	bool needs_refresh;  /* of its ConfigMap `site`, of a missed hook, or after a reset */
	bool needs_record;   /* Its receipt lacks a note. */
	const char *skipped; /* a passed revision that deletes an object which is back, or NULL */

	/* Changed values in site fields; see control_fields.h. */
	bool has_new_fields, must_offer_fields, may_deliver_fields;

	/* Rollback. */
	const char *rollback; /* the revision to which it must return now, or NULL */
	bool has_rejected;    /* It was rolled back from the current release. */

	/* Recovery. */
	bool is_ahead, can_rebase;
	bool may_continue;   /* An unfinished delivery is not one from a backup of the hub. */
	bool has_old_answer; /* Its last answer may be from such a backup. */

	/* The maintenance window. */
	bool has_window;
	enum window_state window;
	bool starts_upgrade;	   /* The current revision starts a pre-upgrade hook. */
	int64_t installed_release; /* that only continues a first installation, or 0 */

	/* Images. */
	bool is_downloading;	    /* for the revision that its receipt names */
	bool needs_holders;	    /* Its holders, or their record, must change. */
	int64_t downloaded_release; /* that needs no download with the present values */
};

/* A later action goes first. */
enum step_action { STEP_NONE, STEP_ASK, STEP_WRITE, STEP_RECORD };

enum step_reason {
	/* The site has no target. */
	REASON_CURRENT,
	REASON_UNSELECTED,
	REASON_AHEAD,
	REASON_PAUSED,
	REASON_HOOK,
	REASON_STAGE,
	REASON_REJECTED,
	REASON_WITHDRAWN,
	REASON_RESTORED,
	REASON_FAILED,
	/* It has a target, and must wait. */
	REASON_WINDOW,
	REASON_IMAGES,
	REASON_BLOCKED,
	REASON_ABSENT,
	REASON_RETRY,
	REASON_ANSWER,
	/* It gets its target. */
	REASON_DUE,
	STEP_REASONS
};

struct delivery_step {
	enum step_action action;
	enum step_reason reason; /* why no objects are written, or REASON_DUE */
	bool has_target;
	struct rollout_target target; /* without a target, the current release */
	enum window_state window;     /* for the target; it is open if the hours do not apply */
	bool is_stranded;	      /* It would run a hook for which Helm no longer waits. */
	bool delivers;		      /* Only an answer or the site itself stands in the way. */
	bool downloads_early;	      /* It fetches the target's images before its window opens. */
	bool cancels_removal;
	bool takes_turn; /* The action counts toward maxConcurrent. */
};

struct delivery_step delivery_step_of(const struct step_facts *facts);

#endif
