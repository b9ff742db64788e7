/* SPDX-License-Identifier: Apache-2.0 */
/* reach.c - shim/pair/reach.h in the simulator, whose line has no addresses. */
#include "shim/pair/reach.h"

enum err reach_set_listen(struct line *line, const char *const *addresses,
			  char problem[LINE_PROBLEM_BYTES])
{
	(void)line;
	(void)addresses;
	(void)problem;
	return ERR_OK;
}

void reach_set_others(struct line *line, const char *const *addresses)
{
	(void)line;
	(void)addresses;
}
