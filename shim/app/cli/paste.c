/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/cli/paste.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

/* A terminal in canonical mode cuts lines at 4,095 characters, and a set-up token can be longer.
 * Ctrl-C is read as a character, so that the mode is restored before the process ends. */
static size_t read_terminal(const struct termios *saved, const char *printer,
			    bool (*is_whole)(struct bytes text), char text[PASTE_BYTES_MAX])
{
	struct termios mode = *saved;
	size_t size = 0;
	int c;

	mode.c_lflag &= ~(tcflag_t)(ICANON | ISIG | ECHOCTL);
	mode.c_cc[VMIN] = 1;
	mode.c_cc[VTIME] = 0;
	(void)tcsetattr(STDIN_FILENO, TCSANOW, &mode);
	fprintf(stderr, "Paste the token from `%s`: ", printer);
	/* A Ctrl-D from before the change of the mode arrives as 0. */
	while ((c = getchar()) > 0 && c != saved->c_cc[VEOF] && c != saved->c_cc[VINTR]) {
		if (c == saved->c_cc[VERASE])
			size -= size > 0;
		else if (c == saved->c_cc[VKILL])
			size = 0;
		else
			text[size++] = (char)c;
		if (size == PASTE_BYTES_MAX || (c == '\n' && is_whole(bytes_of(text, size))))
			break;
	}
	(void)tcsetattr(STDIN_FILENO, TCSANOW, saved);
	if (c && c == saved->c_cc[VINTR])
		raise(SIGINT);
	return size;
}

struct bytes paste_read(char *argument, const char *printer, bool (*is_whole)(struct bytes text))
{
	static char text[PASTE_BYTES_MAX];
	struct termios mode;
	size_t size;

	if (strcmp(argument, "-") != 0) {
		size = strnlen(argument, PASTE_BYTES_MAX);
		memcpy(text, argument, size);
		memset(argument, '.', strlen(argument));
	} else if (!tcgetattr(STDIN_FILENO, &mode)) {
		size = read_terminal(&mode, printer, is_whole, text);
	} else {
		size = fread(text, 1, sizeof(text), stdin);
	}
	return bytes_of(text, size);
}
