/* SPDX-License-Identifier: Apache-2.0 */
/* lookalike.h - blanks, quotes and dashes that no keyboard has: web pages and word processors put
 * them into what is copied, and people do not see them. */
#ifndef SHIM_BASE_LOOKALIKE_H
#define SHIM_BASE_LOOKALIKE_H

#include "shim/base/bytes.h"

#define LOOKALIKE_MEND "retype the text: web pages and word processors insert such characters"

/* "a no-break space (U+00A0)", the first of the list that is in UTF-8 text; NULL: none. */
const char *lookalike_in(struct bytes text);

#endif
