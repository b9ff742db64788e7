/* SPDX-License-Identifier: Apache-2.0 */
/* paragraph.h - wraps the program's own help texts at 80 columns. */
#ifndef SHIM_OUTPUT_PARAGRAPH_H
#define SHIM_OUTPUT_PARAGRAPH_H

#include <stdio.h>

/* The cursor is at column `indent` already.  A newline in the text begins a new paragraph. */
void paragraph_print(FILE *to, const char *text, int indent);

#endif
