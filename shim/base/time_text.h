/* SPDX-License-Identifier: Apache-2.0 */
/* time_text.h - converts between seconds since 1970 and the text of RFC 3339.
 *
 * Pure; any thread.  Limits: RFC 3339 has only the years 0 to 9999. */
#ifndef SHIM_BASE_TIME_TEXT_H
#define SHIM_BASE_TIME_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#define TIME_TEXT_BYTES 32
#define TIME_NO_FRACTION (-1)

/* Writes a time in UTC, as in 2026-11-26T09:52:24.000250Z.  `microseconds` is less than a million,
 * or TIME_NO_FRACTION.  If the year is out of range, it writes the start of 1970 and returns false.
 */
bool time_format(int64_t time_s, int microseconds, char ret_text[TIME_TEXT_BYTES]);

/* Like time_format() in whole seconds, and returns ret_text. */
const char *time_print(int64_t time_s, char ret_text[TIME_TEXT_BYTES]);

/* Reads a time with any offset from UTC, and drops its fraction of a second.  Returns false if the
 * text is NULL or is not a time. */
bool time_parse(const char *text, int64_t *ret_time_s);

#endif
