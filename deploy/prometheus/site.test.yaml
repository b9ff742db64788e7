# SPDX-License-Identifier: Apache-2.0
# promtool test rules site.test.yaml: each alert of site.rules.yaml fires when it should, and is silent on a
# server that is well (instance `well`, which has the same series in every test).
rule_files: [site.rules.yaml]
evaluation_interval: 1m

tests:
  - name: a server that is well is left alone
    interval: 1m
    input_series:
      - {series: 'up{job="kedge",instance="well"}', values: '1x3000'}
      - {series: 'process_start_time_seconds{job="kedge",instance="well"}', values: '100x3000'}
      - {series: 'kedge_corrupt_alarm{job="kedge",instance="well"}', values: '0x3000'}
      - {series: 'kedge_nospace_alarm{job="kedge",instance="well"}', values: '0x3000'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="kedge",instance="well"}', values: '50000000x3000'}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="kedge",instance="well"}', values: '40000000+1000x3000'}
      - {series: 'etcd_server_quota_backend_bytes{job="kedge",instance="well"}', values: '2147483648x3000'}
      - {series: 'kedge_disk_free_bytes{job="kedge",instance="well"}', values: '30x3000'}
      - {series: 'kedge_disk_bytes{job="kedge",instance="well"}', values: '100x3000'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="kedge",instance="well",le="0.002"}', values: '0+60x3000'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="kedge",instance="well",le="+Inf"}', values: '0+60x3000'}
      - {series: 'etcd_server_proposals_failed_total{job="kedge",instance="well"}', values: '0x3000'}
      - {series: 'grpc_server_handled_total{job="kedge",instance="well",grpc_method="Range",grpc_code="OK"}', values: '0+600x3000'}
      - {series: 'grpc_server_handled_total{job="kedge",instance="well",grpc_method="Range",grpc_code="Canceled"}', values: '0+300x3000'}
      - {series: 'process_open_fds{job="kedge",instance="well"}', values: '100x3000'}
      - {series: 'process_max_fds{job="kedge",instance="well"}', values: '1024x3000'}
      - {series: 'kedge_certificate_expiry_timestamp_seconds{job="kedge",instance="well",file="cert-file"}', values: '9999999x3000'}
      - {series: 'kedge_backup_timestamp_seconds{job="kedge",instance="well"}', values: '0+60x3000'}
      - {series: 'kedge_sync_engine_dead{job="kedge",instance="well",site="berlin"}', values: '0x3000'}
      - {series: 'kedge_sync_breaker_open{job="kedge",instance="well",site="berlin"}', values: '0x3000'}
      - {series: 'kedge_sync_incarnation{job="kedge",instance="well",site="berlin"}', values: '1x3000'}
      - {series: 'kedge_sync_conflicts{job="kedge",instance="well",site="berlin"}', values: '30x3000'}
      - {series: 'kedge_sync_connected{job="kedge",instance="well",site="berlin"}', values: '1x3000'}
      - {series: 'kedge_pair_waits{job="kedge",instance="well"}', values: '0x3000'}
      - {series: 'kedge_pair_alone{job="kedge",instance="well"}', values: '0x3000'}
      - {series: 'kedge_pair_unsure{job="kedge",instance="well"}', values: '0x3000'}
      - {series: 'kedge_pair_witness_answers{job="kedge",instance="well"}', values: '1x100 0x30 1x2868'}
      - {series: 'kedge_pair_settle_seconds_sum{job="kedge",instance="well"}', values: '0+1x3000'}
      - {series: 'kedge_pair_settle_seconds_count{job="kedge",instance="well"}', values: '0+600x3000'}
    promql_expr_test:
      - expr: 'count(ALERTS) or vector(0)'
        eval_time: 2900m
        exp_samples: [{labels: '{}', value: 0}]
      - expr: 'kedge:commit_seconds:p99_5m'
        eval_time: 60m
        exp_samples: [{labels: 'kedge:commit_seconds:p99_5m{job="kedge",instance="well"}', value: 0.00198}]

  - name: a server that does not answer, and one that starts again and again
    interval: 1m
    input_series:
      - {series: 'up{job="kedge",instance="edge"}', values: '1 1 0x20'}
      - {series: 'process_start_time_seconds{job="kedge",instance="loops"}', values: '1 1 2 2 3 3 4 4 5 5x20'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 4m
        exp_samples: []
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="KedgeDown",instance="edge"}', value: 1}
          - {labels: '{alertname="KedgeRestarting",instance="loops"}', value: 1}

  - name: authentication
    interval: 1m
    input_series:
      - {series: 'kedge_auth_lockout{job="kedge",instance="locked-out"}', values: '2x10'}
      - {series: 'kedge_auth_lockout{job="kedge",instance="warning"}', values: '1x10'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="KedgeClientsLockedOut",instance="locked-out"}', value: 1}

  - name: space
    interval: 1m
    input_series:
      - {series: 'kedge_corrupt_alarm{job="kedge",instance="a"}', values: '1x300'}
      - {series: 'kedge_nospace_alarm{job="kedge",instance="a"}', values: '1x300'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="kedge",instance="a"}', values: '90x300'}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="kedge",instance="b"}', values: '10+1x300'}
      - {series: 'etcd_server_quota_backend_bytes{job="kedge",instance="a"}', values: '100x300'}
      - {series: 'etcd_server_quota_backend_bytes{job="kedge",instance="b"}', values: '5000x300'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="kedge",instance="compacted"}', values: '100x300'}
      - {series: 'kedge_quota_used_bytes{job="kedge",instance="compacted"}', values: '70x300'}
      - {series: 'etcd_server_quota_backend_bytes{job="kedge",instance="compacted"}', values: '100x300'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="kedge",instance="no-quota"}', values: '90x300'}
      - {series: 'etcd_server_quota_backend_bytes{job="kedge",instance="no-quota"}', values: '0x300'}
      - {series: 'kedge_disk_free_bytes{job="kedge",instance="a"}', values: '9x300'}
      - {series: 'kedge_disk_bytes{job="kedge",instance="a"}', values: '100x300'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 290m
        exp_samples:
          - {labels: '{alertname="KedgeDataDamaged",instance="a"}', value: 1}
          - {labels: '{alertname="KedgeDatabaseFull",instance="a"}', value: 1}
          - {labels: '{alertname="KedgeDatabaseAlmostFull",instance="a"}', value: 1}
          - {labels: '{alertname="KedgeDatabaseGrowing",instance="b"}', value: 1}
          - {labels: '{alertname="KedgeDiskAlmostFull",instance="a"}', value: 1}

  - name: the disk and the requests
    interval: 1m
    input_series:
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="kedge",instance="a",le="1.024"}', values: '0x60'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="kedge",instance="a",le="2.048"}', values: '0+60x60'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="kedge",instance="a",le="+Inf"}', values: '0+60x60'}
      - {series: 'etcd_server_proposals_failed_total{job="kedge",instance="a"}', values: '0x40 3x20'}
      - {series: 'grpc_server_handled_total{job="kedge",instance="a",grpc_method="Txn",grpc_code="OK"}', values: '0+90x60'}
      - {series: 'grpc_server_handled_total{job="kedge",instance="a",grpc_method="Txn",grpc_code="Unavailable"}', values: '0+10x60'}
      - {series: 'process_open_fds{job="kedge",instance="a"}', values: '900x60'}
      - {series: 'process_max_fds{job="kedge",instance="a"}', values: '1024x60'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="KedgeDiskSlow"}', value: 1}
          - {labels: '{alertname="KedgeCommitsFail"}', value: 1}
          - {labels: '{alertname="KedgeRequestsFail"}', value: 1}
          - {labels: '{alertname="KedgeOutOfFiles"}', value: 1}

  - name: what comes due
    interval: 1m
    input_series:
      - {series: 'kedge_certificate_expiry_timestamp_seconds{job="kedge",instance="a",file="cert-file"}', values: '900000x3100'}
      - {series: 'kedge_control_plane_certificate_expiry_timestamp_seconds{job="kedge",instance="a",file="/etc/kubernetes/pki/apiserver.crt"}', values: '7800000x3100'}
      - {series: 'kedge_backup_timestamp_seconds{job="kedge",instance="a"}', values: '0x3100'}
    alert_rule_test:
      - alertname: KedgeCertificateExpires
        eval_time: 2000m
        exp_alerts:
          - exp_labels: {severity: warning, job: kedge, instance: a, file: cert-file}
            exp_annotations:
              summary: "the cert-file of kedge on a expires in 9d 0h 40m 0s"
              description: "After the certificate expires, TLS connections between kedge and its clients fail."
              runbook_url: "docs/alerts.md#kedgecertificateexpires"
      - alertname: KedgeControlPlaneCertificateExpires
        eval_time: 300m
        exp_alerts: []
      - alertname: KedgeControlPlaneCertificateExpires
        eval_time: 2000m
        exp_alerts:
          - exp_labels: {severity: warning, job: kedge, instance: a, file: /etc/kubernetes/pki/apiserver.crt}
            exp_annotations:
              summary: "/etc/kubernetes/pki/apiserver.crt on a expires in 88d 21h 20m 0s"
              description: "After this Kubernetes certificate expires, the control plane stops working. Run `kedge doctor` on the machine to get the renewal command."
              runbook_url: "docs/alerts.md#kedgecontrolplanecertificateexpires"
      - alertname: KedgeBackupTooOld
        eval_time: 2000m
        exp_alerts: []
      - alertname: KedgeBackupTooOld
        eval_time: 3000m
        exp_alerts:
          - exp_labels: {severity: warning, job: kedge, instance: a}
            exp_annotations:
              summary: "kedge on a has no backup from the last 2 days"
              description: "If the disk fails now, all writes since the last backup are lost, or all data if there is no backup."
              runbook_url: "docs/alerts.md#kedgebackuptooold"

  - name: sync
    interval: 1m
    input_series:
      - {series: 'kedge_sync_engine_dead{job="kedge",instance="a",site="berlin"}', values: '1x100'}
      - {series: 'kedge_sync_breaker_open{job="kedge",instance="a",site="berlin"}', values: '700x100'}
      - {series: 'kedge_sync_incarnation{job="kedge",instance="a",site="berlin"}', values: '1x70 2x30'}
      - {series: 'kedge_sync_conflicts{job="kedge",instance="a",site="berlin"}', values: '20+1x100'}
      - {series: 'kedge_sync_connected{job="kedge",instance="a",site="berlin"}', values: '1x100'}
      - {series: 'kedge_sync_conflicts{job="kedge",instance="a",site="cut"}', values: '20+1x100'}
      - {series: 'kedge_sync_connected{job="kedge",instance="a",site="cut"}', values: '0x100'}
      - {series: 'kedge_sync_too_large{job="kedge",instance="a",site="berlin"}', values: '0x70 1x30'}
      - {series: 'kedge_sync_too_large{job="kedge",instance="a",site="cut"}', values: '0x85 1x15'}
      - {series: 'kedge_sync_state_root_equal{job="kedge",instance="a",site="berlin"}', values: '1x80 0x20'}
      - {series: 'kedge_sync_state_root_timestamp_seconds{job="kedge",instance="a",site="berlin"}', values: '1000x100'}
      - {series: 'kedge_sync_state_root_equal{job="kedge",instance="a",site="cut"}', values: '0x100'}
      - {series: 'kedge_sync_state_root_timestamp_seconds{job="kedge",instance="a",site="cut"}', values: '0x100'}
    promql_expr_test:
      - expr: 'count by (alertname, site) (ALERTS{alertstate="firing"})'
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="KedgeEngineDead",site="berlin"}', value: 1}
          - {labels: '{alertname="KedgeBreakerOpen",site="berlin"}', value: 1}
          - {labels: '{alertname="KedgeIncarnationChanged",site="berlin"}', value: 1}
          - {labels: '{alertname="KedgeConflictsPileUp",site="berlin"}', value: 1}
          - {labels: '{alertname="KedgeSitesDiffer",site="berlin"}', value: 1}
          - {labels: '{alertname="KedgeKeyTooLarge",site="berlin"}', value: 1}

  - name: a pair
    interval: 1m
    input_series:
      - {series: 'kedge_pair_waits{job="kedge",instance="a"}', values: '0x50 1x50'}
      - {series: 'kedge_pair_alone{job="kedge",instance="b"}', values: '0x50 1x50'}
      - {series: 'kedge_pair_unsure{job="kedge",instance="b"}', values: '0x50 1x50'}
      - {series: 'kedge_pair_witness_answers{job="kedge",instance="b"}', values: '1x20 0x80'}
      - {series: 'kedge_pair_settle_seconds_sum{job="kedge",instance="b"}', values: '0+300x100'}
      - {series: 'kedge_pair_settle_seconds_count{job="kedge",instance="b"}', values: '0+600x100'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 45m
        exp_samples:
          - {labels: '{alertname="KedgePairSlow",instance="b"}', value: 1}
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="KedgePairWaits",instance="a"}', value: 1}
          - {labels: '{alertname="KedgePairAlone",instance="b"}', value: 1}
          - {labels: '{alertname="KedgePairUnsure",instance="b"}', value: 1}
          - {labels: '{alertname="KedgePairSlow",instance="b"}', value: 1}
          - {labels: '{alertname="KedgePairWitnessSilent",instance="b"}', value: 1}

  - name: stalled replication and objects that are too large for etcd
    interval: 1m
    input_series:
      - {series: 'kedge_sync_stalled{job="kedge",instance="hub",site="rome"}', values: '0x10 1x10 0x20'}
      - {series: 'kedge_sync_too_large_for_etcd{job="kedge",instance="hub",site="oslo"}', values: '0x10 2x10 0x20'}
    promql_expr_test:
      - expr: 'count by (alertname, site) (ALERTS{alertstate="firing",site!=""})'
        eval_time: 10m
        exp_samples: []
      - expr: 'count by (alertname, site) (ALERTS{alertstate="firing",site!=""})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="KedgeSyncStalled",site="rome"}', value: 1}
          - {labels: '{alertname="KedgeObjectTooLargeForEtcd",site="oslo"}', value: 1}
      - expr: 'count by (alertname, site) (ALERTS{alertstate="firing",site!=""})'
        eval_time: 30m
        exp_samples: []

  - name: conditions of a pair, and the witness
    interval: 1m
    input_series:
      - {series: 'kedge_pair_condition{job="kedge",instance="a",condition="split-brain"}', values: '0x9 1x80 0x20'}
      - {series: 'kedge_pair_condition{job="kedge",instance="a",condition="diverged"}', values: '0x9 1x80 0x20'}
      - {series: 'kedge_pair_condition{job="kedge",instance="a",condition="fault"}', values: '0x9 1x80 0x20'}
      - {series: 'kedge_pair_condition{job="kedge",instance="a",condition="witness-ahead"}', values: '0x9 1x80 0x20'}
      - {series: 'kedge_pair_condition{job="kedge",instance="a",condition="rolled-back"}', values: '0x9 1x80 0x20'}
      - {series: 'kedge_pair_condition{job="kedge",instance="a",condition="restored"}', values: '0x9 1x80 0x20'}
      - {series: 'kedge_pair_condition{job="kedge",instance="a",condition="clone"}', values: '0x9 1x80 0x20'}
      - {series: 'kedge_pair_condition{job="kedge",instance="a",condition="vote-used"}', values: '0x9 1x80 0x20'}
      - {series: 'kedge_pair_condition{job="kedge",instance="a",condition="witness-restored"}', values: '0x9 1x80 0x20'}
      - {series: 'kedge_pair_condition{job="kedge",instance="brief",condition="split-brain"}', values: '0x9 1x2 0x98'}
      - {series: 'kedge_pair_condition{job="kedge",instance="brief",condition="witness-ahead"}', values: '0x9 1x2 0x98'}
      - {series: 'kedge_pair_condition{job="kedge",instance="a",condition="starting"}', values: '1x110'}
      - {series: 'kedge_pair_setting_mismatch{job="kedge",instance="a",setting="max-txn-ops"}', values: '0x9 1x80 0x20'}
      - {series: 'kedge_witness_healthy{job="kedge",instance="w"}', values: '1x9 0x80 1x20'}
      - {series: 'kedge_witness_pairs{job="kedge",instance="w"}', values: '999x9 1000x80 999x20'}
      - {series: 'kedge_witness_pairs_limit{job="kedge",instance="w"}', values: '1000x110'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="KedgePairDiverged"}', value: 1}
          - {labels: '{alertname="KedgePairIncident"}', value: 5}
          - {labels: '{alertname="KedgePairFault"}', value: 1}
          - {labels: '{alertname="KedgeWitnessUnhealthy"}', value: 1}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="KedgePairDiverged"}', value: 1}
          - {labels: '{alertname="KedgePairIncident"}', value: 5}
          - {labels: '{alertname="KedgePairFault"}', value: 1}
          - {labels: '{alertname="KedgePairSplitBrain"}', value: 1}
          - {labels: '{alertname="KedgePairFailoverBlocked"}', value: 1}
          - {labels: '{alertname="KedgePairSettingMismatch"}', value: 1}
          - {labels: '{alertname="KedgeWitnessUnhealthy"}', value: 1}
          - {labels: '{alertname="KedgeWitnessFull"}', value: 1}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 100m
        exp_samples: []

  - name: the problems that a server finds by itself
    interval: 1m
    input_series:
      - {series: 'kedge_problem{job="kedge",instance="a",problem="KedgeCannotCommit"}', values: '1x90'}
      - {series: 'kedge_problem{job="kedge",instance="a",problem="KedgeStateFileInvalid"}', values: '1x90'}
      - {series: 'kedge_problem{job="kedge",instance="a",problem="KedgeInodesLow"}', values: '1x90'}
      - {series: 'kedge_problem{job="kedge",instance="a",problem="KedgeDiskFailing"}', values: '1x90'}
      - {series: 'kedge_problem{job="kedge",instance="a",problem="KedgeKeptFilesLarge"}', values: '1x90'}
      - {series: 'kedge_problem{job="kedge",instance="a",problem="KedgeConflictJournalFull"}', values: '1x90'}
      - {series: 'kedge_problem{job="kedge",instance="a",problem="KedgeEditLost"}', values: '1x90'}
      - {series: 'kedge_resent_reports_total{job="kedge",instance="a"}', values: '0x60 2x30'}
      - {series: 'kedge_resent_reports_total{job="kedge",instance="long-ago"}', values: '2x90'}
      - {series: 'kedge_problem{job="kedge",instance="a",problem="KedgeClockWrong"}', values: '1x90'}
      - {series: 'kedge_corrupt_alarm{job="kedge",instance="a"}', values: '0x90'}
      - {series: 'kedge_pair_condition{job="kedge",instance="a",condition="repairing"}', values: '1x90'}
      - {series: 'kedge_pair_condition{job="kedge",instance="a",condition="peer-corrupt"}', values: '1x90'}
      - {series: 'kedge_pair_condition{job="kedge",instance="a",condition="unrecognized"}', values: '1x90'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="KedgeCannotCommit"}', value: 1}
          - {labels: '{alertname="KedgeStateFileInvalid"}', value: 1}
          - {labels: '{alertname="KedgeInodesLow"}', value: 1}
          - {labels: '{alertname="KedgeDiskFailing"}', value: 1}
          - {labels: '{alertname="KedgeKeptFilesLarge"}', value: 1}
          - {labels: '{alertname="KedgeConflictJournalFull"}', value: 1}
          - {labels: '{alertname="KedgeEditLost"}', value: 1}
          - {labels: '{alertname="KedgeWritesResent"}', value: 1}
          - {labels: '{alertname="KedgeClockWrong"}', value: 1}
          - {labels: '{alertname="KedgeDataDamaged"}', value: 1}
          - {labels: '{alertname="KedgePairFailoverBlocked"}', value: 1}
          - {labels: '{alertname="KedgePairFault"}', value: 1}

  - name: problems without a rule of their own
    interval: 1m
    input_series:
      - {series: 'kedge_problem{job="kedge",instance="a",problem="KedgeKubernetesDown",severity="critical"}', values: '1x60'}
      - {series: 'kedge_problem{job="kedge",instance="b",problem="KedgeChecksStale",severity="unknown"}', values: '1x60'}
      - {series: 'kedge_problem{job="kedge",instance="k3s",problem="KedgeControlPlaneCertificateExpires",severity="warning"}', values: '1x60'}
      - {series: 'kedge_problem{job="kedge",instance="kubeadm",problem="KedgeControlPlaneCertificateExpires",severity="warning"}', values: '1x60'}
      - {series: 'kedge_problem{job="kedge",instance="hub",problem="KedgeSitesLackAddresses",severity="warning"}', values: '1x60'}
      - {series: 'kedge_problem{job="kedge",instance="unsure",problem="KedgeSitesLackAddresses",severity="unknown"}', values: '1x60'}
      - {series: 'kedge_problem{job="kedge",instance="c",problem="KedgeDiskSlow",severity="warning"}', values: '1x60'}
      - {series: 'kedge_problem{job="kedge",instance="d",problem="KedgeRestarting",severity="warning"}', values: '1x60'}
      - {series: 'kedge_control_plane_certificate_expiry_timestamp_seconds{job="kedge",instance="kubeadm"}', values: '9000x60'}
    promql_expr_test:
      - expr: 'count by (alertname, instance, severity) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="KedgeNeedsOperator",instance="a",severity="critical"}', value: 1}
          - {labels: '{alertname="KedgeNeedsOperator",instance="b",severity="warning"}', value: 1}
          - {labels: '{alertname="KedgeNeedsOperator",instance="hub",severity="warning"}', value: 1}
          - {labels: '{alertname="KedgeNeedsOperator",instance="k3s",severity="warning"}', value: 1}
          - {labels: '{alertname="KedgeRestarting",instance="d",severity="warning"}', value: 1}
