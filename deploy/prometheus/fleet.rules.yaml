# SPDX-License-Identifier: Apache-2.0
# Rules for a hub, to be loaded together with site.rules.yaml. Sites report their health to the hub, so Prometheus
# does not need to scrape them. Runbooks: docs/alerts.md. Test: promtool test rules fleet.test.yaml
groups:
  - name: kedge-fleet-records
    rules:
      - alert: KedgeSiteHoldsChanges
        expr: kedge_site_pending_changes > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "site {{ $labels.site }} holds {{ $value }} changes (oldest: {{ $labels.key }}, reason: {{ $labels.reason }})"
          description: "The site applies these changes only after a decision. Run `kedge pending list` on the hub to see them, and who can decide."
          runbook_url: "docs/alerts.md#kedgesiteholdschanges"
      - record: kedge:sites:count
        expr: count by (job, instance) (kedge_site_linked)
      - record: kedge:sites_linked:sum
        expr: sum by (job, instance) (kedge_site_linked)
      - record: kedge:site_database_used:ratio
        expr: (kedge_site_quota_used_bytes > 0 or kedge_site_database_bytes) / on (job, instance, site) (kedge_site_quota_bytes > 0)
      - record: kedge:site_disk_free:ratio
        expr: kedge_site_disk_free_bytes / on (job, instance, site) (kedge_site_disk_bytes > 0)

  - name: kedge-fleet
    rules:
      - alert: KedgeSiteAway
        expr: kedge_site_linked == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "site {{ $labels.site }} has been disconnected from its hub for 15 minutes"
          description: "The hub keeps the changes for the site until it reconnects. The site's metrics on the hub show the last values that it reported."
          runbook_url: "docs/alerts.md#kedgesiteaway"
      - alert: KedgeSiteAwayLong
        expr: kedge_site_linked == 0
        for: 1d
        labels: {severity: critical}
        annotations:
          summary: "site {{ $labels.site }} has been disconnected from its hub for a day"
          description: "If the site is running, it keeps serving its clients. Changes made at the site and at the hub in the meantime may conflict."
          runbook_url: "docs/alerts.md#kedgesiteaway"
      - alert: KedgeManySitesAway
        expr: 1 - kedge:sites_linked:sum / kedge:sites:count > 0.3 and kedge:sites:count >= 5
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the sites are disconnected from hub {{ $labels.instance }}"
          description: "When many sites disconnect at once, the cause is usually at the hub. Check its port, address, certificate and network."
          runbook_url: "docs/alerts.md#kedgemanysitesaway"
      - alert: KedgeLagGrowing
        expr: (kedge_site_lag_seconds > 300 or kedge_site_unsent_seconds > 300) and on (job, instance, site) kedge_site_linked == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "replication between site {{ $labels.site }} and its hub lags by {{ $value | humanizeDuration }}"
          description: "The site is connected, but the network, the site or the hub is too slow for the write rate."
          runbook_url: "docs/alerts.md#kedgelaggrowing"
      - alert: KedgeSiteDatabaseFull
        expr: kedge_site_nospace_alarm == 1
        labels: {severity: critical}
        annotations:
          summary: "site {{ $labels.site }} refuses writes"
          description: "The site's database has reached its quota, or its disk is full."
          runbook_url: "docs/alerts.md#kedgedatabasefull"
      - alert: KedgeSiteDatabaseAlmostFull
        expr: kedge:site_database_used:ratio > 0.85
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the database of site {{ $labels.site }} uses {{ $value | humanizePercentage }} of its quota"
          description: "The site refuses writes when the database reaches its quota."
          runbook_url: "docs/alerts.md#kedgedatabasealmostfull"
      - alert: KedgeSiteDiskAlmostFull
        expr: kedge:site_disk_free:ratio < 0.10
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "the data disk of site {{ $labels.site }} has only {{ $value | humanizePercentage }} free"
          description: "The site refuses writes when the disk is full."
          runbook_url: "docs/alerts.md#kedgediskalmostfull"
      - alert: KedgeSiteDataDamaged
        expr: kedge_site_corrupt_alarm == 1
        labels: {severity: critical}
        annotations:
          summary: "the data of site {{ $labels.site }} is corrupt"
          description: "The site has found corruption in its database. Its twin on the hub has a copy of the replicated objects."
          runbook_url: "docs/alerts.md#kedgedatadamaged"
      # The problems that are left out have alerts of their own. On k3s, only the checks of the machine can read the
      # certificates of the control plane, so the site reports no date for them.
      - alert: KedgeSiteNeedsOperator
        expr: kedge_site_problem{problem!~"Kedge(DatabaseFull|DatabaseAlmostFull|DiskAlmostFull|DiskSlow|CertificateExpires|SiteAway|SiteNotRenewed|SiteHoldsChanges|LagGrowing|BreakerOpen|SyncStalled|SitesDiffer|ObjectTooLargeForEtcd)"} == 1 unless (kedge_site_problem{problem="KedgeControlPlaneCertificateExpires"} and on (job, instance, site) kedge_site_control_plane_certificate_expiry_timestamp_seconds > 0)
          unless (kedge_site_problem{problem="KedgeEngineDead"} and on (job, instance, site) kedge_sync_engine_dead == 1)
          unless (kedge_site_problem{problem="KedgeKeyTooLarge"} and on (job, instance, site) kedge_sync_too_large == 1)
        for: 15m
        labels: {severity: '{{ if eq $labels.severity "critical" }}critical{{ else }}warning{{ end }}'}
        annotations:
          summary: "site {{ $labels.site }} reports the problem {{ $labels.problem }}"
          description: "Run `kedge doctor --site {{ $labels.site }}` at the hub, and follow the runbook of {{ $labels.problem }}."
          runbook_url: "docs/alerts.md#kedgesiteneedsoperator"
      - alert: KedgeSiteDiskSlow
        expr: min_over_time(kedge_site_slowest_commit_milliseconds[10m]) > 1024
        labels: {severity: warning}
        annotations:
          summary: "the disk of site {{ $labels.site }} is slow"
          description: "In each of the last 10 minutes, a commit took more than a second. This can be an early sign of a worn-out SD card."
          runbook_url: "docs/alerts.md#kedgediskslow"
      - alert: KedgeSiteCertificateExpires
        expr: (kedge_site_certificate_expiry_timestamp_seconds > 0) - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the client port certificate of site {{ $labels.site }} expires in {{ $value | humanizeDuration }}"
          description: "After the certificate expires, the site's API server cannot connect to kedge."
          runbook_url: "docs/alerts.md#kedgecertificateexpires"
      - alert: KedgeSiteControlPlaneCertificateExpires
        expr: (kedge_site_control_plane_certificate_expiry_timestamp_seconds > 0) - time() < 90 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "a Kubernetes control plane certificate at site {{ $labels.site }} expires in {{ $value | humanizeDuration }}"
          description: "After the certificate expires, the site's control plane stops working. Run `kedge doctor` at the site to get the renewal command."
          runbook_url: "docs/alerts.md#kedgecontrolplanecertificateexpires"
      - alert: KedgeSiteNotRenewed
        expr: (kedge_site_sync_certificate_expiry_timestamp_seconds > 0) - time() < 20 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "site {{ $labels.site }} has not renewed its sync certificate"
          description: "A site normally renews this certificate 60 days before it expires. It expires in {{ $value | humanizeDuration }}."
          runbook_url: "docs/alerts.md#kedgesitenotrenewed"
      - alert: KedgeSiteConflictsPileUp
        expr: kedge_site_conflicts > 20 and delta(kedge_site_conflicts[1h]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "site {{ $labels.site }} has {{ $value }} unresolved conflicts, and the number is growing"
          description: "Controllers at two sites are probably writing the same fields."
          runbook_url: "docs/alerts.md#kedgeconflictspileup"

  - name: kedge-hub-etcd
    rules:
      - alert: KedgeHubEtcdAway
        expr: kedge_hub_etcd_silent_seconds > 60
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "hub {{ $labels.instance }} has been unable to use its etcd for {{ $value | humanizeDuration }}"
          description: "The hub's sites keep serving their clients and try another hub. Run `kedge status` on the hub to see the cause."
          runbook_url: "docs/alerts.md#kedgehubetcdaway"
      - alert: KedgeHubEtcdFull
        expr: max by (job) (kedge_hub_etcd_full) == 1
        labels: {severity: critical}
        annotations:
          summary: "the hubs' etcd is full and refuses writes"
          description: "Changes stay queued at the sites, and the API servers of all twins cannot write."
          runbook_url: "docs/alerts.md#kedgehubetcdfull"
      - alert: KedgeHubEtcdRestored
        expr: max by (job) (kedge_hub_etcd_restored) == 1
        labels: {severity: critical}
        annotations:
          summary: "the hubs' etcd was restored from a snapshot"
          description: "Sites that were removed after the snapshot may be admitted again. Check `kedge site list`, repeat those removals, then run `kedge site confirm-restore`."
          runbook_url: "docs/alerts.md#kedgehubetcdrestored"
      - alert: KedgeHubEtcdAlmostFull
        expr: max by (job) ((kedge_hub_etcd_peak_bytes or kedge_hub_etcd_database_bytes) / (kedge_hub_etcd_quota_bytes > 0)) > 0.80
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the hubs' etcd needs {{ $value | humanizePercentage }} of its quota"
          description: "etcd refuses writes when its database reaches the quota."
          runbook_url: "docs/alerts.md#kedgehubetcdfull"
      - alert: KedgeHubEtcdNotCompacted
        expr: max by (job) (kedge_hub_etcd_not_compacted) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "nothing compacts the hubs' etcd"
          description: "etcd grows until it refuses writes. Start it with --auto-compaction-retention=1h."
          runbook_url: "docs/alerts.md#kedgehubetcdnotcompacted"

  # These rules need the metrics of `kedge fleet serve --listen-metrics-urls`.
  - name: kedge-rollouts
    rules:
      - alert: KedgeFleetControllerDown
        expr: time() - max by (job) (max_over_time(kedge_fleet_controller_success_timestamp_seconds[1d])) > 300
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "the fleet controller has stopped, or cannot use the hub's store"
          description: "Rollouts do not continue, and the status of Placements is out of date. The sites keep running."
          runbook_url: "docs/alerts.md#kedgefleetcontrollerdown"
      - alert: KedgeRolloutHalted
        expr: max by (job, placement) (kedge_fleet_placement_stalled) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "the rollout of Placement {{ $labels.placement }} is halted or cannot begin"
          description: "The application may be down at some sites. Run `kedge fleet status {{ $labels.placement }}` for the cause."
          runbook_url: "docs/alerts.md#kedgerollouthalted"
      - alert: KedgeRolloutStuck
        expr: max by (job, placement) (kedge_fleet_placement_phase{phase=~"Collecting|Progressing|NeedsSites|NeedsRecovery|Unknown"}) unless on (job, placement) (kedge_fleet_placement_sites{state="ready"} > max_over_time(kedge_fleet_placement_sites{state="ready"}[10m] offset 5m)) unless on (job, placement) (kedge_fleet_placement_downloading_sites > 0) unless on (job, placement) (kedge_fleet_placement_scheduled_sites > 0)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the rollout of Placement {{ $labels.placement }} has made no progress for an hour"
          description: "The number of ready sites has not grown. Run `kedge fleet status {{ $labels.placement }}` for the cause."
          runbook_url: "docs/alerts.md#kedgerolloutstuck"
      - alert: KedgeRolloutNeedsApproval
        expr: max by (job, placement) (kedge_fleet_placement_phase{phase="NeedsApproval"})
        for: 4h
        labels: {severity: warning}
        annotations:
          summary: "Placement {{ $labels.placement }} has been waiting for approval for 4 hours"
          description: "Run `kedge fleet status {{ $labels.placement }}` to see what needs approval."
          runbook_url: "docs/alerts.md#kedgerolloutneedsapproval"
      - alert: KedgeRolloutWindowsMissed
        expr: max by (job, placement) (kedge_fleet_placement_window_problem_sites) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Placement {{ $labels.placement }} cannot use the maintenance windows of {{ $value }} of its sites"
          description: "These sites get no updates. Run `kedge fleet status {{ $labels.placement }}` to see which they are."
          runbook_url: "docs/alerts.md#kedgerolloutwindowsmissed"
      - alert: KedgeRolloutSitesFailing
        expr: sum by (job, placement) (max by (job, placement, state) (kedge_fleet_placement_sites{state=~"blocked|failed"})) > 0 unless on (job, placement) kedge_fleet_placement_phase{phase="Halted"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Placement {{ $labels.placement }} is blocked or has failed at {{ $value }} of its sites"
          description: "The rollout is not halted, but these sites lack the revision or are not ready."
          runbook_url: "docs/alerts.md#kedgerolloutsitesfailing"
