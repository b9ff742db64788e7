/* SPDX-License-Identifier: Apache-2.0 */
/* promotion_relay.h - passes a hub's request for a promotion to the server on this machine.
 *
 * The server decides, and the next report carries its verdict to the hub.
 * Ownership: the arguments are borrowed.  Threads: any; the call waits for the server. */
#ifndef DEPLOY_MACHINE_DOCTOR_PROMOTION_RELAY_H
#define DEPLOY_MACHINE_DOCTOR_PROMOTION_RELAY_H

#include <jansson.h>

/* `answer` is the hub's answer to the report in `recorded` (recorded_findings.h). */
void promotion_relay(const json_t *recorded, const json_t *answer);

#endif
