/* SPDX-License-Identifier: Apache-2.0 */
/* base64.h - the two base64 encodings of RFC 4648.  The functions have no state. */
#ifndef SHIM_BASE_BASE64_H
#define SHIM_BASE_BASE64_H

#include "shim/base/bytes.h"

enum base64_alphabet {
	BASE64_STANDARD, /* section 4; encoded with padding */
	BASE64_URL,	 /* section 5; encoded without padding */
};

/* The memory that base64_encode() needs for `size` bytes, including the NUL. */
#define BASE64_BYTES(size) (((size) + 2) / 3 * 4 + 1)

/* Writes the text and a NUL, and returns the length of the text. */
size_t base64_encode(char *to, struct bytes from, enum base64_alphabet alphabet);

/* Decodes a text that has no padding and no white space.  `to` needs at most text.size bytes, and
 * may be text.data.  Returns false if the text is invalid. */
bool base64_decode(uint8_t *to, struct bytes text, enum base64_alphabet alphabet, size_t *ret_size);

#endif
