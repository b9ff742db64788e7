/* SPDX-License-Identifier: Apache-2.0 */
/* thresholds.h - the values at which a figure becomes a problem (problem_table.h).
 *
 * tests/cli/observe/alerts.py checks that the Prometheus rules use the same values. */
#ifndef SHIM_BASE_THRESHOLDS_H
#define SHIM_BASE_THRESHOLDS_H

#include <stdint.h>

#define DAY_S INT64_C(86400)

#define THRESHOLD_DISK_FREE_PERCENT 10
#define THRESHOLD_QUOTA_PERCENT 85
#define THRESHOLD_OPEN_FILES_PERCENT 80
#define THRESHOLD_FREE_INODES 1000 /* or a twentieth of all inodes, if that is less */
#define THRESHOLD_KEPT_COUNT 100 /* a member stops rejoining at KEPT_FILES_MAX */
#define THRESHOLD_KEPT_PERCENT 25 /* of the free space */
#define THRESHOLD_COMMIT_MS 1024 /* durations are rounded up to powers of two */
#define THRESHOLD_MERGE_IDLE_S 60 /* a commit of a merge may take 32 s on a slow disk */
#define THRESHOLD_CERTIFICATE_DAYS 14
#define THRESHOLD_CONTROL_PLANE_DAYS 90 /* leaves time to plan a restart */
#define THRESHOLD_RENEWAL_DAYS 20
#define THRESHOLD_BACKUP_DAYS 2
#define THRESHOLD_AWAY_MINUTES 15
#define THRESHOLD_REBOOT_S 150 /* the hub allows this for a reboot, or for a start after a join */
#define THRESHOLD_HUB_WITNESS_S 3600 /* for a hub that does not answer as a witness */
#define THRESHOLD_LAG_S 300
#define THRESHOLD_LOST_EDIT_S 3600 /* leaves time to repeat the edit or to resolve its conflict */
#define THRESHOLD_ETCD_QUOTA_PERCENT 80
#define THRESHOLD_CREDENTIAL_S 600 /* the controller manager signs only after it has started */
#define THRESHOLD_POD_ACCESS_S 600 /* the token appears only after Kubernetes has started */
#define THRESHOLD_CRASHES 5 /* a few power cuts or failover drills in a row are no loop */
#define THRESHOLD_STABLE_RUN_S 600 /* a run of this length ends a crash loop */

/* Rounds down.  Returns 0 if `whole` is 0.  It is capped, because a site can send any figure. */
static inline int percent_of(int64_t part, int64_t whole)
{
	double percent = whole > 0 ? 100.0 * (double)part / (double)whole : 0;

	return percent > INT16_MAX ? INT16_MAX : (int)percent;
}

#endif
