/* SPDX-License-Identifier: Apache-2.0 */
/* plural.h - a number with its noun, for messages: "1 key", "2 keys".  Pure. */
#ifndef SHIM_BASE_PLURAL_H
#define SHIM_BASE_PLURAL_H

#include <stdio.h>

#define COUNTED_BYTES 64

/* For nouns whose plural ends in an added s.  The text lives until the enclosing block ends. */
#define COUNTED(count, noun) counted((char[COUNTED_BYTES]){0}, (long long)(count), noun)

static inline const char *counted(char text[COUNTED_BYTES], long long count, const char *noun)
{
	snprintf(text, COUNTED_BYTES, "%lld %s%s", count, noun, count == 1 ? "" : "s");
	return text;
}

#endif
