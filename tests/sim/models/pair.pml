/* SPDX-License-Identifier: Apache-2.0 */
/* pair.pml - which of two boxes may answer clients, and what each still has after faults.
 *
 * Two boxes with a log each, a leader and a follower, a witness that remembers one number and one
 * name.  Boxes crash and come back (or stay dead), the cable is cut and mended, any message and any
 * answer of the witness may be lost.  Every step is atomic; what lies between two syncs of a disk,
 * or under way on the cable, is a step of its own.
 *
 * On disk of each box:
 *   turn   how often somebody went on alone, as far as this box knows
 *   level  this box has all that was acknowledged up to `turn`: it may ask to go on alone
 *   alone  it may acknowledge by itself
 *   refused (AVAILABLE) the witness said no: level, but perhaps hours behind
 *   log    numbers of writes
 * On disk of the witness: w_turn, w_who, and whether it knows the pair.
 *
 * Checked, by the numbers of tests/sim/pair/boxes.h:
 *   P1, P2, P3 who is alone, or answers a read, has all that was ever acknowledged
 *   P4 what clients of a box saw never goes away beneath them
 *   P6 when faults stop, the boxes serve as a pair again, or the one that is left serves alone
 * and that what was acknowledged is at one of the boxes at any time.
 *
 * With AVAILABLE boxes go on without the witness's word, and P1 to P3 give way to P7: what was
 * acknowledged is at one of the boxes at any time, and at both in the end.  With BEHIND one goes on, too,
 * that was cut off while it joined, with GO_ON any: a person may say so.
 *
 * Not here: names and numbers of writes that are made apart, and groups that change no revision. */
#ifndef WRITES
#define WRITES 3
#endif
#ifndef CRASHES
#define CRASHES 2
#endif
#ifndef CUTS
#define CUTS 1
#endif
#ifndef BYES
#define BYES 0
#endif
#ifndef DEATHS
#define DEATHS 0 /* boxes that never come back */
#endif

#ifndef LATE
#define LATE 0 /* questions that reach the witness late, or whose answer is lost */
#endif

#ifndef RESTORES
#define RESTORES 0 /* of the witness, which then knows nobody */
#endif

#define IDLE 0
#define FOLLOW 1
#define LEAD 2
#define JOIN 3 /* takes the other's log; not level */
#define NOBODY 2

#define AT(i, k) log[(i) * WRITES + (k)]
#define BIT(w) (1 << ((w) - 1))

byte log[2 * WRITES];
byte rows[2];
byte turn[2];
bool level[2];
bool alone[2];
#ifdef AVAILABLE
bool refused[2]; /* the witness said no: level, but perhaps hours behind */
bool unsure[2];  /* alone without a yes: what it writes is noted from row base[] on */
bool behind[2];  /* ... and without all that was acknowledged */
byte base[2];
#endif
byte w_turn;
byte w_who = NOBODY;
byte m_ask[2]; /* a question under way to the witness: the turn that is wanted */
byte lates, restores;
bool known = true; /* the witness knows the pair; else it answers nothing */
bool wants[2]; /* asked the witness, and the boxes have not met since: for GRAVE alone */

/* Gone with a crash. */
bool up[2];
byte role[2];
byte asked[2]; /* the witness said yes, and the box has not noted it yet: the turn */
byte pending;  /* the write that the leader of a pair has not answered yet */
bool stored;   /* ... its own disk has it */
byte pub[2];   /* so many rows its clients have seen */

bool link = true; /* the cable */
bool conn;	  /* the connection that both ends agreed on */
byte m_row, m_ack;
byte m_level; /* you are level: the turn, and one */
bool m_bye;   /* I go, it is yours */

byte writes, acked, crashes, cuts, byes, deaths;
bool dead[2];
bool read; /* one is enough to find a wrong one */
byte x, k, j, n;
bool found, same;

/* The set of writes in the log of box b, as bits. */
inline set_of(b, result)
{
	result = 0;
	k = 0;
	do
	:: k < rows[b] -> result = result | BIT(AT(b, k)); k++
	:: else -> break
	od;
	k = 0
}

#ifdef AVAILABLE
#define NOTED_FROM(b) (unsure[b] -> base[b] : 0)
inline set_noted(b, result)
{
	result = 0;
	k = NOTED_FROM(b);
	do
	:: k < rows[b] -> result = result | BIT(AT(b, k)); k++
	:: else -> break
	od;
	k = 0
}
#endif

inline has(b, w)
{
	found = false;
	k = 0;
	do
	:: k < rows[b] -> found = found || AT(b, k) == w; k++
	:: else -> break
	od;
	k = 0
}

inline append(b, w)
{
	AT(b, rows[b]) = w;
	rows[b]++
}

/* Clients see all that box b has, and so may a hub. */
inline publish(b)
{
	pub[b] = rows[b]
}

#ifdef PING /* "I can reach the gateway": a witness without a memory */
#define WITNESS_SAYS_YES true
#else
#define WITNESS_SAYS_YES w_turn <= turn[i] || (w_turn == turn[i] + 1 && w_who == i)
#endif

#ifdef GO_ON /* a person lets a box go on that may be behind */
#define MAY_GO_ON(b) true
#elif defined(BEHIND) /* one that was cut off while it joined goes on, too */
#define MAY_GO_ON(b) (!level[b] || !refused[b])
#else
#define MAY_GO_ON(b) (level[b] && !refused[b])
#endif

/* Both are alone: who makes way tells what it noted; who has a yes notes nothing, and keeps its log in
 * a file. */
#define YIELDS(b) (behind[b] != behind[1 - (b)] -> behind[b] : (unsure[b] != unsure[1 - (b)] -> unsure[b] : (b) == 1))

#if defined(AVAILABLE)
#define GRAVE(b) (!MAY_GO_ON(1 - (b)))
#elif defined(FIRST_BOX)
#define GRAVE(b) ((b) == 0 || wants[b] || alone[b] || !level[1 - (b)])
#else
#define GRAVE(b) (wants[b] || alone[b] || !level[1 - (b)])
#endif

#ifdef LEARN_EARLY /* a restored witness believes whoever thinks that it leads */
#define LEADS_FOR_CERTAIN true
#else
#define LEADS_FOR_CERTAIN alone[i] || (conn && up[1 - i] && role[1 - i] == FOLLOW)
#endif

/* Where no witness is named, the first box has it. */
#ifdef FIRST_BOX
#define HEARD i == 0 || (link && up[0])
#else
#define HEARD known
#endif

/* P1 to P3, whenever box b answers anybody. */
inline answers(b)
{
	set_of(b, x);
#ifndef AVAILABLE
	assert((acked & ~x) == 0);
#endif
	x = 0
}

/* P7: nothing is nowhere. */
inline somewhere()
{
	set_of(0, x);
	set_of(1, n);
	assert((acked & ~(x | n)) == 0);
	x = 0;
	n = 0
}

/* Box b's log becomes box a's.  P4: its clients saw nothing that goes. */
inline copy(a, b)
{
	k = 0;
	do
	:: k < pub[b] -> assert(k < rows[a] && AT(a, k) == AT(b, k)); k++
	:: else -> break
	od;
	k = 0;
	do
	:: k < WRITES ->
		AT(b, k) = AT(a, k);
		k++
	:: else -> break
	od;
	rows[b] = rows[a];
	k = 0;
	somewhere()
}

inline compare() /* same: one log begins with the other */
{
	same = true;
	k = 0;
	do
	:: k < rows[0] && k < rows[1] -> same = same && AT(0, k) == AT(1, k); k++
	:: else -> break
	od;
	k = 0
}

/* What a process loses; what it has sent may still arrive. */
inline forget(b)
{
	if
	:: role[b] == LEAD && !alone[b] -> pending = 0; stored = false; m_ack = 0
	:: role[b] == FOLLOW || role[b] == JOIN -> m_row = 0; m_level = 0; m_bye = false
	:: else
	fi;
	role[b] = IDLE;
	asked[b] = 0;
	conn = false
}

/* A COMMIT that has begun ends, with or without company; nobody is answered. */
inline leave(b)
{
	if
	:: role[b] == LEAD && !alone[b] && pending ->
		if
		:: !stored -> append(b, pending)
		:: else
		fi;
		pending = 0;
		stored = false
	:: else
	fi;
	role[b] = IDLE
}

/* Who leads takes the higher of both numbers, before the other is told that it is behind. */
inline higher_turn(b)
{
	if
	:: turn[1 - b] > turn[b] -> turn[b] = turn[1 - b]
	:: else
	fi
}

inline meet()
{
	conn = true;
	wants[0] = false;
	wants[1] = false;
	m_row = 0;
	m_ack = 0;
	m_level = 0;
	m_bye = false
}

inline go_alone(b, t)
{
	leave(b);
	turn[b] = t;
	alone[b] = true;
	level[b] = true;
#ifdef AVAILABLE
	refused[b] = false;
#endif
	role[b] = LEAD;
	asked[b] = 0;
	answers(b);
	publish(b)
}

proctype box(byte i)
{
end:
	do
	/* --- writes ------------------------------------------------------------------------- */

	/* The leader of a pair ships a write before its own disk has it. */
	:: d_step { up[i] && role[i] == LEAD && !alone[i] && !pending && writes < WRITES && conn ->
		writes++; pending = writes; m_row = writes }
	:: d_step { up[i] && role[i] == LEAD && !alone[i] && pending && !stored ->
		append(i, pending); stored = true }
	:: d_step { up[i] && role[i] == LEAD && !alone[i] && stored && m_ack == pending ->
		/* Late, perhaps, and the other has gone on since; but with this write. */
		acked = acked | BIT(pending); somewhere(); has(1 - i, pending); assert(found); found = false;
		publish(i); pending = 0; stored = false; m_ack = 0 }
#ifdef ACK_ALONE /* after a while it answers all the same, as semi-synchronous replication does */
	:: d_step { up[i] && role[i] == LEAD && !alone[i] && stored && !conn ->
		acked = acked | BIT(pending);
		publish(i); pending = 0; stored = false }
#endif
	/* The follower syncs it, then says so.  What came before the cable was cut still counts. */
	:: d_step { up[i] && role[i] == FOLLOW && m_row ->
		append(i, m_row); m_ack = m_row; m_row = 0
#ifdef PUBLISH_EARLY /* its watchers hear of it before the leader has it */
		; pub[i] = rows[i]
#endif
		}
	/* It shows its clients what the leader has acknowledged. */
	:: d_step { up[i] && role[i] == FOLLOW && pub[i] < rows[i] && (acked & BIT(AT(i, pub[i]))) ->
		pub[i]++ }
	/* Who is alone syncs and answers. */
	:: d_step { up[i] && role[i] == LEAD && alone[i] && writes < WRITES ->
		writes++; append(i, writes); acked = acked | BIT(writes); answers(i); publish(i) }
	/* A read: the leader has asked its follower whether it still is one. */
#ifdef LOCAL_READ /* ... or has not */
	:: d_step { !read && up[i] && role[i] == LEAD && !alone[i] -> answers(i); read = true }
#else
	:: d_step { !read && up[i] && role[i] == LEAD && !alone[i] && up[1 - i] && role[1 - i] == FOLLOW ->
		answers(i); read = true }
#endif

	/* --- silence ------------------------------------------------------------------------ */

	:: d_step { up[i] && role[i] != IDLE && !(role[i] == LEAD && alone[i]) && !conn -> leave(i) }
	/* The witness gives a turn once, to who comes first; to the same box again.  Who is refused
	 * waits for the other. */
	:: d_step { up[i] && role[i] == IDLE && level[i] && !alone[i] && !asked[i] && !conn && (HEARD) &&
		    (WITNESS_SAYS_YES) ->
		w_turn = turn[i] + 1; w_who = i; asked[i] = w_turn; wants[i] = true }
	/* The question is late, or its answer is lost: the witness remembers it all the same. */
	:: d_step { lates < LATE && up[i] && role[i] == IDLE && level[i] && !alone[i] && !asked[i] && !conn &&
		    !m_ask[i] ->
		lates++; m_ask[i] = turn[i] + 1; wants[i] = true }
	:: d_step { m_ask[i] ->
		if
		:: known && w_turn < m_ask[i] -> w_turn = m_ask[i]; w_who = i
		:: else
		fi;
		m_ask[i] = 0 }
	/* It learns of a pair from who is alone, or from a leader whose follower has just said "still
	 * yours". */
	:: d_step { !known && up[i] && role[i] == LEAD && (LEADS_FOR_CERTAIN) -> known = true; w_turn = turn[i]; w_who = i }
#ifdef REFUSED_IS_BEHIND /* ... and forgets for good that it was level */
	:: d_step { up[i] && role[i] == IDLE && level[i] && !alone[i] && !asked[i] && !conn && !(WITNESS_SAYS_YES) ->
		level[i] = false }
#endif
	:: d_step { up[i] && role[i] == IDLE && asked[i] -> go_alone(i, asked[i]) }
#ifdef AVAILABLE
	:: d_step { !refused[i] && up[i] && role[i] == IDLE && level[i] && !alone[i] && !asked[i] && !conn && known &&
		    !(WITNESS_SAYS_YES) -> refused[i] = true }
	/* Who went on without it tells it so. */
	:: d_step { known && up[i] && alone[i] && w_turn < turn[i] -> w_turn = turn[i]; w_who = i }
	/* Nobody answers: on it goes, but for a person's word if it may be behind. */
	:: d_step { up[i] && role[i] == IDLE && !alone[i] && !conn && !(link && up[1 - i]) && MAY_GO_ON(i) ->
		/* What was under way is noted, too. */
		base[i] = (role[i] == IDLE && pub[i] < rows[i] -> pub[i] : rows[i]);
		unsure[i] = true; behind[i] = !level[i];
		go_alone(i, turn[i] + 1) }
#endif
	/* Who was alone stays so over a restart. */
	:: d_step { up[i] && role[i] == IDLE && alone[i] ->
		role[i] = LEAD; answers(i); publish(i) }
#ifdef BOOT_FIRST /* who starts first and hears nobody goes on */
	:: d_step { up[i] && role[i] == IDLE && !alone[i] && !up[1 - i] -> go_alone(i, turn[i] + 1) }
#endif

	/* --- they meet ---------------------------------------------------------------------- */

	/* Nobody went on alone: the longer log leads.  The other says that it is behind, and joins: so
	 * each session has a turn of its own, and a yes that nobody used is worth nothing. */
#ifndef OLD_TURN
	:: d_step { link && !conn && up[i] && up[1 - i] && role[i] == IDLE && role[1 - i] == IDLE &&
		    level[i] && level[1 - i] && !alone[i] && !alone[1 - i] && turn[i] == turn[1 - i] &&
		    !asked[i] && !asked[1 - i] && rows[i] >= rows[1 - i] ->
		compare(); assert(same); same = false;
		level[1 - i] = false }
#else /* they go on under the turn that both have */
	:: d_step { link && !conn && up[i] && up[1 - i] && role[i] == IDLE && role[1 - i] == IDLE &&
		    level[i] && level[1 - i] && !alone[i] && !alone[1 - i] && turn[i] == turn[1 - i] &&
		    !asked[i] && !asked[1 - i] && rows[i] >= rows[1 - i] ->
		compare(); assert(same); same = false;
		copy(i, 1 - i);
		role[i] = LEAD; role[1 - i] = FOLLOW; meet() }
#endif
	/* The other says that it may not go on: then nobody but this box can. */
	:: d_step { link && !conn && up[i] && up[1 - i] && role[i] == IDLE && role[1 - i] == IDLE &&
		    level[i] && !level[1 - i] && !alone[i] && !alone[1 - i] && turn[i] >= turn[1 - i] ->
		go_alone(i, turn[i] + 1) }
#ifdef AVAILABLE
	/* Both went on: one takes in what the other wrote, by the engine, and revisions jump. */
	:: d_step { link && !conn && up[i] && up[1 - i] && role[i] == LEAD && role[1 - i] == LEAD &&
		    alone[i] && alone[1 - i] && YIELDS(1 - i) ->
#ifndef DISCARD /* "the loser's data is reset" */
		j = NOTED_FROM(1 - i);
		do
		:: j < rows[1 - i] ->
			has(i, AT(1 - i, j));
			if
			:: !found ->
				append(i, AT(1 - i, j));
			:: else
			fi;
			j++
		:: else -> break
		od;
		j = 0; found = false;
#endif
		higher_turn(i);
		turn[i] = turn[i] + 1;
		pub[0] = 0; pub[1] = 0; /* all list again */
		meet() }
	/* ... then the other lets go of its own log (it may crash before). */
	:: d_step { conn && up[i] && up[1 - i] && role[i] == LEAD && role[1 - i] == LEAD && alone[i] && alone[1 - i] && YIELDS(1 - i) ->
		set_of(i, x); set_noted(1 - i, n);
		if
#ifndef DISCARD
		:: (n & ~x) -> conn = false /* it wrote meanwhile: once more */
#endif
		:: else ->
			alone[1 - i] = false; unsure[1 - i] = false; behind[1 - i] = false; base[1 - i] = 0;
			pub[1 - i] = 0; level[1 - i] = false; role[1 - i] = JOIN;
			copy(i, 1 - i)
		fi; x = 0; n = 0 }
#endif
	/* One is alone: the other takes its log, as often as it needs to.  Rows of its own that were
	 * never acknowledged go. */
	:: d_step { link && !conn && up[i] && up[1 - i] && role[i] == LEAD && alone[i] &&
		    role[1 - i] == IDLE && !alone[1 - i] ->
		higher_turn(i);
		meet(); role[1 - i] = JOIN; level[1 - i] = false; asked[1 - i] = 0;
#ifdef COMPARE_HEADS /* equal revisions are taken for equal histories */
		if
		:: rows[1 - i] != rows[i] -> copy(i, 1 - i)
		:: else
		fi
#else
		copy(i, 1 - i)
#endif
		}
	:: d_step { conn && up[i] && role[i] == LEAD && alone[i] && role[1 - i] == JOIN && rows[1 - i] < rows[i] ->
		copy(i, 1 - i) }
	/* First the leader gives up its right, then the other is level. */
#ifdef JOIN_ORDER
	:: d_step { conn && up[i] && role[i] == LEAD && alone[i] && role[1 - i] == JOIN && rows[1 - i] == rows[i] ->
		turn[1 - i] = turn[i]; level[1 - i] = true; role[1 - i] = FOLLOW }
	:: d_step { conn && up[i] && role[i] == LEAD && alone[i] && role[1 - i] == FOLLOW -> alone[i] = false }
#else
	:: d_step { conn && up[i] && role[i] == LEAD && alone[i] && role[1 - i] == JOIN && rows[1 - i] == rows[i] ->
		alone[i] = false; m_level = turn[i] + 1
#ifdef AVAILABLE
		; unsure[i] = false; behind[i] = false; base[i] = 0
#endif
		}
	:: d_step { up[i] && role[i] == JOIN && m_level ->
		turn[i] = m_level - 1; level[i] = true; role[i] = FOLLOW; m_level = 0
#ifdef AVAILABLE
		; refused[i] = false
#endif
		}
#endif

	/* --- a planned stop: one gives its right to the other --------------------------------- */

	:: d_step { byes < BYES && conn && up[i] && role[i] == FOLLOW && role[1 - i] == LEAD && !alone[1 - i] ->
		byes++; level[i] = false; role[i] = IDLE; up[i] = false; m_bye = true; conn = false; m_row = 0 }
	:: d_step { byes < BYES && conn && up[i] && role[i] == LEAD && !alone[i] && !pending && role[1 - i] == FOLLOW && !m_row ->
		byes++; level[i] = false; role[i] = IDLE; up[i] = false; m_bye = true; conn = false }
	:: d_step { up[i] && m_bye && role[i] != IDLE && level[i] -> m_bye = false; go_alone(i, turn[i] + 1) }

	/* --- faults ------------------------------------------------------------------------- */

	:: d_step { crashes < CRASHES && up[i] ->
		crashes++;
#ifdef NOT_SYNCED /* the follower says "written" before its disk has it */
		if
		:: role[i] == FOLLOW && rows[i] && pub[i] < rows[i] -> rows[i]--; AT(i, rows[i]) = 0
		:: else
		fi;
#endif
		up[i] = false; forget(i) }
	:: d_step { deaths < DEATHS && up[i] -> deaths++; dead[i] = true; up[i] = false; forget(i) }
	:: d_step { !up[i] && !dead[i] -> up[i] = true }
	od
}

init {
	atomic {
		run box(0); run box(1);
		up[0] = true; up[1] = true; level[0] = true; level[1] = true;
		role[0] = LEAD; role[1] = FOLLOW; conn = true
	}
	do
	:: d_step { cuts < CUTS && link -> cuts++; link = false; conn = false }
	:: d_step { !link -> link = true }
	:: d_step { restores < RESTORES && known -> restores++; known = false; w_turn = 0; w_who = NOBODY }
#ifdef WITNESS_FORGETS
	:: d_step { w_turn -> w_turn = 0; w_who = NOBODY }
#endif
	/* P6: nothing is left to be done. */
	:: timeout ->
		set_of(0, x); set_of(1, n);
		if
		:: !dead[0] && !dead[1] ->
			assert((role[0] == LEAD && role[1] == FOLLOW) || (role[1] == LEAD && role[0] == FOLLOW));
			assert((acked & ~x) == 0 && (acked & ~n) == 0)
		/* Who is left serves: but for what the dead one took to the grave, the right to go on or the
		 * only copy. */
		:: dead[0] && !dead[1] -> assert((role[1] == LEAD && alone[1]) || GRAVE(0))
		:: dead[1] && !dead[0] -> assert((role[0] == LEAD && alone[0]) || GRAVE(1))
		:: else
		fi;
		break
	od
}
