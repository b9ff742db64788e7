/* SPDX-License-Identifier: Apache-2.0 */
/* problem_table.h - every problem that kedge reports, with its severity and its default remedy.
 *
 * A name appears in JSON, in metrics and in reports to the hub, so it must not change.  Each has a
 * runbook in docs/alerts.md.  In a remedy, a command stands between backticks.  Pure values. */
#ifndef SHIM_BASE_PROBLEM_TABLE_H
#define SHIM_BASE_PROBLEM_TABLE_H

#include <stdbool.h>

/* The most severe comes first. */
enum severity {
	SEVERITY_CRITICAL,
	SEVERITY_WARNING,
	SEVERITY_UNKNOWN, /* a check could not run */
	SEVERITY_INFO,
	SEVERITY_NONE, /* the worst severity of an empty list */
};

#define SEE_PAIR_STATUS "Run `kedge pair status` on both members."
#define SEE_DOCTOR "Run `kedge doctor` on that machine."
#define SHARED_SITE_REMEDY \
	"At the hub, run `kedge site remove NAME` and then `kedge site add NAME`. At the site, " \
	"pass the new token to `kedge join --replace -`. The site keeps its data, and gets a twin."

/* X(identifier, name, usual severity, default remedy) */
#define PROBLEM_TABLE(X) \
	X(DATA_DAMAGED, "KedgeDataDamaged", CRITICAL, \
	  "kedge repairs what it can by itself. If this problem stays, `kedge check` lists the " \
	  "keys whose values are lost. Stop the server, or both members of a pair, and run " \
	  "`kedge repair --from SNAPSHOT` with a snapshot that has them, or `kedge repair " \
	  "--accept-loss` to give them up.") \
	X(CANNOT_COMMIT, "KedgeCannotCommit", CRITICAL, \
	  "`kedge status` names the cause. If it is the disk, see `dmesg` and `df`. kedge " \
	  "continues when the disk works again.") \
	X(RESTARTING, "KedgeRestarting", WARNING, \
	  "Find the cause with `journalctl -u kedge`, and look for the OOM killer in `dmesg`. " \
	  "This problem ends when the server has run for 10 minutes.") \
	X(STATE_FILE_INVALID, "KedgeStateFileInvalid", CRITICAL, \
	  "Run `kedge status` before any restart; it names the file and the remedy.") \
	X(INODES_LOW, "KedgeInodesLow", CRITICAL, \
	  "Delete files that are no longer needed; see `df -i`.") \
	X(DISK_FAILING, "KedgeDiskFailing", WARNING, \
	  "Replace the disk.") \
	X(KEPT_FILES_LARGE, "KedgeKeptFilesLarge", WARNING, \
	  "Move the files and directories named kedge.db.*-N, kedge.db.damaged and " \
	  "kedge.db.repaired to another disk. kedge does not delete them to free space, " \
	  "because they may have the only copy of a write.") \
	X(CLOCK_WRONG, "KedgeClockWrong", WARNING, \
	  "Set the clock; `timedatectl` shows whether it is synchronized.") \
	X(CLIENTS_LOCKED_OUT, "KedgeClientsLockedOut", CRITICAL, \
	  "Run `kedge status` to see which client needs a user or a certificate.") \
	X(CLIENTS_WAIT, "KedgeClientsWait", WARNING, \
	  "No action is needed while the revision keeps rising.") \
	X(DATABASE_FULL, "KedgeDatabaseFull", CRITICAL, \
	  "If the disk is full, free space on it. If the database stays at its quota, delete " \
	  "objects or raise `--quota-backend-bytes`. `kedge status` on that server shows the " \
	  "cause, and whether writes then resume automatically.") \
	X(DATABASE_ALMOST_FULL, "KedgeDatabaseAlmostFull", WARNING, \
	  "Find out which keys grow, and delete those that you do not need, or raise " \
	  "`--quota-backend-bytes`. Without Kubernetes or sync, also compact and defragment.") \
	X(DISK_ALMOST_FULL, "KedgeDiskAlmostFull", CRITICAL, \
	  "Free space on the disk before writes are refused.") \
	X(DISK_SLOW, "KedgeDiskSlow", WARNING, \
	  "Check whether other programs write to this disk, and whether the SD card or SSD is " \
	  "worn out.") \
	X(OUT_OF_FILES, "KedgeOutOfFiles", WARNING, \
	  "Look for a client that leaks connections, or raise LimitNOFILE in the systemd unit.") \
	X(CERTIFICATE_EXPIRES, "KedgeCertificateExpires", WARNING, \
	  "Renew the files of `--cert-file` and `--trusted-ca-file`. kedge reloads them when " \
	  "they change.") \
	X(CONTROL_PLANE_CERTIFICATE_EXPIRES, "KedgeControlPlaneCertificateExpires", WARNING, \
	  "Run `kedge doctor` on that server to see how to renew it.") \
	X(BACKUP_TOO_OLD, "KedgeBackupTooOld", INFO, \
	  "Run `kedge snapshot save FILE`, and copy FILE to another machine.") \
	X(JOIN_FAILED, "KedgeJoinFailed", WARNING, \
	  "Run `kedge status` to see the cause. The join is retried.") \
	X(SITE_AWAY, "KedgeSiteAway", WARNING, \
	  "Check the network, then run `kedge status` at the site. The hub and the site keep " \
	  "serving, and they sync when they reconnect.") \
	X(SITE_REFUSED, "KedgeSiteRefused", CRITICAL, \
	  "Follow the hub's advice. If it gives none, get a new token at the hub, then run " \
	  "`kedge join --replace -` here.") \
	X(SYNC_UNSUPPORTED, "KedgeSyncUnsupported", CRITICAL, \
	  "Install the new package on each machine that has the old release. Sync then continues " \
	  "without a loss.") \
	X(SITE_DUPLICATE, "KedgeSiteDuplicate", CRITICAL, \
	  "`kedge status` at the hub shows its address. Shut it down, or run `kedge status` on " \
	  "it for the remedy. This problem ends 30 minutes after its last attempt to connect.") \
	X(SITE_UNKNOWN, "KedgeSiteUnknown", WARNING, \
	  "Run `kedge status` at the site; it shows how to get and use a new token.") \
	X(FLEET_ON_HOLD, "KedgeFleetOnHold", WARNING, \
	  "Repeat the releases and withdrawals that the backup lacks. Then run `kedge fleet " \
	  "recover`, check its list, and run `kedge fleet recover --yes`.") \
	X(SITE_NOT_RENEWED, "KedgeSiteNotRenewed", WARNING, \
	  "Check that the site connects, and that its clock is right. Its log says why a " \
	  "renewal fails.") \
	X(SITES_LACK_ADDRESSES, "KedgeSitesLackAddresses", WARNING, \
	  "`kedge site list` shows the sites. A site learns the addresses when it connects, if " \
	  "its address was not chosen at the site.") \
	X(OLD_KEY_VALID, "KedgeOldKeyValid", WARNING, \
	  "Keep the former member off. The site changes its key by itself when it reaches the " \
	  "hub.") \
	X(SITE_HOLDS_CHANGES, "KedgeSiteHoldsChanges", WARNING, \
	  "Run `kedge pending list` at the site.") \
	X(ENGINE_DEAD, "KedgeEngineDead", CRITICAL, \
	  "Fix the cause that the server's log names, then run `kedge resume`.") \
	X(BREAKER_OPEN, "KedgeBreakerOpen", CRITICAL, \
	  "Run `kedge pending list`, then `kedge pending approve --all` or `kedge pending " \
	  "reject --all`.") \
	X(SYNC_STALLED, "KedgeSyncStalled", CRITICAL, \
	  "Run `kedge status` at the hub and at the site.") \
	X(LAG_GROWING, "KedgeLagGrowing", WARNING, \
	  "Check the bandwidth of the network, and the CPU and disk of the hub and the site.") \
	X(SITES_DIFFER, "KedgeSitesDiffer", WARNING, \
	  "Run `kedge doctor --bundle FILE` on both, and follow the runbook of this alert.") \
	X(KEY_TOO_LARGE, "KedgeKeyTooLarge", WARNING, \
	  "The server's log names the object and the limit to raise.") \
	X(OBJECT_TOO_LARGE_FOR_ETCD, "KedgeObjectTooLargeForEtcd", WARNING, \
	  "`kedge pending list` names the objects. Make them smaller, or raise etcd's " \
	  "`--max-request-bytes` and approve them.") \
	X(NOT_REPLICATED, "KedgeNotReplicated", INFO, \
	  "`kedge status` at the hub that serves the site names them and the causes.") \
	X(PREFIX_MISMATCH, "KedgePrefixMismatch", CRITICAL, \
	  "Run `kedge status` at the site; it names the prefix and the remedy.") \
	X(POD_ACCESS_BROKEN, "KedgePodAccessBroken", WARNING, \
	  "Run `kedge status` to see the cause.") \
	X(ADMISSION_INCOMPLETE, "KedgeAdmissionIncomplete", WARNING, \
	  "Give the site a credential for its API server. `kedge status` there names the cause.") \
	X(EDIT_LOST, "KedgeEditLost", WARNING, \
	  "Run `kedge conflicts list`, and resolve the conflict or restore the value. To accept " \
	  "the loss, run `kedge conflicts acknowledge KEY`.") \
	X(CONFLICT_JOURNAL_FULL, "KedgeConflictJournalFull", WARNING, \
	  "Run `kedge conflicts list`, and restore the values that you need before they are " \
	  "dropped too.") \
	X(WRITES_RESENT, "KedgeWritesResent", INFO, \
	  "Check the entries with the state \"resent\" in `kedge conflicts list`, and delete " \
	  "again what should not exist.") \
	X(HUB_ETCD_AWAY, "KedgeHubEtcdAway", CRITICAL, \
	  "Check etcd, the network, and the `--sync-etcd` options of this hub. The hub " \
	  "continues by itself when etcd answers.") \
	X(HUB_ETCD_FULL, "KedgeHubEtcdFull", CRITICAL, \
	  "Run `etcdctl compact REVISION`, `etcdctl defrag` and `etcdctl alarm disarm` against " \
	  "that etcd.") \
	X(HUB_ETCD_ALMOST_FULL, "KedgeHubEtcdAlmostFull", WARNING, \
	  "Compact and defragment that etcd, or raise its `--quota-backend-bytes`.") \
	X(HUB_ETCD_RESTORED, "KedgeHubEtcdRestored", CRITICAL, \
	  "Check `kedge site list`, remove those sites again, then run `kedge site " \
	  "confirm-restore`.") \
	X(HUB_ETCD_NOT_COMPACTED, "KedgeHubEtcdNotCompacted", WARNING, \
	  "Start etcd with `--auto-compaction-retention=1h`. kedge never compacts an external " \
	  "etcd, because it may have other users.") \
	X(PAIR_WAITS, "KedgePairWaits", CRITICAL, SEE_PAIR_STATUS) \
	X(PAIR_ALONE, "KedgePairAlone", WARNING, SEE_PAIR_STATUS) \
	X(PAIR_UNSURE, "KedgePairUnsure", WARNING, SEE_PAIR_STATUS) \
	X(PAIR_WITNESS_SILENT, "KedgePairWitnessSilent", WARNING, SEE_PAIR_STATUS) \
	X(PAIR_SPLIT_BRAIN, "KedgePairSplitBrain", CRITICAL, SEE_PAIR_STATUS) \
	X(PAIR_DIVERGED, "KedgePairDiverged", CRITICAL, SEE_PAIR_STATUS) \
	X(PAIR_INCIDENT, "KedgePairIncident", WARNING, SEE_PAIR_STATUS) \
	X(PAIR_FAULT, "KedgePairFault", CRITICAL, SEE_PAIR_STATUS) \
	X(PAIR_FAILOVER_BLOCKED, "KedgePairFailoverBlocked", WARNING, SEE_PAIR_STATUS) \
	X(PAIR_SETTING_MISMATCH, "KedgePairSettingMismatch", WARNING, SEE_PAIR_STATUS) \
	X(SERVER_DOWN, "KedgeServerDown", CRITICAL, \
	  "Run `systemctl start kedge`. `journalctl -u kedge` shows why the server stopped.") \
	X(CONFIGURATION_INVALID, "KedgeConfigurationInvalid", CRITICAL, \
	  "Run `kedge config check`, and correct what it reports.") \
	X(KUBERNETES_DOWN, "KedgeKubernetesDown", CRITICAL, \
	  "Read the log of Kubernetes, for example with `journalctl -u k3s`.") \
	X(KUBERNETES_USES_OTHER_STORE, "KedgeKubernetesUsesOtherStore", CRITICAL, SEE_DOCTOR) \
	X(KUBERNETES_CANNOT_RESTART, "KedgeKubernetesCannotRestart", CRITICAL, SEE_DOCTOR) \
	X(PODS_CANNOT_RUN, "KedgePodsCannotRun", CRITICAL, SEE_DOCTOR) \
	X(POD_NETWORK_BROKEN, "KedgePodNetworkBroken", CRITICAL, SEE_DOCTOR) \
	X(FAILOVER_BROKEN, "KedgeFailoverBroken", WARNING, SEE_DOCTOR) \
	X(VIRTUAL_IP_BROKEN, "KedgeVirtualIpBroken", CRITICAL, SEE_DOCTOR) \
	X(WORKLOAD_CANNOT_FAIL_OVER, "KedgeWorkloadCannotFailOver", INFO, \
	  "Make the workload's images and volumes available on both machines.") \
	X(MACHINE_CHECK, "KedgeMachineCheck", WARNING, SEE_DOCTOR) \
	X(CHECKS_STALE, "KedgeChecksStale", UNKNOWN, \
	  "Run `systemctl status kedge-check.timer kedge-check.service`.")

enum problem_id {
	PROBLEM_NOTICE, /* has no name, and needs no operator */
#define PROBLEM_ID(id, name, severity, remedy) PROBLEM_##id,
	PROBLEM_TABLE(PROBLEM_ID)
#undef PROBLEM_ID
};

struct problem_kind {
	const char *name;
	enum severity severity;
	const char *remedy;
};

extern const struct problem_kind problem_kinds[]; /* indexed by enum problem_id */

/* Returns PROBLEM_NOTICE if the table lacks the name, which a newer release may have sent. */
enum problem_id problem_named(const char *name);

/* "critical", "warning", "unknown", "info" or "none". */
const char *severity_name(enum severity severity);
/* Returns SEVERITY_NONE for NULL, and SEVERITY_UNKNOWN for a word that names no severity. */
enum severity severity_named(const char *name);

static inline bool severity_needs_operator(enum severity severity)
{
	return severity <= SEVERITY_WARNING;
}

#endif
