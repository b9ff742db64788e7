/* SPDX-License-Identifier: Apache-2.0 */
/* room.c - a box whose disk is almost full leaves the work to the other one, as if it were stopped,
 * and comes back when there is room.  So does one that defragments, until that is done.
 *
 * An alarm is about one disk, and goes with the history to both.  So who takes over lowers it when
 * there is room here; the next write raises it again where the quota is the reason. */
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/pair_internal.h"
#include "shim/store/twin.h"

#define LOOK_MS 500
#define PAUSE_LOOK_MS 50
#define PAUSE_IDLE_LOOKS 4	/* in which nobody asks and nothing is defragmented: it is over */
#define PAUSE_PATIENCE_LOOKS 40 /* for a box that is here and cannot take the work yet */

enum { LOWERED_NOT, LOWERED_SOON, LOWERED };

/* --- the alarm -------------------------------------------------------------------------------- */

static void on_lowered(struct op *op)
{
	struct pair *pair = container_of(op, struct pair, lowering);

	atomic_store(&pair->lowered, op->err ? LOWERED_NOT : LOWERED);
}

/* Once for each time that this box takes over. */
static void lower_alarm(struct pair *pair)
{
	const struct rules *rules = &pair->rules;
	int lowered = atomic_load(&pair->lowered);

	if (lowered == LOWERED_SOON || pair->eased_turn == rules->facts.turn)
		return;
	if (lowered == LOWERED || !(store_alarms(pair->store) & 1u << ALARM_NOSPACE)) {
		pair->eased_turn = rules->facts.turn;
		atomic_store(&pair->lowered, LOWERED_NOT);
		return;
	}
	pair->lowering = (struct op){.kind = OP_ALARM_CLEAR, .on_done = on_lowered};
	pair->lowering.in.alarm = ALARM_NOSPACE;
	atomic_store(&pair->lowered, LOWERED_SOON);
	if (store_submit(pair->store, &pair->lowering))
		atomic_store(&pair->lowered, LOWERED_NOT);
}

/* --- standing back ---------------------------------------------------------------------------- */

/* Who has everything and hears nobody goes on, if only to read and to delete. */
static bool should_stand_back(const struct pair *pair)
{
	return (!pair->has_room || pair->pause.timer.loop) &&
	       (pair->rules.linked || !pair->rules.facts.level);
}

static void stand_back(struct pair *pair)
{
	enum pair_role role = pair->rules.role;

	if (pair->rules.wish || (role != PAIR_WAITS && role != PAIR_LEADS && role != PAIR_FOLLOWS))
		return;
	if (!pair->stands_back && pair->has_room)
		log_info("pair: this member stops serving while it defragments");
	else if (!pair->stands_back)
		log_error("pair: this member stops serving, because its disk is almost full. Free"
			  " space on the disk");
	pair->stands_back = true;
	rules_wish(&pair->rules, WISH_STOP);
	pair_decide(pair);
}

static void come_back(struct pair *pair)
{
	if (pair->has_room)
		log_info("pair: the disk has free space again, and this member rejoins");
	pair->stands_back = false;
	rules_wish(&pair->rules, WISH_NOTHING);
	pair_decide(pair);
}

static void stand_back_or_not(struct pair *pair)
{
	if (should_stand_back(pair))
		stand_back(pair);
	else if (pair->stands_back)
		come_back(pair);
}

/* --- a pause ---------------------------------------------------------------------------------- */

/* The other box may be about to come back from a pause of its own. */
static bool holds_up_nobody(const struct pair *pair)
{
	const struct rules *rules = &pair->rules;

	if (!rules->linked || (rules->role == PAIR_WAITS && rules->other.role == PAIR_ALONE))
		return true;
	return (rules->role == PAIR_WAITS || rules->role == PAIR_ALONE) &&
	       pair->pause.looks >= PAUSE_PATIENCE_LOOKS;
}

/* A writer that holds a group begins only when this box joins again: then before the catching up,
 * and so before the other waits for it. */
static void look_at_pause(struct loop_timer *timer)
{
	struct pair *pair = container_of(timer, struct pair, pause.timer);
	struct pause *pause = &pair->pause;
	bool lasts =
		atomic_exchange(&pause->is_asked, false) || store_is_defragmenting(pair->store);

	pause->looks++;
	pause->idle_looks = lasts ? 0 : pause->idle_looks + 1;
	if (pause->idle_looks >= PAUSE_IDLE_LOOKS) {
		loop_timer_stop(timer);
		atomic_store(&pause->may, false);
	}
	stand_back_or_not(pair);
	atomic_store(&pause->may, timer->loop && holds_up_nobody(pair));
}

static void begin_pause(struct pair *pair)
{
	struct pause *pause = &pair->pause;

	if (pause->timer.loop || pair->is_stopping)
		return;
	pause->looks = pause->idle_looks = 0;
	pause->timer.fn = look_at_pause;
	loop_timer_start(pair->loop, &pause->timer, 1, PAUSE_LOOK_MS);
}

void pair_on_pause(struct loop_task *task)
{
	struct pair *pair = container_of(task, struct pair, pause.begin);

	atomic_store(&pair->pause.is_posted, false);
	begin_pause(pair);
}

bool pair_may_pause(struct pair *pair)
{
	struct pause *pause = &pair->pause;

	atomic_store(&pause->is_asked, true);
	if (!atomic_exchange(&pause->is_posted, true))
		loop_post(pair->loop, &pause->begin);
	return atomic_load(&pause->may);
}

/* --- looking ---------------------------------------------------------------------------------- */

/* Off the loop: a disk may hang. */
static void look(struct loop_job *job)
{
	struct pair *pair = container_of(job, struct pair, looking);

	pair->has_room = store_has_room(pair->store);
}

static void on_looked(struct loop_job *job)
{
	struct pair *pair = container_of(job, struct pair, looking);

	enum pair_role role = pair->rules.role;

	pair->is_looking = false;
	if (pair->is_stopping)
		return;
	if (store_is_defragmenting(pair->store)) /* it began late */
		begin_pause(pair);
	stand_back_or_not(pair);
	if (pair->has_room && (role == PAIR_ALONE || role == PAIR_LEADS))
		lower_alarm(pair);
}

static void on_time(struct loop_timer *timer)
{
	struct pair *pair = container_of(timer, struct pair, room);

	if (pair->is_looking || pair->is_fatal)
		return;
	pair->looking.work = look;
	pair->looking.done = on_looked;
	pair->is_looking = !loop_offload(pair->loop, &pair->looking);
}

void pair_room_start(struct pair *pair)
{
	pair->room.fn = on_time;
	pair->eased_turn = pair->rules.facts.turn;
	pair->has_room = store_has_room(pair->store);
	if (should_stand_back(pair))
		stand_back(pair);
	loop_timer_start(pair->loop, &pair->room, LOOK_MS, LOOK_MS);
}
