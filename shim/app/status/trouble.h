/* SPDX-License-Identifier: Apache-2.0 */
/* trouble.h - what is wrong with a server by its figures, in words, with what to do about it.
 *
 * The same bounds as the alerts in deploy/prometheus; each trouble has the name of its alert, under
 * which docs/alerts.md tells more. */
#ifndef SHIM_APP_STATUS_TROUBLE_H
#define SHIM_APP_STATUS_TROUBLE_H

#include "shim/app/runtime/lockout.h"
#include "shim/base/health.h"
#include "shim/metrics/kube_certificates.h"
#include "shim/output/out.h"
#include "sync/hub/fleet.h"

#define DAY_S INT64_C(86400)
#define TROUBLE_DISK_FREE_PERCENT 10
#define TROUBLE_QUOTA_PERCENT 85
#define TROUBLE_COMMIT_MS 1024 /* figures are rounded up to powers of two */
#define TROUBLE_CERTIFICATE_S (14 * DAY_S)
#define TROUBLE_BACKUP_S (2 * DAY_S)
#define TROUBLE_AWAY_S 900
#define TROUBLE_LAG_S 300

struct trouble_kind {
	const char *alert;
	const char *severity;
	const char *todo;
};

/* Each as an object in the list that is open: alert, severity ("critical", "warning" or "info"),
 * says, do.  In these texts, a command stands between backticks. */
void trouble_put(struct out *out, const struct health *health, int64_t now_s);
void trouble_say(struct out *out, const struct trouble_kind *kind, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void trouble_put_lockout(struct out *out, const struct lockout_report *report);
void trouble_put_restored(struct out *out);	 /* the hubs' etcd, until an operator confirms it */
void trouble_put_not_compacted(struct out *out); /* the same etcd */
/* Certificates of the control plane on this machine. */
void trouble_put_kube(struct out *out, const struct kube_certificates *certificates, int64_t now_s);
/* What a hub or a site sees of the other side, and of what that one told only what is said of this
 * server by trouble_put_kube(). */
void trouble_put_link(struct out *out, const struct fleet_site *site, int64_t now_s);
/* The same, and everything that the other side has reported about itself. */
void trouble_put_site(struct out *out, const struct fleet_site *site, int64_t now_s);

/* 0 for a critical problem, 1 for a warning, 2 for a notice. */
int trouble_rank(const json_t *trouble);
/* Sorts a list of problems by rank.  Equal ranks keep their order. */
void trouble_sort(json_t *troubles);

#endif
