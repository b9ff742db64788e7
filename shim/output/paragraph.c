/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/output/paragraph.h"

#include <string.h>

#define WIDTH 80

void paragraph_print(FILE *to, const char *text, int indent)
{
	int column = indent;

	while (*text) {
		int size = (int)strcspn(text, " \n");

		if (column > indent && column + 1 + size > WIDTH) {
			fprintf(to, "\n%*s", indent, "");
			column = indent;
		}
		column += fprintf(to, "%s%.*s", column > indent ? " " : "", size, text);
		text += size;
		if (*text == '\n') {
			fprintf(to, "\n\n%*s", indent, "");
			column = indent;
		}
		text += *text != 0;
	}
	fputc('\n', to);
}
