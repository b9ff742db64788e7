/* SPDX-License-Identifier: Apache-2.0 */
/* status_print.h - prints the reports of sync/fleet/commands.h as text. */
#ifndef SYNC_FLEET_SERVICE_STATUS_PRINT_H
#define SYNC_FLEET_SERVICE_STATUS_PRINT_H

#include <jansson.h>
#include <stdbool.h>

/* The report of one site or one Placement, or an object with the list `placements`.  Returns
 * false if there is no memory. */
bool status_print(const json_t *report);
/* The report's message, unless it is out of date. */
const char *status_message_of(const json_t *report);

#endif
