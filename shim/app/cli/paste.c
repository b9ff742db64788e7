/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/cli/paste.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct bytes paste_read(char *argument, const char *printer, bool (*is_whole)(struct bytes text))
{
	static char text[PASTE_BYTES_MAX];
	bool is_terminal = isatty(STDIN_FILENO);
	size_t size = 0;

	if (strcmp(argument, "-") != 0) {
		size = strnlen(argument, PASTE_BYTES_MAX);
		memcpy(text, argument, size);
		memset(argument, '.', strlen(argument));
		return bytes_of(text, size);
	}
	if (is_terminal)
		fprintf(stderr, "Paste the token from `%s`: ", printer);
	while (size < PASTE_BYTES_MAX - 1 &&
	       fgets(text + size, (int)(PASTE_BYTES_MAX - size), stdin)) {
		size += strlen(text + size);
		if (is_terminal && is_whole(bytes_of(text, size)))
			break;
	}
	return bytes_of(text, size);
}
