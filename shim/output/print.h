/* SPDX-License-Identifier: Apache-2.0 */
/* print.h - the text form of an answer.  Internal to shim/output; out.h says what it looks like.
 */
#ifndef SHIM_OUTPUT_PRINT_H
#define SHIM_OUTPUT_PRINT_H

#include "shim/base/buffer.h"

#include <jansson.h>

/* false: no memory. */
bool print_text(json_t *answer, struct buffer *buffer);

/* Whether a member of this name contains stored data, which is never interpreted or relabeled. */
bool print_is_data(const char *member);

#endif
