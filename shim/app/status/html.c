/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/status/html.h"

#include "shim/base/limits.h"
#include "shim/base/plain.h"
#include "shim/base/time_text.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHART_HEIGHT 40

/* --- text ------------------------------------------------------------------------------------- */

void html_raw(struct html *html, const char *markup)
{
	if (!html->has_failed && !buffer_append(&html->buffer, bytes_of_string(markup)))
		html->has_failed = true;
}

void html_format(struct html *html, const char *format, ...)
{
	char text[512];
	va_list args;
	int size;

	va_start(args, format);
	size = vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	if (size < 0 || (size_t)size >= sizeof(text))
		html->has_failed = true;
	else
		html_raw(html, text);
}

void html_text(struct html *html, const char *text)
{
	if (!html->has_failed && text &&
	    !plain_append(&html->buffer, PLAIN_HTML, bytes_of_string(text)))
		html->has_failed = true;
}

static void put_escaped(struct html *html, const char *from, const char *to)
{
	if (!html->has_failed &&
	    !plain_append(&html->buffer, PLAIN_HTML, bytes_of(from, (size_t)(to - from))))
		html->has_failed = true;
}

void html_prose(struct html *html, const char *text)
{
	const char *open, *close;

	while (text && (open = strchr(text, '`')) && (close = strchr(open + 1, '`'))) {
		put_escaped(html, text, open);
		html_raw(html, "<code>");
		put_escaped(html, open + 1, close);
		html_raw(html, "</code>");
		text = close + 1;
	}
	html_text(html, text);
}

void html_within(struct html *html, const char *before, const char *text, const char *after)
{
	html_raw(html, before);
	html_text(html, text);
	html_raw(html, after);
}

void html_url_part(struct html *html, const char *text)
{
	for (const unsigned char *at = (const unsigned char *)text; at && *at; at++)
		html_format(html, isalnum(*at) || strchr("-._", *at) ? "%c" : "%%%02X", *at);
}

/* --- figures ---------------------------------------------------------------------------------- */

void html_bytes(struct html *html, int64_t bytes)
{
	static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
	double value = (double)bytes;
	size_t unit = 0;

	while (value >= 1000 && unit < sizeof(units) / sizeof(*units) - 1) {
		value /= KIB;
		unit++;
	}
	html_format(html, unit && value < 10 ? "%.1f&nbsp;%s" : "%.0f&nbsp;%s", value, units[unit]);
}

void html_number(struct html *html, int64_t number)
{
	char digits[24];
	int size = snprintf(digits, sizeof(digits), "%" PRId64, number);

	for (int i = 0; i < size; i++)
		html_format(html, i && (size - i) % 3 == 0 && digits[i - 1] != '-' ? ",%c" : "%c",
			    digits[i]);
}

static int64_t seconds_of(const json_t *time)
{
	int64_t seconds;

	return time_parse(json_string_value(time), &seconds) ? seconds : 0;
}

void html_since(struct html *html, const json_t *then, const json_t *now)
{
	int64_t then_s = seconds_of(then);
	int64_t age_s = llabs(seconds_of(now) - then_s);

	if (!then_s)
		html_raw(html, "never");
	else if (age_s < 120)
		html_format(html, "%" PRId64 "&nbsp;s", age_s);
	else if (age_s < 7200)
		html_format(html, "%" PRId64 "&nbsp;min", age_s / 60);
	else if (age_s < 2 * 86400)
		html_format(html, "%" PRId64 "&nbsp;h", age_s / 3600);
	else
		html_format(html, "%" PRId64 "&nbsp;days", age_s / 86400);
}

/* --- charts ----------------------------------------------------------------------------------- */

static double highest(const json_t *values, double most)
{
	json_t *value;
	size_t i;

	json_array_foreach(values, i, value)
	{
		if (json_number_value(value) > most)
			most = json_number_value(value);
	}
	return most;
}

/* The points from `from` to before the next gap; returns where that is. */
static size_t run(struct html *html, const json_t *values, size_t from, double most, bool is_area)
{
	size_t at = from;

	html_raw(html, is_area ? "<path class=area d=\"" : "<path class=line d=\"");
	if (is_area)
		html_format(html, "M%zu %d", from, CHART_HEIGHT);
	for (; json_is_number(json_array_get(values, at)); at++) {
		/* Points within a level stretch add nothing, and most of a site's lag is level. */
		if (at > from &&
		    json_equal(json_array_get(values, at - 1), json_array_get(values, at)) &&
		    json_equal(json_array_get(values, at), json_array_get(values, at + 1)))
			continue;
		html_format(html, "%s%zu %.4g", at == from && !is_area ? "M" : "L", at,
			    CHART_HEIGHT - CHART_HEIGHT *
						   json_number_value(json_array_get(values, at)) /
						   most);
	}
	if (!is_area && at == from + 1)
		html_format(html, "h.5"); /* one value is a dot */
	if (is_area)
		html_format(html, "L%zu %dZ", at - 1, CHART_HEIGHT);
	html_raw(html, "\"/>");
	return at;
}

/* From the last value before to the first one after. */
static void put_gap(struct html *html, size_t from, size_t to, size_t count)
{
	size_t left = from ? from - 1 : 0, right = to < count ? to : count - 1;

	html_format(html, "<rect class=gap x=%zu width=%zu height=%d />", left,
		    right > left ? right - left : 1, CHART_HEIGHT);
}

void html_line(struct html *html, const json_t *values, double top, const char *label)
{
	size_t count = json_array_size(values), at = 0;
	size_t width = count > 1 ? count - 1 : 1;
	double most = highest(values, top);

	html_raw(html, "<svg role=img preserveAspectRatio=none aria-label=\"");
	html_text(html, label);
	html_format(html, "\" viewBox=\"0 0 %zu %d\"><path class=base d=\"M0 %dH%zu\"/>", width,
		    CHART_HEIGHT, CHART_HEIGHT, width);
	while (at < count) {
		size_t from = at;

		while (at < count && json_is_null(json_array_get(values, at)))
			at++;
		if (at > from)
			put_gap(html, from, at, count);
		if (at == count)
			break;
		run(html, values, at, most, true);
		at = run(html, values, at, most, false);
	}
	html_raw(html, "</svg>");
}
