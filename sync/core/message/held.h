/* SPDX-License-Identifier: Apache-2.0 */
/* held.h - the messages about changes that a site holds, and about a hub's decisions on them.
 * docs/internals/sync-protocol.md describes the exchange.  Ownership is as in message.h. */
#ifndef SYNC_CORE_MESSAGE_HELD_H
#define SYNC_CORE_MESSAGE_HELD_H

#include "shim/base/bytes.h"

#define HELD_SETS_MAX 32 /* in one report */
#define HELD_EXAMPLES_MAX 3 /* in one set */
#define HELD_TEXT_BYTES_MAX 512 /* of one key or reason; the sender truncates longer ones */
#define HELD_REPORT_BYTES_MAX 16384 /* of all texts of a report: two seconds at 64 kbit/s */

struct gated { /* whether the receiver's gates hold a key; or its answer */
	struct bytes key;
	bool is_answer;
	struct bytes why; /* for people; empty: its clients see the key as it is */
};

enum held_reason {
	HELD_REASON_UNFIT,
	HELD_REASON_GATE,
	HELD_REASON_BREAKER,
	HELD_REASON_GUARD,
	HELD_REASON_UNKNOWN, /* Values that a newer release adds are decoded as this one. */
};

enum held_action {
	HELD_ACTION_CREATE,
	HELD_ACTION_UPDATE,
	HELD_ACTION_DELETE,
	HELD_ACTION_UNKNOWN
};

/* Changes that are held for the same reason, and are decided together. */
struct held_set {
	uint64_t name; /* A digest of what the changes have in common. */
	uint64_t id;   /* A digest of the changes themselves; 0 if only the site may decide them. */
	int64_t revision; /* The site's revision at which it began to hold the newest change. */
	int64_t count;
	int64_t since_ms; /* The site's date at the oldest change; 0 if unknown. */
	enum held_reason reason;
	enum held_action action; /* The effect of an approval. */
	struct bytes key; /* A key, or the common prefix of the keys, which ends with a slash. */
	struct bytes why;
	struct bytes *examples; /* The first keys other than `key`. */
	size_t example_count;
};

struct held_report {
	int64_t count; /* This includes the changes whose sets do not fit into the report. */
	bool accepts_decisions;
	struct held_set *sets;
	size_t set_count;
};

enum held_outcome {
	HELD_WAITING,
	HELD_APPLIED,
	HELD_OUTDATED, /* The changes are no longer those that the operator saw. */
	HELD_REFUSED,  /* The site's configuration does not allow the decision. */
	HELD_REPLACED, /* The operator made the opposite decision before the site answered. */
	HELD_OUTCOME_UNKNOWN,
};

/* A hub sends a decision, and the site returns it with its outcome. */
struct held_decision {
	uint64_t number;     /* Random, and never 0. */
	struct held_set set; /* Only its name, ID, revision, count and key are set. */
	bool rejects;
	int64_t decided_ms;
	enum held_outcome outcome;
	int64_t applied;     /* The number of changes to which the site has applied the decision. */
	uint64_t applied_id; /* The part of set.id that stands for those changes. */
};

size_t held_set_text_bytes(const struct held_set *set);
bool held_report_is_sound(const struct held_report *report);
bool held_decision_is_sound(const struct held_decision *decision);

/* Equal reports have equal digests.  A report without changes has the digest 0. */
uint64_t held_report_digest(const struct held_report *report);

const char *held_reason_name(enum held_reason reason);
const char *held_outcome_name(enum held_outcome outcome);

#endif
