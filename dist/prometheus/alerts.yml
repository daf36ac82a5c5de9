# Alerts for Prometheus. docs/reference/metrics.md lists them. The nodes of a cluster must share one job, with "coterie" in its name.
groups:
  - name: coterie
    rules:
      - alert: CoterieNodeDown
        expr: up{job=~".*coterie.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "Look at the node's process and log. The alert also fires while a node loads its data, and if the login of Prometheus is refused."

      - alert: CoterieClusterDown
        expr: max by (job) (up{job=~".*coterie.*"}) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} answers"
          description: "Start the nodes. If they run, check the network and the login of Prometheus."

      # A pod without an address is no target, so it has no `up` either.
      - alert: CoterieClusterMissing
        expr: >-
          count by (job) (last_over_time(up{job=~".*coterie.*"}[1d])) unless count by (job) (up{job=~".*coterie.*"})
          or absent_over_time(up{job=~".*coterie.*"}[1d])
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Prometheus finds no node of {{ or $labels.job "any cluster" }}'
          description: "Look for pods that are pending or gone, and check the service discovery. If you have retired the cluster, silence the alert for a day."

      - alert: CoterieNoLeader
        expr: max by (job) (coterie_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} knows a leader"
          description: "Start the nodes that are down, or repair the network, until a majority is together."

      - alert: CoterieNodeNotReady
        expr: coterie_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot serve clients"
          description: "Ask the node's /readyz for the reason."

      - alert: CoterieMajorityAtRisk
        expr: coterie_voters_reachable < coterie_voters and coterie_voters_reachable <= floor(coterie_voters / 2) + 1 and coterie_is_leader == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "One more failure would stop {{ $labels.job }}"
          description: "Bring the missing voter back, or replace it. Until then restart no other node."

      - alert: CoterieMemberUnreachable
        expr: coterie_member_reachable == 0 and on (job, instance) coterie_is_leader == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The leader of {{ $labels.job }} cannot reach node {{ $labels.member }}"
          description: "Check that node and the port between the nodes. If it is gone for good, remove it with `coterie member remove`."

      - alert: CoterieFrequentElections
        expr: max by (job) (increase(coterie_elections_total[15m])) > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has had more than 5 elections in 15 minutes"
          description: "The logs say why each leader stepped down. Look for overload, slow disks and a bad network, or raise `election-timeout`."

      - alert: CoterieReplicaLagging
        expr: coterie_member_lag_seconds > 5 and coterie_member_reachable == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} of {{ $labels.job }} is {{ $value | humanizeDuration }} behind"
          description: "Check that node's disk and network. A new node lags until it has copied the data."

      - alert: CoterieDivergence
        expr: max by (job) (coterie_divergence) == 1
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "The replicas of {{ $labels.job }} differ"
          description: "`coterie status` names the node. Keep a copy of its directory, and replace its data."

      - alert: CoterieSlowSyncs
        expr: histogram_quantile(0.9, rate(coterie_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A tenth of the syncs on {{ $labels.instance }} take more than 100 ms"
          description: "Check the disk and other load on it. Every write waits for a sync on a majority."

      - alert: CoterieDiskNearlyFull
        expr: coterie_disk_free_bytes / coterie_disk_size_bytes < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has less than a tenth free"
          description: "Free some space, or enlarge the disk. A new snapshot needs room beside the old one."

      - alert: CoterieDiskFull
        expr: max_over_time(coterie_disk_full[2m]) == 1
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: "Free some space. The node resumes by itself."

      - alert: CoterieFilesDamaged
        expr: coterie_damaged_files > 0 or increase(coterie_replaced_files_total[60m]) > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found damage in the files that a start needs"
          description: "Check its disk. Keep the node running until `coterie doctor` says that all files are replaced."

      - alert: CoterieValuesDamaged
        expr: coterie_tiering_damaged_values > 0 or increase(coterie_tiering_repaired_values_total[60m]) > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found damage in its value files"
          description: "Check its disk. `coterie doctor` says whether all values have been repaired."

      - alert: CoterieMemoryNearlyFull
        expr: max by (job) (coterie_memory_level) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The data of {{ $labels.job }} are above four fifths of their limit"
          description: "Delete data, raise `maxmemory`, add memory to every node, or set an eviction policy."

      - alert: CoterieMemoryFull
        expr: max by (job) (coterie_memory_level) == 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} refuses writes for lack of memory"
          description: "Delete data, raise `maxmemory`, or add memory to every node."

      - alert: CoterieTooManyClients
        expr: coterie_clients / coterie_clients_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has more than four fifths of the clients that it allows"
          description: "Find them with `CLIENT LIST`, or raise `maxclients` and the limit on open files."

      - alert: CoterieRequestsFailing
        expr: sum by (job, code) (rate(coterie_errors_total{code=~"CLUSTERDOWN|UNKNOWN|DISKFULL|BACKLOGFULL|OOM"}[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Clients of {{ $labels.job }} keep getting the error {{ $labels.code }}"
          description: "Look the error up on the page Troubleshooting."

      - alert: CoterieCertificateExpiring
        expr: >-
          coterie_certificate_expiry_timestamp_seconds - time()
          < clamp_max((coterie_certificate_expiry_timestamp_seconds - coterie_certificate_start_timestamp_seconds) / 5, 30 * 86400)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A certificate for {{ $labels.port }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Renew it. The node takes the new files without a restart."

      - alert: CoterieCertificateReloadFailed
        expr: coterie_certificate_reload_failed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The new TLS files for {{ $labels.port }} on {{ $labels.instance }} are invalid"
          description: "The log says why. Repair them before the node restarts: it would not start with them."

      - alert: CoterieNoBackup
        expr: max by (job) (coterie_last_backup_timestamp_seconds) == 0
        for: 26h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has never been backed up"
          description: "Run `coterie backup` regularly. Delete the three alerts on backups if the data need none."

      - alert: CoterieBackupStale
        expr: time() - (max by (job) (coterie_last_backup_timestamp_seconds) > 0) > 26 * 3600
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The last backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old"
          description: "Look at the output of the job that runs `coterie backup`."

      - alert: CoterieBackupNotVerified
        expr: >-
          max by (job) (coterie_last_backup_timestamp_seconds) > 0
          and time() - max by (job) (coterie_last_verified_backup_timestamp_seconds) > 168 * 3600
        for: 26h
        labels: {severity: warning}
        annotations:
          summary: "No backup of {{ $labels.job }} from the last week has been verified"
          description: "Run `coterie backup verify` with `--url`, so that it records its result in the cluster."

      - alert: CoterieStandbyBehind
        expr: min by (job) (coterie_standby_lag_seconds > 0) > 60 or min by (job) (coterie_standby_consistent) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The standby cluster {{ $labels.job }} is behind its primary"
          description: "`coterie status` shows its job, and `coterie standby status` says how far it has come."

      - alert: CoterieStandbyMissing
        expr: time() - (max by (job) (coterie_standby_copied_timestamp_seconds) > 0) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The standby of {{ $labels.job }} was last up to date {{ $value | humanizeDuration }} ago"
          description: "Look at the standby cluster. If it is gone for good, run `coterie standby forget`."

      - alert: CoterieJobFailing
        expr: min by (job, kind) (coterie_job_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.kind }} job of {{ $labels.job }} is failing"
          description: "`coterie status` says why."

      - alert: CoterieEventualBacklog
        expr: coterie_eventual_backlog_age_seconds > 0.25 * 3600
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Writes of EVENTUAL have waited on {{ $labels.instance }} for {{ $value | humanizeDuration }}"
          description: "Reconnect the node with a majority, and keep its disk: it has the only copy of these writes."

      - alert: CoterieEventualWritesFailed
        expr: increase(coterie_eventual_failed_total[15m]) > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "Writes of EVENTUAL from {{ $labels.instance }} gave an error when they were applied"
          description: "Their clients were not told. Read the node's log, and repeat the writes if they are still needed."

      - alert: CoterieUpgradeUnfinished
        expr: max by (job) (coterie_feature_level) < max by (job) (coterie_feature_level_known)
        for: 3d
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.job }} does not use its newest feature level"
          description: "Upgrade the remaining nodes, and lift `feature-level-max` once you will not roll back."

      - alert: CoterieNodeLeftDrained
        expr: coterie_draining == 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is still drained"
          description: "If the maintenance is over, run `coterie drain` with `--undo`."

  - name: coterie-shards
    rules:
      - alert: CoterieGroupNoLeader
        expr: max by (job, group) (coterie_group_leader{group!="1"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.job }} has no leader"
          description: "Its keys are unavailable. Start most of its nodes, which `coterie shard list` names."

      - alert: CoterieGroupShortOfCopies
        expr: max by (job, group) (coterie_group_copies_up{group!="1"} > 0) < max by (job, group) (coterie_group_copies)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.job }} is short of copies"
          description: "Start the nodes that are down, or add nodes. `coterie doctor` says why none is replaced."

      - alert: CoterieGroupOldLocks
        expr: max by (job, group) (coterie_group_oldest_lock_seconds and coterie_group_leader > 0) > 30
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A transaction keeps keys of group {{ $labels.group }} of {{ $labels.job }} locked"
          description: "Bring back each group that has no leader: only it can decide the transaction."

      - alert: CoterieGroupMismatches
        expr: max by (job, group) (delta(coterie_group_mismatches[60m])) > 0
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.job }} has run a step of a transaction with another result than in its rehearsal"
          description: "This is a bug, and a client may have had a wrong reply. Report it, with the logs."

      - alert: CoterieShardMoveStuck
        expr: max by (job) (coterie_shard_move_stalled_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Slots of {{ $labels.job }} do not move"
          description: "`coterie shard list` says why. Both groups and the control group need a leader, and the target needs room."

  - name: coterie-work
    rules:
      - alert: CoterieScheduleOverdue
        expr: max by (job) (coterie_schedules_overdue) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A schedule of {{ $labels.job }} is overdue"
          description: "Workers enqueue the runs. Start a worker of its queue, or make room in the queue. `coterie doctor` names it."

      - alert: CoterieQueueUnattended
        expr: max by (job) (coterie_queues_unattended) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A queue of {{ $labels.job }} has old jobs and no worker"
          description: "Start a worker, or find out why yours has stopped. `coterie doctor` names the queue."

      - alert: CoterieDeadLetters
        expr: max by (job) (coterie_queues_with_dead_letters) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A queue of {{ $labels.job }} has dead letters"
          description: "`coterie queue dead QUEUE` shows their errors. Then retry or purge them. `coterie doctor` names the queue."

      - alert: CoterieServiceDown
        expr: max by (job) (coterie_services_down) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A service of {{ $labels.job }} has no healthy instance"
          description: "Start an instance, or repair what its health check reports. `coterie doctor` names the service."
