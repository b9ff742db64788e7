/* SPDX-License-Identifier: Apache-2.0 */
/* pod_claims.h - which claims a Pod needs. */
#ifndef SYNC_UNDO_POD_CLAIMS_H
#define SYNC_UNDO_POD_CLAIMS_H

#include <jansson.h>
#include <stdbool.h>

/* Whether the Pod has not finished, and mounts the claim of this name.  `pod` may be NULL. */
bool pod_uses_claim(const json_t *pod, const char *claim);

#endif
