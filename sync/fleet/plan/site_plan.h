/* SPDX-License-Identifier: Apache-2.0 */
/* site_plan.h - the plan for one site: which objects change, and the next transaction.
 *
 * The list of changes depends only on the two revisions and on whether this is a reset.  So the
 * receipt can record how many of them are done, and any controller can continue from there.
 * Ownership: results are in the workspace.  Pure. */
#ifndef SYNC_FLEET_PLAN_SITE_PLAN_H
#define SYNC_FLEET_PLAN_SITE_PLAN_H

#include "sync/fleet/plan/site_values.h"
#include "sync/fleet/plan/txn_draft.h"
#include "sync/fleet/records/receipt.h"

enum site_change_kind {
	CHANGE_OBJECT,
	CHANGE_NAMESPACE, /* create a namespace that objects need, if it is missing */
	CHANGE_VALUES,	  /* the ConfigMap `site` */
};

struct site_change {
	enum site_change_kind kind;
	struct bytes key;
	struct bytes before; /* empty if the revision does not have the object */
	struct bytes after;
	const struct revision_object *old, *new; /* NULL in the same case */
	struct bytes definition; /* of a custom resource, if the new revision has it */
	int order;
	/* The caller sets the following fields before it asks for a plan. */
	struct kv twin;
	struct bytes expanded; /* the twin's claim with its new size, or empty */
	bool is_foreign;       /* the object is left alone, usually for another Placement */
	bool is_recovery;      /* a lost release may have delivered the twin */
	bool has_returned;     /* the release of a rebase dropped it, so `before` may be outdated */
	bool may_recreate;     /* an approval covers the deletion of the object */
	bool orphans;	       /* a deletion keeps the dependents */
};

struct site_changes {
	struct site_change *list;
	size_t count;
};

struct site_changes site_changes_between(struct workspace *work, const struct fleet_revision *base,
					 const struct fleet_revision *target, bool is_reset);

struct site_delivery {
	const struct rules *rules;
	const char *site;
	const char *placement;
	const char *revision; /* "" for a removal */
	int64_t sequence;
	const struct fleet_revision *base, *target;
	const struct fleet_revision *recovering;  /* onto which the site was rebased, or NULL */
	const struct fleet_revision *destination; /* the target that follows all hooks */
	bool keeps_base; /* a missed pre-upgrade hook runs beside the objects that the site has */
	bool is_intermediate; /* the target is no release, but runs a hook or undoes a failure */
	int64_t installed; /* the position in the hook log that the site once had, if it was read */
	struct site_values values;
	bool replaces_existing;
	bool was_healthy;    /* with the base */
	uint32_t failed_job; /* the identity of one in the base, or 0 */
	struct receipt receipt;
	struct kv stored_receipt;
	struct site_changes changes;
	size_t read_end; /* the changes from the receipt's progress up to here have their twins */
	size_t txn_objects_max;
	int64_t now_ms;
};

enum site_plan_kind {
	PLAN_WRITE,
	PLAN_WAIT, /* the site is deleting an object that must be created again */
	PLAN_BLOCKED,
};

struct site_plan {
	enum site_plan_kind kind;
	char message[FLEET_MESSAGE_BYTES]; /* unless PLAN_WRITE */
	struct txn_draft txn;
	struct txn_draft saves; /* a copy too large for `txn`; it must be committed first */
	struct receipt receipt; /* after `txn` */
};

/* Checks all changes that were read, so that a blocked site stays unchanged.  false: blocked. */
bool site_plan_check(struct workspace *work, const struct site_delivery *delivery,
		     char ret_message[FLEET_MESSAGE_BYTES]);
void site_plan_make(struct workspace *work, const struct site_delivery *delivery,
		    struct site_plan *ret_plan);

struct bytes site_twin_key(struct workspace *work, const char *site, struct bytes key);
struct bytes site_receipt_key(struct workspace *work, const char *site, const char *placement);
/* Adds a copy of the change's twin to the plan. */
void site_plan_save_replaced(const struct site_delivery *delivery, const struct site_change *change,
			     struct site_plan *plan);
/* Adds the write of a receipt, on the condition that the stored one is unchanged. */
void site_plan_put_receipt(struct txn_draft *txn, const struct site_delivery *delivery,
			   const struct receipt *receipt);

#endif
