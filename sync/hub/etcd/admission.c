/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/admission.h"

#include <sys/param.h>

void admission_withdraw(struct admission *admission, struct admission_ticket *ticket)
{
	if (ticket->state == ADMISSION_NONE)
		return;
	if (ticket->state == ADMISSION_QUEUED)
		admission->queued_count--;
	else
		admission->slot_count--;
	list_remove(&ticket->node);
	ticket->state = ADMISSION_NONE;
}

static void fill_slots(struct admission *admission)
{
	while (admission->queued_count && admission->slot_count < ADMISSION_SLOTS) {
		struct admission_ticket *ticket =
			container_of(admission->queue.next, struct admission_ticket, node);

		admission_withdraw(admission, ticket);
		if (!admission->hooks.start(ticket))
			continue;
		*ticket = (struct admission_ticket){.state = ADMISSION_HAS_SLOT};
		list_append(&admission->slots, &ticket->node);
		admission->slot_count++;
	}
}

/* Time is counted in steps, so an overloaded loop does not mistake its own delay for a site's. */
static void on_step(struct loop_timer *timer)
{
	struct admission *admission = container_of(timer, struct admission, timer);

	list_for_each_safe (node, next, &admission->slots) {
		struct admission_ticket *ticket = container_of(node, struct admission_ticket, node);
		enum first_sync sync = admission->hooks.check(ticket);

		ticket->slot_ms += ADMISSION_STEP_MS;
		if (sync == FIRST_SYNC_IDLE && !admission->grace_ms)
			ticket->idle_ms += ADMISSION_STEP_MS;
		if (sync == FIRST_SYNC_ENDED || ticket->idle_ms >= ADMISSION_IDLE_MS_MAX ||
		    ticket->commits >= ADMISSION_COMMITS_MAX ||
		    ticket->slot_ms >= ADMISSION_SLOT_MS_MAX)
			admission_withdraw(admission, ticket);
	}
	admission->grace_ms -= MIN(admission->grace_ms, ADMISSION_STEP_MS);
	fill_slots(admission);
	if (!admission->slot_count)
		loop_timer_stop(timer);
}

void admission_request(struct admission *admission, struct admission_ticket *ticket,
		       struct loop *loop)
{
	if (ticket->state != ADMISSION_NONE || admission->is_stopped)
		return;
	if (!admission->slot_count)
		loop_timer_start(loop, &admission->timer, ADMISSION_STEP_MS, ADMISSION_STEP_MS);
	ticket->state = ADMISSION_QUEUED;
	list_append(&admission->queue, &ticket->node);
	admission->queued_count++;
	admission->grace_ms = MIN(admission->grace_ms + ADMISSION_GRACE_MS, ADMISSION_GRACE_MS_MAX);
	fill_slots(admission);
}

void admission_init(struct admission *admission, const struct admission_hooks *hooks)
{
	*admission = (struct admission){.hooks = *hooks, .timer.fn = on_step};
	list_init(&admission->queue);
	list_init(&admission->slots);
}

void admission_stop(struct admission *admission)
{
	admission->is_stopped = true;
	loop_timer_stop(&admission->timer);
}
