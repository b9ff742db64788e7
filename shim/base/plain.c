/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/plain.h"

#include "shim/base/utf8.h"

#include <stdlib.h>

#define PIECE_BYTES 8 /* a character, or its escape */

/* --- characters ------------------------------------------------------------------------------- */

/* Valid UTF-8 of up to three bytes; what lies above U+FFFF is only ever seen. */
static unsigned code_of(const uint8_t *text, size_t size)
{
	switch (size) {
	case 1:
		return text[0];
	case 2:
		return (text[0] & 0x1fU) << 6 | (text[1] & 0x3fU);
	case 3:
		return (text[0] & 0x0fU) << 12 | (text[1] & 0x3fU) << 6 | (text[2] & 0x3fU);
	default:
		return 0xfffd;
	}
}

static bool acts(unsigned code)
{
	static const struct {
		unsigned from, to;
	} acting[] = {
		{0x00, 0x1f},	  {0x7f, 0x9f},	    {0x061c, 0x061c}, {0x200e, 0x200f},
		{0x2028, 0x202e}, {0x2066, 0x2069}, {0xfeff, 0xfeff},
	};

	for (size_t i = 0; i < sizeof(acting) / sizeof(*acting); i++)
		if (code >= acting[i].from && code <= acting[i].to)
			return true;
	return false;
}

/* The letter behind the backslash that C, Go, JSON and people know; 0: there is none. */
static char short_name(unsigned code)
{
	return code == '\n' ? 'n' : code == '\t' ? 't' : code == '\r' ? 'r' : 0;
}

static int escape(unsigned code, enum plain_form form, char piece[PIECE_BYTES])
{
	char name = short_name(code);
	bool is_json = form == PLAIN_STRING || form == PLAIN_JSON;

	if (name)
		return snprintf(piece, PIECE_BYTES, "\\%c", name);
	return snprintf(piece, PIECE_BYTES, is_json || code > 0x7f ? "\\u%04x" : "\\x%02x", code);
}

/* What the form itself gives a meaning to; NULL: nothing. */
static const char *special(uint8_t byte, enum plain_form form)
{
	switch (byte) {
	case '"':
		return form == PLAIN_STRING ? "\\\"" : form == PLAIN_HTML ? "&quot;" : NULL;
	case '\\':
		return form == PLAIN_STRING ? "\\\\" : NULL;
	case '<':
		return form == PLAIN_HTML ? "&lt;" : NULL;
	case '>':
		return form == PLAIN_HTML ? "&gt;" : NULL;
	case '&':
		return form == PLAIN_HTML ? "&amp;" : NULL;
	case '\'':
		return form == PLAIN_HTML ? "&#39;" : NULL;
	case '\n':
		return form == PLAIN_JSON ? "\n" : NULL;
	default:
		return NULL;
	}
}

/* The next character, taken off the text; gives the size of the piece. */
static size_t next(struct bytes *text, enum plain_form form, char piece[PIECE_BYTES])
{
	const uint8_t *data = text->data;
	size_t size = utf8_size(*text), taken = size ? size : 1;
	const char *meaning = special(data[0], form);

	*text = bytes_of(data + taken, text->size - taken);
	if (meaning)
		return (size_t)snprintf(piece, PIECE_BYTES, "%s", meaning);
	if (!size)
		return (size_t)snprintf(piece, PIECE_BYTES,
					form == PLAIN_STRING ? "\\\\x%02x" : "\\x%02x", data[0]);
	if (acts(code_of(data, size)))
		return (size_t)escape(code_of(data, size), form, piece);
	memcpy(piece, data, size);
	return size;
}

/* --- words of a shell ------------------------------------------------------------------------- */

static bool needs_no_quotes(struct bytes text)
{
	for (size_t i = 0; i < text.size; i++)
		if (!strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/"
			    "._-+,:@%",
			    text.data[i]) ||
		    !text.data[i])
			return false;
	return text.size;
}

bool plain_acts(struct bytes text)
{
	while (text.size) {
		size_t size = utf8_size(text);

		if (!size || acts(code_of(text.data, size)))
			return true;
		text = bytes_of(text.data + size, text.size - size);
	}
	return false;
}

/* Between $' and ', where octal numbers have three digits in every shell. */
static bool put_escaped(struct buffer *buffer, struct bytes text)
{
	bool ok = buffer_append(buffer, BYTES_LITERAL("$'"));

	for (size_t i = 0; ok && i < text.size; i++) {
		uint8_t byte = text.data[i];

		if (byte < ' ' || byte > '~' || byte == '\'' || byte == '\\')
			ok = buffer_append_format(buffer, "\\%03o", byte);
		else
			ok = buffer_append(buffer, bytes_of(&byte, 1));
	}
	return ok && buffer_append(buffer, BYTES_LITERAL("'"));
}

static bool put_quoted(struct buffer *buffer, struct bytes text)
{
	bool ok = buffer_append(buffer, BYTES_LITERAL("'"));

	for (size_t i = 0; ok && i < text.size; i++)
		ok = text.data[i] == '\'' ? buffer_append(buffer, BYTES_LITERAL("'\\''"))
					  : buffer_append(buffer, bytes_of(&text.data[i], 1));
	return ok && buffer_append(buffer, BYTES_LITERAL("'"));
}

static bool put_word(struct buffer *buffer, enum plain_form form, struct bytes text)
{
	if (form == PLAIN_WORD && needs_no_quotes(text))
		return buffer_append(buffer, text);
	return plain_acts(text) ? put_escaped(buffer, text) : put_quoted(buffer, text);
}

char *plain_word(const char *text)
{
	struct buffer buffer = BUFFER_INIT(PLAIN_GROWTH * strlen(text) + PLAIN_GROWTH);
	char *word = NULL;

	if (put_word(&buffer, PLAIN_WORD, bytes_of_string(text)))
		word = strndup((const char *)buffer_bytes(&buffer).data, buffer.size);
	buffer_fini(&buffer);
	return word;
}

/* --- whole texts ------------------------------------------------------------------------------ */

bool plain_append(struct buffer *buffer, enum plain_form form, struct bytes text)
{
	bool is_word = form == PLAIN_WORD || form == PLAIN_QUOTED;
	size_t size = buffer->size;
	bool ok = !is_word || put_word(buffer, form, text);

	while (ok && !is_word && text.size) {
		char piece[PIECE_BYTES];

		ok = buffer_append(buffer, bytes_of(piece, next(&text, form, piece)));
	}
	if (!ok)
		buffer->size = size;
	return ok;
}

size_t plain_copy(char *to, size_t to_bytes, enum plain_form form, struct bytes *text)
{
	struct bytes rest = *text;
	size_t used = 0;

	while (rest.size) {
		char piece[PIECE_BYTES];
		size_t size = next(&rest, form, piece);

		if (size >= to_bytes - used)
			break;
		memcpy(to + used, piece, size);
		used += size;
		*text = rest;
	}
	to[used] = 0;
	return used;
}

void plain_write(FILE *out, enum plain_form form, struct bytes text)
{
	char part[1024];

	while (text.size)
		fwrite(part, 1, plain_copy(part, sizeof(part), form, &text), out);
}

void plain_line(FILE *out, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	plain_line_args(out, format, args);
	va_end(args);
}

void plain_line_args(FILE *out, const char *format, va_list args)
{
	char *text = NULL;
	int size = vasprintf(&text, format, args);

	if (size < 0) {
		fputs("out of memory\n", out);
		return;
	}
	plain_write(out, PLAIN_TEXT, bytes_of(text, (size_t)size));
	fputc('\n', out);
	free(text);
}
