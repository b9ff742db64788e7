/* SPDX-License-Identifier: Apache-2.0 */
/* recovery_print.h - prints the report of sync/fleet/recover.h as text. */
#ifndef SYNC_FLEET_SERVICE_RECOVERY_PRINT_H
#define SYNC_FLEET_SERVICE_RECOVERY_PRINT_H

#include <jansson.h>

void recovery_print(const json_t *report);

#endif
