/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/status/trouble.h"

#include "shim/base/plural.h"
#include "sync/inspect/advice.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void trouble_say(struct out *out, const struct trouble_kind *kind, const char *format, ...)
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
	static const struct trouble_kind full = {
		"KedgeDatabaseFull", "critical",
		"If the disk is full, free space on it; writes "
		"then resume automatically. If the database has"
		" reached its quota, run `etcdctl compact REVISION`, "
		"`etcdctl defrag` and `etcdctl alarm disarm`."};
	static const struct trouble_kind almost = {
		"KedgeDatabaseAlmostFull", "warning",
		"Find out which keys grow. Then run `etcdctl compact REVISION` "
		"and `etcdctl defrag`, or raise"
		" `--quota-backend-bytes`."};
	static const struct trouble_kind disk = {
		"KedgeDiskAlmostFull", "critical",
		"Free space on the disk before writes are refused."};
	int64_t used = percent(health->database_bytes, health->quota_bytes);
	int64_t free_percent = percent(health->disk_free_bytes, health->disk_bytes);

	if (health->nospace_alarm)
		trouble_say(out, &full,
			    "Writes are refused, because the database or its disk is full.");
	else if (used >= TROUBLE_QUOTA_PERCENT)
		trouble_say(out, &almost, "The database has used %" PRId64 "%% of its quota.",
			    used);
	if (health->disk_bytes && free_percent < TROUBLE_DISK_FREE_PERCENT)
		trouble_say(out, &disk, "The disk has %" PRId64 "%% of its space left.",
			    free_percent);
}

/* --- the rest --------------------------------------------------------------------------------- */

static void put_certificate(struct out *out, const struct health *health, int64_t now_s)
{
	static const struct trouble_kind kind = {
		"KedgeCertificateExpires", "warning",
		"Renew the files of `--cert-file` and `--trusted-ca-file`. kedge reloads them when"
		" they change."};
	int64_t left_s = health->certificate_expiry_timestamp_seconds - now_s;

	if (!health->certificate_expiry_timestamp_seconds || left_s >= TROUBLE_CERTIFICATE_S)
		return;
	if (left_s < 0)
		trouble_say(out, &kind, "The certificate of the client port has expired.");
	else
		trouble_say(out, &kind, "The certificate of the client port expires in %s.",
			    COUNTED(left_s / DAY_S, "day"));
}

static void put_backup(struct out *out, const struct health *health, int64_t now_s)
{
	static const struct trouble_kind kind = {
		"KedgeBackupTooOld", "info",
		"Run `kedge snapshot save FILE`, and copy FILE to another machine."};
	int64_t age_s = now_s - health->backup_timestamp_seconds;

	if (!health->backup_timestamp_seconds)
		trouble_say(out, &kind, "The database has never been backed up.");
	else if (age_s < -DAY_S)
		trouble_say(out, &kind,
			    "The age of the newest backup is unknown, because it is dated in the "
			    "future.");
	else if (age_s > TROUBLE_BACKUP_S)
		trouble_say(out, &kind, "The newest backup is %" PRId64 " days old.",
			    age_s / DAY_S);
}

void trouble_put(struct out *out, const struct health *health, int64_t now_s)
{
	static const struct trouble_kind damaged = {
		"KedgeDataDamaged", "critical",
		"kedge repairs what it can by itself. If this problem stays, `kedge check` lists "
		"the keys whose values are lost. Stop the server, or both members of a pair, and "
		"run `kedge repair --from SNAPSHOT` "
		"with a snapshot that has them, or `kedge repair --accept-loss` to give them up."};
	static const struct trouble_kind slow = {
		"KedgeDiskSlow", "warning",
		"Check whether other programs write to this disk, and whether the SD card or SSD is"
		" worn out."};

	if (health->corrupt_alarm)
		trouble_say(out, &damaged, "The database is corrupt.");
	put_space(out, health);
	if (health->slowest_commit_milliseconds > TROUBLE_COMMIT_MS)
		trouble_say(out, &slow,
			    "The slowest commit took up to %" PRId64 " ms in the last minute.",
			    health->slowest_commit_milliseconds);
	put_certificate(out, health, now_s);
	put_backup(out, health, now_s);
}

void trouble_put_lockout(struct out *out, const struct lockout_report *report)
{
	const struct trouble_kind kind = {
		"KedgeClientsLockedOut", report->level == LOCKOUT_CRITICAL ? "critical" : "warning",
		report->remedy};

	if (report->level)
		trouble_say(out, &kind, "%s", report->problem);
}

void trouble_put_restored(struct out *out)
{
	static const struct trouble_kind kind = {
		"KedgeHubEtcdRestored", "critical",
		"Check `kedge site list`, remove those sites again, then run `kedge site"
		" confirm-restore`."};

	trouble_say(out, &kind,
		    "The hubs' etcd was restored from a snapshot. Sites that were removed after the"
		    " snapshot may be admitted again.");
}

void trouble_put_not_compacted(struct out *out)
{
	static const struct trouble_kind kind = {
		"KedgeHubEtcdNotCompacted", "warning",
		"Start etcd with `--auto-compaction-retention=1h`. kedge never compacts an "
		"external etcd, because it may have other users."};

	trouble_say(out, &kind,
		    "Nothing compacts the hubs' etcd, so it grows until it refuses writes.");
}

static bool is_in_open_list(const struct out *out, const char *alert)
{
	const json_t *trouble;
	size_t i;

	json_array_foreach(out->open[out->depth - 1], i, trouble)
	{
		const char *name = json_string_value(json_object_get(trouble, "alert"));

		if (name && !strcmp(name, alert))
			return true;
	}
	return false;
}

/* Rewrites the remedies from the index `first` on, for a reader who is not at that site. */
static void address_remedies(struct out *out, size_t first, const char *place, const char *site)
{
	const json_t *troubles = out->open[out->depth - 1];

	for (size_t i = first; !out->err && i < json_array_size(troubles); i++) {
		json_t *trouble = json_array_get(troubles, i);
		const char *remedy = json_string_value(json_object_get(trouble, "do"));

		json_object_set_new(trouble, "do",
				    json_sprintf("%s%s", place, ADVICE(remedy, site)));
	}
}

static void put_holds(struct out *out, const struct fleet_site *site, int64_t now_s)
{
	const struct held_summary *holds = &site->holds;
	int64_t age_s = now_s - holds->reported_ms / 1000;
	char todo[256] = "Run `kedge pending list` at the site.", age[96] = "";
	const struct trouble_kind kind = {"KedgeSiteHoldsChanges", "warning", todo};

	if (!site->is_linked && holds->reported_ms && age_s >= 0)
		snprintf(age, sizeof(age),
			 " The site reported this %" PRId64 " min ago, and is disconnected.",
			 age_s / 60);
	if (!holds->key[0]) {
		trouble_say(out, &kind,
			    "The site holds %s. The hub cannot know which or why, because %s.%s",
			    COUNTED(holds->count, "change"),
			    site->enrolled.profile == PROFILE_SHARED
				    ? "shared sites report only a count"
				    : "the site runs release 0.4.0 or earlier",
			    age);
		return;
	}
	snprintf(
		todo, sizeof(todo),
		"Run `kedge pending list --site %s`%s to see how to approve or reject the changes.",
		site->enrolled.name, site->is_elsewhere ? " on the hub that serves the site" : "");
	trouble_say(out, &kind, "The site holds %s%s %s: %s.%s", COUNTED(holds->count, "change"),
		    holds->set_count < holds->count ? ", including" : " to", holds->key, holds->why,
		    age);
}

void trouble_put_site(struct out *out, const struct fleet_site *site, int64_t now_s)
{
	size_t first = json_array_size(out->open[out->depth - 1]);
	const char *name = site->enrolled.name;
	struct listed_problem problem;

	trouble_put_link(out, site, now_s);
	address_remedies(out, first, "", name);
	if (site->holds.count)
		put_holds(out, site, now_s);
	first = json_array_size(out->open[out->depth - 1]);
	if (site->told_ms)
		trouble_put(out, &site->health, now_s);
	address_remedies(out, first, strcmp(name, "hub") ? "At the site: " : "At the hub: ", NULL);
	for (size_t at = 0; !out->err && problem_list_next(&site->problems, &at, &problem);) {
		const struct trouble_kind kind = {problem.name, problem_severity(&problem),
						  "Follow the runbook of this alert. `kedge "
						  "status` at the site has the details."};

		if (!is_in_open_list(out, problem.name))
			trouble_say(out, &kind, "The site reports the problem %s.", problem.name);
	}
}

void trouble_put_kube(struct out *out, const struct kube_certificates *certificates, int64_t now_s)
{
	size_t soon = kube_certificates_soon(certificates, now_s);
	char names[KUBE_TEXT_BYTES];

	for (size_t i = 0; i < soon; i++) {
		const struct kube_certificate *first = &certificates->soonest[i];
		const struct trouble_kind kind = {
			"KedgeControlPlaneCertificateExpires",
			first->expiry_s - now_s < TROUBLE_CERTIFICATE_S ? "critical" : "warning",
			kube_certificate_mend(first)};

		if (kube_certificates_name(certificates, i, now_s, names))
			trouble_say(out, &kind, "Kubernetes control plane: %s.", names);
	}
}

static void put_control_plane(struct out *out, const struct health *health, int64_t now_s)
{
	static const struct trouble_kind kind = {
		"KedgeControlPlaneCertificateExpires", "warning",
		"Run `kedge doctor` on that server to see how to renew it."};
	int64_t expiry_s = health->control_plane_certificate_expiry_timestamp_seconds;
	int64_t left_s = expiry_s - now_s;

	if (expiry_s && left_s < 0)
		trouble_say(out, &kind,
			    "A certificate of its Kubernetes control plane expired %s ago.",
			    COUNTED(-left_s / DAY_S, "day"));
	else if (expiry_s && left_s < KUBE_SOON_S)
		trouble_say(out, &kind,
			    "A certificate of its Kubernetes control plane expires in %s.",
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
			  : "Get a new token at the hub, then run `kedge join --replace -` here.");
}

/* This is only a notice, because a user may want such an object in the twin alone. */
static void put_unreplicated(struct out *out, int64_t count)
{
	if (!count)
		return;
	out_begin(out, NULL);
	out_format(out, "alert", "%s", "");
	out_format(out, "condition", "not-replicated");
	out_format(out, "severity", "info");
	out_format(out, "says", "Objects in the twin that do not reach the site: %" PRId64 ".",
		   count);
	out_format(out, "do",
		   "`kedge status` at the hub that serves the site names them and the causes.");
	out_end(out);
}

void trouble_put_link(struct out *out, const struct fleet_site *site, int64_t now_s)
{
	static const struct trouble_kind away = {
		"KedgeSiteAway", "warning",
		"Check the network, then run `kedge status` at the site. The hub and the site keep"
		" serving, and they sync when they reconnect."};
	static const struct trouble_kind deletes = {
		"KedgeBreakerOpen", "critical",
		"Run `kedge pending list`, then `kedge pending approve --all` or `kedge pending "
		"reject --all`."};
	static const struct trouble_kind behind = {
		"KedgeLagGrowing", "warning",
		"Check the bandwidth of the network, and the CPU and disk of the hub and the"
		" site."};
	static const struct trouble_kind oversized = {
		"KedgeObjectTooLargeForEtcd", "warning",
		"`kedge pending list` names the objects. Make them smaller, or raise etcd's"
		" `--max-request-bytes` and approve them."};
	const struct trouble_kind stalled = {"KedgeSyncStalled", "critical", site->stall};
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
		trouble_say(out, &away,
			    site->seen_ms ? "Disconnected for %" PRId64 " min."
					  : "Disconnected since this server started.",
			    away_s / 60);
	if (site->stall)
		trouble_say(out, &stalled,
			    "Replication has made no progress for at least a minute.");
	if (site->oversized)
		trouble_say(out, &oversized,
			    "Objects that are too large for the hub's etcd: %" PRId64 ".",
			    site->oversized);
	if (site->held_deletes)
		trouble_say(out, &deletes, "The mass-deletion breaker holds %s for approval.",
			    COUNTED(site->held_deletes, "deletion"));
	if (site->is_linked && site->lag_ms / 1000 > TROUBLE_LAG_S)
		trouble_say(out, &behind, "Replication is %" PRId64 " s behind.",
			    site->lag_ms / 1000);
	put_unreplicated(out, site->unreplicated);
	put_control_plane(out, &site->health, now_s);
}
