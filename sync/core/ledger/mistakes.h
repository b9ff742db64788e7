/* SPDX-License-Identifier: Apache-2.0 */
/* mistakes.h - designs that were tried and are wrong, kept as switches, so that the simulator can
 * be seen finding each (docs/internals/sync-protocol.md tells why each is wrong).  The daemon sets
 * none.
 *
 * A release build knows none of them: mistake() is false unless SYNC_MISTAKES is defined. */
#ifndef SYNC_CORE_LEDGER_MISTAKES_H
#define SYNC_CORE_LEDGER_MISTAKES_H

#define MISTAKE_TABLE(X)                                                                           \
	X(DISCARD, "discard", "siblings that a rule does not choose are dropped")                  \
	X(NO_WILDCARD, "no-wildcard", "rows of a session are suppressed like others")              \
	X(NO_BARRIER, "no-barrier", "a session that learned dots without keys sets no barrier")    \
	X(OWN_HUBS, "own-hubs", "a server knows only the hubs that it has met itself") \
	X(NO_BUMP, "no-bump", "a restored or copied site keeps its incarnation")                   \
	X(LIVE_DOTS, "live-dots", "what a row touched is taken for the dots that live in it")      \
	X(NOT_DURABLE, "not-durable", "windows are cut before the disk has them")                  \
	X(STALE_STAGE, "stale-stage", "a resync merges staged states without confirming them")     \
	X(SHOW_EARLY, "show-early", "clients see each commit of a full resync") \
	X(CUT_INSIDE, "cut-inside", "windows are cut between the rows of one merge")               \
	X(SEES_ALL, "sees-all", "a local write supersedes a change that is pending approval")      \
	X(ONE_JOURNAL, "one-journal", "a value that is superseded unseen is in one journal only")  \
	X(OLD_DELETES, "old-deletes", "a site that is added again gets the deletes from before")   \
	X(FULL_BATCHES, "full-batches", "batches have the same size on every link")                \
	X(NO_RESUME, "no-resume", "an interrupted transfer starts from the beginning")             \
	X(ANY_OVERTAKES, "any-overtakes", "any small put may overtake a large window")             \
	X(CLAIMS_LOST, "claims-lost", "a recovered server claims the writes that it has lost")     \
	/* Of windows in parts (sync/core/engine/window/parts.h). */                               \
	X(ALL_FIRST, "all-first", "the vector grows by the whole window with its first part")      \
	X(ALL_LAST, "all-last", "... with its last part")                                          \
	X(APART, "apart", "keys that one write touched are parts of their own")                    \
	/* Of hubs over an etcd, planted in what the etcd does for them (tests/sim/etcd.c). */     \
	X(NO_CAS, "no-cas", "a value is put without a look at its version")                        \
	X(NO_FENCE, "no-fence", "a commit does not look at the one before it")                     \
	X(TWO_TXNS, "two-txns", "the value goes first, what is known of it second")                \
	X(ECHO, "echo", "what a hub put comes back as a client's write")                           \
	X(HOLE, "hole", "after a compaction the watch resumes at the latest revision")             \
	X(NO_AUDIT, "no-audit", "nobody looks for events that were left out")                      \
	X(TOLD_EARLY, "told-early", "a commit counts before the etcd has it")                      \
	X(NO_RELOAD, "no-reload", "a hub takes over a site without reloading it")                  \
	X(COUNTED, "counted", "commits are told apart by their number alone")                      \
	X(ANEW, "anew", "of a value that changed unseen nothing is known")

enum mistake_number {
#define MISTAKE_NUMBER(name, word, text) MISTAKE_NUMBER_##name,
	MISTAKE_TABLE(MISTAKE_NUMBER)
#undef MISTAKE_NUMBER
		MISTAKES
};

enum mistake {
#define MISTAKE_BIT(name, word, text) MISTAKE_##name = 1 << MISTAKE_NUMBER_##name,
	MISTAKE_TABLE(MISTAKE_BIT)
#undef MISTAKE_BIT
};

#ifdef SYNC_MISTAKES
#define mistake(config, bit) ((config)->mistakes & (bit))
#else
#define mistake(config, bit) ((void)(config), 0)
#endif

#endif
