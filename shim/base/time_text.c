/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/time_text.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define FIRST_S INT64_C(-62167219200) /* 0000-01-01T00:00:00Z */
#define LAST_S INT64_C(253402300799)  /* 9999-12-31T23:59:59Z */

bool time_format(int64_t time_s, int microseconds, char ret_text[TIME_TEXT_BYTES])
{
	const bool is_in_range = time_s >= FIRST_S && time_s <= LAST_S;
	const time_t time = is_in_range ? (time_t)time_s : 0;
	struct tm parts = {0};
	size_t size;

	assert(microseconds >= TIME_NO_FRACTION && microseconds < 1000000);
	gmtime_r(&time, &parts);
	/* The %Y of strftime() does not pad a year to four digits. */
	size = (size_t)snprintf(ret_text, TIME_TEXT_BYTES, "%04d", parts.tm_year + 1900);
	size += strftime(ret_text + size, TIME_TEXT_BYTES - size, "-%m-%dT%H:%M:%SZ", &parts);
	assert(size == strlen("1970-01-01T00:00:00Z"));
	if (microseconds != TIME_NO_FRACTION)
		snprintf(ret_text + size - 1, TIME_TEXT_BYTES - size, ".%06dZ", microseconds);
	return is_in_range;
}

const char *time_print(int64_t time_s, char ret_text[TIME_TEXT_BYTES])
{
	time_format(time_s, TIME_NO_FRACTION, ret_text);
	return ret_text;
}

bool time_parse(const char *text, int64_t *ret_time_s)
{
	struct tm parts = {0};
	const char *rest = text ? strptime(text, "%Y-%m-%dT%H:%M:%S", &parts) : NULL;
	long offset_s;

	if (rest)
		rest = strptime(rest + strspn(rest, ".0123456789"), "%z", &parts);
	if (!rest || *rest)
		return false;
	offset_s = parts.tm_gmtoff; /* timegm() clears it. */
	*ret_time_s = (int64_t)timegm(&parts) - offset_s;
	return true;
}
