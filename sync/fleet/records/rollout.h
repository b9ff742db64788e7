/* SPDX-License-Identifier: Apache-2.0 */
/* rollout.h - the stored record of a Placement's rollout, and the decision for each stage.
 *
 * The record outlives the Placement.  It holds only what cannot be computed from the sites:
 * which revision is current, the approvals, and what each stage last passed.  Pure. */
#ifndef SYNC_FLEET_RECORDS_ROLLOUT_H
#define SYNC_FLEET_RECORDS_ROLLOUT_H

#include "sync/fleet/helm/hook_log.h"
#include "sync/fleet/records/lineage.h"
#include "sync/fleet/records/placement.h"
#include "sync/fleet/records/receipt.h"

struct rollout_stage {
	char name[FLEET_NAME_BYTES];
	bool is_open;	     /* its sites may get the current revision */
	bool is_approved;    /* for the current release */
	bool has_new_values; /* it must pass again, even with the same revision */
	bool skips_away;     /* For this release, minReady leaves out the disconnected sites. */
	bool trusts_silent;  /* Likewise, sites that disconnected during the soak time count. */
	int64_t soak_since_ms;
	char passed[REVISION_NAME_BYTES];
	int64_t passed_sequence;
};

struct rollout {
	char current[REVISION_NAME_BYTES]; /* "": no revision has been released */
	int64_t sequence;		   /* rises with each release, also with a rollback */
	int64_t round;			   /* counts the rollouts of changed site values */
	char pending[REVISION_NAME_BYTES]; /* a revision whose removals need approval */
	bool is_pending_approved;
	char urgent[REVISION_NAME_BYTES]; /* a revision that ignores the hours of windows, or "" */
	int64_t urgent_ms;		  /* when that was approved */
	uint32_t uninstalling;	 /* the Helm release that the next revision may remove, or 0 */
	bool has_whole_releases; /* false if release 0.4.0 made the first revision */
	char history[REVISION_HISTORY][REVISION_NAME_BYTES]; /* the newest first */
	struct rollout_stage stages[PLACEMENT_STAGES_MAX];
	size_t stage_count;
	struct hook_log hooks;
	struct fleet_lineage lineage;
};

/* An empty or damaged value gives an empty record. */
void rollout_read(struct bytes value, struct rollout *ret_rollout);
struct bytes rollout_write(struct workspace *work, const struct rollout *rollout);

/* Makes a revision the current one.  All stages close until the next decision. */
void rollout_release(struct rollout *rollout, const char *revision);
/* Makes stages pass again; `stages` has one bit for each of the Placement's. */
void rollout_begin_round(const struct placement *placement, struct rollout *rollout,
			 unsigned stages);
/* Makes the stages forget what they passed up to the decision of `kedge fleet recover`.  For a site
 * with a lost release, that is a change which no canary has tried and nobody has approved. */
void rollout_restart(struct rollout *rollout);
/* Keeps the present releases from the sites until that decision. */
void rollout_hold(struct rollout *rollout);
bool rollout_has_passed(const struct rollout *rollout, size_t stage);
/* Whether the sites must be read again when one record follows the other. */
bool rollout_concerns_sites(const struct rollout *old, const struct rollout *new);
bool rollout_refers_to(const struct rollout *rollout, const char *revision);

/* --- the decision ----------------------------------------------------------------------------- */

struct stage_counts {
	int64_t selected;
	int64_t states[DELIVERY_STATES];
	int64_t ready;	    /* Ready, and Modified unless a local value won against the revision */
	int64_t bad_values; /* sites that their own values block; they do not halt the stage */
	int64_t ready_disconnected; /* ready sites whose status may be out of date */
	int64_t incompatible; /* other blocked sites that spec.onIncompatible lets the stage pass */
	int64_t recovering;   /* progressing sites that have been ready with the revision */
	int64_t unsettled;    /* ready sites that have not been so for long since a relapse */
	int64_t skippable;    /* sites that are away, and not known to be incompatible or ahead */
	int64_t skipped;      /* disconnected sites that minReady leaves out */

	/* Sites that are ahead of a restored hub neither halt the stage nor hold it up. */
	int64_t ahead, blocked_ahead;
	bool needs_no_proof; /* They may pass it without a ready site. */
};

enum stage_phase {
	STAGE_PENDING,
	STAGE_NEEDS_APPROVAL,
	STAGE_PROGRESSING,
	STAGE_NEEDS_SITES,
	STAGE_SOAKING,
	STAGE_PASSED,
	STAGE_HALTED,
	STAGE_PHASES
};

extern const char *const stage_phase_names[STAGE_PHASES];

struct rollout_situation {
	struct stage_counts counts[PLACEMENT_STAGES_MAX];
	bool is_withdrawn; /* the fleet's objects are no longer those of the current revision */
	int64_t now_ms;
};

struct rollout_verdict {
	enum stage_phase phases[PLACEMENT_STAGES_MAX];
	size_t stage; /* the first halted stage, or the first unfinished one, or the last */
	bool is_complete;
};

/* Updates the record, whose stages are afterwards those of the valid Placement. */
void rollout_decide(const struct placement *placement, const struct rollout_situation *situation,
		    struct rollout *rollout, struct rollout_verdict *ret_verdict);
int64_t rollout_sites_needed(const struct placement_stage *stage,
			     const struct stage_counts *counts);
/* The sites that count toward maxFailed. */
int64_t rollout_failures(const struct stage_counts *counts);
/* Whether the stage would halt if its recovering sites failed. */
bool rollout_is_in_doubt(const struct placement_stage *stage, const struct stage_counts *counts);
int64_t rollout_failures_allowed(const struct placement_stage *stage,
				 const struct stage_counts *counts);

struct rollout_target {
	const char *revision; /* "": the site gets nothing */
	int64_t sequence;
};

/* The revision that a site in this stage should have now, unless it must roll back. */
struct rollout_target rollout_target_of(const struct rollout *rollout, size_t stage,
					const struct receipt *receipt);

#endif
