/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/zone_file.h"

#include <ctype.h>
#include <string.h>
#include <time.h>

#define HEADER_BYTES 44
#define TIME_BYTES 8
#define TYPE_BYTES 6 /* begins with the offset, in four bytes */
#define HOUR_SECONDS 3600
#define DAY_SECONDS 86400

/* The numbers at the end of a header, in their order. */
enum zone_count { UT_FLAGS, STANDARD_FLAGS, LEAP_SECONDS, TRANSITIONS, TYPES, NAME_BYTES };

static uint64_t big_endian(const uint8_t *at, size_t size)
{
	uint64_t number = 0;

	while (size--)
		number = number << 8 | *at++;
	return number;
}

static uint64_t count_of(const uint8_t *header, enum zone_count which)
{
	return big_endian(header + 20 + 4 * (size_t)which, 4);
}

/* Skips a header and its data.  Returns the header, or NULL. */
static const uint8_t *take_block(struct bytes *rest, size_t time_bytes)
{
	const uint8_t *header = rest->data;
	uint64_t size;

	if (rest->size < HEADER_BYTES || memcmp(header, "TZif", 4) != 0 ||
	    count_of(header, LEAP_SECONDS) || !count_of(header, TYPES))
		return NULL;
	size = HEADER_BYTES + count_of(header, TRANSITIONS) * (time_bytes + 1) +
	       count_of(header, TYPES) * TYPE_BYTES + count_of(header, NAME_BYTES) +
	       count_of(header, STANDARD_FLAGS) + count_of(header, UT_FLAGS);
	if (size > rest->size)
		return NULL;
	*rest = bytes_of(header + size, rest->size - size);
	return header;
}

/* The rule ends with a newline, which none of the following functions passes. */
static bool take(const char **at, char expected)
{
	if (**at != expected)
		return false;
	++*at;
	return true;
}

static bool take_number(const char **at, int min, int max, int *ret_number)
{
	const char *start = *at;
	int number = 0;

	while (isdigit((unsigned char)**at) && number <= max)
		number = number * 10 + (*(*at)++ - '0');
	if (*at == start || number < min || number > max)
		return false;
	*ret_number = number;
	return true;
}

/* [+-]H[:M[:S]], multiplied by `sign`. */
static bool take_seconds(const char **at, int sign, int *ret_seconds)
{
	int hours, minutes = 0, seconds = 0;

	if (!take(at, '+') && take(at, '-'))
		sign = -sign;
	if (!take_number(at, 0, 167, &hours) ||
	    (take(at, ':') && !take_number(at, 0, 59, &minutes)) ||
	    (take(at, ':') && !take_number(at, 0, 59, &seconds)))
		return false;
	*ret_seconds = sign * (hours * HOUR_SECONDS + minutes * 60 + seconds);
	return true;
}

/* "CET" or "<+0330>". */
static bool take_abbreviation(const char **at)
{
	const char *start = *at;
	bool is_quoted = take(at, '<');

	while (is_quoted ? **at != '>' && **at != '\n' : isalpha((unsigned char)**at))
		++*at;
	return is_quoted ? take(at, '>') : *at != start;
}

static bool take_change(const char **at, struct zone_change *change)
{
	change->seconds = 2 * HOUR_SECONDS;
	return take(at, ',') && take(at, 'M') && take_number(at, 1, 12, &change->month) &&
	       take(at, '.') && take_number(at, 1, 5, &change->week) && take(at, '.') &&
	       take_number(at, 0, 6, &change->weekday) &&
	       (!take(at, '/') || take_seconds(at, 1, &change->seconds));
}

/* A rule is a value of TZ, such as "CET-1CEST,M3.5.0,M10.5.0/3".  Its offsets count west of UTC. */
static bool parse_rule(const char *at, struct zone_file *file)
{
	if (!take_abbreviation(&at) || !take_seconds(&at, -1, &file->standard_offset))
		return false;
	file->daylight_offset = file->standard_offset;
	if (*at == '\n')
		return true;
	file->daylight_offset += HOUR_SECONDS;
	return take_abbreviation(&at) &&
	       (*at == ',' || take_seconds(&at, -1, &file->daylight_offset)) &&
	       take_change(&at, &file->daylight_start) && take_change(&at, &file->daylight_end) &&
	       *at == '\n';
}

bool zone_file_parse(struct bytes contents, struct zone_file *ret_file)
{
	/* The first block is for readers with 32-bit times. */
	const uint8_t *header = take_block(&contents, 4) ? take_block(&contents, TIME_BYTES) : NULL;
	struct zone_file file = {0};

	if (!header || contents.size < 2 || contents.data[0] != '\n' ||
	    contents.data[contents.size - 1] != '\n')
		return false;
	file.count = count_of(header, TRANSITIONS);
	file.times = header + HEADER_BYTES;
	file.type_indexes = file.times + file.count * TIME_BYTES;
	file.types = file.type_indexes + file.count;
	for (size_t i = 0; i < file.count; i++)
		if (file.type_indexes[i] >= count_of(header, TYPES))
			return false;
	file.has_rule = contents.size > 2;
	if (file.has_rule && !parse_rule((const char *)contents.data + 1, &file))
		return false;
	*ret_file = file;
	return true;
}

/* Returns the local time of the change.  `year` counts from 1900. */
static int64_t change_in(const struct zone_change *change, int year)
{
	/* The fifth week stands for the seven days before the next month. */
	struct tm week = {.tm_year = year,
			  .tm_mon = change->week == 5 ? change->month : change->month - 1,
			  .tm_mday = change->week == 5 ? -6 : change->week * 7 - 6};
	int64_t start = timegm(&week);
	int64_t days = (change->weekday - week.tm_wday + 7) % 7;

	return start + days * DAY_SECONDS + change->seconds;
}

static int offset_by_rule(const struct zone_file *file, time_t time)
{
	struct tm date;
	int64_t start, end;

	if (file->daylight_offset == file->standard_offset || !gmtime_r(&time, &date))
		return file->standard_offset;
	start = change_in(&file->daylight_start, date.tm_year) - file->standard_offset;
	end = change_in(&file->daylight_end, date.tm_year) - file->daylight_offset;
	if (start < end ? time >= start && time < end : time >= start || time < end)
		return file->daylight_offset;
	return file->standard_offset;
}

int zone_file_offset(const struct zone_file *file, int64_t time_seconds)
{
	size_t passed = file->count, type;

	while (passed && (int64_t)big_endian(file->times + (passed - 1) * TIME_BYTES, TIME_BYTES) >
				 time_seconds)
		passed--;
	if (passed == file->count && file->has_rule)
		return offset_by_rule(file, time_seconds);
	type = passed ? file->type_indexes[passed - 1] : 0;
	return (int32_t)big_endian(file->types + type * TYPE_BYTES, 4);
}
