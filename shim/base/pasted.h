/* SPDX-License-Identifier: Apache-2.0 */
/* pasted.h - finds a token in pasted text.  The text may include the command that was printed with
 * the token, quotes, line breaks, and the quotation marks of an email.
 *
 * A token is a unique prefix, followed by base64 in either alphabet.  Only its checksum shows where
 * it ends.
 *
 * Threads: any. */
#ifndef SHIM_BASE_PASTED_H
#define SHIM_BASE_PASTED_H

#include "shim/base/buffer.h"

#include <stdbool.h>

#define PASTED_BYTES_MAX 16384 /* of a token, without its prefix */

/* Returns whether the letters, which have no padding, are a complete token.  The search ends at the
 * first true. */
typedef bool pasted_fn(void *context, struct bytes letters);

enum pasted {
	PASTED_WHOLE,
	PASTED_TORN,  /* the prefix was found, but no valid token follows it */
	PASTED_OTHER, /* the prefix was not found */
};

enum pasted pasted_find(struct bytes text, const char *prefix, pasted_fn *fn, void *context);

/* The next two functions handle tokens that are the standard base64 of a payload and its CRC-32C.
 */
struct pasted_payload {
	uint8_t data[PASTED_BYTES_MAX];
	size_t size;
};

/* Appends the token, without a newline.  Returns false if it is too long. */
bool pasted_encode(struct buffer *text, const char *prefix, struct bytes payload);
enum pasted pasted_decode(struct bytes text, const char *prefix,
			  struct pasted_payload *ret_payload);

#endif
