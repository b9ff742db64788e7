/* SPDX-License-Identifier: Apache-2.0 */
#include "api/json_text.h"

#include "shim/base/base64.h"
#include "shim/base/utf8.h"

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define ESCAPE_BYTES 6 /* \u12ab */

static const uint8_t *end_of(const struct json_text *text)
{
	return text->all.data + text->all.size;
}

/* --- errors ----------------------------------------------------------------------------------- */

/* Computes the line and the column in characters, both counted from 1. */
static void find_place(const struct json_text *text, const uint8_t *at, size_t *ret_line,
		       size_t *ret_column)
{
	*ret_line = *ret_column = 1;
	for (const uint8_t *c = text->all.data; c < at; c++) {
		size_t size = utf8_size(bytes_of(c, (size_t)(at - c)));

		++*ret_column;
		if (*c == '\n') {
			++*ret_line;
			*ret_column = 1;
		}
		c += size ? size - 1 : 0;
	}
}

bool json_text_refuse(struct json_text *text, const uint8_t *at, const char *what,
		      const char *format, ...)
{
	char said[256];
	size_t line, column;
	va_list args;

	va_start(args, format);
	vsnprintf(said, sizeof(said), format, args);
	va_end(args);
	find_place(text, at, &line, &column);
	return buffer_append_format(text->problem, "proto: %s(line %zu:%zu): %s", what, line,
				    column, said);
}

bool json_text_quote(struct json_text *text, struct bytes token)
{
	return buffer_append(text->problem, token);
}

#define SYNTAX "syntax error "

static void refuse_token(struct json_text *text, struct bytes token)
{
	if (json_text_refuse(text, token.data, SYNTAX, "unexpected token "))
		json_text_quote(text, token);
}

/* Quotes the escape sequence as Go's %q does. */
static bool refuse_escape(struct json_text *text, const uint8_t *string, const uint8_t *escape)
{
	json_text_refuse(text, string, SYNTAX, "invalid escape code \"");
	for (int i = 0; i < ESCAPE_BYTES; i++) {
		bool is_special = escape[i] == '"' || escape[i] == '\\';

		buffer_append_format(text->problem, "%s%c", is_special ? "\\" : "", escape[i]);
	}
	buffer_append_format(text->problem, "\" in string");
	return false;
}

/* --- strings ---------------------------------------------------------------------------------- */

static uint8_t *put_character(uint8_t *to, uint32_t c)
{
	if (c < 0x80) {
		*to++ = (uint8_t)c;
		return to;
	}
	if (c < 0x800) {
		*to++ = (uint8_t)(0xc0 | c >> 6);
	} else {
		if (c < 0x10000) {
			*to++ = (uint8_t)(0xe0 | c >> 12);
		} else {
			*to++ = (uint8_t)(0xf0 | c >> 18);
			*to++ = (uint8_t)(0x80 | (c >> 12 & 0x3f));
		}
		*to++ = (uint8_t)(0x80 | (c >> 6 & 0x3f));
	}
	*to++ = (uint8_t)(0x80 | (c & 0x3f));
	return to;
}

static uint32_t hex_of(const uint8_t *digits)
{
	char text[5];

	memcpy(text, digits, 4);
	text[4] = 0;
	return (uint32_t)strtoul(text, NULL, 16);
}

/* Decodes a \u escape, or two for a surrogate pair.  json_scan() has verified the four digits. */
static bool take_unicode(struct json_text *text, const uint8_t *string, const uint8_t **at,
			 uint8_t **to)
{
	uint32_t c = hex_of(*at + 2), low;

	*at += ESCAPE_BYTES;
	if (c >= 0xd800 && c < 0xe000) {
		if (end_of(text) - *at < ESCAPE_BYTES) {
			buffer_append_format(text->problem, "proto: unexpected EOF");
			return false;
		}
		low = (*at)[0] == '\\' && (*at)[1] == 'u' ? hex_of(*at + 2) : 0;
		if (c >= 0xdc00 || low < 0xdc00 || low >= 0xe000)
			return refuse_escape(text, string, *at);
		c = 0x10000 + ((c & 0x3ff) << 10 | (low & 0x3ff));
		*at += ESCAPE_BYTES;
	}
	*to = put_character(*to, c);
	return true;
}

static bool take_escape(struct json_text *text, const uint8_t *string, const uint8_t **at,
			uint8_t **to)
{
	static const char escapes[] = "bfnrt", meant[] = "\b\f\n\r\t";
	const char *found;

	if ((*at)[1] == 'u')
		return take_unicode(text, string, at, to);
	found = strchr(escapes, (*at)[1]);
	*(*to)++ = found ? (uint8_t)meant[found - escapes] : (*at)[1];
	*at += 2;
	return true;
}

/* The token includes its quotes.  The decoded string is never longer than the token. */
static bool read_string(struct json_text *text, struct bytes token, uint8_t *to, size_t *ret_size)
{
	const uint8_t *at = token.data + 1, *end = token.data + token.size - 1;
	uint8_t *begin = to;

	while (at < end) {
		size_t size = *at < 0x80 ? 1 : utf8_size(bytes_of(at, (size_t)(end - at)));

		if (!size) {
			json_text_refuse(text, token.data, SYNTAX, "invalid UTF-8 in string");
			return false;
		}
		if (*at == '\\') {
			if (!take_escape(text, token.data, &at, &to))
				return false;
			continue;
		}
		for (; size; size--)
			*to++ = *at++;
	}
	*ret_size = (size_t)(to - begin);
	return true;
}

/* --- tokens ----------------------------------------------------------------------------------- */

static void skip_space(struct json_text *text)
{
	while (text->at < end_of(text) && strchr(" \t\r\n,:", *text->at))
		text->at++;
}

/* json_scan() has verified that every token is terminated. */
static size_t token_size(const struct json_text *text)
{
	const uint8_t *at = text->at, *end = end_of(text);

	if (strchr("{}[]", *at))
		return 1;
	if (*at != '"') {
		while (at < end && !strchr("{}[] \t\r\n,:", *at))
			at++;
		return (size_t)(at - text->at);
	}
	for (at++; *at != '"'; at++)
		at += *at == '\\';
	return (size_t)(at + 1 - text->at);
}

bool json_text_token(struct json_text *text, struct buffer *scratch, struct bytes *ret_token,
		     struct bytes *ret_text)
{
	uint8_t *room;
	size_t size;

	skip_space(text);
	*ret_token = bytes_of(text->at, token_size(text));
	*ret_text = bytes_of(NULL, 0);
	text->at += ret_token->size;
	if (*ret_token->data != '"')
		return true;
	if (!buffer_reserve(scratch, ret_token->size + JSON_TEXT_ROOM))
		return false;
	room = buffer_end(scratch) + JSON_TEXT_ROOM;
	if (!read_string(text, *ret_token, room, &size))
		return false;
	*ret_text = bytes_of(room, size);
	return true;
}

bool json_text_open(struct json_text *text, struct buffer *scratch, char bracket)
{
	struct bytes token, string;

	if (!json_text_token(text, scratch, &token, &string))
		return false;
	if (*token.data == (uint8_t)bracket)
		return true;
	refuse_token(text, token);
	return false;
}

bool json_text_take(struct json_text *text, char bracket)
{
	skip_space(text);
	if (*text->at != (uint8_t)bracket)
		return false;
	text->at++;
	return true;
}

bool json_text_take_null(struct json_text *text)
{
	skip_space(text);
	if (*text->at != 'n')
		return false;
	text->at += strlen("null");
	return true;
}

bool json_text_skip(struct json_text *text, struct buffer *scratch)
{
	struct bytes token, string;
	size_t depth = 0;

	do {
		if (!json_text_token(text, scratch, &token, &string))
			return false;
		depth += *token.data == '{' || *token.data == '[';
		depth -= *token.data == '}' || *token.data == ']';
	} while (depth);
	return true;
}

/* --- numbers and base64 ----------------------------------------------------------------------- */

/* The parts of a number: the digits before and after the point, and the exponent. */
struct number {
	bool is_negative;
	struct bytes whole, part;
	long exponent;
};

static struct bytes take_digits(const uint8_t **at, const uint8_t *end)
{
	const uint8_t *begin = *at;

	while (*at < end && **at >= '0' && **at <= '9')
		++*at;
	return bytes_of(begin, (size_t)(*at - begin));
}

/* Whether the character would continue the token, which is then not a valid number. */
static bool is_word(uint8_t c)
{
	return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
	       (c && strchr("-+._", c));
}

/* Returns false if the exponent is too large for a 64-bit number. */
static bool take_exponent(const uint8_t **at, const uint8_t *end, long *ret_exponent)
{
	bool is_negative = ++*at < end && **at == '-';
	struct bytes digits;

	*at += *at < end && (**at == '-' || **at == '+');
	digits = take_digits(at, end);
	*ret_exponent = 0;
	for (size_t i = 0; i < digits.size; i++) {
		*ret_exponent = *ret_exponent * 10 + digits.data[i] - '0';
		if (*ret_exponent > INT32_MAX)
			return false;
	}
	if (is_negative)
		*ret_exponent = -*ret_exponent;
	return digits.size;
}

static bool take_number(struct bytes text, struct number *ret_number)
{
	const uint8_t *at = text.data, *end = text.data + text.size;

	*ret_number = (struct number){0};
	ret_number->is_negative = text.size && *at == '-';
	at += ret_number->is_negative;
	ret_number->whole = take_digits(&at, end);
	if (!ret_number->whole.size ||
	    (*ret_number->whole.data == '0' && ret_number->whole.size > 1))
		return false;
	if (end - at >= 2 && *at == '.' && at[1] >= '0' && at[1] <= '9') {
		at++;
		ret_number->part = take_digits(&at, end);
	}
	if (at < end && (*at == 'e' || *at == 'E') &&
	    !take_exponent(&at, end, &ret_number->exponent))
		return false;
	return at == end || (!is_word(*at) && !strchr(" \t\r\n\v\f", end[-1]));
}

/* Returns false on overflow. */
static bool add_digits(uint64_t *size, struct bytes digits)
{
	for (size_t i = 0; i < digits.size; i++)
		if (__builtin_mul_overflow(*size, UINT64_C(10), size) ||
		    __builtin_add_overflow(*size, (uint64_t)(digits.data[i] - '0'), size))
			return false;
	return true;
}

bool json_text_integer(struct bytes token, bool *ret_is_negative, uint64_t *ret_size)
{
	struct number number;
	long zeros;

	*ret_size = 0;
	if (!take_number(token, &number))
		return false;
	while (number.part.size && number.part.data[number.part.size - 1] == '0')
		number.part.size--;
	*ret_is_negative = number.is_negative;
	if (*number.whole.data == '0')
		number.whole.size = 0;
	if (!number.whole.size && !number.part.size)
		return true;
	zeros = number.exponent - (long)number.part.size;
	for (; zeros < 0 && !number.part.size && number.whole.size; zeros++)
		if (number.whole.data[--number.whole.size] != '0')
			return false;
	if (zeros < 0 || !add_digits(ret_size, number.whole) || !add_digits(ret_size, number.part))
		return false;
	for (; zeros; zeros--)
		if (__builtin_mul_overflow(*ret_size, UINT64_C(10), ret_size))
			return false;
	return true;
}

/* As in Go, line breaks are skipped, but they count in the length that decides whether the text
 * must be padded. */
bool json_text_base64(uint8_t *text, size_t *size)
{
	bool is_url = memchr(text, '-', *size) || memchr(text, '_', *size);
	size_t kept = 0, letters;

	for (size_t i = 0; i < *size; i++)
		if (text[i] != '\n' && text[i] != '\r')
			text[kept++] = text[i];
	letters = kept;
	if (*size % 4 == 0) {
		if (kept % 4)
			return false;
		while (letters && kept - letters < 2 && text[letters - 1] == '=')
			letters--;
	}
	return base64_decode(text, bytes_of(text, letters), is_url ? BASE64_URL : BASE64_STANDARD,
			     size);
}
