# For `promtool test rules`: the alerts with their real durations, and the cases that test_alerts.py cannot cause.
rule_files: [../../dist/prometheus/alerts.yml]
evaluation_interval: 1m
tests:
  - name: replicas that differ
    interval: 1m
    input_series:
      - &scraped {series: 'up{job="coterie",instance="a"}', values: 1x10000}
      - {series: 'coterie_divergence{job="coterie",instance="a"}', values: 0 0 1}
      - {series: 'coterie_divergence{job="coterie",instance="b"}', values: 0 0 0}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 1m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{alertname="CoterieDivergence"}', value: 1}]

  - name: a total outage is critical, whether its targets stay or not, and beside a healthy cluster
    interval: 1m
    input_series:
      - {series: 'up{job="coterie-down",instance="a"}', values: 1x5 0x60}
      - {series: 'up{job="coterie-down",instance="b"}', values: 1x5 0x60}
      - {series: 'up{job="coterie-gone",instance="a"}', values: 1x5 stale}
      - {series: 'up{job="coterie-moved",instance="a"}', values: 1x5 stale}
      - {series: 'up{job="coterie-moved",instance="b"}', values: _x6 1x60}
      - {series: 'up{job="coterie-degraded",instance="a"}', values: 1x5 0x60}
      - {series: 'up{job="coterie-degraded",instance="b"}', values: 1x65}
      - {series: 'up{job="another",instance="a"}', values: 1x5 stale}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 7m, exp_samples: []}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="CoterieClusterDown", job="coterie-down"}', value: 1}
          - {labels: '{alertname="CoterieClusterMissing", job="coterie-gone"}', value: 1}

  - name: a Prometheus that has never found a node says so
    alert_rule_test:
      - alertname: CoterieClusterMissing
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Prometheus finds no node of any cluster
              description: Look for pods that are pending or gone, and check the service discovery. If you have retired the cluster, silence the alert for a day.

  - name: a restart and an election wake nobody
    interval: 15s
    input_series:
      - {series: 'up{job="coterie",instance="a"}', values: 1 1 1 0 0 0 0 0 0 1+0x10}
      - {series: 'coterie_has_leader{job="coterie",instance="b"}', values: 1 1 1 1 0 1+0x14}
      - {series: 'coterie_elections_total{job="coterie",instance="b"}', values: 0+0x4 1+0x14}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[5m])', eval_time: 4m, exp_samples: []}

  - name: the majority is at risk with two of three or three of five voters, but not with four of five or one of one
    interval: 1m
    input_series:
      - *scraped
      - {series: 'coterie_voters{job="2/3"}', values: 3+0x6}
      - {series: 'coterie_voters{job="3/5"}', values: 5+0x6}
      - {series: 'coterie_voters{job="4/5"}', values: 5+0x6}
      - {series: 'coterie_voters{job="1/1"}', values: 1+0x6}
      - {series: 'coterie_voters_reachable{job="2/3"}', values: 2+0x6}
      - {series: 'coterie_voters_reachable{job="3/5"}', values: 3+0x6}
      - {series: 'coterie_voters_reachable{job="4/5"}', values: 4+0x6}
      - {series: 'coterie_voters_reachable{job="1/1"}', values: 1+0x6}
      - {series: 'coterie_is_leader{job="2/3"}', values: 1+0x6}
      - {series: 'coterie_is_leader{job="3/5"}', values: 1+0x6}
      - {series: 'coterie_is_leader{job="4/5"}', values: 1+0x6}
      - {series: 'coterie_is_leader{job="1/1"}', values: 1+0x6}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{job="2/3"}', value: 1}, {labels: '{job="3/5"}', value: 1}]

  - name: writes that a full backlog refuses are failing requests, but a client's own mistakes are not
    interval: 1m
    input_series:
      - *scraped
      - {series: 'coterie_errors_total{job="coterie",code="BACKLOGFULL"}', values: 0+1x8}
      - {series: 'coterie_errors_total{job="coterie",code="WRONGTYPE"}', values: 0+1x8}
    promql_expr_test:
      - expr: count by (alertname, code) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{alertname="CoterieRequestsFailing",code="BACKLOGFULL"}', value: 1}]

  - name: a daily backup may be two hours late
    interval: 5m
    input_series:
      - *scraped
      - {series: 'coterie_last_backup_timestamp_seconds{job="coterie"}', values: 1+0x330}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 26h, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 27h
        exp_samples: [{labels: '{alertname="CoterieBackupStale"}', value: 1}]

  - name: a certificate for five hours is due in its last hour
    interval: 5m
    input_series:
      - *scraped
      - {series: 'coterie_certificate_start_timestamp_seconds{port="clients"}', values: 0+0x60}
      - {series: 'coterie_certificate_expiry_timestamp_seconds{port="clients"}', values: 18000+0x60}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 4h, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4h15m
        exp_samples: [{labels: '{alertname="CoterieCertificateExpiring"}', value: 1}]

  - name: a group has a leader if any node hears it, and one without a leader is not also short of copies or locked
    interval: 1m
    input_series:
      - *scraped
      - {series: 'coterie_group_leader{job="coterie",instance="a",group="2"}', values: 0+0x12}
      - {series: 'coterie_group_leader{job="coterie",instance="b",group="2"}', values: 3+0x12}
      - {series: 'coterie_group_leader{job="coterie",instance="a",group="3"}', values: 0+0x12}
      - {series: 'coterie_group_copies_up{job="coterie",instance="a",group="2"}', values: 0+0x12}
      - {series: 'coterie_group_copies_up{job="coterie",instance="b",group="2"}', values: 2+0x12}
      - {series: 'coterie_group_copies_up{job="coterie",instance="a",group="3"}', values: 0+0x12}
      - {series: 'coterie_group_copies{job="coterie",instance="a",group="2"}', values: 3+0x12}
      - {series: 'coterie_group_copies{job="coterie",instance="a",group="3"}', values: 3+0x12}
      - {series: 'coterie_group_oldest_lock_seconds{job="coterie",instance="a",group="3"}', values: 60+0x12}
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: [{labels: '{alertname="CoterieGroupNoLeader",group="3"}', value: 1}]
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="CoterieGroupNoLeader",group="3"}', value: 1}
          - {labels: '{alertname="CoterieGroupShortOfCopies",group="2"}', value: 1}

  - name: old locks, a stuck move, and a mismatch that is reported for an hour
    interval: 1m
    input_series:
      - *scraped
      - {series: 'coterie_group_leader{job="coterie",group="2"}', values: 1+0x80}
      - {series: 'coterie_group_oldest_lock_seconds{job="coterie",group="2"}', values: 0 30 30+60x10 0+0x70}
      - {series: 'coterie_shard_move_stalled_seconds{job="coterie"}', values: 0+60x12 0+0x70}
      - {series: 'coterie_group_mismatches{job="coterie",group="2"}', values: 0+0x5 1+0x75}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 2m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="CoterieGroupOldLocks"}', value: 1}
          - {labels: '{alertname="CoterieShardMoveStuck"}', value: 1}
          - {labels: '{alertname="CoterieGroupMismatches"}', value: 1}
      - {expr: ALERTS, eval_time: 75m, exp_samples: []}

  - name: a file that stays damaged, and one that is replaced between two scrapes
    interval: 1m
    input_series:
      - *scraped
      - {series: 'coterie_damaged_files{job="coterie",instance="a"}', values: 0+0x5 1+0x15}
      - {series: 'coterie_replaced_files_total{job="coterie",instance="b"}', values: 0+0x5 1+0x15}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 2m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="CoterieFilesDamaged"})', eval_time: 10m, exp_samples: [{labels: '{}', value: 2}]}

  - name: damage that stays, and damage that is repaired between two scrapes
    interval: 1m
    input_series:
      - *scraped
      - {series: 'coterie_tiering_damaged_values{job="coterie",instance="a"}', values: 0+0x5 1+0x75}
      - {series: 'coterie_tiering_repaired_values_total{job="coterie",instance="b"}', values: 0+0x5 1+0x75}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 2m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="CoterieValuesDamaged"})', eval_time: 10m, exp_samples: [{labels: '{}', value: 2}]}
      - {expr: count by (instance) (ALERTS), eval_time: 75m, exp_samples: [{labels: '{instance="a"}', value: 1}]}

  - name: work that is stuck for a minute, and then for long, while the replica that reports it changes
    interval: 1m
    input_series:
      - *scraped
      - {series: 'coterie_schedules_overdue{job="coterie",instance="a",group="2"}', values: 0 1 0 0 1 1 stale}
      - {series: 'coterie_schedules_overdue{job="coterie",instance="b",group="2"}', values: 0 1 0 0 1+0x7 0+0x3}
      - {series: 'coterie_schedules_overdue{job="coterie",instance="b",group="3"}', values: 0+0x15}
      - {series: 'coterie_queues_unattended{job="coterie",instance="a",group="2"}', values: 0 1 0 0 1+0x7 0+0x3}
      - {series: 'coterie_queues_with_dead_letters{job="coterie",instance="a",group="2"}', values: 0 1 0 0 3+0x7 0+0x3}
      - {series: 'coterie_services_down{job="coterie",instance="b",group="3"}', values: 0 1 0 0 1+0x7 0+0x3}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m, exp_samples: []}
      - {expr: ALERTS, eval_time: 3m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="CoterieScheduleOverdue"}', value: 1}
          - {labels: '{alertname="CoterieServiceDown"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="CoterieScheduleOverdue"}', value: 1}
          - {labels: '{alertname="CoterieQueueUnattended"}', value: 1}
          - {labels: '{alertname="CoterieDeadLetters"}', value: 1}
          - {labels: '{alertname="CoterieServiceDown"}', value: 1}
      - {expr: ALERTS, eval_time: 13m, exp_samples: []}
