/* SPDX-License-Identifier: Apache-2.0 */
/* paired_conditions.h - what an operator must know about a pair, with cause and remedy.
 *
 * `kedge status`, `kedge pair status`, `kedge doctor`, the status page and the metric
 * kedge_pair_condition all show the result of pair_conditions(), so they cannot disagree.
 *
 * Pure functions: no file, clock or lock.  In texts, a command stands between backticks. */
#ifndef SHIM_APP_PAIR_PAIRED_CONDITIONS_H
#define SHIM_APP_PAIR_PAIRED_CONDITIONS_H

#include "shim/app/pair/identity_sync.h"
#include "shim/base/problem_table.h"
#include "shim/pair/divergence/kept_files.h"
#include "shim/pair/forward/pair_settings.h"
#include "shim/pair/pair.h"

#define CONDITION_TEXT_BYTES (KEPT_PATH_BYTES + 1024)
#define PROMOTION_ADVICE_BYTES 256

/* All that the conditions depend on. */
struct pair_view {
	struct pair_status status;
	bool has_space; /* on this member's disk */
	bool is_defragmenting;
	bool is_stalled;    /* this member is stuck on its disk */
	bool lacks_address; /* the machine has none of this member's addresses */
	size_t mismatch_count;
	struct setting_mismatch mismatches[PAIR_SETTINGS_MAX];
	struct {
		size_t count;
		char last_path[KEPT_PATH_BYTES];
	} kept[KEPT_KINDS];
	int corrupt_count; /* of the databases that repairs have set aside */
	char promotion_advice[PROMOTION_ADVICE_BYTES]; /* from hub_promotion_advise() */
	char identity_error[IDENTITY_ERROR_BYTES];
};

enum condition_id {
	/* The member is not serving.  At most one of these holds. */
	CONDITION_STARTING,
	CONDITION_SWITCHOVER,
	CONDITION_CATCHING_UP,
	CONDITION_DEFRAGMENTING,
	CONDITION_NO_SPACE,
	CONDITION_CANNOT_SAVE,
	CONDITION_DISK_STALLED,
	CONDITION_COPY_FAILED,
	CONDITION_NO_DATA,
	CONDITION_STALE,
	CONDITION_UNMERGED,
	CONDITION_ELECTING,
	CONDITION_BEHIND,
	CONDITION_NO_QUORUM,
	/* The member is a leader without a follower. */
	CONDITION_DEGRADED,
	CONDITION_LEADING_WITHOUT_QUORUM,
	CONDITION_SPLIT_BRAIN,
	/* These hold in any role. */
	CONDITION_FAULT,
	CONDITION_WITNESS_UNAVAILABLE,
	CONDITION_WITNESS_AHEAD,
	CONDITION_SETTING_MISMATCH,
	CONDITION_ADDRESS_MISSING,
	CONDITION_IDENTITY_ERROR,
	CONDITION_REPAIRING,
	CONDITION_PEER_CORRUPT,
	CONDITION_UNRECOGNIZED,
	/* Incidents hold until an operator acknowledges them. */
	CONDITION_DIVERGED,
	CONDITION_ROLLED_BACK,
	CONDITION_WRITES_MISSING,
	CONDITION_RESTORED,
	CONDITION_CLONE,
	CONDITION_VOTE_USED,
	CONDITION_WITNESS_RESTORED,
	/* Notices about files.  They come last, because the metrics omit them. */
	CONDITION_DIVERGED_FILE,
	CONDITION_UNCONFIRMED_FILE,
	CONDITION_CORRUPT_FILE,
	CONDITION_COUNT
};

struct condition_kind {
	const char *name; /* in JSON and metrics, so it must not change */
	enum problem_id problem;
};

extern const struct condition_kind condition_kinds[CONDITION_COUNT];

struct pair_condition {
	enum condition_id id;
	const char *cause; /* valid during the call, like the remedy */
	const char *remedy;
};

/* Calls fn for each condition that holds, first for the one that explains the member's role. */
typedef void pair_condition_fn(void *context, const struct pair_condition *condition);
void pair_conditions(const struct pair_view *view, pair_condition_fn *fn, void *context);

/* What may be lost if a waiting member with this status is promoted. */
void pair_promotion_risk(const struct pair_status *status, char ret_text[CONDITION_TEXT_BYTES]);

#endif
