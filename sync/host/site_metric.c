/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/site_metric.h"

#include <string.h>

#define WHOLE_MAX 1e15 /* a double represents every integer below this exactly */
#define DIGITS_MAX 20

static bool put_whole(struct buffer *out, int64_t number)
{
	uint64_t left = number < 0 ? -(uint64_t)number : (uint64_t)number;
	char text[DIGITS_MAX + 2], *at = text + sizeof(text);

	*--at = '\n';
	do
		*--at = (char)('0' + left % 10);
	while (left /= 10);
	if (number < 0)
		*--at = '-';
	return buffer_append(out, bytes_of(at, (size_t)(text + sizeof(text) - at)));
}

bool site_metric(struct buffer *out, const char *family, const char *name, const char *site,
		 double value)
{
	bool is_whole = value > -WHOLE_MAX && value < WHOLE_MAX && (double)(int64_t)value == value;

	return buffer_append(out, bytes_of_string(family)) &&
	       buffer_append(out, bytes_of_string(name)) &&
	       buffer_append(out, BYTES_LITERAL("{site=\"")) &&
	       buffer_append(out, bytes_of_string(site)) &&
	       buffer_append(out, BYTES_LITERAL("\"} ")) &&
	       (is_whole ? put_whole(out, (int64_t)value)
			 : buffer_append_format(out, "%.17g\n", value));
}

bool metric_head(struct buffer *out, const char *family, const char *name, const char *help)
{
	const char *last = strrchr(name, '_');

	return buffer_append_format(out, "# HELP %s%s %s\n# TYPE %s%s %s\n", family, name, help,
				    family, name,
				    last && !strcmp(last, "_total") ? "counter" : "gauge");
}

bool metric_rows(struct buffer *out, const char *family, const struct metric_row *rows,
		 size_t count)
{
	bool fits = true;

	for (size_t i = 0; fits && i < count; i++)
		fits = metric_head(out, family, rows[i].name, rows[i].help) &&
		       buffer_append_format(out, "%s%s ", family, rows[i].name) &&
		       put_whole(out, rows[i].value);
	return fits;
}
