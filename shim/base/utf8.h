/* SPDX-License-Identifier: Apache-2.0 */
/* utf8.h - which bytes are UTF-8, as Go and proto3 see it: no overlong forms, no surrogates,
 * nothing beyond U+10FFFF.
 *
 * Pure. */
#ifndef SHIM_BASE_UTF8_H
#define SHIM_BASE_UTF8_H

#include "shim/base/bytes.h"

/* Bytes of the character in front; 0: there is none, or the text does not begin with one. */
size_t utf8_size(struct bytes text);
/* Whether the text is what a proto3 string may hold. */
bool utf8_is_valid(struct bytes text);
/* The number of characters in a valid text. */
size_t utf8_count(struct bytes text);
/* How much of a text fits into `bytes_max` and does not end inside a character. */
size_t utf8_fit(struct bytes text, size_t bytes_max);

#endif
