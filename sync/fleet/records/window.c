/* SPDX-License-Identifier: Apache-2.0 */
/* A window is open exactly while the zone's clock shows a time in its range.  That one rule also
 * decides the hours that daylight saving time skips or repeats.  Times in this file are seconds. */
#include "sync/fleet/records/window.h"

#include "shim/base/clock.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define DAY_SECONDS 86400
#define EVERY_DAY 0x7fu
#define EPOCH_WEEKDAY 3 /* 1970 began on a Thursday */
/* A weekly window that falls into a skipped hour opens again after two weeks. */
#define HORIZON_SECONDS (15 * DAY_SECONDS)
#define SPACES " \t\r\n"

struct weekly_window {
	unsigned days; /* on which the range begins; bit 0 is Monday */
	int start;     /* after local midnight */
	int length;
	char zone[TIME_ZONE_NAME_BYTES];
	const struct time_zones *zones;
};

/* A time in which neither the state of the window nor the offset of its zone changes. */
struct window_period {
	bool is_open;
	int64_t day; /* the local day on which the current or the next range begins */
	int64_t end;
};

/* Skips the word and the spaces around it, if the text begins with it. */
static bool take(const char **text, const char *word)
{
	const char *at = *text + strspn(*text, SPACES);

	if (strncasecmp(at, word, strlen(word)) != 0)
		return false;
	at += strlen(word);
	*text = at + strspn(at, SPACES);
	return true;
}

/* Word processors turn a hyphen into an en dash. */
static bool take_dash(const char **text)
{
	return take(text, "-") || take(text, "\xe2\x80\x93");
}

/* Returns 0 for Monday, or -1.  Two letters are enough to identify a day. */
static int take_day(const char **text)
{
	static const char *const names[] = {"monday", "tuesday",  "wednesday", "thursday",
					    "friday", "saturday", "sunday"};
	size_t size = 0;

	while (isalpha((unsigned char)(*text)[size]))
		size++;
	for (int day = 0; size >= 2 && day < 7; day++) {
		if (strncasecmp(*text, names[day], size) != 0)
			continue;
		*text += size;
		return day;
	}
	return -1;
}

/* Returns the set of days, or 0. */
static unsigned take_days(const char **text)
{
	unsigned days = 0;

	if (isdigit((unsigned char)**text) || take(text, "daily"))
		return EVERY_DAY;
	do {
		int day = take_day(text);
		int last = take_dash(text) ? take_day(text) : day;

		if (day < 0 || last < 0)
			return 0;
		for (; day != last; day = (day + 1) % 7)
			days |= 1u << day;
		days |= 1u << last;
		*text += strspn(*text, "," SPACES);
	} while (isalpha((unsigned char)**text));
	return days;
}

/* Returns the seconds after midnight of H:MM or HH:MM, or -1. */
static int take_time(const char **text)
{
	const char *at = *text;
	size_t digits = strspn(at, "0123456789");
	int hours = 0, minutes;

	if (digits < 1 || digits > 2 || at[digits] != ':' ||
	    strspn(at + digits + 1, "0123456789:") != 2 || !isdigit((unsigned char)at[digits + 2]))
		return -1;
	while (*at != ':')
		hours = hours * 10 + (*at++ - '0');
	minutes = (at[1] - '0') * 10 + (at[2] - '0');
	if (minutes > 59 || hours * 60 + minutes > 24 * 60)
		return -1;
	*text = at + 3;
	return (hours * 60 + minutes) * 60;
}

/* This function and the next return the problem, or NULL. */
static const char *parse_zone(const char *text, struct weekly_window *window)
{
	size_t size;

	text += strspn(text, "," SPACES);
	size = strcspn(text, SPACES);
	if (!size)
		return "the time zone is missing; add one, such as Europe/Berlin or UTC";
	if (text[size + strspn(text + size, SPACES)])
		return "only one time zone may follow the hours, and a window has only one range";
	if (size >= sizeof(window->zone))
		return "the name of the time zone is too long";
	memcpy(window->zone, text, size);
	window->zone[size] = 0;
	return NULL;
}

static const char *parse(const char *text, struct weekly_window *window)
{
	int end;

	text += strspn(text, SPACES);
	if (!*text)
		return "the value is empty; remove the annotation to allow deliveries at any time";
	window->days = take_days(&text);
	if (!window->days)
		return "the value must be never, or begin with hours or with days such as Mon-Fri "
		       "or Sat,Sun";
	window->start = take_time(&text);
	end = take_dash(&text) ? take_time(&text) : -1;
	if (window->start < 0 || end < 0)
		return "the hours must be a range on the 24-hour clock, such as 02:00-04:00";
	if (window->start == DAY_SECONDS)
		return "a range cannot begin at 24:00; write 00:00";
	if (window->start == end)
		return "the range begins and ends at the same time; a whole day is 00:00-24:00";
	window->length = end - window->start + (end < window->start ? DAY_SECONDS : 0);
	return parse_zone(text, window);
}

static bool offset_at(const struct weekly_window *window, int64_t time, int *ret_seconds)
{
	const struct time_zones *zones = window->zones;

	if (!strcasecmp(window->zone, "UTC")) {
		*ret_seconds = 0;
		return true;
	}
	return zones->offset &&
	       zones->offset(zones->context, window->zone, time * MS_PER_SECOND, ret_seconds);
}

static bool has_offset(const struct weekly_window *window, int64_t time, int expected)
{
	int offset;

	return offset_at(window, time, &offset) && offset == expected;
}

/* Returns when the offset at `from` ends, or `to`.  No zone changes twice within a week. */
static int64_t offset_end(const struct weekly_window *window, int offset, int64_t from, int64_t to)
{
	if (has_offset(window, to, offset))
		return to;
	while (to - from > 1) {
		int64_t middle = from + (to - from) / 2;

		if (has_offset(window, middle, offset))
			from = middle;
		else
			to = middle;
	}
	return to;
}

/* false: the zone is not known. */
static bool period_at(const struct weekly_window *window, int64_t time,
		      struct window_period *ret_period)
{
	int offset;

	if (!offset_at(window, time, &offset))
		return false;
	for (int64_t day = (time + offset) / DAY_SECONDS - 2;; day++) {
		int64_t opens = day * DAY_SECONDS + window->start - offset;
		int64_t closes = opens + window->length;

		if (closes <= time || !(window->days & 1u << (day % 7 + 7 + EPOCH_WEEKDAY) % 7))
			continue;
		ret_period->is_open = opens <= time;
		ret_period->day = day;
		ret_period->end = offset_end(window, offset, time, opens <= time ? closes : opens);
		return true;
	}
}

static const char *unknown_zone_problem(const char *zone)
{
	if (!strchr(zone, '/'))
		return "the time zone must be UTC or a name such as Europe/Berlin, not an "
		       "abbreviation or an offset. Check its spelling and capitals";
	return "the time zone is not known; check its spelling and capitals, and that the hub has "
	       "the package tzdata";
}

struct window_verdict window_judge(const char *text, const struct time_zones *zones, int64_t now_ms)
{
	struct weekly_window window = {.zones = zones};
	const char *problem = parse(text, &window);
	int64_t now = now_ms / MS_PER_SECOND;
	struct window_period period = {0}, next;

	if (take(&text, "never") && !*text)
		return (struct window_verdict){.state = WINDOW_FROZEN};
	if (!problem && !period_at(&window, now, &period))
		problem = unknown_zone_problem(window.zone);
	if (problem)
		return (struct window_verdict){.state = WINDOW_INVALID, .problem = problem};
	while (period.end - now < HORIZON_SECONDS && period_at(&window, period.end, &next) &&
	       next.is_open == period.is_open)
		period = next;
	return (struct window_verdict){.state = period.is_open ? WINDOW_OPEN : WINDOW_CLOSED,
				       .until_ms = period.end * MS_PER_SECOND};
}

int window_count_between(const char *text, const struct time_zones *zones, int64_t from_ms,
			 int64_t to_ms, int limit)
{
	struct weekly_window window = {.zones = zones};
	struct window_period period, next;
	int64_t seen_day;
	int count = 0;

	if (parse(text, &window) || !period_at(&window, (from_ms - 1) / MS_PER_SECOND, &period))
		return 0;
	/* A range that had begun does not count, and one in a repeated hour counts once. */
	seen_day = period.is_open ? period.day : INT64_MIN;
	while (count < limit && period.end <= to_ms / MS_PER_SECOND &&
	       period_at(&window, period.end, &next)) {
		if (period.is_open && period.day > seen_day && next.day != period.day) {
			seen_day = period.day;
			count++;
		}
		period = next;
	}
	return count;
}
