/* SPDX-License-Identifier: Apache-2.0 */
/* placement.h - the spec of a Placement (kedge.dev/v1alpha1), validated.
 *
 * The definition (placement.json) rejects most mistakes at the apiserver.  This module repeats the
 * checks, because an object may have been stored under another definition.
 * Ownership: placement_read() .. placement_fini().  Pure. */
#ifndef SYNC_FLEET_RECORDS_PLACEMENT_H
#define SYNC_FLEET_RECORDS_PLACEMENT_H

#include "sync/fleet/edit/stored.h"
#include "sync/kube/object.h"

#define PLACEMENT_NO_STAGE (-1)

/* A number of sites, or a percentage of a stage's sites. */
struct site_share {
	int64_t number;
	bool is_percent;
};

struct placement_stage {
	const char *name;
	const json_t *selector; /* NULL: all remaining sites */
	int64_t soak_ms;
	bool needs_approval;
	int64_t max_concurrent; /* 0: no limit */
	struct site_share max_failed;
	struct site_share min_ready;
};

struct placement_images {
	const char *helper; /* NULL: the Placement has no spec.images */
	const json_t *also; /* an array of strings, or NULL */
	int64_t deadline_ms;
};

struct placement {
	json_t *object; /* owns the texts and selectors; NULL: there is no Placement */
	const json_t *selector;
	struct placement_stage stages[PLACEMENT_STAGES_MAX];
	size_t stage_count; /* 0 if the Placement is invalid */
	int64_t deadline_ms;
	struct placement_images images;
	const json_t *health; /* valid rules (sync/twin/query/health_rules.h), or NULL */
	uint32_t health_checksum;
	bool is_paused;
	bool rolls_back;
	bool passes_incompatible;
	bool replaces_existing;
	bool adopts_releases;
	bool has_recheck;   /* spec.recheck is set, so the client reads the Placement's status */
	bool wants_recheck; /* It is stored as Requested.  `object` already has Done. */
	char problem[FLEET_MESSAGE_BYTES]; /* why the Placement is invalid */
};

/* An empty value stands for a Placement that does not exist. */
void placement_read(struct bytes value, struct placement *ret_placement);
/* Sets `deadline_ms`, unless the spec does. */
void placement_default_deadline(struct placement *placement, bool has_upgrade);
void placement_fini(struct placement *placement);

/* The first stage that selects a site with these labels, or PLACEMENT_NO_STAGE. */
int placement_stage_of(const struct placement *placement, const json_t *labels);

/* The stored CustomResourceDefinition.  An empty value means that `old` is current. */
enum err placement_definition_write(const struct kube_birth *birth, struct bytes old,
				    struct buffer *value);

#endif
