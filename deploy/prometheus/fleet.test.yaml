# SPDX-License-Identifier: Apache-2.0
# promtool test rules fleet.test.yaml: each alert of fleet.rules.yaml fires for the site in need and no other.
rule_files: [fleet.rules.yaml]
evaluation_interval: 1m

tests:
  - name: sites that are away, and a hub that lost most of them
    interval: 1m
    input_series:
      - {series: 'kedge_site_linked{job="kedge",instance="hub",site="a"}', values: '1x10 0x1600'}
      - {series: 'kedge_site_linked{job="kedge",instance="hub",site="b"}', values: '1x10 0 0 1x1600'}
      - {series: 'kedge_site_linked{job="kedge",instance="hub",site="c"}', values: '1x1600'}
      - {series: 'kedge_site_linked{job="kedge",instance="small",site="a"}', values: '1x1600'}
      - {series: 'kedge_site_linked{job="kedge",instance="small",site="b"}', values: '1x1600'}
      - {series: 'kedge_site_linked{job="kedge",instance="cut",site="a"}', values: '0x1600'}
      - {series: 'kedge_site_linked{job="kedge",instance="cut",site="b"}', values: '0x1600'}
      - {series: 'kedge_site_linked{job="kedge",instance="cut",site="c"}', values: '1x1600'}
      - {series: 'kedge_site_linked{job="kedge",instance="cut",site="d"}', values: '1x1600'}
      - {series: 'kedge_site_linked{job="kedge",instance="cut",site="e"}', values: '1x1600'}
    promql_expr_test:
      - expr: 'count by (alertname, instance, site) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples: [{labels: '{alertname="KedgeManySitesAway",instance="cut"}', value: 1}]
      - expr: 'count by (alertname, instance, site) (ALERTS{alertstate="firing",instance="hub"})'
        eval_time: 30m
        exp_samples: [{labels: '{alertname="KedgeSiteAway",instance="hub",site="a"}', value: 1}]
      - expr: 'count by (alertname, instance, site) (ALERTS{alertstate="firing",instance="hub"})'
        eval_time: 1500m
        exp_samples:
          - {labels: '{alertname="KedgeSiteAway",instance="hub",site="a"}', value: 1}
          - {labels: '{alertname="KedgeSiteAwayLong",instance="hub",site="a"}', value: 1}

  - name: what a site tells of itself
    interval: 1m
    input_series:
      - {series: 'kedge_site_linked{job="kedge",instance="hub",site="a"}', values: '1x200'}
      - {series: 'kedge_site_linked{job="kedge",instance="hub",site="well"}', values: '1x200'}
      - {series: 'kedge_site_lag_seconds{job="kedge",instance="hub",site="a"}', values: '0x100 301+60x100'}
      - {series: 'kedge_site_lag_seconds{job="kedge",instance="hub",site="well"}', values: '2x200'}
      - {series: 'kedge_site_nospace_alarm{job="kedge",instance="hub",site="a"}', values: '1x200'}
      - {series: 'kedge_site_nospace_alarm{job="kedge",instance="hub",site="well"}', values: '0x200'}
      - {series: 'kedge_site_corrupt_alarm{job="kedge",instance="hub",site="a"}', values: '1x200'}
      - {series: 'kedge_site_corrupt_alarm{job="kedge",instance="hub",site="well"}', values: '0x200'}
      - {series: 'kedge_site_database_bytes{job="kedge",instance="hub",site="a"}', values: '86x200'}
      - {series: 'kedge_site_quota_bytes{job="kedge",instance="hub",site="a"}', values: '100x200'}
      - {series: 'kedge_site_quota_used_bytes{job="kedge",instance="hub",site="a"}', values: '0x200'}
      - {series: 'kedge_site_database_bytes{job="kedge",instance="hub",site="well"}', values: '100x200'}
      - {series: 'kedge_site_quota_bytes{job="kedge",instance="hub",site="well"}', values: '100x200'}
      - {series: 'kedge_site_quota_used_bytes{job="kedge",instance="hub",site="well"}', values: '70x200'}
      - {series: 'kedge_site_disk_free_bytes{job="kedge",instance="hub",site="a"}', values: '9x200'}
      - {series: 'kedge_site_disk_bytes{job="kedge",instance="hub",site="a"}', values: '100x200'}
      - {series: 'kedge_site_slowest_commit_milliseconds{job="kedge",instance="hub",site="a"}', values: '2048x200'}
      - {series: 'kedge_site_slowest_commit_milliseconds{job="kedge",instance="hub",site="well"}', values: '4 4 4 4 2048x3 4x200'}
      - {series: 'kedge_site_certificate_expiry_timestamp_seconds{job="kedge",instance="hub",site="a"}', values: '500000x200'}
      - {series: 'kedge_site_certificate_expiry_timestamp_seconds{job="kedge",instance="hub",site="well"}', values: '0x200'}
      - {series: 'kedge_site_control_plane_certificate_expiry_timestamp_seconds{job="kedge",instance="hub",site="a"}', values: '7000000x200'}
      - {series: 'kedge_site_control_plane_certificate_expiry_timestamp_seconds{job="kedge",instance="hub",site="well"}', values: '0x200'}
      - {series: 'kedge_site_sync_certificate_expiry_timestamp_seconds{job="kedge",instance="hub",site="a"}', values: '500000x200'}
      - {series: 'kedge_site_sync_certificate_expiry_timestamp_seconds{job="kedge",instance="hub",site="well"}', values: '7776000x200'}
      - {series: 'kedge_site_pending_changes{job="kedge",instance="hub",site="a",key="namespaces/shop",reason="cascading-deletion"}', values: '1x200'}
      - {series: 'kedge_site_pending_changes{job="kedge",instance="hub",site="well",key="secrets/shop/a",reason="gate"}', values: '_x178 1x3'}
      - {series: 'kedge_site_conflicts{job="kedge",instance="hub",site="a"}', values: '20+1x200'}
      - {series: 'kedge_site_conflicts{job="kedge",instance="hub",site="well"}', values: '40x200'}
    promql_expr_test:
      - expr: 'count by (alertname, site) (ALERTS{alertstate="firing"})'
        eval_time: 180m
        exp_samples:
          - {labels: '{alertname="KedgeLagGrowing",site="a"}', value: 1}
          - {labels: '{alertname="KedgeSiteDatabaseFull",site="a"}', value: 1}
          - {labels: '{alertname="KedgeSiteDataDamaged",site="a"}', value: 1}
          - {labels: '{alertname="KedgeSiteDatabaseAlmostFull",site="a"}', value: 1}
          - {labels: '{alertname="KedgeSiteDiskAlmostFull",site="a"}', value: 1}
          - {labels: '{alertname="KedgeSiteDiskSlow",site="a"}', value: 1}
          - {labels: '{alertname="KedgeSiteCertificateExpires",site="a"}', value: 1}
          - {labels: '{alertname="KedgeSiteControlPlaneCertificateExpires",site="a"}', value: 1}
          - {labels: '{alertname="KedgeSiteHoldsChanges",site="a"}', value: 1}
          - {labels: '{alertname="KedgeSiteNotRenewed",site="a"}', value: 1}
          - {labels: '{alertname="KedgeSiteConflictsPileUp",site="a"}', value: 1}

  - name: the etcd of two hubs
    interval: 1m
    input_series:
      - {series: 'kedge_hub_etcd_silent_seconds{job="kedge",instance="a"}', values: '1x5 60+60x10 2x100'}
      - {series: 'kedge_hub_etcd_silent_seconds{job="kedge",instance="b"}', values: '0 1 4 0 1 2x100'}
      - {series: 'kedge_hub_etcd_full{job="kedge",instance="a"}', values: '0x30 1x100'}
      - {series: 'kedge_hub_etcd_full{job="kedge",instance="b"}', values: '0x30 1x100'}
      - {series: 'kedge_hub_etcd_database_bytes{job="kedge",instance="a"}', values: '70x100'}
      - {series: 'kedge_hub_etcd_peak_bytes{job="kedge",instance="a"}', values: '70x20 81x100'}
      - {series: 'kedge_hub_etcd_database_bytes{job="kedge",instance="b"}', values: '70x100'}
      - {series: 'kedge_hub_etcd_quota_bytes{job="kedge",instance="a"}', values: '100x100'}
      - {series: 'kedge_hub_etcd_quota_bytes{job="kedge",instance="b"}', values: '0x100'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="KedgeHubEtcdAway",instance="a"}', value: 1}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="KedgeHubEtcdFull"}', value: 1}
          - {labels: '{alertname="KedgeHubEtcdAlmostFull"}', value: 1}

  - name: a restore of the etcd, until it is confirmed
    interval: 1m
    input_series:
      - {series: 'kedge_hub_etcd_restored{job="kedge",instance="a"}', values: '0x10 1x10 0x10'}
      - {series: 'kedge_hub_etcd_restored{job="kedge",instance="b"}', values: '0x11 1x9 0x10'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples: [{labels: '{alertname="KedgeHubEtcdRestored"}', value: 1}]
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples: []

  - name: the problems that sites report, and an etcd that nothing compacts
    interval: 1m
    input_series:
      - {series: 'kedge_site_problem{job="kedge",instance="hub",site="a",problem="KedgePairAlone",severity="warning"}', values: '1x60'}
      - {series: 'kedge_site_problem{job="kedge",instance="hub",site="b",problem="KedgeCannotCommit",severity="critical"}', values: '1x60'}
      - {series: 'kedge_site_problem{job="kedge",instance="hub",site="c",problem="KedgeDiskSlow",severity="warning"}', values: '1x60'}
      - {series: 'kedge_hub_etcd_not_compacted{job="kedge",instance="hub"}', values: '1x60'}
    promql_expr_test:
      - expr: 'count by (alertname, site, severity) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="KedgeSiteNeedsOperator",site="a",severity="warning"}', value: 1}
          - {labels: '{alertname="KedgeSiteNeedsOperator",site="b",severity="critical"}', value: 1}
          - {labels: '{alertname="KedgeHubEtcdNotCompacted",severity="warning"}', value: 1}

  - name: rollouts that need attention, and slow ones that do not
    interval: 1m
    input_series:
      - {series: 'kedge_fleet_placement_phase{job="kedge",placement="halted",phase="Halted"}', values: '1x300'}
      - {series: 'kedge_fleet_placement_stalled{job="kedge",placement="halted"}', values: '1x300'}
      - {series: 'kedge_fleet_placement_sites{job="kedge",placement="halted",state="failed"}', values: '1x300'}
      - {series: 'kedge_fleet_placement_stalled{job="kedge",placement="recovered"}', values: '1 1 0x298'}
      - {series: 'kedge_fleet_placement_sites{job="kedge",placement="recovered",state="failed"}', values: '1 1 0x298'}
      - {series: 'kedge_fleet_placement_sites{job="kedge",placement="blocked",state="blocked"}', values: '1x300'}
      - {series: 'kedge_fleet_placement_sites{job="kedge",placement="failed",state="failed"}', values: '2x300'}
      - {series: 'kedge_fleet_placement_phase{job="kedge",placement="stuck",phase="Progressing"}', values: '1x40 stale'}
      - {series: 'kedge_fleet_placement_phase{job="kedge",placement="stuck",phase="NeedsSites"}', values: '_x40 1x260'}
      - {series: 'kedge_fleet_placement_sites{job="kedge",placement="stuck",state="ready"}', values: '3x300'}
      - {series: 'kedge_fleet_placement_phase{job="kedge",placement="slow",phase="Progressing"}', values: '1x300'}
      - {series: 'kedge_fleet_placement_sites{job="kedge",placement="slow",state="ready"}', values: '9x5 0x40 1x45 2x45 3x45 4x45 5x45'}
      - {series: 'kedge_fleet_placement_downloading_sites{job="kedge",placement="stuck"}', values: '0x300'}
      - {series: 'kedge_fleet_placement_phase{job="kedge",placement="downloading",phase="Progressing"}', values: '1x300'}
      - {series: 'kedge_fleet_placement_downloading_sites{job="kedge",placement="downloading"}', values: '1x300'}
      - {series: 'kedge_fleet_placement_scheduled_sites{job="kedge",placement="scheduled"}', values: '1x300'}
      - {series: 'kedge_fleet_placement_window_problem_sites{job="kedge",placement="scheduled"}', values: '1x300'}
      - {series: 'kedge_fleet_placement_phase{job="kedge",placement="scheduled",phase="Progressing"}', values: '1x300'}
      - {series: 'kedge_fleet_placement_phase{job="kedge",placement="soaking",phase="Soaking"}', values: '1x300'}
      - {series: 'kedge_fleet_placement_phase{job="kedge",placement="paused",phase="Paused"}', values: '1x300'}
      - {series: 'kedge_fleet_placement_phase{job="kedge",placement="waiting",phase="NeedsApproval"}', values: '1x300'}
    promql_expr_test:
      - expr: 'count by (alertname, placement) (ALERTS{alertstate="firing"})'
        eval_time: 4m
        exp_samples: []
      - expr: 'count by (alertname, placement) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="KedgeRolloutHalted",placement="halted"}', value: 1}
          - {labels: '{alertname="KedgeRolloutSitesFailing",placement="blocked"}', value: 1}
          - {labels: '{alertname="KedgeRolloutSitesFailing",placement="failed"}', value: 1}
      - expr: 'count by (alertname, placement) (ALERTS{alertstate="firing"})'
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="KedgeRolloutHalted",placement="halted"}', value: 1}
          - {labels: '{alertname="KedgeRolloutSitesFailing",placement="blocked"}', value: 1}
          - {labels: '{alertname="KedgeRolloutSitesFailing",placement="failed"}', value: 1}
          - {labels: '{alertname="KedgeRolloutStuck",placement="stuck"}', value: 1}
          - {labels: '{alertname="KedgeRolloutWindowsMissed",placement="scheduled"}', value: 1}
      - expr: 'count by (alertname, placement) (ALERTS{alertstate="firing"})'
        eval_time: 250m
        exp_samples:
          - {labels: '{alertname="KedgeRolloutHalted",placement="halted"}', value: 1}
          - {labels: '{alertname="KedgeRolloutSitesFailing",placement="blocked"}', value: 1}
          - {labels: '{alertname="KedgeRolloutSitesFailing",placement="failed"}', value: 1}
          - {labels: '{alertname="KedgeRolloutStuck",placement="stuck"}', value: 1}
          - {labels: '{alertname="KedgeRolloutWindowsMissed",placement="scheduled"}', value: 1}
          - {labels: '{alertname="KedgeRolloutNeedsApproval",placement="waiting"}', value: 1}

  - name: a fleet controller that hangs or is gone, and one that was replaced
    interval: 1m
    input_series:
      - {series: 'kedge_fleet_controller_success_timestamp_seconds{job="hangs"}', values: '0+60x10 600x50'}
      - {series: 'kedge_fleet_controller_success_timestamp_seconds{job="gone"}', values: '0+60x10 stale'}
      - {series: 'kedge_fleet_controller_success_timestamp_seconds{job="kedge",instance="old"}', values: '0+60x10 stale'}
      - {series: 'kedge_fleet_controller_success_timestamp_seconds{job="kedge",instance="new"}', values: '_x12 0 780+60x50'}
    promql_expr_test:
      - expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples: []
      - expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})'
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="KedgeFleetControllerDown",job="hangs"}', value: 1}
          - {labels: '{alertname="KedgeFleetControllerDown",job="gone"}', value: 1}

  - name: problems without a rule of their own
    interval: 1m
    input_series:
      - {series: 'kedge_site_problem{job="kedge",site="a",problem="KedgeKubernetesDown",severity="critical"}', values: '1x60'}
      - {series: 'kedge_site_problem{job="kedge",site="b",problem="KedgeChecksStale",severity="unknown"}', values: '1x60'}
      - {series: 'kedge_site_problem{job="kedge",site="k3s",problem="KedgeControlPlaneCertificateExpires",severity="warning"}', values: '1x60'}
      - {series: 'kedge_site_problem{job="kedge",site="kubeadm",problem="KedgeControlPlaneCertificateExpires",severity="warning"}', values: '1x60'}
      - {series: 'kedge_site_problem{job="kedge",site="c",problem="KedgeSiteAway",severity="warning"}', values: '1x60'}
      - {series: 'kedge_site_problem{job="kedge",site="d",problem="KedgeRestarting",severity="warning"}', values: '1x60'}
      - {series: 'kedge_site_control_plane_certificate_expiry_timestamp_seconds{job="kedge",site="kubeadm"}', values: '9000x60'}
    promql_expr_test:
      - expr: 'count by (alertname, site, severity) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="KedgeSiteNeedsOperator",site="a",severity="critical"}', value: 1}
          - {labels: '{alertname="KedgeSiteNeedsOperator",site="b",severity="warning"}', value: 1}
          - {labels: '{alertname="KedgeSiteNeedsOperator",site="k3s",severity="warning"}', value: 1}
          - {labels: '{alertname="KedgeSiteNeedsOperator",site="d",severity="warning"}', value: 1}
