/* SPDX-License-Identifier: Apache-2.0 */
/* control.h - the controller's caches, shared by the files control_*.c.  Internal to sync/fleet.
 *
 * A failed read sets `has_failed`.  All later reads and writes of that step then do nothing. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_H
#define SYNC_FLEET_CONTROL_CONTROL_H

#include "sync/fleet/control/control_image_warning.h"
#include "sync/fleet/control/control_revisions.h"
#include "sync/fleet/control/control_slot.h"
#include "sync/fleet/controller.h"
#include "sync/fleet/plan/site_plan.h"
#include "sync/fleet/records/rollout.h"

#define CONTROL_BATCH 32       /* sites or objects that are read or written together */
#define CONTROL_RETRY_MS 5000 /* after the store has refused a write */

/* An object of the fleet apiserver. */
struct live_object {
	struct table_node node;
	struct fleet_member member;
	int64_t mod_revision;
	uint64_t scan; /* the last scan that found the key */
	struct bytes key;
	struct bytes binding; /* the value if `member.binds_people`; a separate allocation */
	bool is_withheld;     /* The last survey has left people out of the binding. */
};

struct cached_revision {
	struct cached_revision *next;
	struct fleet_revision *revision;
};

/* A Placement, or the rollout record of a deleted one. */
struct tracked_placement {
	struct tracked_placement *next;
	char name[FLEET_NAME_BYTES];
	struct placement spec;
	int64_t spec_revision; /* this and the next are mod revisions; 0: the key does not exist */
	int64_t rollout_revision;
	struct rollout rollout;
	struct cached_revision *revisions;
	bool has_upgrade; /* in the current revision; see control_upgrade.h */
	json_t *removals; /* the record of removals.h, as of the following release */
	int64_t removals_sequence;
	struct site_slot **slots;
	size_t slot_count;
	size_t slot_capacity;
	uint64_t barrier; /* no decision is made until so many sites have left the queue */

	/* The Placement's objects at the fleet apiserver. */
	int64_t changed_ms;
	bool needs_survey;
	bool is_adopting;	/* objects of a Helm release still lack their labels */
	bool has_helm_given_up; /* on a hook that has not finished */
	bool is_verified;	/* a scan since the last change has found no other change */
	int64_t recheck_ms;	/* when spec.recheck was read as Requested */
	bool is_rechecked; /* the quiet period has passed since then, and a scan has followed it */
	char live[REVISION_NAME_BYTES]; /* this and the count leave out what is withheld */
	size_t live_count;
	bool has_current_objects; /* With nothing withheld, they are the current revision. */
	bool has_orphaning;	  /* an orphaning deletion has not been recorded yet */
	char refusal[FLEET_MESSAGE_BYTES];
	char warning[FLEET_MESSAGE_BYTES]; /* about objects that the sync rules exclude */
	struct image_warning image_warning;
	const char *obstacle; /* the phase that keeps them from being released, or NULL */
	char obstacle_message[FLEET_MESSAGE_BYTES];

	int64_t sites_ahead, signs_of_successor; /* see control_recovery.c */
	struct rollout_situation situation;
	struct rollout_verdict verdict;
	int64_t next_release_ms, next_status_ms, next_copy_ms, next_cleanup_ms;
	int copied_outcome;
	bool are_failures_withdrawn; /* No Deployment has the status that a halt gave it. */
};

struct fleet_controller {
	struct fleet_config config;
	int64_t now_ms;
	bool has_failed;
	bool was_too_large; /* the failure was a read whose answer was too large */
	bool is_busy;
	bool needs_reload;
	bool has_terminating; /* some live object may be terminating */
	json_t *stale_keys;   /* a set of keys below FLEET_KEYS, without that prefix */
	struct table objects;
	uint64_t scan;
	struct fleet_adoption *adoption; /* what is known of Helm's releases */
	struct tracked_placement *placements;
	struct table sites;
	struct tracked_site *queue_first, *queue_last; /* sites that must be read again */
	uint64_t queued, dequeued;
	int64_t next_labels_ms, next_deletions_ms;
};

#define CONTROL_EACH(table, type, name) \
	for (size_t bucket = 0; bucket < (table)->bucket_count; bucket++) \
		for (type *name = (type *)(table)->buckets[bucket]; name; \
		     name = (type *)name->node.next)

/* Whether a time has come.  A time far ahead counts too, because the date was then set back. */
static inline bool control_is_due(const struct fleet_controller *controller, int64_t time_ms)
{
	return controller->now_ms >= time_ms || time_ms - controller->now_ms > 120000;
}

/* --- control_store.c: reads and writes -------------------------------------------------------- */

struct range_op control_prefix(struct workspace *work, struct bytes prefix);
/* These two return NULL on failure.  A key that does not exist has the mod revision 0. */
struct range_result *control_read(struct fleet_controller *controller, struct workspace *work,
				  const struct range_op *ranges, size_t count);
struct kv *control_get(struct fleet_controller *controller, struct workspace *work,
		       const struct bytes *keys, size_t count, int64_t revision);
/* Reads the objects whose object keys begin with the range's key, and returns them with those. */
struct range_result *control_read_twin(struct fleet_controller *controller, struct workspace *work,
				       const char *site, struct range_op range);
/* Clears a failure that the size of an answer caused, so that only one site bears it.  Returns
 * whether there was such a failure. */
bool control_excuse_size(struct fleet_controller *controller);
void control_commit(struct fleet_controller *controller, const struct workspace *work,
		    struct fleet_commit *commits, size_t count);
/* Returns the revision of the writes, or 0. */
int64_t control_commit_one(struct fleet_controller *controller, const struct txn_draft *draft);
struct bytes control_object_key(struct workspace *work, struct bytes key);
struct bytes control_placement_key(struct workspace *work,
				   const struct tracked_placement *placement);
struct bytes control_rollout_key(struct workspace *work, const struct tracked_placement *placement);
/* Adds the conditions that the Placement and its rollout record are unchanged. */
void control_fence(struct txn_draft *draft, const struct tracked_placement *placement);
/* Causes both to be read again. */
void control_doubt(struct fleet_controller *controller, const struct tracked_placement *placement);
/* Adds the write of the record to the draft, commits it, and updates the cache. */
bool control_save_rollout(struct fleet_controller *controller, struct tracked_placement *placement,
			  const struct rollout *rollout, struct txn_draft *draft);

/* --- control_objects.c: the fleet apiserver's objects ----------------------------------------- */

struct live_object *control_find_object(const struct fleet_controller *controller,
					struct bytes key);
struct tracked_placement *control_find_placement(const struct fleet_controller *controller,
						 struct bytes name);
void control_free_object(struct fleet_controller *controller, struct live_object *object);
/* The key is without FLEET_KEYS. */
void control_note_key(struct fleet_controller *controller, struct bytes key);
/* Reads the stale keys at a revision of the store, or at the newest for 0. */
void control_refresh_keys(struct fleet_controller *controller, int64_t revision);
/* Brings all objects and Placements to one revision of the store, and returns that revision. */
int64_t control_scan(struct fleet_controller *controller, bool is_reload);
/* Whether the change must be left out, because its object belongs to another Placement. */
bool control_is_foreign(struct fleet_controller *controller,
			const struct tracked_placement *placement,
			const struct site_change *change);

/* --- control_deletions.c ---------------------------------------------------------------------- */

void control_finish_deletions(struct fleet_controller *controller);

/* --- control_release.c: from live objects to the current revision ----------------------------- */

/* What the next revision has of an object with `member.binds_people`: the binding without the
 * people that are new since the current revision.  Empty if it has nothing. */
struct bytes control_releasable_binding(struct fleet_controller *controller, struct workspace *work,
					struct tracked_placement *placement,
					const struct live_object *object);
void control_survey(struct fleet_controller *controller, struct tracked_placement *placement);
void control_release(struct fleet_controller *controller, struct tracked_placement *placement);

/* --- control_warnings.c ----------------------------------------------------------------------- */

void control_find_warning(const struct fleet_controller *controller,
			  struct tracked_placement *placement);

/* --- control_sites.c: sites and their slots --------------------------------------------------- */

/* What one read gives of a site. */
struct site_view {
	struct tracked_site *site;
	struct kv object; /* the Site */
	struct range_result
		receipts; /* `more` is set if there are too many, or they are too large */
	struct site_values values;
};

struct tracked_site *control_find_site(const struct fleet_controller *controller,
				       struct bytes name);
void control_queue_site(struct fleet_controller *controller, struct tracked_site *site);
/* Queues the site, and begins to track it if it is new. */
void control_note_site(struct fleet_controller *controller, struct bytes name);
/* Queues the Placement's sites or all sites, and defers decisions until they have been read. */
void control_queue_sites_of(struct fleet_controller *controller,
			    struct tracked_placement *placement, bool all);
struct site_slot *control_find_slot(const struct tracked_site *site,
				    const struct tracked_placement *placement);
struct kv control_receipt_in(const struct site_view *view, const char *placement);
void control_block(struct site_slot *slot, const char *message);
/* Reads the Site and the receipts of each view's site, and updates the slot of one Placement,
 * or all slots if `only` is NULL. */
bool control_read_sites(struct fleet_controller *controller, struct workspace *work,
			struct site_view *views, size_t count,
			const struct tracked_placement *only);
/* Handles one batch of the queue. */
void control_inspect_sites(struct fleet_controller *controller);
void control_free_site(struct fleet_controller *controller, struct tracked_site *site);

/* --- control_state.c, control_describe.c: the state of a site --------------------------------- */

enum object_health_state control_health_of(const struct site_slot *slot);
bool control_needs_refresh(const struct site_slot *slot);
/* Updates the state of each slot, and the counts of each stage. */
void control_count(struct fleet_controller *controller, struct tracked_placement *placement);
void control_describe(const struct fleet_controller *controller, const struct site_slot *slot,
		      char ret_message[FLEET_MESSAGE_BYTES]);

/* --- control_prepare.c, control_deliver.c: deliveries ----------------------------------------- */

struct site_delivery control_delivery(const struct fleet_controller *controller,
				      const struct site_slot *slot, const struct site_view *view);
/* Sets the base, the target and the recovery's revision.  false: base or target is unknown. */
bool control_find_revisions(struct fleet_controller *controller, const struct site_slot *slot,
			    const struct receipt *receipt, struct site_delivery *delivery);
/* Reads what the plan for the target needs.  false: the slot is blocked, or a read failed. */
bool control_prepare(struct fleet_controller *controller, struct workspace *work,
		     struct site_slot *slot, struct rollout_target target,
		     struct site_delivery *delivery);
/* false: the site may be unable to read an unencrypted Secret, or the read failed. */
bool control_accepts_secrets(struct fleet_controller *controller, struct workspace *work,
			     const struct tracked_site *site,
			     char ret_message[FLEET_MESSAGE_BYTES]);
/* Finds out, without writing, whether the current revision could be delivered. */
void control_rehearse(struct fleet_controller *controller, struct site_slot *slot,
		      const struct site_view *view);
/* Returns whether it wrote to a twin. */
bool control_deliver(struct fleet_controller *controller, struct tracked_placement *placement);

/* --- control_status.c, control_feedback.c: what the fleet apiserver's clients see ------------- */

void control_write_status(struct fleet_controller *controller, struct tracked_placement *placement);
void control_stage_message(const struct tracked_placement *placement,
			   char ret_message[FLEET_MESSAGE_BYTES]);
void control_copy_status(struct fleet_controller *controller, struct tracked_placement *placement);
void control_label_sites(struct fleet_controller *controller);

/* --- controller.c ----------------------------------------------------------------------------- */

/* Begins a step: reads the time, and the objects and sites that have changed. */
void control_catch_up(struct fleet_controller *controller);

#endif
