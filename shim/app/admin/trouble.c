/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/admin/trouble.h"

#include "shim/base/plural.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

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

int trouble_rank(const json_t *trouble)
{
	const char *severity = json_string_value(json_object_get(trouble, "severity"));

	if (!severity || !strcmp(severity, "info"))
		return 2;
	return strcmp(severity, "critical") ? 1 : 0;
}

void trouble_sort(json_t *troubles)
{
	for (size_t i = 1; i < json_array_size(troubles); i++) {
		json_t *moved = json_incref(json_array_get(troubles, i));
		size_t at = i;

		for (; at && trouble_rank(json_array_get(troubles, at - 1)) > trouble_rank(moved);
		     at--)
			json_array_set(troubles, at, json_array_get(troubles, at - 1));
		json_array_set_new(troubles, at, moved);
	}
}

static int64_t percent(int64_t part, int64_t whole)
{
	return whole ? (int64_t)(100.0 * (double)part / (double)whole) : 0;
}

/* --- space ------------------------------------------------------------------------------------ */

static void put_space(struct out *out, const struct health *health)
{
	static const struct kind full = {"KedgeDatabaseFull", "critical",
					 "Free space on the disk or raise `--quota-backend-bytes`. "
					 "Then run `etcdctl compact`,"
					 " `etcdctl defrag` and `etcdctl alarm disarm`."};
	static const struct kind almost = {"KedgeDatabaseAlmostFull", "warning",
					   "Find out which keys grow. Then run `etcdctl compact` "
					   "and `etcdctl defrag`, or raise"
					   " `--quota-backend-bytes`."};
	static const struct kind disk = {"KedgeDiskAlmostFull", "critical",
					 "Free space on the disk before writes are refused."};
	int64_t used = percent(health->database_bytes, health->quota_bytes);
	int64_t free_percent = percent(health->disk_free_bytes, health->disk_bytes);

	if (health->nospace_alarm)
		put(out, &full, "Writes are refused, because the database or its disk is full.");
	else if (used >= TROUBLE_QUOTA_PERCENT)
		put(out, &almost, "The database has used %" PRId64 "%% of its quota.", used);
	if (health->disk_bytes && free_percent < TROUBLE_DISK_FREE_PERCENT)
		put(out, &disk, "The disk has %" PRId64 "%% of its space left.", free_percent);
}

/* --- the rest --------------------------------------------------------------------------------- */

static void put_certificate(struct out *out, const struct health *health, int64_t now_s)
{
	static const struct kind kind = {
		"KedgeCertificateExpires", "warning",
		"Renew the files of `--cert-file` and `--trusted-ca-file`. kedge reloads them when"
		" they change."};
	int64_t left_s = health->certificate_expiry_timestamp_seconds - now_s;

	if (!health->certificate_expiry_timestamp_seconds || left_s >= TROUBLE_CERTIFICATE_S)
		return;
	if (left_s < 0)
		put(out, &kind, "The certificate of the client port has expired.");
	else
		put(out, &kind, "The certificate of the client port expires in %s.",
		    COUNTED(left_s / DAY_S, "day"));
}

static void put_backup(struct out *out, const struct health *health, int64_t now_s)
{
	static const struct kind kind = {
		"KedgeBackupTooOld", "info",
		"Run `kedge snapshot save FILE`, and copy FILE to another machine."};
	int64_t age_s = now_s - health->backup_timestamp_seconds;

	if (!health->backup_timestamp_seconds)
		put(out, &kind, "The database has never been backed up.");
	else if (age_s > TROUBLE_BACKUP_S)
		put(out, &kind, "The newest backup is %" PRId64 " days old.", age_s / DAY_S);
}

void trouble_put(struct out *out, const struct health *health, int64_t now_s)
{
	static const struct kind damaged = {
		"KedgeDataDamaged", "critical",
		"Run `kedge check` to see what is corrupt. Then run `kedge repair`, or restore a"
		" backup."};
	static const struct kind slow = {
		"KedgeDiskSlow", "warning",
		"Check whether other programs write to this disk, and whether the SD card or SSD is"
		" worn out."};

	if (health->corrupt_alarm)
		put(out, &damaged, "The database is corrupt.");
	put_space(out, health);
	if (health->slowest_commit_milliseconds > TROUBLE_COMMIT_MS)
		put(out, &slow, "The slowest commit took up to %" PRId64 " ms in the last minute.",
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
			put(out, &kind, "Kubernetes control plane: %s.", names);
	}
}

static void put_control_plane(struct out *out, const struct health *health, int64_t now_s)
{
	static const struct kind kind = {
		"KedgeControlPlaneCertificateExpires", "warning",
		"Run `kedge doctor` on that server to see how to renew it."};
	int64_t expiry_s = health->control_plane_certificate_expiry_timestamp_seconds;
	int64_t left_s = expiry_s - now_s;

	if (expiry_s && left_s < 0)
		put(out, &kind, "A certificate of its Kubernetes control plane expired %s ago.",
		    COUNTED(-left_s / DAY_S, "day"));
	else if (expiry_s && left_s < KUBE_SOON_S)
		put(out, &kind, "A certificate of its Kubernetes control plane expires in %s.",
		    COUNTED(left_s / DAY_S, "day"));
}

/* A problem that no alert covers has a `condition` instead. */
static void put_condition(struct out *out, const char *condition, const char *says,
			  const char *todo)
{
	out_begin(out, NULL);
	out_format(out, "alert", "%s", "");
	out_format(out, "condition", "%s", condition);
	out_format(out, "severity", "critical");
	out_format(out, "says", "%s", says);
	out_format(out, "do", "%s", todo);
	out_end(out);
}

/* The hub's first sentence is the cause, and the rest is the remedy. */
static void put_refusal(struct out *out, const char *refusal)
{
	const char *end = strstr(refusal, ". ");
	char says[2 * ENROL_PROBLEM_BYTES];

	snprintf(says, sizeof(says), "The hub refuses this site, so nothing replicates: %.*s.",
		 (int)(end ? (size_t)(end - refusal) : strlen(refusal)), refusal);
	put_condition(out, "refused", says,
		      end ? end + 1 + strspn(end + 1, " ")
			  : "Get a new token at the hub, then run `kedge join --replace` here.");
}

void trouble_put_link(struct out *out, const struct fleet_site *site, int64_t now_s)
{
	static const struct kind away = {
		"KedgeSiteAway", "warning",
		"Check the network, then run `kedge status` at the site. The hub and the site keep"
		" serving, and they sync when they reconnect."};
	static const struct kind deletes = {
		"KedgeBreakerOpen", "critical",
		"Run `kedge pending list`, then `kedge pending approve` or `kedge pending"
		" reject`."};
	static const struct kind behind = {
		"KedgeLagGrowing", "warning",
		"Check the bandwidth of the network, and the CPU and disk of the hub and the"
		" site."};
	static const struct kind oversized = {
		"KedgeObjectTooLargeForEtcd", "warning",
		"`kedge pending list` names the objects. Make them smaller, or raise etcd's"
		" `--max-request-bytes` and approve them."};
	const struct kind stalled = {"KedgeSyncStalled", "critical", site->stall};
	int64_t away_s = now_s - site->seen_ms / 1000;

	if (site->has_duplicate)
		put_condition(
			out, "duplicate",
			"The hub rejected a second machine that has the identity of this site.",
			"`kedge status` at the hub shows its address. Shut it down, or run `kedge"
			" status` on it for the remedy. This problem ends 30 minutes after its"
			" last attempt to connect.");
	if (site->refusal)
		put_refusal(out, site->refusal);
	else if (!site->is_linked && site->enrolled.state == SITE_JOINED &&
		 (!site->seen_ms || away_s > TROUBLE_AWAY_S))
		put(out, &away,
		    site->seen_ms ? "Disconnected for %" PRId64 " min."
				  : "Disconnected since this server started.",
		    away_s / 60);
	if (site->is_linked && site->stall)
		put(out, &stalled, "Replication has made no progress for at least a minute.");
	if (site->oversized)
		put(out, &oversized, "Objects that are too large for the hub's etcd: %" PRId64 ".",
		    site->oversized);
	if (site->held_deletes)
		put(out, &deletes, "The mass-deletion breaker holds %s for approval.",
		    COUNTED(site->held_deletes, "deletion"));
	if (site->is_linked && site->lag_ms / 1000 > TROUBLE_LAG_S)
		put(out, &behind, "Replication is %" PRId64 " s behind.", site->lag_ms / 1000);
	put_control_plane(out, &site->health, now_s);
}
