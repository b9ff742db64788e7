/* SPDX-License-Identifier: Apache-2.0 */
/* dial.c - shim/pair/transport/dial.h in the simulator, whose transport has no addresses. */
#include "shim/pair/transport/dial.h"

enum err dial_set_listen(struct transport *transport, const char *const *addresses,
			 char problem[TRANSPORT_PROBLEM_BYTES])
{
	(void)transport;
	(void)addresses;
	(void)problem;
	return ERR_OK;
}

void dial_set_others(struct transport *transport, const char *const *addresses)
{
	(void)transport;
	(void)addresses;
}
