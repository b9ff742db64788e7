/* SPDX-License-Identifier: Apache-2.0 */
/* control_slot.h - what the controller knows about one site.  Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_SLOT_H
#define SYNC_FLEET_CONTROL_CONTROL_SLOT_H

#include "shim/base/table.h"
#include "sync/fleet/control/control_health.h"
#include "sync/fleet/control/control_images.h"
#include "sync/fleet/control/control_recovery.h"
#include "sync/fleet/objects/job_result.h"

enum object_mark {
	MARK_STALE = 1,
	MARK_MODIFIED = 2,
	MARK_PROGRESSING = 4,
	MARK_FAILED = 8,
	MARK_UNKNOWN = 16
};

/* A passed revision that the site does not get, because it deletes an object that is back. */
struct skipped_revision {
	char name[REVISION_NAME_BYTES];
	char live[REVISION_NAME_BYTES]; /* the finding holds while these are the live objects */
};

struct slot_rollback {
	int64_t delivery;   /* the delivered generation that the following describe */
	int64_t watched_ms; /* how long the hub has seen the site's objects with that delivery */
	int64_t seen_ms;    /* when it last did, or 0 while it cannot */
	char *obstacle;	    /* why the site cannot roll back, or NULL */
	char revision[REVISION_NAME_BYTES]; /* to which it can, or "" */
	bool is_wanted, is_due;
};

struct slot_window {
	int64_t judged_ms, delivery, sequence; /* The findings hold while these are unchanged. */
	bool only_installs;  /* The current revision continues a first installation. */
	bool starts_upgrade; /* It starts a pre-upgrade hook. */
	bool is_missed;
};

struct slot_upgrade {
	int64_t delivery; /* the delivered generation with which the twin has an Upgrade, or 0 */
	int64_t window;	  /* a hash of the window in the ConfigMap `site` */
	int64_t next_record_ms; /* bounds the rate of writes if the site keeps undoing them */
	bool awaits_window;	/* according to the site's status */
};

struct site_window {
	json_t *text; /* NULL: the site has no window, and the verdict is WINDOW_OPEN */
	struct window_verdict verdict;
	int64_t judged_ms;
};

/* One Placement at one site that it selects, or that has its receipt. */
struct site_slot {
	struct site_slot *next; /* of the same site */
	struct tracked_site *site;
	struct tracked_placement *placement;
	size_t index; /* in the Placement's list */
	int stage;
	struct receipt receipt;
	const struct fleet_revision *marked; /* `marks` has one entry for each of its objects */
	uint8_t *marks;
	uint8_t all_marks;
	struct slot_health health;
	struct job_summary jobs;
	struct slot_images images;
	struct stability stability;
	struct stability stored_stability; /* as it was last read from the receipt */
	struct slot_rollback rollback;
	struct slot_window window;
	struct slot_upgrade upgrade;
	int64_t downloaded; /* the sum of a sequence and `fields` for which no download is needed */
	bool has_failed;    /* with the revision that it has, which need not be the current one */
	bool was_settling;  /* It must be examined again when control_is_settling() ends. */
	bool is_behind;	    /* Its stage allows a delivery that it needs. */
	char *blocked;	    /* why; NULL: the site is not blocked */
	bool is_excluded;   /* it is blocked because the hub does not replicate a namespace */
	bool has_bad_value; /* it is blocked by one of its own values */
	bool is_incompatible; /* it is blocked by its own version, definitions, classes or ranges */
	bool is_unvalidated;  /* it needs objects with values that the store cannot validate */
	int64_t fields;	      /* as in the receipt, but of the present values */
	struct skipped_revision skipped;
	struct slot_recovery recovery;
	bool has_lost_values;  /* see control_lost_values.h */
	int64_t found_answer;  /* the generation of an answer that may be from a backup */
	int64_t early_answer;  /* the generation of one that arrived before a write was due */
	int64_t read_sequence; /* of the current release when the receipt was last read */
	bool may_continue;     /* an unfinished delivery is not one from a backup of the hub */
	int64_t retry_ms;      /* nothing is written before this time */
	enum delivery_state state;
	const char *label; /* the value for the Site's label; NULL: not known yet */
};

struct tracked_site {
	struct table_node node;
	struct tracked_site *next_queued;
	bool is_queued;
	bool is_disconnected;
	bool has_partial_twin;
	bool has_held_changes;
	bool has_held_at_hub;
	bool allows_unencrypted;
	bool needs_labels;
	bool are_nodes_counted; /* No Node has changed since the next field was set. */
	bool has_several_nodes;
	json_t *labels;
	json_t *namespaces;	  /* the list that the hub replicates, as a string; NULL: all */
	json_t *service_ranges;	  /* status.serviceRanges of the Site; NULL: unknown */
	json_t *unreported_since; /* status.linkedSince, until the site reports its health */
	char values[REVISION_NAME_BYTES];
	struct site_window window;
	struct site_slot *slots;
	char name[];
};

#endif
