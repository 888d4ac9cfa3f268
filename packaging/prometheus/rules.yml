# Alert rules for Prometheus. Each has the command that helps first in its annotation "command".
# Prometheus reads them by "rule_files" in its configuration.
# Give each cluster a job of its own, with a name that begins with "muster".
groups:
  - name: muster
    rules:
      # All other rules need a sample from a node, so they are quiet when no node answers.
      - alert: MusterClusterSilent
        expr: 'max by (job) (up{job=~"muster.*"}) == 0'
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No node of job {{ $labels.job }} can be scraped: the cluster is down, or the token has expired."
          command: "muster status"
      - alert: MusterNodeSilent
        expr: 'up{job=~"muster.*"} == 0 and on (job) max by (job) (up) == 1'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The node {{ $labels.instance }} of job {{ $labels.job }} cannot be scraped."
          command: "muster node list"
      - alert: MusterNotScraped
        expr: 'absent(up{job=~"muster.*"})'
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus has no target in a job whose name begins with "muster", so it would not notice a silent cluster.'
          command: "muster node list"
      - alert: MusterNoMajority
        expr: "max by (cluster) (muster_view_active) == 0"
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No node of cluster {{ $labels.cluster }} is in a majority: no role runs."
          command: "muster why quorum"
      - alert: MusterRoleNotOnline
        expr: "max by (cluster, role) (muster_group_wanted) == 1 unless max by (cluster, role) (muster_group_online) == 1"
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Role {{ $labels.role }} of cluster {{ $labels.cluster }} is not online."
          command: "muster why '{{ $labels.role }}'"
      - alert: MusterNodeDown
        expr: "max by (cluster, member) (muster_node_up) == 0"
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.member }} of cluster {{ $labels.cluster }} is down."
          command: "muster why {{ $labels.member }}"
      - alert: MusterNodeWithoutMajority
        expr: "muster_view_active == 0 unless on (cluster) max by (cluster) (muster_view_active) == 0"
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.node }} is not in the view of cluster {{ $labels.cluster }}."
          command: "muster why {{ $labels.node }}"
      - alert: MusterNotWell
        expr: 'max by (cluster) (muster_health{level="broken"}) == 1'
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Cluster {{ $labels.cluster }} is not healthy."
          command: "muster status"
      - alert: MusterAtRisk
        expr: 'max by (cluster) (muster_health{level="atRisk"}) == 1'
        for: 1h
        labels: { severity: info }
        annotations:
          summary: "Cluster {{ $labels.cluster }} may not survive the next loss."
          command: "muster status"
      - alert: MusterNodeProblem
        expr: "muster_node_problem == 1"
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.node }} of cluster {{ $labels.cluster }} has a problem: {{ $labels.problem }}."
          command: "muster status"
      - alert: MusterWitnessDown
        expr: "max by (cluster, kind) (muster_witness_up) == 0"
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The witness of cluster {{ $labels.cluster }} does not answer."
          command: "muster witness show"
      - alert: MusterLastFailover
        expr: "max by (cluster, role) (muster_group_failovers) >= max by (cluster, role) (muster_group_failovers_allowed) > 0"
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "Role {{ $labels.role }} of cluster {{ $labels.cluster }} has used up its failovers: the next failure leaves it failed."
          command: "muster role log '{{ $labels.role }}'"
      - alert: MusterRoleMovesOften
        expr: "max by (cluster, role) (increase(muster_group_outages_total[1h])) > 3"
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "Role {{ $labels.role }} of cluster {{ $labels.cluster }} was away more than three times within an hour."
          command: "muster events --role '{{ $labels.role }}'"
      - alert: MusterNetworkDown
        expr: "max by (cluster, network) (muster_network_up) == 0"
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Network {{ $labels.network }} of cluster {{ $labels.cluster }} does not work."
          command: "muster network list"
      - alert: MusterDiskFull
        expr: "muster_disk_free_bytes / muster_disk_size_bytes < 0.05"
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk with the database of node {{ $labels.node }} is nearly full."
          command: "muster node drain {{ $labels.node }}"
      - alert: MusterOnHold
        expr: "max by (cluster) (muster_on_hold) == 1"
        for: 4h
        labels: { severity: warning }
        annotations:
          summary: "Cluster {{ $labels.cluster }} has been on hold for hours: it repairs nothing by itself."
          command: "muster cluster release"
      - alert: MusterNodePaused
        expr: "max by (cluster, member) (muster_node_paused) == 1"
        for: 1d
        labels: { severity: info }
        annotations:
          summary: "Node {{ $labels.member }} of cluster {{ $labels.cluster }} has been paused for a day."
          command: "muster node resume {{ $labels.member }}"
      - alert: MusterLeaseShort
        expr: "muster_lease_margin_minimum_seconds / muster_lease_length_seconds < 0.1"
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.node }} of cluster {{ $labels.cluster }} renews its lease in the last moment: the machine or its network is too busy."
          command: "muster node show {{ $labels.node }}"
      - alert: MusterVersionsDiffer
        expr: "count by (cluster) (count by (cluster, version) (muster_node_info)) > 1"
        for: 1d
        labels: { severity: info }
        annotations:
          summary: "The nodes of cluster {{ $labels.cluster }} run different versions."
          command: "muster node list"
      - alert: MusterClusterDiskFull
        expr: "max by (cluster, disk) (muster_cluster_disk_free_bytes / muster_cluster_disk_size_bytes) < 0.1"
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Disk {{ $labels.disk }} of cluster {{ $labels.cluster }} is more than 90 % full."
          command: "muster disk show '{{ $labels.disk }}'"
      - alert: MusterDiskCopyIncomplete
        expr: "max by (cluster, disk, member) (muster_disk_copy_complete) == 0"
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The copy of disk {{ $labels.disk }} on node {{ $labels.member }} of cluster {{ $labels.cluster }} is not complete."
          command: "muster disk show '{{ $labels.disk }}'"
      - alert: MusterDiskCopyBroken
        expr: 'max by (cluster, disk, member, state) (muster_disk_copy_state{state=~"DeviceFailed|Refused|LinkDown"}) == 1'
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The copy of disk {{ $labels.disk }} on node {{ $labels.member }} of cluster {{ $labels.cluster }} gets no writes: {{ $labels.state }}."
          command: "muster disk show '{{ $labels.disk }}'"
      - alert: MusterReplicaIncomplete
        expr: "max by (cluster, role, member) (muster_replica_complete) == 0 and max by (cluster, role, member) (muster_replica_synchronous) == 1"
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The copy of role {{ $labels.role }} on node {{ $labels.member }} of cluster {{ $labels.cluster }} is not complete."
          command: "muster replica list '{{ $labels.role }}'"
      - alert: MusterReplicaLagging
        expr: "max by (cluster, role, member) (muster_replica_lag_seconds) > 60"
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The copy of role {{ $labels.role }} on node {{ $labels.member }} of cluster {{ $labels.cluster }} is over a minute behind."
          command: "muster replica list '{{ $labels.role }}'"
      - alert: MusterVolumeFull
        expr: "max by (cluster, volume) (muster_volume_free_ratio) < 0.1"
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Volume {{ $labels.volume }} of cluster {{ $labels.cluster }} is more than 90 % full."
          command: "muster volume show '{{ $labels.volume }}'"
      - alert: MusterVolumeNotActive
        expr: 'max by (cluster, volume, member) (muster_volume_state{state="Active"}) == 0 and on (cluster, member) muster_node_up == 1 and on (cluster, volume) muster_volume_wanted == 1'
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Volume {{ $labels.volume }} of cluster {{ $labels.cluster }} does not work on node {{ $labels.member }}."
          command: "muster volume show '{{ $labels.volume }}'"
      - alert: MusterIscsiDiskFailed
        expr: "max by (cluster, role, target, disk) (muster_iscsi_disk_failed) == 1"
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The virtual disk {{ $labels.disk }} of iSCSI target {{ $labels.target }} in cluster {{ $labels.cluster }} has failed."
          command: "muster role log '{{ $labels.role }}'"
      - alert: MusterVmMovingLong
        expr: "max by (cluster, role) (muster_vm_moving) == 1"
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Virtual machine {{ $labels.role }} of cluster {{ $labels.cluster }} has been moving for an hour."
          command: "muster why '{{ $labels.role }}'"
      - alert: MusterVmRestartPending
        expr: "max by (cluster, role) (muster_vm_restart_pending) == 1"
        for: 1d
        labels: { severity: info }
        annotations:
          summary: "Virtual machine {{ $labels.role }} of cluster {{ $labels.cluster }} runs with other hardware than is configured."
          command: "muster vm show '{{ $labels.role }}'"
      - alert: MusterBackupFailed
        expr: "max by (cluster, role, backup_job) (muster_backup_failed) == 1"
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The backup of {{ $labels.role }} by job {{ $labels.backup_job }} in cluster {{ $labels.cluster }} has failed."
          command: "muster backup status"
      - alert: MusterBackupTestFailed
        expr: "max by (cluster, role) (muster_backup_test_failed) == 1"
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "The test of the backup of {{ $labels.role }} in cluster {{ $labels.cluster }} has failed."
          command: "muster backup status"
      - alert: MusterBackupOverdue
        expr: "max by (cluster, role, backup_job) (muster_backup_overdue) == 1"
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "The backup of {{ $labels.role }} by job {{ $labels.backup_job }} in cluster {{ $labels.cluster }} is overdue."
          command: "muster backup status"
      - alert: MusterBackupVerificationFailed
        expr: "max by (cluster, target) (muster_backup_verification_failed) == 1"
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The verification of backup target {{ $labels.target }} of cluster {{ $labels.cluster }} has failed."
          command: "muster backup status"
      - alert: MusterBackupTargetDamaged
        expr: "max by (cluster, target) (muster_backup_target_damaged) == 1"
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "Backups in target {{ $labels.target }} of cluster {{ $labels.cluster }} are missing or damaged."
          command: "muster backup status"
      - alert: MusterUpdateFailed
        expr: "max by (cluster) (muster_update_failed) == 1"
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "The last update run of cluster {{ $labels.cluster }} has failed."
          command: "muster update report"
      - alert: MusterUpdateRunsLong
        expr: "max by (cluster) (muster_update_running) == 1"
        for: 12h
        labels: { severity: warning }
        annotations:
          summary: "An update run of cluster {{ $labels.cluster }} has been running for 12 hours."
          command: "muster update status"
      - alert: MusterRoleUnreachable
        expr: "max by (cluster, role) (muster_role_reachable) == 0"
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Role {{ $labels.role }} in cluster {{ $labels.cluster }} is online, but other nodes no longer reach it."
          command: "muster role show '{{ $labels.role }}'"
      - alert: MusterResourceOutOfOrder
        expr: 'max by (cluster, role, resource, kind) (muster_resource_condition{kind=~"guestPaused|storageStalled|diskFull|fileSystemDamaged|stopStuck"})'
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Resource {{ $labels.resource }} of role {{ $labels.role }} in cluster {{ $labels.cluster }} does not do its work: {{ $labels.kind }}."
          command: "muster why '{{ $labels.role }}'"
      - alert: MusterResourceCondition
        expr: 'max by (cluster, role, resource, kind) (muster_resource_condition{kind!~"guestPaused|storageStalled|diskFull|fileSystemDamaged|stopStuck"})'
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Resource {{ $labels.resource }} of role {{ $labels.role }} in cluster {{ $labels.cluster }} has the condition {{ $labels.kind }}."
          command: "muster why '{{ $labels.role }}'"
