/* SPDX-License-Identifier: Apache-2.0 */
/* decision_audit.h - writes the outcome of a hub's decision to the audit trail, at either side. */
#ifndef SYNC_HOST_DECISION_AUDIT_H
#define SYNC_HOST_DECISION_AUDIT_H

#include "sync/core/message/held.h"

/* This is engine_host.hub_decided; the context is a struct sync_site. */
void decision_audit(void *context, const struct held_decision *decision);

#endif
