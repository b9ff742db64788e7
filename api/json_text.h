/* SPDX-License-Identifier: Apache-2.0 */
/* json_text.h - splits a JSON value into tokens, as Go's protojson does.
 *
 * json_scan() must have validated the value, because commas and colons are skipped like white
 * space.
 *
 * Ownership: tokens point into the text.  A decoded string is in the unused capacity of `scratch`,
 * and is overwritten when the caller appends to that buffer.
 * Errors: false.  If the input is at fault, `problem` has the message. */
#ifndef API_JSON_TEXT_H
#define API_JSON_TEXT_H

#include "shim/base/buffer.h"

#define JSON_TEXT_ROOM 16 /* the caller may append this much before it overwrites a string */

struct json_text {
	struct bytes all;
	const uint8_t *at;
	struct buffer *problem;
};

/* Returns the next token: a scalar, a name or a bracket.  ret_text is the decoded string, or empty
 * for other tokens. */
bool json_text_token(struct json_text *text, struct buffer *scratch, struct bytes *ret_token,
		     struct bytes *ret_text);
/* Consumes this opening bracket, or reports the token that is there instead. */
bool json_text_open(struct json_text *text, struct buffer *scratch, char bracket);
/* Consumes this closing bracket if it is the next token. */
bool json_text_take(struct json_text *text, char bracket);
bool json_text_take_null(struct json_text *text);
/* Skips a whole value. */
bool json_text_skip(struct json_text *text, struct buffer *scratch);

/* Starts an error message with "proto: ", `what`, and the position, as in "(line 1:2): ".  Returns
 * false if there is not enough memory. */
bool json_text_refuse(struct json_text *text, const uint8_t *at, const char *what,
		      const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Appends a token to the error message, as it was written. */
bool json_text_quote(struct json_text *text, struct bytes token);

/* Parses a number whose value is an integer, such as 5, 5.0 or 0.5e1.  ret_size is its
 * magnitude. */
bool json_text_integer(struct bytes token, bool *ret_is_negative, uint64_t *ret_size);
/* Decodes base64 in place.  It accepts either alphabet, with or without padding. */
bool json_text_base64(uint8_t *text, size_t *size);

#endif
