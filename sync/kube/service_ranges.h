/* SPDX-License-Identifier: Apache-2.0 */
/* service_ranges.h - the ranges from which a site's API server takes cluster IPs.
 *
 * A list is complete or empty, because a part of it would make valid addresses look invalid.
 * Pure. */
#ifndef SYNC_KUBE_SERVICE_RANGES_H
#define SYNC_KUBE_SERVICE_RANGES_H

#include "shim/base/bytes.h"

#define SERVICE_RANGES_BYTES 128 /* about eight ranges; a hub keeps several copies for each site */

struct service_ranges {
	char text[SERVICE_RANGES_BYTES]; /* CIDRs with commas between them; "": unknown */
};

/* The result is unknown if the text is too long, or is not such a list. */
struct service_ranges service_ranges_parse(struct bytes text);
/* Whether the ranges are known, and none of them has the IP address. */
bool service_ranges_exclude(const struct service_ranges *ranges, const char *address);

#endif
