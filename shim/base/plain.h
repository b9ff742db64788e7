/* SPDX-License-Identifier: Apache-2.0 */
/* plain.h - what others wrote (keys, names, texts of peers, paths) stays text where we write it.
 *
 * Some characters act instead of being seen: control characters (C0, DEL, C1), ends of a line or
 * paragraph, marks that turn the direction of writing.  In every form they are written as escapes,
 * and so are bytes that are no UTF-8:
 *
 *	for people, in HTML		\n  \x1b  \u202e  \xff
 *	in JSON				\n  \u001b  \u202e, which a parser gives back; \\xff
 *	in a word of a shell		$'\033', which the shell gives back
 *
 * Pure, but for printing.  Errors: false: the buffer takes no more, and is as it was. */
#ifndef SHIM_BASE_PLAIN_H
#define SHIM_BASE_PLAIN_H

#include "shim/base/buffer.h"

#include <stdarg.h>
#include <stdio.h>

enum plain_form {
	PLAIN_TEXT,   /* one line for people: a terminal, a message */
	PLAIN_HTML,   /* between tags or in a quoted attribute */
	PLAIN_STRING, /* inside the quotes of a JSON string */
	PLAIN_JSON,   /* JSON that a library made: lines and quotes are its own */
	PLAIN_WORD,   /* one word of a shell, in quotes where it needs them */
	PLAIN_QUOTED, /* the same, always in quotes */
};

/* Whether something in the text would be escaped for people. */
bool plain_acts(struct bytes text);

#define PLAIN_GROWTH 6 /* bytes for each of the text at most, and as many for quotes */

bool plain_append(struct buffer *buffer, enum plain_form form, struct bytes text);

/* For places of fixed size: as much as fits, taken off the text and ended with NUL; gives its
 * length.  Not for words: they are nothing in parts. */
size_t plain_copy(char *to, size_t to_bytes, enum plain_form form, struct bytes *text);
/* Writes the whole text to a stream.  The form must not be PLAIN_WORD. */
void plain_write(FILE *out, enum plain_form form, struct bytes text);

/* A word of a shell on the heap, for the caller to free; NULL: no memory. */
char *plain_word(const char *text);

/* Prints one line for people; the newline is added, those in the texts are escaped. */
void plain_line(FILE *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
void plain_line_args(FILE *out, const char *format, va_list args)
	__attribute__((format(printf, 2, 0)));

#endif
