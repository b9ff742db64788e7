/* SPDX-License-Identifier: Apache-2.0 */
/* rules.h - which of two boxes answers clients: the rules alone, without file, socket, thread or
 * clock.
 *
 * Each box keeps a few facts on its disk (struct pair_facts) and tells the other a word of itself
 * (struct pair_word) whenever that changes.  What happens is told by rules_linked() and its like;
 * after each of these, rules_step() is called until it returns false, and each order that it gives
 * is carried out before the next call:
 *
 *     rules_heard(&rules, &word);
 *     while (rules_step(&rules, &order)) {
 *             if (order.write) rules.facts, to the disk and synced;
 *             the store does what rules.role says;
 *             if (order.say) rules_word(), to the other; ...
 *     }
 *
 * So a crash between any two of them is one of the cases that the rules are made for, and time has
 * no part in what is right: it decides when somebody asks.
 *
 * Pure values, no ownership.  Threads: one at a time. */
#ifndef SHIM_PAIR_RULES_H
#define SHIM_PAIR_RULES_H

#include <stdbool.h>
#include <stdint.h>

/* What a box does.  The store never does more than its role allows, and no longer than that. */
enum pair_role {
	PAIR_WAITS,   /* answers nobody, writes nothing, drops nothing */
	PAIR_ALONE,   /* leads; its own disk is enough, but for what the other follows in step */
	PAIR_LEADS,   /* leads; a group counts when both have it */
	PAIR_RESTS,   /* leads, and takes no further write: it is about to hand over */
	PAIR_FOLLOWS, /* has what the leader has, and may take over */
	PAIR_JOINS,   /* takes the leader's log; may not take over */
};

/* On the disk.  Written when roles change, never for a write. */
struct pair_facts {
	uint64_t turn; /* how often one of the two went on alone, as far as this box knows */
	int64_t floor; /* the head is moved here before anybody is answered; 0: stays */
	bool level;    /* has all that was acknowledged up to `turn` */
	bool alone;    /* may acknowledge by itself */
	bool unsure;   /* alone without a yes: the other may have gone on, too */
	bool apart;    /* went on while the other did: what it has must be told or kept first */
	bool refused;  /* the witness said no: level, but perhaps hours behind */
	bool behind;   /* unsure, and went on without all that was acknowledged */
	int64_t fork;  /* unsure, apart: what it wrote since is noted (fork.h); 0: it is not */
	/* From this revision on somebody else wrote here, who knew nothing of the pair, and the
	 * other box may not have it; 0: nobody did. */
	int64_t strange;
	/* The database is missing or was rolled back.  The member may follow, but it leads only
	 * if an operator promotes it. */
	bool stale;
	bool chosen;	   /* an operator restored the database: its history wins over the peer's */
	bool unreplicated; /* led alone, and the peer has not caught up since */
	bool peer_restored; /* the peer went back in time, and the two are not in sync again yet */
};

/* What one member has beyond the history that it shares with its peer (lineage.h). */
enum surplus {
	SURPLUS_NONE,		/* nothing, or only data that is safe elsewhere */
	SURPLUS_UNACKNOWLEDGED, /* a last group that was provably never acknowledged */
	SURPLUS_UNCONFIRMED, /* a last group that was acknowledged only if the peer was restored */
	SURPLUS_DATA,	     /* acknowledged writes */
};

/* How the histories of both members relate.  Zeroed while that is not known. */
struct kinship {
	bool is_known;
	enum surplus own, other;
	bool own_needs_file, other_needs_file; /* a merge would not carry all of the surplus */
	bool own_claims, other_claims;	       /* the surplus gives a right to lead */
	bool own_is_chosen, other_is_chosen;   /* see pair_facts.chosen */
	bool own_must_jump; /* the own head has not reached pair_facts.floor yet */
	bool own_is_larger; /* the own head is the higher one */
};

/* Events that an operator must know about.  The values are stored and sent. */
enum pair_incident {
	INCIDENT_DATA_KEPT = 1 << 0,	    /* acknowledged writes are only in a kept file */
	INCIDENT_ROLLED_BACK = 1 << 1,	    /* this member's database was missing or too old */
	INCIDENT_PEER_RESTORED = 1 << 2,    /* the peer was restored, or replaced by a clone */
	INCIDENT_CLONE = 1 << 3,	    /* two machines connected as the same member */
	INCIDENT_VOTE_USED = 1 << 4,	    /* the witness knew an epoch that neither member held */
	INCIDENT_WITNESS_RESTORED = 1 << 5, /* the witness's epoch went down */
	INCIDENT_WRITES_MISSING = 1 << 6,   /* this member leads although it may have been behind */
};

/* What a box says of itself.  One that another word has followed may still be under way. */
struct pair_word {
	uint64_t number; /* a new one for each change */
	uint64_t heard;	 /* the number of the other's newest word in this session; 0: none */
	uint64_t turn;
	int64_t head; /* of all that is on its disk, while that cannot change; else -1 */
	enum pair_role role;
	bool level;
	bool alone;
	bool unsure;
	bool led;    /* led until it lost the other, and may hold what nobody was answered yet */
	bool takes;  /* follows, and wishes to lead */
	bool merges; /* takes in what the other wrote apart */
	bool behind;
	bool has_lineage; /* the sender compares lineages; release 0.3.0 does not */
	bool stale;
	bool peer_restored;
};

enum witness_answer {
	WITNESS_SILENT, /* nothing came, or it does not know the pair */
	WITNESS_YES,
	WITNESS_NO,
};

enum pair_wish {
	WISH_NOTHING,
	WISH_SWITCH, /* the follower leads */
	WISH_STOP,   /* this box is about to end, and gives its right away if it can */
	WISH_GO_ON,  /* a person says that the other is off */
};

struct rules {
	struct pair_facts facts;
	enum pair_role role;
	uint8_t box;	      /* 0: the first, 1: the second */
	bool linked;	      /* a session with the other is open */
	bool lost;	      /* ... one has ended, and no step has seen to that */
	bool in_step;	      /* ... and it has all that this box has */
	bool led;	      /* see pair_word */
	bool may_ask;	      /* silence has lasted long enough */
	bool is_patient;      /* a time was asked for, and has not passed */
	bool refused;	      /* the witness said no; until they meet */
	uint32_t patience_ms; /* before the next question to the witness */
	bool is_aside;	      /* see rules_set_aside() */
	bool is_told;	      /* see rules_told() */
	bool is_available;    /* the policy: without any answer of the witness it goes on, too */
	bool has_met;	      /* the other, since the start */
	bool is_unanswered;   /* the last question to the witness, in this silence */
	uint32_t woken_ms;    /* the time that was asked for last, */
	uint32_t silent_ms;   /* ... and all that has passed since nobody was heard */
	bool must_teach;      /* the witness does not know the pair */
	bool must_say;	      /* the word has changed */
	enum pair_wish wish;
	int64_t head;		/* see pair_word */
	uint64_t number;	/* of the word */
	uint64_t granted;	/* the turn that the witness gave; 0: none */
	struct pair_word other; /* number 0: not heard in this session */
	struct kinship kin;	/* see rules_compared() */
	bool is_listening;	/* see rules_listen_first() */
	bool saw_restored_peer; /* see rules_peer_restored() */
	uint64_t witness_turn;	/* from the witness's latest answer */
};

struct rules_order {
	const char *what;  /* a few words for the log */
	bool write;	   /* rules.facts, synced before anything below */
	bool say;	   /* rules_word(), to the other */
	bool ask;	   /* the witness, for the turn after facts.turn */
	bool look;	   /* whether the witness answers: rules_looked() */
	bool teach;	   /* the witness, this box as the leader in facts.turn */
	unsigned incident; /* enum pair_incident, stored together with the facts; 0: none */
	uint32_t wake_ms;  /* rules_woke() after so long; a new one replaces the old; 0: none */
};

/* A start: the store holds still at `head`. */
void rules_init(struct rules *rules, uint8_t box, const struct pair_facts *facts, int64_t head);
/* The policy `available`, right after that; else it is `safe`. */
void rules_be_available(struct rules *rules);
/* Also right after rules_init(): a member that led alone waits a moment before it leads again. */
void rules_listen_first(struct rules *rules);

/* A session with the other begins, also where none was seen to end.  `number` is one that no word
 * of this box ever had, nor will have by counting on. */
void rules_linked(struct rules *rules, uint64_t number);
void rules_silent(struct rules *rules); /* ... ends: the other is silent */
void rules_heard(struct rules *rules, const struct pair_word *word);
/* Before each step: the comparison of the lineages in the newest words of both members. */
void rules_compared(struct rules *rules, const struct kinship *kin);
/* The peer's newest word shows that the peer went back in time. */
void rules_peer_restored(struct rules *rules);

/* In PAIR_WAITS and PAIR_RESTS: nothing is under way to the disk any more, and it has `head`; in
 * PAIR_RESTS the other has it, too. */
void rules_at_rest(struct rules *rules, int64_t head);
/* Whether the other has all that is here, and no group is answered that it has not.  Told before
 * each step of one that is alone: it may end within a session, too. */
void rules_in_step(struct rules *rules, bool in_step);

/* turn: the one that was asked for.  Late answers are welcome. */
void rules_witness(struct rules *rules, enum witness_answer answer, uint64_t turn);
/* The witness has just said that it does not know the pair.  It takes order.teach only if it has
 * not been started anew since. */
void rules_witness_is_new(struct rules *rules);
/* It answers, and knows the pair; or not.  Welcome at any time. */
void rules_looked(struct rules *rules, bool is_there);
/* The witness has just answered that this is the latest epoch of the pair. */
void rules_witness_knows(struct rules *rules, uint64_t turn);
void rules_woke(struct rules *rules);
/* Where the other box may go on unasked, one that was started anew gives it time to be heard before
 * it says yes to itself. */
bool rules_must_listen(const struct rules *rules);

/* The other was here since the start, and has left this box alone: so where another machine has the
 * key of this one, too, that is the copy.  One that was just started may be the copy itself. */
bool rules_is_original(const struct rules *rules);

/* Both boxes are alone, and this one is to make way: it tells the other what it wrote apart, and
 * serves meanwhile. */
bool rules_yields(const struct rules *rules);
/* The newest revision from before this box went on unsure, while what it writes since is noted;
 * else 0. */
int64_t rules_apart_from(const struct rules *rules);
/* Nearly all is told: it stands aside, and tells the rest. */
void rules_told(struct rules *rules);
/* What this box had written apart is told or kept somewhere else: it may join. */
void rules_set_aside(struct rules *rules);
/* The member joins only after it has saved a last group of unknown outcome. */
bool rules_must_keep_tail(const struct rules *rules);
/* The member lacks acknowledged writes, or has evidence that it may. */
bool rules_is_behind(const struct rules *rules);

/* Why a wish cannot be granted now, in words for people; NULL: it was taken. */
const char *rules_wish(struct rules *rules, enum pair_wish wish);

/* What is to be done now; false: nothing until something happens. */
bool rules_step(struct rules *rules, struct rules_order *ret_order);
void rules_word(const struct rules *rules, struct pair_word *ret_word);

/* The other has said so after this box had told its newest word. */
bool rules_other_follows(const struct rules *rules);

#endif
