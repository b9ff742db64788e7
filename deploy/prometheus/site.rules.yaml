# SPDX-License-Identifier: Apache-2.0
# Rules for every kedge server that Prometheus scrapes. The job name must contain "kedge"; the recording rules also
# accept "etcd". Runbooks: docs/alerts.md. Test: promtool test rules site.test.yaml
groups:
  - name: kedge-records
    rules:
      - record: kedge:commit_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*(kedge|etcd).*"}[5m])))
      - record: kedge:requests:rate5m
        expr: sum by (job, instance, grpc_method) (rate(grpc_server_handled_total{job=~".*(kedge|etcd).*"}[5m]))
      - record: kedge:errors:rate5m
        expr: sum by (job, instance, grpc_method) (rate(grpc_server_handled_total{job=~".*(kedge|etcd).*",grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m]))
      - record: kedge:database_used:ratio
        expr: (kedge_quota_used_bytes or etcd_mvcc_db_total_size_in_bytes) / on (job, instance) (etcd_server_quota_backend_bytes > 0)
      - record: kedge:disk_free:ratio
        expr: kedge_disk_free_bytes / on (job, instance) (kedge_disk_bytes > 0)

  - name: kedge-site
    rules:
      - alert: KedgeDown
        expr: up{job=~".*kedge.*"} == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "kedge on {{ $labels.instance }} is down or unreachable"
          description: "Prometheus has been unable to scrape kedge for 3 minutes. If kedge is down, the API server that uses it cannot read or write."
          runbook_url: "docs/alerts.md#kedgedown"
      - alert: KedgeRestarting
        expr: changes(process_start_time_seconds{job=~".*kedge.*"}[30m]) > 2 or on (job, instance) max without (problem, severity) (kedge_problem{problem="KedgeRestarting"})
        labels: {severity: warning}
        annotations:
          summary: "kedge on {{ $labels.instance }} is restarting repeatedly"
          description: "kedge has started several times in a short period. Check its exit status and the last lines of its log."
          runbook_url: "docs/alerts.md#kedgerestarting"
      # These problems have no rule of their own.
      - alert: KedgeNeedsOperator
        expr: kedge_problem{problem=~"Kedge(ClientsWait|JoinFailed|SiteRefused|SyncUnsupported|SiteDuplicate|SiteUnknown|FleetOnHold|SitesLackAddresses|OldKeyValid|PrefixMismatch|PodAccessBroken|AdmissionIncomplete|ServerDown|ConfigurationInvalid|KubernetesDown|KubernetesUsesOtherStore|KubernetesCannotRestart|PodsCannotRun|PodNetworkBroken|FailoverBroken|VirtualIpBroken|MachineCheck|ChecksStale)"} == 1 unless kedge_problem{problem="KedgeSitesLackAddresses",severity="unknown"} or (kedge_problem{problem="KedgeControlPlaneCertificateExpires"} == 1 unless on (job, instance) kedge_control_plane_certificate_expiry_timestamp_seconds)
        for: 2m
        labels: {severity: '{{ if eq $labels.severity "critical" }}critical{{ else }}warning{{ end }}'}
        annotations:
          summary: "kedge on {{ $labels.instance }} reports the problem {{ $labels.problem }}"
          description: "Run `kedge status` to see the cause and the remedy."
          runbook_url: "docs/alerts.md#kedgeneedsoperator"
      - alert: KedgeDataDamaged
        expr: kedge_corrupt_alarm == 1 or on (job, instance) kedge_pair_condition{condition="repairing"} == 1
        labels: {severity: critical}
        annotations:
          summary: "the data of kedge on {{ $labels.instance }} is corrupt"
          description: "Reads of the corrupt data fail. A member of a pair repairs itself. Otherwise run `kedge check`, then repair the database or restore a snapshot."
          runbook_url: "docs/alerts.md#kedgedatadamaged"
      - alert: KedgeCannotCommit
        expr: kedge_problem{problem="KedgeCannotCommit"} == 1 or on (job, instance) kedge_pair_condition{condition="disk-stalled"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "kedge on {{ $labels.instance }} cannot commit writes"
          description: "The disk hangs or is read-only, or another process blocks the database. Run `kedge status` to see the cause."
          runbook_url: "docs/alerts.md#kedgecannotcommit"
      - alert: KedgeStateFileInvalid
        expr: kedge_problem{problem="KedgeStateFileInvalid"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "a file of kedge on {{ $labels.instance }} is missing or invalid"
          description: "The server may not survive a restart. Run `kedge status` first; it names the file and the remedy."
          runbook_url: "docs/alerts.md#kedgestatefileinvalid"
      - alert: KedgeInodesLow
        expr: kedge_problem{problem="KedgeInodesLow"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "the data disk of kedge on {{ $labels.instance }} has almost no free inodes"
          description: "kedge cannot renew a certificate or save a backup without creating a file."
          runbook_url: "docs/alerts.md#kedgeinodeslow"
      - alert: KedgeDiskFailing
        expr: kedge_problem{problem="KedgeDiskFailing"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the disk of kedge on {{ $labels.instance }} has corrupted data"
          description: "kedge has had to repair its database within the last 30 days. Replace the disk."
          runbook_url: "docs/alerts.md#kedgediskfailing"
      - alert: KedgeKeptFilesLarge
        expr: kedge_problem{problem="KedgeKeptFilesLarge"} == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "kept databases take much of the disk of kedge on {{ $labels.instance }}"
          description: "kedge does not delete the files named kedge.db.*-N to free space. Move them to another disk."
          runbook_url: "docs/alerts.md#kedgekeptfileslarge"
      - alert: KedgeClockWrong
        expr: kedge_problem{problem="KedgeClockWrong"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the clock of {{ $labels.instance }} is wrong"
          description: "Certificates are not valid yet by this clock, so connections may be rejected."
          runbook_url: "docs/alerts.md#kedgeclockwrong"
      - alert: KedgeClientsLockedOut
        expr: kedge_auth_lockout == 2
        labels: {severity: critical}
        annotations:
          summary: "authentication locks a client out of kedge on {{ $labels.instance }}"
          description: "Requests without a usable identity are refused repeatedly. Run `kedge status` to see the remedy."
          runbook_url: "docs/alerts.md#kedgeclientslockedout"
      - alert: KedgeDatabaseFull
        expr: kedge_nospace_alarm == 1
        labels: {severity: critical}
        annotations:
          summary: "kedge on {{ $labels.instance }} refuses writes"
          description: "The NOSPACE alarm is raised because the database has reached its quota or the disk is full."
          runbook_url: "docs/alerts.md#kedgedatabasefull"
      - alert: KedgeDatabaseAlmostFull
        expr: kedge:database_used:ratio > 0.85
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the database of kedge on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota"
          description: "kedge refuses writes when the database reaches --quota-backend-bytes."
          runbook_url: "docs/alerts.md#kedgedatabasealmostfull"
      - alert: KedgeDatabaseGrowing
        expr: predict_linear(etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*kedge.*"}[4h], 4 * 86400) > on (job, instance) (etcd_server_quota_backend_bytes > 0)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the database of kedge on {{ $labels.instance }} will reach its quota within 4 days"
          description: "At the growth rate of the last 4 hours, the database will be {{ $value | humanize1024 }}B in 4 days."
          runbook_url: "docs/alerts.md#kedgedatabasegrowing"
      - alert: KedgeDiskAlmostFull
        expr: kedge:disk_free:ratio < 0.10
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "the data disk of kedge on {{ $labels.instance }} has only {{ $value | humanizePercentage }} free"
          description: "kedge refuses writes when the disk is full. Check whether other programs are filling the disk."
          runbook_url: "docs/alerts.md#kedgediskalmostfull"
      - alert: KedgeDiskSlow
        expr: kedge:commit_seconds:p99_5m > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the 99th percentile commit latency of kedge on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "The disk is slow. Kubernetes leader election leases start to expire when writes take about 10 s."
          runbook_url: "docs/alerts.md#kedgediskslow"
      - alert: KedgeCommitsFail
        expr: increase(etcd_server_proposals_failed_total{job=~".*kedge.*"}[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "kedge on {{ $labels.instance }} cannot commit writes to its disk"
          description: "{{ $value | humanize }} commits failed in 15 minutes. Their clients received errors, and no acknowledged write was lost."
          runbook_url: "docs/alerts.md#kedgecommitsfail"
      - alert: KedgeRequestsFail
        expr: sum by (job, instance) (kedge:errors:rate5m) / sum by (job, instance) (kedge:requests:rate5m) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to kedge on {{ $labels.instance }} fail"
          description: "Check the API server's log for the errors, and the kedge status page for the slowest requests."
          runbook_url: "docs/alerts.md#kedgerequestsfail"
      - alert: KedgeOutOfFiles
        expr: process_open_fds{job=~".*kedge.*"} / process_max_fds > 0.80
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "kedge on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptor limit"
          description: "kedge refuses new client connections when it reaches the limit."
          runbook_url: "docs/alerts.md#kedgeoutoffiles"
      - alert: KedgeCertificateExpires
        expr: kedge_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the {{ $labels.file }} of kedge on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "After the certificate expires, TLS connections between kedge and its clients fail."
          runbook_url: "docs/alerts.md#kedgecertificateexpires"
      - alert: KedgeControlPlaneCertificateExpires
        expr: kedge_control_plane_certificate_expiry_timestamp_seconds - time() < 90 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.file }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "After this Kubernetes certificate expires, the control plane stops working. Run `kedge doctor` on the machine to get the renewal command."
          runbook_url: "docs/alerts.md#kedgecontrolplanecertificateexpires"
      - alert: KedgeBackupTooOld
        expr: time() - kedge_backup_timestamp_seconds > 2 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "kedge on {{ $labels.instance }} has no backup from the last 2 days"
          description: "If the disk fails now, all writes since the last backup are lost, or all data if there is no backup."
          runbook_url: "docs/alerts.md#kedgebackuptooold"

  - name: kedge-sync
    rules:
      - alert: KedgeEngineDead
        expr: kedge_sync_engine_dead == 1
        labels: {severity: critical}
        annotations:
          summary: "kedge on {{ $labels.instance }} has stopped syncing {{ $labels.site }}"
          description: "An error stopped the sync engine. Clients and other sites are not affected. Run `kedge status` to see the cause."
          runbook_url: "docs/alerts.md#kedgeenginedead"
      - alert: KedgeBreakerOpen
        expr: kedge_sync_breaker_open > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} deletions are pending approval on {{ $labels.instance }}"
          description: "The mass-deletion breaker for site {{ $labels.site }} has tripped. Review the deletions with `kedge pending list`."
          runbook_url: "docs/alerts.md#kedgebreakeropen"
      - alert: KedgeIncarnationChanged
        expr: changes(kedge_sync_incarnation[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "the data of {{ $labels.site }} on {{ $labels.instance }} was rolled back"
          description: "The site started a new incarnation. Possible causes are a restored backup, a copied data directory, or a disk that lost writes."
          runbook_url: "docs/alerts.md#kedgeincarnationchanged"
      - alert: KedgeWritesResent
        expr: increase(kedge_resent_reports_total[1h]) > 0 or (kedge_resent_reports_total > 0 unless kedge_resent_reports_total offset 1h)
        labels: {severity: warning}
        annotations:
          summary: "resent writes may have brought deleted objects back on {{ $labels.instance }}"
          description: "Check the entries with the state resent in `kedge conflicts list`."
          runbook_url: "docs/alerts.md#kedgewritesresent"
      - alert: KedgeEditLost
        expr: kedge_problem{problem="KedgeEditLost"} == 1
        labels: {severity: warning}
        annotations:
          summary: "an edit on {{ $labels.instance }} or in its twin has lost to a concurrent change"
          description: "`kedge status` names the object. Resolve the conflict, restore the value, or run `kedge conflicts acknowledge KEY`."
          runbook_url: "docs/alerts.md#kedgeeditlost"
      - alert: KedgeConflictJournalFull
        expr: kedge_problem{problem="KedgeConflictJournalFull"} == 1
        labels: {severity: warning}
        annotations:
          summary: "a conflict journal on {{ $labels.instance }} has dropped values"
          description: "Run `kedge conflicts list`, and restore the values that you need before they are dropped too."
          runbook_url: "docs/alerts.md#kedgeconflictjournalfull"
      - alert: KedgeConflictsPileUp
        expr: kedge_sync_conflicts > 20 and on (job, instance, site) kedge_sync_connected == 1 and on (job, instance, site) delta(kedge_sync_conflicts[1h]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} unresolved conflicts, and the number is growing"
          description: "The conflicts arise while {{ $labels.site }} is connected, so controllers at two sites are probably writing the same fields."
          runbook_url: "docs/alerts.md#kedgeconflictspileup"
      - alert: KedgeSitesDiffer
        expr: kedge_sync_state_root_equal == 0 and kedge_sync_state_root_timestamp_seconds > 0
        labels: {severity: warning}
        annotations:
          summary: "kedge on {{ $labels.instance }} and {{ $labels.site }} received the same writes, but their state hashes differed"
          description: "One of them lost or changed data outside of sync. `kedge status` names the objects that differ."
          runbook_url: "docs/alerts.md#kedgesitesdiffer"
      - alert: KedgeSyncStalled
        expr: kedge_sync_stalled == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Replication of site {{ $labels.site }} is stalled on {{ $labels.instance }}"
          description: "The peer connects, but changes are not being stored. `kedge status` gives the cause and the remedy."
          runbook_url: "docs/alerts.md#kedgesyncstalled"
      - alert: KedgeObjectTooLargeForEtcd
        expr: kedge_sync_too_large_for_etcd > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Objects of site {{ $labels.site }} are too large for the etcd of hub {{ $labels.instance }}"
          description: "They were set aside, and all other objects replicate. `kedge pending list` names them."
          runbook_url: "docs/alerts.md#kedgeobjecttoolargeforetcd"
      - alert: KedgeKeyTooLarge
        expr: kedge_sync_too_large == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "a key on {{ $labels.instance }} is too large to replicate to {{ $labels.site }}"
          description: "All later changes are queued behind this key. Run `kedge status` to see which key it is."
          runbook_url: "docs/alerts.md#kedgekeytoolarge"

  - name: kedge-pair
    rules:
      - alert: KedgePairWaits
        expr: kedge_pair_waits == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "HA pair member {{ $labels.instance }} is not serving and is waiting for its peer"
          description: "The API server that uses this member cannot read or write. Run `kedge pair status` to see how to restore service."
          runbook_url: "docs/alerts.md#kedgepairwaits"
      - alert: KedgePairAlone
        expr: kedge_pair_alone == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the HA pair is degraded: leader {{ $labels.instance }} has no in-sync follower"
          description: "New writes are on one disk only. The other member is down, unreachable or out of disk space."
          runbook_url: "docs/alerts.md#kedgepairalone"
      - alert: KedgePairUnsure
        expr: kedge_pair_unsure == 1
        labels: {severity: warning}
        annotations:
          summary: "HA pair member {{ $labels.instance }} is leading without quorum"
          description: "The member has no witness vote. If the other member is also leading, the pair has a split brain."
          runbook_url: "docs/alerts.md#kedgepairunsure"
      - alert: KedgePairSlow
        expr: rate(kedge_pair_settle_seconds_sum[5m]) / (rate(kedge_pair_settle_seconds_count[5m]) > 0) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "writes to {{ $labels.instance }} wait {{ $value | humanizeDuration }} for replication to the follower"
          description: "The follower's disk or the replication link is slow."
          runbook_url: "docs/alerts.md#kedgepairslow"
      - alert: KedgePairWitnessSilent
        expr: kedge_pair_witness_answers == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "HA pair member {{ $labels.instance }} cannot reach the witness"
          description: "Service is not affected yet, but automatic failover may be impossible if a member fails."
          runbook_url: "docs/alerts.md#kedgepairwitnesssilent"
      - alert: KedgePairSplitBrain
        expr: kedge_pair_condition{condition="split-brain"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "HA pair member {{ $labels.instance }} and its peer both lead, and their merge does not end"
          description: "Clients of the two members see different data. Read the logs of both members."
          runbook_url: "docs/alerts.md#kedgepairsplitbrain"
      - alert: KedgePairDiverged
        expr: kedge_pair_condition{condition="diverged"} == 1
        labels: {severity: critical}
        annotations:
          summary: "the HA pair of {{ $labels.instance }} has acknowledged writes that are only in a kept file"
          description: "Run `kedge pair status` to find the file. Recover the writes that you need, then run `kedge pair acknowledge`."
          runbook_url: "docs/alerts.md#kedgepairdiverged"
      - alert: KedgePairIncident
        expr: kedge_pair_condition{condition=~"rolled-back|writes-missing|restored|clone|vote-used|witness-restored"} == 1
        labels: {severity: warning}
        annotations:
          summary: "HA pair member {{ $labels.instance }} reports an incident: {{ $labels.condition }}"
          description: "A member or the witness was restored or cloned. Run `kedge pair status`, check the cause, then run `kedge pair acknowledge`."
          runbook_url: "docs/alerts.md#kedgepairincident"
      - alert: KedgePairFault
        expr: kedge_pair_condition{condition=~"fault|unrecognized|copy-failed"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "HA pair member {{ $labels.instance }} has a fault that needs an operator"
          description: "Run `kedge pair status` to see the cause and the remedy."
          runbook_url: "docs/alerts.md#kedgepairfault"
      - alert: KedgePairFailoverBlocked
        expr: kedge_pair_condition{condition=~"witness-ahead|peer-corrupt"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a failover would fail in the HA pair of {{ $labels.instance }}"
          description: "The witness knows a later epoch than the pair, or the other member's database is corrupt. Run `kedge pair status` to see the remedy."
          runbook_url: "docs/alerts.md#kedgepairfailoverblocked"
      - alert: KedgePairSettingMismatch
        expr: kedge_pair_setting_mismatch == 1 or label_replace(kedge_pair_condition{condition="address-missing"} == 1, "setting", "address", "", "")
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "HA pair member {{ $labels.instance }} and its peer have different values for {{ $labels.setting }}"
          description: "Behavior changes at a failover, or the machine lacks the address that the pair expects. `kedge pair status` has the details."
          runbook_url: "docs/alerts.md#kedgepairsettingmismatch"

  - name: kedge-witness
    rules:
      - alert: KedgeWitnessUnhealthy
        expr: kedge_witness_healthy == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "witness {{ $labels.instance }} cannot record votes"
          description: "Its pairs cannot fail over. /health on its metrics port gives the reason."
          runbook_url: "docs/alerts.md#kedgewitnessunhealthy"
      - alert: KedgeWitnessFull
        expr: kedge_witness_pairs >= kedge_witness_pairs_limit
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "witness {{ $labels.instance }} has reached its limit of {{ $value }} pairs"
          description: "New pairs may be refused. Require a token with --token-file, or add a witness."
          runbook_url: "docs/alerts.md#kedgewitnessfull"
