/* SPDX-License-Identifier: Apache-2.0 */
/* service.h - the node ports and cluster IPs that a stored Service occupies.
 *
 * Reads protobuf and JSON.  Any other value, such as an encrypted one, occupies nothing.
 * Threads: any. */
#ifndef SYNC_CORE_CODEC_SERVICE_H
#define SYNC_CORE_CODEC_SERVICE_H

#include "shim/base/bytes.h"

#define SERVICE_ALLOCATION_BYTES 64 /* "cluster IP " and an IPv6 address */

/* `allocation` is "node port 31080" or "cluster IP 10.43.0.7", and may be repeated. */
typedef void service_allocation_fn(void *context, const char *allocation);

void service_visit_allocations(struct bytes value, service_allocation_fn *fn, void *context);
bool service_has_allocation(struct bytes value, const char *allocation);

#endif
