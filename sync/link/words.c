/* SPDX-License-Identifier: Apache-2.0 */
/* Explains why an established link ended, from the status text of gRPC. */
#include "sync/link/internal.h"

#include <stdio.h>

#define BROKEN "connection lost: the hub or the network closed the connection"

static const struct {
	const char *mark; /* in gRPC's text */
	const char *text;
} reasons[] = {
	{"keepalive watchdog", LINK_HUB_SILENT},
	{"keepalive timeout", LINK_HUB_SILENT},
	{"ping timeout", LINK_HUB_SILENT},
	{"Connection timed out", LINK_HUB_SILENT},
	{"Socket closed", BROKEN},
	{"Connection reset", BROKEN},
	{"Broken pipe", BROKEN},
	{"Stream removed", BROKEN},
	{"Unwrap failed", BROKEN},
	{"recvmsg", BROKEN},
	{"sendmsg", BROKEN},
	{"No route to host", BROKEN},
	{"Network is unreachable", BROKEN},
	{"eceived message larger", "the hub sent a frame that exceeds the size limit"},
};

bool link_explain_end(grpc_status_code status, const char *details, char why[LINK_PROBLEM_BYTES])
{
	bool is_refusal =
		status == GRPC_STATUS_FAILED_PRECONDITION || status == GRPC_STATUS_UNAUTHENTICATED;

	for (size_t i = 0; !is_refusal && i < sizeof(reasons) / sizeof(*reasons); i++) {
		if (strstr(details, reasons[i].mark)) {
			snprintf(why, LINK_PROBLEM_BYTES, "%s", reasons[i].text);
			return false;
		}
	}
	snprintf(why, LINK_PROBLEM_BYTES, "the hub closed the connection%s%.400s",
		 *details ? ": " : "", details);
	return true;
}
