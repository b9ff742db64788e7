/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/windows.h"

#include "tests/sim/fleet/readiness.h"

#define MINUTE_MS 60000
#define DAY_MINUTES 1440
#define DAY_MS (DAY_MINUTES * MINUTE_MS)
#define ZONE "Australia/Darwin" /* Midnight comes there in the middle of a run. */
#define ZONE_MINUTES 570

static bool find_offset(void *context, const char *zone, int64_t time_ms, int *ret_seconds)
{
	(void)context;
	(void)time_ms;
	*ret_seconds = ZONE_MINUTES * 60;
	return !strcmp(zone, ZONE);
}

const struct time_zones windows_zones = {.offset = find_offset};

struct window_model windows_choose(void)
{
	static const enum window_kind kinds[] = {ALWAYS, ALWAYS, ALWAYS, DAILY,	    DAILY,
						 DAILY,	 DAILY,	 NEVER,	 MISSPELLED};
	struct window_model window = {.kind = kinds[below(sizeof(kinds) / sizeof(*kinds))]};

	window.start = (int)((world.now_ms / MINUTE_MS - 2 + below(5)) % DAY_MINUTES);
	window.minutes = 1 + below(one_in(2) ? 3 : 20);
	return window;
}

struct window_model windows_just_closed(void)
{
	return (struct window_model){DAILY, (int)((world.now_ms / MINUTE_MS - 60) % DAY_MINUTES),
				     60};
}

json_t *windows_annotation(struct window_model window)
{
	int from = (window.start + ZONE_MINUTES) % DAY_MINUTES;
	int to = (from + window.minutes) % DAY_MINUTES;

	if (window.kind == ALWAYS)
		return NULL;
	if (window.kind == NEVER)
		return json_string("never");
	return json_sprintf("%02d:%02d-%02d:%02d %s", from / 60, from % 60, to / 60, to % 60,
			    window.kind == DAILY ? ZONE
			    : window.minutes % 2 ? "Australia/Darvin"
						 : "");
}

static int64_t wait_ms(struct window_model window, int64_t now_ms)
{
	int64_t age_ms = (now_ms - (int64_t)window.start * MINUTE_MS) % DAY_MS;

	return window.kind != DAILY || age_ms / MINUTE_MS < window.minutes ? 0 : DAY_MS - age_ms;
}

int64_t windows_wait_ms(const struct sim_site *site)
{
	return wait_ms(world.model.sites[site->index].window, world.now_ms);
}

/* A site without a workload only gets further objects. A site that is between two hooks of its
 * first installation continues too, even if the release has changed since the first step. */
static bool is_installation(const struct delivery *delivery)
{
	const struct receipt *before = &delivery->before;

	if (world.has_helm && !before->sequence && before->notes.finishing && !before->recovering)
		return true;
	for (int i = 0; i < OBJECTS; i++) {
		const struct sim_object *old = &delivery->base->objects[i],
					*new = &delivery->target->objects[i];

		if (old->exists &&
		    (catalog[i].kind == SIM_DEPLOYMENT || !object_has_same_fields(old, new)))
			return false;
	}
	return !before->recovering;
}

/* The operator has taken back a release with which the site is not well. */
static bool is_revert(const struct delivery *delivery)
{
	return delivery->target != delivery->base &&
	       (delivery->target->releases > 1 ||
		delivery->target->was_ready_at[delivery->site->index]) &&
	       readiness_may_have_failed(delivery->controller, delivery->site, delivery->placement);
}

/* Helm changes the application after its migration, and then runs and deletes its other hook. */
static bool is_same_upgrade(const struct known_revision *from, const struct known_revision *to)
{
	return from->jobs[MIGRATION].version > chart_version(from) ||
	       (from != to && has_same_content(from, to) &&
		from->jobs[MIGRATION].version == to->jobs[MIGRATION].version);
}

static bool finishes_upgrade(const struct delivery *delivery)
{
	const struct known_revision *base = delivery->base, *target = delivery->target;

	return world.has_helm && is_same_upgrade(base, target) &&
	       ((has_same_content(base, target) && !starts_job(base, target)) ||
		world.now_ms - delivery->before.delivered_ms < DEADLINE_MS + CLOCK_SKEW_MS);
}

void windows_note_release(int placement, const char *from, const char *to)
{
	if (!strcmp(world.model.urgent[placement], from) && world.has_helm &&
	    is_same_upgrade(revision_named(from), revision_named(to)))
		TEXT_SET(world.model.urgent[placement], to);
	else if (strcmp(world.model.urgent[placement], to) != 0)
		world.model.urgent[placement][0] = 0;
}

void windows_check_beginning(const struct delivery *delivery)
{
	struct window_model window = world.model.sites[delivery->site->index].window;
	const char *urgent = world.model.urgent[delivery->placement];

	/* A site that has begun to catch up on hooks goes on to the release that was due then. */
	if (window.kind == ALWAYS || is_reset(delivery) ||
	    (world.has_helm && delivery->before.notes.finishing == delivery->goal.sequence))
		return;
	if (window.kind == NEVER)
		delivery_fail(delivery, "F13", "changes a frozen site", "");
	if (delivery->is_rollback)
		return;
	if (window.kind == MISSPELLED)
		delivery_fail(delivery, "F13", "ignores an invalid window", "");
	if (!wait_ms(window, world.now_ms + delivery->controller->skew_ms))
		count_path(PATH_IN_WINDOW);
	else if (!strcmp(urgent, delivery->goal.name))
		count_path(PATH_URGENT);
	else if (!is_installation(delivery) && !is_revert(delivery) && !finishes_upgrade(delivery))
		delivery_fail(delivery, "F13", "begins outside the window", "");
}
