/* SPDX-License-Identifier: Apache-2.0 */
/* health.h - how a server is, in figures: taken by the server itself, told to its hub by sync, and
 * shown there on the status page and on /metrics: nobody can ask a site behind NAT.
 *
 * One table says all of it: each figure has a field here, a number in api/proto/sync.proto and the
 * metric kedge_site_NAME at the hub.  All are int64_t and not negative; 0: not known, or none.
 *
 * Ownership: the texts are borrowed. */
#ifndef SHIM_BASE_HEALTH_H
#define SHIM_BASE_HEALTH_H

#include "shim/base/bytes.h"

#define HEALTH_VERSION_BYTES_MAX 64

/* X(number on the wire, name, help) */
#define HEALTH_FIGURES(X)                                                                          \
	X(2, start_timestamp_seconds, "Unix time at which the site's server started.")             \
	X(3, revision, "Current revision of the site.")                                            \
	X(4, keys, "Number of keys at the site.")                                                  \
	X(5, database_bytes, "Size of the site's database in bytes.")                              \
	X(6, quota_bytes,                                                                          \
	  "Database size in bytes at which the site refuses writes; 0 if it has no quota.")        \
	X(7, disk_free_bytes, "Free bytes on the site's data disk.")                               \
	X(8, disk_bytes, "Total size of the site's data disk in bytes.")                           \
	X(9, memory_bytes, "Memory used by the site's server in bytes.")                           \
	X(10, clients, "Number of open client connections at the site.")                           \
	X(11, watchers, "Number of open watches at the site.")                                     \
	X(12, slowest_commit_milliseconds,                                                         \
	  "Duration of the site's slowest commit in the last minute, in milliseconds, rounded"     \
	  " up.")                                                                                  \
	X(13, nospace_alarm,                                                                       \
	  "1 if the site's NOSPACE alarm is raised, so the site refuses writes.")                  \
	X(14, corrupt_alarm, \
	  "1 if the site has found corruption in its database, or its CORRUPT alarm is raised.") \
	X(15, certificate_expiry_timestamp_seconds,                                                \
	  "Unix time at which the site's client port certificate expires; 0 if it has none.")      \
	X(16, backup_timestamp_seconds,                                                            \
	  "Unix time of the site's latest backup; 0 if it has none.")                              \
	X(17, conflicts,                                                                           \
	  "Number of keys at the site with conflicts that an operator should review.")             \
	X(18, held,                                                                                \
	  "Number of keys at the site with changes that were received but are held, not applied.") \
	X(19, unsent_seconds,                                                                      \
	  "Seconds for which the site has had changes that this hub has not received.")            \
	X(20, control_plane_certificate_expiry_timestamp_seconds,                                  \
	  "Unix time at which the site's first Kubernetes control plane certificate expires; 0"    \
	  " if unknown.") \
	X(21, verified_timestamp_seconds, \
	  "Unix time at which the site last read its whole database without finding corruption; 0" \
	  " if not since it started.") \
	X(25, quota_used_bytes, \
	  "Bytes of the site's database that count against its quota; 0 if unknown.")

struct health {
	struct bytes version;	     /* of kedge, for people */
	struct bytes problems;	     /* number 22: the text of a problem_list */
	struct bytes service_ranges; /* number 23: see sync/kube/service_ranges.h */
	struct bytes hub_manages;    /* number 24: see sync/core/rules/hub_limit.h */
	bool refuses_growth; /* number 26: from a hub; see sync/core/engine/peer/reserve.h */
#define HEALTH_FIELD(number, name, help) int64_t name;
	HEALTH_FIGURES(HEALTH_FIELD)
#undef HEALTH_FIELD
};

/* A site that does not report the figure counts its whole file. */
static inline int64_t health_quota_used_bytes(const struct health *health)
{
	return health->quota_used_bytes ? health->quota_used_bytes : health->database_bytes;
}

#endif
