/* SPDX-License-Identifier: Apache-2.0 */
/* json_scan.c - finds the end of a JSON value, and reports syntax errors with the texts of Go's
 * encoding/json. */
#include "api/json.h"

#include <stdio.h>

struct scan {
	const uint8_t *at;
	const uint8_t *end;
	char context[64]; /* describes the invalid character; "": the text ended early */
	size_t depth;
	uint8_t is_object[JSON_DEPTH_MAX / 8 + 1]; /* one bit for each open container */
};

static bool fail(struct scan *scan, const char *context)
{
	if (scan->at < scan->end)
		snprintf(scan->context, sizeof(scan->context), "%s", context);
	return false;
}

static bool is_digit(const struct scan *scan)
{
	return scan->at < scan->end && *scan->at >= '0' && *scan->at <= '9';
}

static bool take(struct scan *scan, char c)
{
	if (scan->at == scan->end || *scan->at != (uint8_t)c)
		return false;
	scan->at++;
	return true;
}

static void skip_space(struct scan *scan)
{
	while (scan->at < scan->end && *scan->at && strchr(" \t\r\n", *scan->at))
		scan->at++;
}

static bool take_escape(struct scan *scan)
{
	if (scan->at == scan->end || !*scan->at || !strchr("bfnrt\\/\"u", *scan->at))
		return fail(scan, "in string escape code");
	if (*scan->at++ != 'u')
		return true;
	for (int i = 0; i < 4; i++, scan->at++)
		if (scan->at == scan->end || !*scan->at ||
		    !strchr("0123456789abcdefABCDEF", *scan->at))
			return fail(scan, "in \\u hexadecimal character escape");
	return true;
}

/* Starts after the opening quote. */
static bool take_string(struct scan *scan)
{
	while (scan->at < scan->end && *scan->at >= 0x20) {
		uint8_t c = *scan->at++;

		if (c == '"')
			return true;
		if (c == '\\' && !take_escape(scan))
			return false;
	}
	return fail(scan, "in string literal");
}

static bool take_digits(struct scan *scan, const char *context)
{
	if (!is_digit(scan))
		return fail(scan, context);
	while (is_digit(scan))
		scan->at++;
	return true;
}

static bool take_number(struct scan *scan)
{
	take(scan, '-');
	if (!take(scan, '0') && !take_digits(scan, "in numeric literal"))
		return false;
	if (take(scan, '.') && !take_digits(scan, "after decimal point in numeric literal"))
		return false;
	if (!take(scan, 'e') && !take(scan, 'E'))
		return true;
	if (!take(scan, '+'))
		take(scan, '-');
	return take_digits(scan, "in exponent of numeric literal");
}

static bool take_word(struct scan *scan, const char *word)
{
	for (const char *letter = word; *letter; letter++) {
		char context[48];

		snprintf(context, sizeof(context), "in literal %s (expecting '%c')", word, *letter);
		if (!take(scan, *letter))
			return fail(scan, context);
	}
	return true;
}

static bool take_plain(struct scan *scan)
{
	if (take(scan, '"'))
		return take_string(scan);
	if (is_digit(scan) || (scan->at < scan->end && *scan->at == '-'))
		return take_number(scan);
	switch (scan->at == scan->end ? 0 : *scan->at) {
	case 't':
		return take_word(scan, "true");
	case 'f':
		return take_word(scan, "false");
	case 'n':
		return take_word(scan, "null");
	default:
		return fail(scan, "looking for beginning of value");
	}
}

static bool is_in_object(const struct scan *scan)
{
	size_t last = scan->depth - 1;

	return scan->is_object[last / 8] >> last % 8 & 1;
}

static bool take_name(struct scan *scan)
{
	skip_space(scan);
	if (!take(scan, '"'))
		return fail(scan, "looking for beginning of object key string");
	if (!take_string(scan))
		return false;
	skip_space(scan);
	return take(scan, ':') || fail(scan, "after object key");
}

/* Consumes a scalar, an empty container, or the start of a container, which sets *ret_is_open. */
static bool take_begin(struct scan *scan, bool *ret_is_open)
{
	bool is_object;

	*ret_is_open = false;
	skip_space(scan);
	is_object = scan->at < scan->end && *scan->at == '{';
	if (!is_object && (scan->at == scan->end || *scan->at != '['))
		return take_plain(scan);
	if (scan->depth == JSON_DEPTH_MAX)
		return fail(scan, "exceeded max depth");
	scan->at++;
	skip_space(scan);
	if (take(scan, is_object ? '}' : ']'))
		return true;
	scan->is_object[scan->depth / 8] &= (uint8_t)~(1u << scan->depth % 8);
	scan->is_object[scan->depth / 8] |= (uint8_t)((unsigned)is_object << scan->depth % 8);
	scan->depth++;
	*ret_is_open = true;
	return !is_object || take_name(scan);
}

/* Consumes the closing brackets and the separator after a value. */
static bool take_after(struct scan *scan)
{
	while (scan->depth) {
		bool is_object = is_in_object(scan);

		skip_space(scan);
		if (take(scan, ','))
			return !is_object || take_name(scan);
		if (!take(scan, is_object ? '}' : ']'))
			return fail(scan, is_object ? "after object key:value pair"
						    : "after array element");
		scan->depth--;
	}
	return true;
}

/* Quotes a byte as Go does, which treats it as a Latin-1 character. */
static bool put_character(uint8_t c, struct buffer *out)
{
	static const char letters[] = "abtnvfr"; /* the escapes of bytes 7 to 13 */

	if (c == '\'' || c == '\\')
		return buffer_append_format(out, "'\\%c'", c);
	if (c >= 7 && c <= 13)
		return buffer_append_format(out, "'\\%c'", letters[c - 7]);
	if (c < 0x20 || c == 0x7f)
		return buffer_append_format(out, "'\\x%02x'", c);
	if (c < 0x7f)
		return buffer_append_format(out, "'%c'", c);
	if (c <= 0xa0 || c == 0xad)
		return buffer_append_format(out, "'\\u%04x'", c);
	return buffer_append_format(out, "'%c%c'", 0xc0 | c >> 6, 0x80 | (c & 0x3f));
}

static enum err explain(const struct scan *scan, struct buffer *problem)
{
	bool ok = scan->context[0] ? buffer_append(problem, BYTES_LITERAL("invalid character ")) &&
					     put_character(*scan->at, problem) &&
					     buffer_append_format(problem, " %s", scan->context)
				   : buffer_append(problem, BYTES_LITERAL("unexpected EOF"));

	return ok ? ERR_MALFORMED : ERR_NOMEM;
}

enum err json_scan(struct bytes text, struct bytes *ret_value, struct buffer *problem)
{
	struct scan scan = {.at = text.data, .end = text.size ? text.data + text.size : text.data};
	const uint8_t *begin;
	bool is_open;

	skip_space(&scan);
	begin = scan.at;
	while (scan.at < scan.end) {
		if (!take_begin(&scan, &is_open) || (!is_open && !take_after(&scan)))
			return explain(&scan, problem);
		if (!scan.depth)
			break;
	}
	if (scan.depth)
		return explain(&scan, problem);
	*ret_value = bytes_of(begin, (size_t)(scan.at - begin));
	return ERR_OK;
}
