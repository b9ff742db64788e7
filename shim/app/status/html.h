/* SPDX-License-Identifier: Apache-2.0 */
/* html.h - HTML and SVG into a buffer, every text of somebody else's escaped.
 *
 * Errors: after the first one nothing is added; html_is_whole() tells. */
#ifndef SHIM_APP_STATUS_HTML_H
#define SHIM_APP_STATUS_HTML_H

#include "shim/base/buffer.h"

#include <jansson.h>

struct html {
	struct buffer buffer;
	bool has_failed;
};

/* Our own markup, as it is. */
void html_raw(struct html *html, const char *markup);
/* As printf, whose texts must be our own: words, numbers. */
void html_format(struct html *html, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Anybody's text, between tags or in a quoted attribute; NULL counts as empty. */
void html_text(struct html *html, const char *text);

/* The same for a sentence: what stands between backticks becomes code. */
void html_prose(struct html *html, const char *text);

/* Anybody's text between our own markup. */
void html_within(struct html *html, const char *before, const char *text, const char *after);

/* Percent-encodes any text for a path segment or a query value. */
void html_url_part(struct html *html, const char *text);

/* "1.5 GiB" */
void html_bytes(struct html *html, int64_t bytes);
/* "1,234,567" */
void html_number(struct html *html, int64_t number);
/* "3 h", "12 min" between two times of RFC 3339; "never" where then is missing. */
void html_since(struct html *html, const json_t *then, const json_t *now);

/* A line over the values of a list, filled below; null is a gap that is marked.  top: the least
 * that the height stands for, so that small values look small.  label: what a screen reader says
 * instead. */
void html_line(struct html *html, const json_t *values, double top, const char *label);

#endif
