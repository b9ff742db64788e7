/* SPDX-License-Identifier: Apache-2.0 */
/* Explains why an established link ended, from the status text of gRPC. */
#include "sync/link/internal.h"

#include <stdio.h>

#define SILENT "connection lost: the hub stopped responding"
#define BROKEN "connection lost: the hub or the network closed the connection"

static const struct {
	const char *mark; /* in gRPC's text */
	const char *text;
} reasons[] = {
	{"keepalive watchdog", SILENT},
	{"ping timeout", SILENT},
	{"Connection timed out", SILENT},
	{"Socket closed", BROKEN},
	{"Connection reset", BROKEN},
	{"Broken pipe", BROKEN},
	{"Stream removed", BROKEN},
	{"eceived message larger", "the hub sent a frame that exceeds the size limit"},
};

void link_explain_end(const char *details, char why[LINK_PROBLEM_BYTES])
{
	for (size_t i = 0; i < sizeof(reasons) / sizeof(*reasons); i++) {
		if (strstr(details, reasons[i].mark)) {
			snprintf(why, LINK_PROBLEM_BYTES, "%s", reasons[i].text);
			return;
		}
	}
	snprintf(why, LINK_PROBLEM_BYTES, "the hub closed the connection%s%.400s",
		 *details ? ": " : "", details);
}
