/* SPDX-License-Identifier: Apache-2.0 */
/* lineage.pml - a pair never destroys the only good copy, whatever is restored, cloned or deleted.
 *
 * The model follows shim/pair/{lineage,ancestry,start_check,restore_steps,meeting_steps,aside}.c
 * and uses their names.  A member sees its peer's current state, because pair.pml covers delayed
 * messages.  A word is fresh when the peer has no step left that gives up a right.  A member that
 * is off is one that is disconnected and takes no step, so a restart is a single action.
 *
 * Faults, FAULTS of them in any order, between any two steps:
 *   a database is deleted, or loses its newest write; a member is restored from an image of any
 *   earlier moment; the witness is restored to its first or its previous epoch; a clone uses the
 *   next vote; both directories are copied.
 * They mix with OUTAGES restarts and disconnections, and with PROMOTIONS by an operator.  The
 * counts begin again when the pair has recovered and no image exists.
 *
 * Invariants:
 *   L1  a database is replaced only if the leader or a kept file has its acknowledged writes;
 *       without a fault or a promotion there is no incident
 *   L2  a history never gives way to one of its own ancestors.  Exceptions, all covered by L1: a
 *       last write of unknown outcome; a stale member whose peer has the right to lead; a member
 *       that gave way to another history earlier
 *   L3  a member that lost its database or a part of it leads only after a promotion, or if its
 *       peer has lost writes of the same history too
 *   L4  a restored member is reported; connected members get in sync unless one is stale, and the
 *       witness then grants the next failover
 *
 * Not modelled: `snapshot restore`, users and roles, a full list of terms, a merge in batches,
 * self-repair, and the incident for a restored witness. */
#ifndef WRITES
#define WRITES 2
#endif
#ifndef OUTAGES
#define OUTAGES 1
#endif
#ifndef FAULTS
#define FAULTS 1
#endif
#ifndef PROMOTIONS
#define PROMOTIONS 0
#endif

/* Each value of MISTAKE removes one safeguard. */
#define TRUST_EPOCHS 1	/* release 0.3.0: roles and epochs decide whose data survives */
#define TRUST_TAIL 2	/* a last write that the leader lacks is always dropped */
#define TRUST_MERGE 3	/* merged data is dropped although the leader lost the merge */
#define EMPTY_LEADS 4	/* a member that lost its database keeps its right to lead */
#define USED_VOTE 5	/* the members ignore a vote that a clone has used */
#define NO_YIELD 6	/* a restored leader does not yield to its descendant */
#define UNSURE_STAYS 7	/* an image of a promoted member does not yield to its descendant */
#define STALE_LOSES 8	/* an older copy leads if its descendant is stale */
#define NO_PEER_HAD 9	/* a member does not remember which revision its peer had */
#ifndef MISTAKE
#define MISTAKE 0
#endif
#define errs(name) (MISTAKE == name)

/* enum pair_role, enum surplus */
#define WAITS 0
#define ALONE 1
#define LEADS 2
#define FOLLOWS 3
#define JOINS 4
#define NONE 0
#define UNACKNOWLEDGED 1
#define UNCONFIRMED 2
#define DATA 3

#define MARKS 15

mtype = {
	YIELD, LEAD_AGAIN, YIELD_TO_LONGER, LEAD_WHO_IS_BEHIND, DROP_CLAIM, LEAD_WITH_BEST_COPY,
	TAKE_HIGHER_TURN, PASS_USED_EPOCH, FOLLOW_EPOCH, KEEP_SURPLUS, KEEP_TAIL, JOIN, CATCH_UP,
	GIVE_UP_ALONE, BECOME_LEVEL, STAND_ASIDE, SET_ASIDE,
	TAKE_OVER, PROMOTE, POLL, WRITE, REPLICATE, CONNECT, CONNECT_WITH_VOTE, CUT, RESTART,
	TAKE_IMAGE, RESTORE, RESTORE_OLDER_SERIAL, DELETE, LOSE_WRITE, COPY_BOTH, CLONE_VOTES,
	RESTORE_WITNESS
};

/* A data directory.  Marks grow, so a set of marks is a list of terms. */
typedef Disk {
	short terms;
	short has; /* for the invariants: one bit for each write and each jump of the head */
	short noted; /* the writes that a merge would carry */
	byte head;
	byte turn;
	byte settled;
	byte peer_had;
	byte noted_from; /* 0: nothing can be merged */
	byte released_at;
	byte merged_term; /* 0: the released data is in a file */
	byte merged_head;
	bool level, alone, unsure, behind, apart, stale, unreplicated, peer_restored;
	bool has_lost_data; /* for L3 */
}

Disk disk[4]; /* both members, then: */
#define IMAGE 2
#define BLANK 3
#define OWN disk[i]
#define PEER disk[1 - i]

/* What a process loses in a restart. */
byte role[2], settled[2], peer_had[2], witness_turn[2];
bool is_continuous[2];

byte began[MARKS], marks; /* of each term */
short after_restart;
byte witness;
bool linked;
byte image_of;	       /* the member's number plus one; 0: there is no image */
bool state_changed;    /* since the image was taken */
bool older_serial[2];  /* the peer will see that this member's serial went down */
mtype due[2], action;
byte actor;

short acknowledged, kept, pending;
byte entries, writes, outages, faults, promotions;
bool incident, must_report;

hidden byte i, k, shared, end_own, end_peer, next_own, next_peer, common;
hidden byte surplus[2], needs_file[2], gives_up[2], known, fresh, has_merge, yields;

#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define NEWEST_ENTRY (1 << (entries - 1))
#define AT_REST(m) (role[m] == WAITS || role[m] == ALONE)
#define IN_SYNC(m) (role[m] == LEADS || role[m] == FOLLOWS)
#define CLAIMS(m) (surplus[m] == DATA && !disk[m].stale && !disk[m].apart)
#define DESCENDS(a, b) (!(b.has & ~a.has) && (a.has & ~b.has & acknowledged))
#define RELEASED(revision) (OWN.released_at >= revision && has_merge)
#define BOTH_WAIT (fresh && role[i] == WAITS && role[1 - i] == WAITS && !OWN.alone && !PEER.alone)
#define ABOUT_TO_JOIN (fresh && role[i] == WAITS && role[1 - i] == ALONE && !OWN.alone)
#define MAY_TAKE_OVER(m) (role[m] == WAITS && disk[m].level && !disk[m].alone)

/* --- lineage.c -------------------------------------------------------------------------------- */

inline terms_end(list, term, next, end) {
	next = term + 1;
	do
	:: next <= marks && !(list.terms & (1 << next)) -> next++
	:: else -> break
	od;
	if
	:: next <= marks -> end = began[next] - 1
	:: else -> end = list.head; next = 0
	fi
}

inline compare() {
	has_merge = !OWN.merged_term || errs(TRUST_MERGE);
	if
	:: !has_merge && (PEER.terms & (1 << OWN.merged_term)) ->
		terms_end(PEER, OWN.merged_term, next_peer, end_peer);
		has_merge = end_peer >= OWN.merged_head
	:: else
	fi;
	shared = marks;
	do
	:: shared && !(OWN.terms & PEER.terms & (1 << shared)) -> shared--
	:: else -> break
	od;
	terms_end(OWN, shared, next_own, end_own);
	terms_end(PEER, shared, next_peer, end_peer);
	common = (shared -> (end_own < end_peer -> end_own : end_peer) : 0);
	if
	:: errs(TRUST_EPOCHS) || RELEASED(OWN.head) || OWN.head <= MAX(common, 1) ->
		surplus[i] = NONE
	:: else ->
		if
		:: !shared || OWN.alone || OWN.apart || OWN.unreplicated || OWN.peer_restored ||
		   settled[i] > common || end_own < OWN.head ->
			surplus[i] = DATA
		:: else ->
			surplus[i] = (!errs(TRUST_TAIL) &&
				      (next_peer -> after_restart & (1 << next_peer)
						  : !is_continuous[1 - i])
				      -> UNCONFIRMED : UNACKNOWLEDGED)
		fi
	fi;
	needs_file[i] = surplus[i] == DATA &&
			(!OWN.noted_from || !has_merge ||
			 (OWN.noted_from > 1 && common < OWN.noted_from &&
			  !RELEASED(OWN.noted_from)))
}

/* --- ancestry.c, start_check.c ---------------------------------------------------------------- */

inline write_state() {
	OWN.settled = settled[i];
	OWN.peer_had = peer_had[i];
	state_changed = state_changed || image_of == i + 1
}

inline note_peer() {
	peer_had[i] = (OWN.level && !OWN.alone && !OWN.peer_restored && !errs(NO_PEER_HAD)
		       -> settled[i] : peer_had[i])
}

inline forget_release() {
	OWN.released_at = 0; OWN.merged_term = 0; OWN.merged_head = 0
}

inline forget_notes() {
	OWN.noted_from = 0; OWN.noted = 0
}

inline give_up_rights() {
	OWN.unreplicated = OWN.unreplicated || OWN.alone || OWN.apart;
	OWN.level = false; OWN.alone = false; OWN.unsure = false; OWN.behind = false;
	OWN.apart = false;
	role[i] = WAITS
}

inline hear() {
	if
	:: linked && !errs(TRUST_EPOCHS) &&
	   (older_serial[1 - i] ||
	    (AT_REST(1 - i) &&
	     (PEER.head < peer_had[i] || (known && !OWN.stale && common < peer_had[i])))) ->
		older_serial[1 - i] = false;
		peer_had[i] = 0;
		OWN.peer_restored = true;
		incident = true;
		write_state()
	:: else
	fi
}

inline disconnect() {
	linked = false;
	pending = 0;
	for (k : 0 .. 1) {
		role[k] = (role[k] == ALONE -> ALONE : WAITS)
	}
}

/* The newest group on a disk may be one that no client was told about. */
inline start() {
	role[i] = WAITS;
	is_continuous[i] = false;
	witness_turn[i] = 0;
	settled[i] = MAX(OWN.settled, OWN.head - 1);
	peer_had[i] = OWN.peer_had;
	note_peer()
}

inline copy_disk(to, from) {
	to.terms = from.terms; to.has = from.has; to.noted = from.noted; to.head = from.head;
	to.turn = from.turn; to.settled = from.settled; to.peer_had = from.peer_had;
	to.noted_from = from.noted_from; to.released_at = from.released_at;
	to.merged_term = from.merged_term; to.merged_head = from.merged_head;
	to.level = from.level; to.alone = from.alone; to.unsure = from.unsure;
	to.behind = from.behind; to.apart = from.apart; to.stale = from.stale;
	to.unreplicated = from.unreplicated; to.peer_restored = from.peer_restored;
	to.has_lost_data = from.has_lost_data
}

/* --- which step is due, in the order of steps.c ----------------------------------------------- */

#define YIELDS_TO_DESCENDANT \
	(known && !errs(NO_YIELD) && OWN.level && (OWN.alone || !PEER.alone) && \
	 (!OWN.unsure || (surplus[i] == NONE && !errs(UNSURE_STAYS))) && \
	 CLAIMS(1 - i) && needs_file[1 - i] && \
	 !(surplus[i] == DATA && \
	   (!OWN.alone || PEER.alone || OWN.peer_restored || OWN.head > PEER.head)))
#define YIELDS_TO_LATER_EPOCH \
	(!errs(TRUST_EPOCHS) && OWN.alone && !OWN.unsure && \
	 ((witness_turn[i] > OWN.turn && (!linked || PEER.alone)) || \
	  (linked && PEER.stale && PEER.turn > OWN.turn)))
#define IS_SHORTER \
	(CLAIMS(i) != CLAIMS(1 - i) -> CLAIMS(1 - i) : \
	 (CLAIMS(i) && OWN.peer_restored != PEER.peer_restored -> PEER.peer_restored : \
	  (OWN.turn != PEER.turn -> OWN.turn < PEER.turn : \
	   (OWN.head != PEER.head -> OWN.head < PEER.head : \
	    (surplus[i] != surplus[1 - i] -> surplus[i] < surplus[1 - i] : i == 1)))))
#define BOTH_LOST_WRITES (OWN.stale && PEER.stale && (OWN.terms & PEER.terms))
#define IS_BEST_COPY \
	((!OWN.stale || BOTH_LOST_WRITES) && \
	 (PEER.stale != OWN.stale -> \
	  surplus[1 - i] != DATA || surplus[i] == DATA || errs(STALE_LOSES) : \
	  (surplus[i] != surplus[1 - i] -> surplus[i] > surplus[1 - i] : \
	   (OWN.peer_restored != PEER.peer_restored -> OWN.peer_restored : \
	    (OWN.turn != PEER.turn -> OWN.turn > PEER.turn : i == 0)))))
#define RULES_YIELDS \
	(needs_file[i] != needs_file[1 - i] -> needs_file[1 - i] : \
	 (OWN.behind != PEER.behind -> OWN.behind : \
	  (OWN.unsure != PEER.unsure -> OWN.unsure : \
	   (OWN.peer_restored != PEER.peer_restored -> PEER.peer_restored : \
	    (!OWN.unsure && OWN.turn != PEER.turn -> OWN.turn < PEER.turn : i == 1)))))

/* Within a d_step, the first executable option is taken. */
inline find_step() {
	fresh = linked && !gives_up[1 - i];
	if
	:: gives_up[i] -> due[i] = gives_up[i]
	:: BOTH_WAIT && OWN.level && PEER.level && IS_SHORTER -> due[i] = YIELD_TO_LONGER
	:: BOTH_WAIT && OWN.level && !PEER.level ->
		due[i] = (PEER.turn <= OWN.turn -> LEAD_WHO_IS_BEHIND : DROP_CLAIM)
	:: BOTH_WAIT && !OWN.level && !PEER.level && IS_BEST_COPY -> due[i] = LEAD_WITH_BEST_COPY
	:: fresh && role[i] == ALONE && !PEER.alone && PEER.turn > OWN.turn ->
		due[i] = TAKE_HIGHER_TURN
	:: fresh && witness_turn[i] > OWN.turn && !errs(USED_VOTE) &&
	   (role[i] == LEADS -> role[1 - i] == FOLLOWS : role[i] == ALONE && !PEER.alone) ->
		due[i] = PASS_USED_EPOCH
	:: role[i] == FOLLOWS && PEER.turn > OWN.turn -> due[i] = FOLLOW_EPOCH
	:: ABOUT_TO_JOIN && OWN.apart -> due[i] = SET_ASIDE
	:: ABOUT_TO_JOIN && surplus[i] == DATA -> due[i] = KEEP_SURPLUS
	:: ABOUT_TO_JOIN && surplus[i] == UNCONFIRMED -> due[i] = KEEP_TAIL
	:: ABOUT_TO_JOIN && PEER.turn >= OWN.turn -> due[i] = JOIN
	:: role[i] == JOINS && (OWN.terms != PEER.terms || OWN.head != PEER.head) ->
		due[i] = CATCH_UP
	:: role[i] == ALONE && role[1 - i] == JOINS && OWN.terms == PEER.terms &&
	   OWN.head == PEER.head ->
		due[i] = GIVE_UP_ALONE
	:: role[i] == JOINS && role[1 - i] == LEADS -> due[i] = BECOME_LEVEL
	:: fresh && role[i] == ALONE && PEER.alone && RULES_YIELDS -> due[i] = STAND_ASIDE
	:: else -> due[i] = 0
	fi
}

inline compare_both() {
	known = linked && AT_REST(0) && AT_REST(1);
	for (i : 0 .. 1) {
		compare();
		if
		:: linked -> hear(); compare()
		:: else
		fi
	}
}

inline plan() {
	for (i : 0 .. 1) {
		gives_up[i] = (YIELDS_TO_DESCENDANT || YIELDS_TO_LATER_EPOCH -> YIELD :
			       (role[i] == WAITS && OWN.alone -> LEAD_AGAIN : 0))
	}
	for (i : 0 .. 1) {
		find_step()
	}
	if
	:: linked && !due[0] && !due[1] ->
		assert((IN_SYNC(0) && IN_SYNC(1)) || disk[0].stale || disk[1].stale); /* L4 */
		assert(incident || !must_report);
		for (i : 0 .. 1) {
			assert(role[i] != LEADS || witness_turn[i] != witness ||
			       witness <= PEER.turn)
		}
	:: else
	fi;
	assert(faults || promotions || !incident) /* L1 */
}

/* --- what a step does ------------------------------------------------------------------------- */

inline append(to) {
	assert(entries < 15);
	to.has = to.has | (1 << entries);
	entries++
}

inline jump(to, beyond) {
	append(to);
	to.head = MAX(to.head, beyond) + 1
}

inline lead() {
	assert(!OWN.has_lost_data); /* L3 */
	OWN.alone = true; OWN.level = true; OWN.unreplicated = true; OWN.stale = false;
	role[i] = ALONE;
	marks++;
	began[marks] = OWN.head + 1;
	OWN.terms = OWN.terms | (1 << marks);
	after_restart = after_restart | (!is_continuous[i] << marks);
	is_continuous[i] = true;
	settled[i] = OWN.head
}

inline save_file() {
	kept = kept | OWN.has;
	forget_release();
	OWN.released_at = OWN.head
}

inline set_aside() {
	if
	:: surplus[i] == NONE
	:: surplus[i] != NONE && OWN.noted_from && !needs_file[i] ->
		PEER.has = PEER.has | OWN.noted;
		PEER.noted = (PEER.noted_from -> PEER.noted | OWN.noted : 0);
		jump(PEER, OWN.head);
		settled[1 - i] = PEER.head;
		OWN.released_at = OWN.head;
		OWN.merged_head = PEER.head;
		OWN.merged_term = marks;
		do
		:: !(PEER.terms & (1 << OWN.merged_term)) -> OWN.merged_term--
		:: else -> break
		od
	:: else -> save_file(); incident = true
	fi;
	OWN.apart = false;
	forget_notes()
}

inline take_step() {
	note_peer();
	if
	:: action == YIELD -> give_up_rights(); forget_notes(); OWN.stale = true; incident = true
	:: action == YIELD_TO_LONGER || action == DROP_CLAIM -> OWN.level = false
	:: action == LEAD_AGAIN -> lead()
	:: action == TAKE_OVER ->
		OWN.turn++; witness = OWN.turn; witness_turn[i] = witness; lead()
	:: action == LEAD_WHO_IS_BEHIND || action == LEAD_WITH_BEST_COPY ->
		/* L2 */
		assert(!DESCENDS(PEER, OWN) || surplus[1 - i] == UNCONFIRMED ||
		       (action == LEAD_WHO_IS_BEHIND && (PEER.stale || PEER.apart)) ||
		       PEER.released_at);
		OWN.has_lost_data = OWN.has_lost_data && !BOTH_LOST_WRITES;
		OWN.turn = MAX(OWN.turn, PEER.turn) + 1;
		OWN.apart = false;
		forget_notes();
		lead();
		if
		:: action == LEAD_WITH_BEST_COPY || PEER.stale || OWN.peer_restored ->
			jump(OWN, PEER.head); settled[i] = OWN.head
		:: else
		fi
	:: action == PROMOTE ->
		promotions++;
		OWN.behind = !OWN.level && !(OWN.apart && OWN.noted_from);
		OWN.noted_from = (OWN.apart -> OWN.noted_from : MAX(settled[i], 1));
		OWN.noted = (OWN.apart -> OWN.noted : (OWN.head > settled[i] -> OWN.has : 0));
		OWN.apart = false; OWN.unsure = true; OWN.has_lost_data = false;
		OWN.turn++;
		lead();
		jump(OWN, 0); settled[i] = OWN.head
	:: action == TAKE_HIGHER_TURN || action == FOLLOW_EPOCH -> OWN.turn = PEER.turn
	:: action == PASS_USED_EPOCH ->
		incident = incident || !OWN.unsure;
		OWN.turn = witness_turn[i] + 1
	:: action == KEEP_SURPLUS ->
		assert(!DESCENDS(OWN, PEER) || OWN.stale || OWN.released_at); /* L2 */
		OWN.level = false; OWN.apart = true;
		forget_notes()
	:: action == KEEP_TAIL -> save_file()
	:: action == STAND_ASIDE ->
		assert(!DESCENDS(OWN, PEER) || (OWN.noted_from && !needs_file[i])); /* L2 */
		give_up_rights(); OWN.apart = true
	:: action == SET_ASIDE -> set_aside()
	:: action == JOIN -> OWN.level = false; OWN.unreplicated = false; role[i] = JOINS
	:: action == CATCH_UP ->
		assert(!(OWN.has & acknowledged & ~PEER.has & ~kept)); /* L1 */
		OWN.terms = PEER.terms; OWN.has = PEER.has; OWN.head = PEER.head;
		OWN.has_lost_data = false;
		settled[i] = OWN.head;
		forget_release()
	:: action == GIVE_UP_ALONE ->
		OWN.alone = false; OWN.unsure = false; OWN.behind = false;
		OWN.unreplicated = false; OWN.peer_restored = false;
		forget_notes(); forget_release();
		role[i] = LEADS
	:: action == BECOME_LEVEL ->
		OWN.turn = PEER.turn;
		OWN.level = true; OWN.stale = false; OWN.peer_restored = false;
		forget_release();
		is_continuous[i] = true;
		settled[i] = OWN.head;
		role[i] = FOLLOWS
	fi;
	write_state()
}

/* --- clients, the network and faults ---------------------------------------------------------- */

inline suffer_fault() {
	faults++;
	must_report = action == RESTORE && faults == 1 && IN_SYNC(0) && IN_SYNC(1) &&
		      (OWN.has & acknowledged & ~disk[IMAGE].has);
	if
	:: action == CLONE_VOTES -> witness = OWN.turn + 1
	:: action == RESTORE_WITNESS -> witness = (i -> 1 : witness - 1)
	:: action == COPY_BOTH ->
		disconnect();
		for (i : 0 .. 1) {
			OWN.level = OWN.alone; /* doubt_copied_file() */
			start()
		}
	:: action == DELETE || action == LOSE_WRITE ->
		disconnect();
		if
		:: action == DELETE -> OWN.terms = 0; OWN.has = 0; OWN.head = 1
		:: else -> OWN.has = OWN.has & ~NEWEST_ENTRY; OWN.head--
		fi;
		OWN.settled = 0; OWN.has_lost_data = true;
		forget_release(); forget_notes();
		if
		:: !errs(EMPTY_LEADS) ->
			give_up_rights();
			OWN.stale = true; OWN.peer_restored = false; incident = true
		:: else
		fi;
		start()
	:: else ->
		disconnect();
		copy_disk(OWN, disk[IMAGE]);
		older_serial[i] = action == RESTORE_OLDER_SERIAL;
		copy_disk(disk[IMAGE], disk[BLANK]);
		image_of = 0; state_changed = false;
		start()
	fi
}

inline act() {
	if
	:: action == WRITE ->
		writes++;
		pending = 1 << entries;
		append(OWN);
		OWN.head++;
		if
		:: role[i] == ALONE ->
			OWN.noted = (OWN.noted_from -> OWN.noted | pending : 0);
			acknowledged = acknowledged | pending; pending = 0;
			settled[i] = OWN.head
		:: else
		fi
	:: action == REPLICATE ->
		PEER.has = OWN.has; PEER.head = OWN.head;
		acknowledged = acknowledged | pending; pending = 0;
		settled[0] = OWN.head; settled[1] = OWN.head
	:: action == POLL ->
		witness = (role[i] != WAITS && !OWN.unsure -> MAX(witness, OWN.turn) : witness);
		witness_turn[i] = witness
	:: action == CONNECT -> linked = true
	:: action == CONNECT_WITH_VOTE ->
		witness = OWN.turn + 1; witness_turn[i] = witness; linked = true
	:: action == CUT -> outages++; disconnect()
	:: action == RESTART -> outages++; must_report = false; disconnect(); start()
	:: action == TAKE_IMAGE -> copy_disk(disk[IMAGE], OWN); image_of = i + 1
	:: action == RESTORE || action == RESTORE_OLDER_SERIAL || action == DELETE ||
	   action == LOSE_WRITE || action == COPY_BOTH || action == CLONE_VOTES ||
	   action == RESTORE_WITNESS ->
		suffer_fault()
	:: else -> take_step()
	fi
}

/* Both members are in sync in the first epoch, and the witness knows it. */
inline begin() {
	for (k : 0 .. MARKS - 1) {
		began[k] = 0
	}
	marks = 1; began[1] = 2; after_restart = 0; witness = 1; linked = true;
	acknowledged = 1; entries = 1; kept = 0;
	writes = 0; outages = 0; faults = 0; promotions = 0; incident = false; must_report = false;
	for (i : 0 .. 1) {
		copy_disk(OWN, disk[BLANK]);
		OWN.terms = 2; OWN.has = 1; OWN.head = 2; OWN.turn = 1; OWN.level = true;
		OWN.settled = 1; settled[i] = 2; peer_had[i] = 0;
		is_continuous[i] = true; witness_turn[i] = role[i] == LEADS
	}
}

/* A pair that has recovered is a new pair with other numbers, unless an image of it exists. */
#define HAS_RECOVERED \
	(outages + faults + promotions && IN_SYNC(0) && IN_SYNC(1) && !due[0] && !due[1] && \
	 !pending && !image_of && witness == disk[0].turn)
#define ME disk[actor]
#define MAY_FAIL (faults < FAULTS)
#define GETS_VOTE (!linked && MAY_TAKE_OVER(actor) && witness <= ME.turn)

init {
	atomic {
		if
		:: role[0] = LEADS; role[1] = FOLLOWS
		:: role[0] = FOLLOWS; role[1] = LEADS
		fi;
		d_step { begin(); action = 0 }
	}
	do
	:: atomic {
		if
		:: actor = 0
		:: actor = 1
		fi;
		if
		:: due[actor] -> action = due[actor]
		:: GETS_VOTE -> action = TAKE_OVER
		:: GETS_VOTE && !faults && !image_of -> action = CONNECT_WITH_VOTE
		:: !linked && !actor -> action = CONNECT
		:: promotions < PROMOTIONS && role[actor] == WAITS && !ME.alone &&
		   (!linked || (!due[0] && !due[1])) -> action = PROMOTE
		:: (ME.alone || role[actor] == LEADS) && !due[actor] &&
		   (witness_turn[actor] != witness || witness < ME.turn) -> action = POLL
		:: writes < WRITES && !pending && !due[actor] &&
		   ((role[actor] == ALONE && !linked) ||
		    (role[actor] == LEADS && role[1 - actor] == FOLLOWS)) -> action = WRITE
		:: pending && role[actor] == LEADS -> action = REPLICATE
		:: outages < OUTAGES && linked && !actor -> action = CUT
		:: outages < OUTAGES -> action = RESTART
		:: MAY_FAIL && !image_of -> action = TAKE_IMAGE
		:: MAY_FAIL && image_of == actor + 1 -> action = RESTORE
		:: MAY_FAIL && image_of == actor + 1 && state_changed ->
			action = RESTORE_OLDER_SERIAL
		/* An image that no later fault can use would only multiply the states. */
		:: MAY_FAIL && (!image_of || faults + 1 < FAULTS) ->
			if
			:: action = DELETE
			:: (ME.has & acknowledged & NEWEST_ENTRY) && (ME.terms & (1 << marks)) &&
			   ME.head >= began[marks] -> action = LOSE_WRITE
			:: !actor -> action = COPY_BOTH
			:: ME.level && !ME.alone && witness <= ME.turn -> action = CLONE_VOTES
			:: witness > 1 -> action = RESTORE_WITNESS
			fi
		:: true -> action = 0
		fi;
		d_step {
			if
			:: action ->
				printf("member %d: %e\n", actor, action);
				if
				:: action == SET_ASIDE || action == STAND_ASIDE ||
				   action == LEAD_WHO_IS_BEHIND || action == LEAD_WITH_BEST_COPY ->
					for (i : 0 .. 1) {
						compare()
					}
				:: else
				fi;
				i = actor;
				act();
				compare_both();
				plan();
				if
				:: HAS_RECOVERED -> begin()
				:: else
				fi
			:: else
			fi;
			actor = 0; action = 0
		}
	}
	od
}
