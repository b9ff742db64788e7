/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/admin/trouble.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

struct kind {
	const char *alert;
	const char *severity;
	const char *todo;
};

__attribute__((format(printf, 3, 4))) static void put(struct out *out, const struct kind *kind,
						      const char *format, ...)
{
	char says[KUBE_TEXT_BYTES];
	va_list args;

	va_start(args, format);
	vsnprintf(says, sizeof(says), format, args);
	va_end(args);
	out_begin(out, NULL);
	out_format(out, "alert", "%s", kind->alert);
	out_format(out, "severity", "%s", kind->severity);
	out_format(out, "says", "%s", says);
	out_format(out, "do", "%s", kind->todo);
	out_end(out);
}

static int64_t percent(int64_t part, int64_t whole)
{
	return whole ? (int64_t)(100.0 * (double)part / (double)whole) : 0;
}

/* --- space ------------------------------------------------------------------------------------ */

static void put_space(struct out *out, const struct health *health)
{
	static const struct kind full = {
		"KedgeDatabaseFull", "critical",
		"Free space on the disk or raise --quota-backend-bytes, then etcdctl compact,"
		" defrag and alarm disarm."};
	static const struct kind almost = {"KedgeDatabaseAlmostFull", "warning",
					   "Find what grows, then etcdctl compact and defrag, or "
					   "raise --quota-backend-bytes."};
	static const struct kind disk = {"KedgeDiskAlmostFull", "critical",
					 "Free space on the disk before writes are refused."};
	int64_t used = percent(health->database_bytes, health->quota_bytes);
	int64_t free_percent = percent(health->disk_free_bytes, health->disk_bytes);

	if (health->nospace_alarm)
		put(out, &full, "The database takes no more writes: it is full, or its disk is.");
	else if (used >= TROUBLE_QUOTA_PERCENT)
		put(out, &almost, "The database has used %" PRId64 " %% of its quota.", used);
	if (health->disk_bytes && free_percent < TROUBLE_DISK_FREE_PERCENT)
		put(out, &disk, "The disk has %" PRId64 " %% of its space left.", free_percent);
}

/* --- the rest --------------------------------------------------------------------------------- */

static void put_certificate(struct out *out, const struct health *health, int64_t now_s)
{
	static const struct kind kind = {
		"KedgeCertificateExpires", "warning",
		"Renew the files of --cert-file and --trusted-ca-file; they"
		" are read again when they change."};
	int64_t left_s = health->certificate_expiry_timestamp_seconds - now_s;

	if (!health->certificate_expiry_timestamp_seconds || left_s >= TROUBLE_CERTIFICATE_S)
		return;
	if (left_s < 0)
		put(out, &kind, "The certificate of the client port has expired.");
	else
		put(out, &kind, "The certificate of the client port expires in %" PRId64 " days.",
		    left_s / DAY_S);
}

static void put_backup(struct out *out, const struct health *health, int64_t now_s)
{
	static const struct kind kind = {"KedgeBackupTooOld", "info",
					 "kedge snapshot save FILE --data-dir DIR, and copy FILE to"
					 " another machine."};
	int64_t age_s = now_s - health->backup_timestamp_seconds;

	if (!health->backup_timestamp_seconds)
		put(out, &kind, "No backup was made of this data yet.");
	else if (age_s > TROUBLE_BACKUP_S)
		put(out, &kind, "The newest backup is %" PRId64 " days old.", age_s / DAY_S);
}

void trouble_put(struct out *out, const struct health *health, int64_t now_s)
{
	static const struct kind damaged = {
		"KedgeDataDamaged", "critical",
		"kedge check --data-dir DIR names what; then kedge repair, or restore a backup."};
	static const struct kind slow = {
		"KedgeDiskSlow", "warning",
		"Look for other programs that write to this disk, and for a card or SSD that wears"
		" out."};

	if (health->corrupt_alarm)
		put(out, &damaged, "The data was found damaged.");
	put_space(out, health);
	if (health->slowest_commit_milliseconds > TROUBLE_COMMIT_MS)
		put(out, &slow, "A write to the disk took up to %" PRId64 " ms in the last minute.",
		    health->slowest_commit_milliseconds);
	put_certificate(out, health, now_s);
	put_backup(out, health, now_s);
}

void trouble_put_lockout(struct out *out, const struct lockout_report *report)
{
	const struct kind kind = {"KedgeClientsLockedOut",
				  report->level == LOCKOUT_CRITICAL ? "critical" : "warning",
				  report->remedy};

	if (report->level)
		put(out, &kind, "%s", report->problem);
}

void trouble_put_waits(struct out *out)
{
	static const struct kind kind = {"KedgePairWaits", "critical",
					 "`kedge pair status` says what for, and what ends it."};

	put(out, &kind, "This box answers no clients: it waits for the other one of its pair.");
}

void trouble_put_restored(struct out *out)
{
	static const struct kind kind = {
		"KedgeHubEtcdRestored", "critical",
		"Check `kedge site list`, remove those sites again, then run `kedge site"
		" confirm-restore`."};

	put(out, &kind,
	    "The hubs' etcd was restored from a snapshot. Sites that were removed after the"
	    " snapshot may be admitted again.");
}

void trouble_put_kube(struct out *out, const struct kube_certificates *certificates, int64_t now_s)
{
	size_t soon = kube_certificates_soon(certificates, now_s);
	char names[KUBE_TEXT_BYTES];

	for (size_t i = 0; i < soon; i++) {
		const struct kube_certificate *first = &certificates->soonest[i];
		const struct kind kind = {
			"KedgeControlPlaneCertificateExpires",
			first->expiry_s - now_s < TROUBLE_CERTIFICATE_S ? "critical" : "warning",
			kube_certificate_mend(first)};

		if (kube_certificates_name(certificates, i, now_s, names))
			put(out, &kind, "Of the Kubernetes control plane %s.", names);
	}
}

static void put_control_plane(struct out *out, const struct health *health, int64_t now_s)
{
	static const struct kind kind = {"KedgeControlPlaneCertificateExpires", "warning",
					 "There `kedge doctor` names the command that renews it."};
	int64_t expiry_s = health->control_plane_certificate_expiry_timestamp_seconds;
	int64_t left_s = expiry_s - now_s;

	if (expiry_s && left_s < 0)
		put(out, &kind,
		    "A certificate of its Kubernetes control plane ended %" PRId64 " days ago.",
		    -left_s / DAY_S);
	else if (expiry_s && left_s < KUBE_SOON_S)
		put(out, &kind,
		    "A certificate of its Kubernetes control plane ends in %" PRId64 " days.",
		    left_s / DAY_S);
}

void trouble_put_link(struct out *out, const struct fleet_site *site, int64_t now_s)
{
	static const struct kind away = {"KedgeSiteAway", "warning",
					 "Nothing is lost: both sides work on. Look at the network,"
					 " then at the site."};
	static const struct kind deletes = {"KedgeBreakerOpen", "critical",
					    "kedge pending list, then approve or reject."};
	static const struct kind behind = {"KedgeLagGrowing", "warning",
					   "Look whether the line is slow or the other side is."};
	static const struct kind oversized = {
		"KedgeObjectTooLargeForEtcd", "warning",
		"kedge pending list names the objects. Make them smaller, or raise"
		" --max-request-bytes of etcd and approve them."};
	const struct kind stalled = {"KedgeSyncStalled", "critical", site->stall};
	int64_t away_s = now_s - site->seen_ms / 1000;

	if (!site->is_linked && site->enrolled.state == SITE_JOINED &&
	    (!site->seen_ms || away_s > TROUBLE_AWAY_S))
		put(out, &away,
		    site->seen_ms ? "Not linked for %" PRId64 " min."
				  : "Not linked since this server started.",
		    away_s / 60);
	if (site->is_linked && site->stall)
		put(out, &stalled, "Replication has made no progress for at least a minute.");
	if (site->oversized)
		put(out, &oversized, "Objects that are too large for the hub's etcd: %" PRId64 ".",
		    site->oversized);
	if (site->held_deletes)
		put(out, &deletes, "%" PRId64 " deletions wait for approval: they are too many.",
		    site->held_deletes);
	if (site->is_linked && site->lag_ms / 1000 > TROUBLE_LAG_S)
		put(out, &behind, "Has lacked something for %" PRId64 " s.", site->lag_ms / 1000);
	put_control_plane(out, &site->health, now_s);
}
