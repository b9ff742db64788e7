/* SPDX-License-Identifier: Apache-2.0 */
/* mistakes.h - design errors that can be switched on, to prove that the tests find them.  The
 * simulator (docs/internals/simulator.md) must find all of them, and the exhaustive search in
 * tests/unit/pair those of the election.  The product is compiled without them. */
#ifndef SHIM_PAIR_MISTAKES_H
#define SHIM_PAIR_MISTAKES_H

#include <assert.h>
#include <stdlib.h>

#define PAIR_RULE_MISTAKE_TABLE(X)                                                                 \
	X(OLD_TURN, "old-turn", "boxes that meet keep their turn")                                 \
	X(ACK_ALONE, "ack-alone", "a leader answers by itself when the other is silent, unasked")  \
	X(BOOT_FIRST, "boot-first", "who starts and hears nobody goes on")                         \
	X(JOIN_ORDER, "join-order", "the other is level before the leader gives up `alone`")       \
	X(LEARN_EARLY, "learn-early", "a new witness believes who thinks that it leads")           \
	X(REFUSED_IS_BEHIND, "refused-is-behind", "who is refused forgets that it was level")      \
	X(LOW_TURN, "low-turn", "who leads does not take the higher turn")                         \
	X(STALE_WORD, "stale-word", "a word counts that was said before the other heard the last") \
	X(BOTH_LEAVE, "both-leave", "who leaves does not ask whether the other does")              \
	X(OLD_YES, "old-yes", "a late yes counts, whatever happened since")

/* The same, followed by the mistakes outside the election. */
#define PAIR_MISTAKE_TABLE(X)                                                                      \
	PAIR_RULE_MISTAKE_TABLE(X)                                                                 \
	X(PING, "ping", "whoever gets any answer of the witness goes on")                          \
	X(NO_JUMP, "no-jump", "who goes on by a person's word counts on")                          \
	X(DISCARD, "discard", "what was written apart is dropped")                                 \
	X(HALF_TOLD, "half-told", "who stands aside does not tell the rest")                       \
	X(ALL_COMMON, "all-common", "what was told counts as common, whatever was written since")  \
	X(TOLD_TWICE, "told-twice", "a change whose answer was lost is taken in once more")        \
	X(REVEAL_PIECES, "reveal-pieces", "clients do not wait between the commits of a merge")    \
	X(NO_RELIST, "no-relist", "clients of who stood aside read on in the other's history")     \
	X(WITNESS_FORGETS, "witness-forgets", "a witness says yes to a pair that it forgot")       \
	X(PUBLISH_EARLY, "publish-early", "who follows shows what only it has")                    \
	X(NOT_SYNCED, "not-synced", "who follows says that it has a group before its disk does")   \
	X(COMPARE_HEADS, "compare-heads",                                                          \
	  "the shorter log is taken for the beginning of the other")                               \
	X(BY_REVISION, "by-revision", "the other has a group when it has the group's revision")    \
	X(TOLD_EARLY, "told-early", "who takes over is read before it shows all that it has")      \
	X(LOCAL_READ, "local-read", "a leader reads without asking its follower") \
	X(TRUST_EPOCHS, "trust-epochs", "epochs decide whose data survives, not lineage") \
	X(TRUST_TAIL, "trust-tail", "a last group that the leader lacks is always dropped") \
	X(TRUST_MERGE, "trust-merge", "merged data is dropped after the leader lost it") \
	X(EMPTY_LEADS, "empty-leads", "a member that lost its database keeps its right to lead") \
	X(USED_VOTE, "used-vote", "the members ignore a vote that a clone has used") \
	X(COPY_UNCOMPARED, "copy-uncompared", "a corrupt member copies a peer that lacks writes") \
	X(REUSE_DEFERRED, "reuse-deferred", "a member leads without passing lost deferred writes")

enum pair_mistake {
#define PAIR_MISTAKE_NUMBER(name, word, text) PAIR_MISTAKE_##name,
	PAIR_MISTAKE_TABLE(PAIR_MISTAKE_NUMBER)
#undef PAIR_MISTAKE_NUMBER
		PAIR_MISTAKES
};

/* pair_assert() checks an invariant of the pair.  While a mistake is switched on, it does so only
 * if PAIR_ASSERTS is set, because the tests must also find each mistake by its effect on
 * clients. */
#ifdef PAIR_HAS_MISTAKES
extern enum pair_mistake pair_mistake; /* PAIR_MISTAKES: none */
#define has_mistake(name) (pair_mistake == PAIR_MISTAKE_##name)
#define pair_assert(holds) \
	assert((holds) || (pair_mistake != PAIR_MISTAKES && !getenv("PAIR_ASSERTS")))
#else
#define pair_assert(holds) assert(holds)
#define has_mistake(name) false
#endif

#endif
