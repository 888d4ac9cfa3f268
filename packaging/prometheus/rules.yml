# Alert rules for Prometheus. Each has the command that helps first in its annotation "command".
# Prometheus reads them by "rule_files" in its configuration.
groups:
  - name: muster
    rules:
      - alert: MusterNoMajority
        expr: 'max by (cluster) (muster_view_active) == 0'
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No node of cluster {{ $labels.cluster }} is in a majority: no role runs.'
          command: 'muster why quorum'
      - alert: MusterRoleNotOnline
        expr: 'max by (cluster, group) (muster_group_wanted) == 1 unless max by (cluster, group) (muster_group_online) == 1'
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Role {{ $labels.group }} of cluster {{ $labels.cluster }} is not online.'
          command: 'muster why ''{{ $labels.group }}'''
      - alert: MusterNodeDown
        expr: 'max by (cluster, member) (muster_node_up) == 0'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Node {{ $labels.member }} of cluster {{ $labels.cluster }} is down.'
          command: 'muster why {{ $labels.member }}'
      - alert: MusterNodeWithoutMajority
        expr: 'muster_view_active == 0 unless on (cluster) max by (cluster) (muster_view_active) == 0'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Node {{ $labels.node }} is not in the view of cluster {{ $labels.cluster }}.'
          command: 'muster why {{ $labels.node }}'
      - alert: MusterNotWell
        expr: 'max by (cluster) (muster_health{level="broken"}) == 1'
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Cluster {{ $labels.cluster }} is not healthy.'
          command: 'muster status'
      - alert: MusterAtRisk
        expr: 'max by (cluster) (muster_health{level="atRisk"}) == 1'
        for: 1h
        labels: { severity: info }
        annotations:
          summary: 'Cluster {{ $labels.cluster }} may not survive the next loss.'
          command: 'muster status'
      - alert: MusterNodeProblem
        expr: 'muster_node_problem == 1'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Node {{ $labels.node }} of cluster {{ $labels.cluster }} has a problem: {{ $labels.problem }}.'
          command: 'muster status'
      - alert: MusterWitnessDown
        expr: 'max by (cluster, kind) (muster_witness_up) == 0'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The witness of cluster {{ $labels.cluster }} does not answer.'
          command: 'muster witness show'
      - alert: MusterLastFailover
        expr: 'max by (cluster, group) (muster_group_failovers) >= max by (cluster, group) (muster_group_failovers_allowed) > 0'
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: 'Role {{ $labels.group }} of cluster {{ $labels.cluster }} has used up its failovers: the next failure leaves it failed.'
          command: 'muster role log ''{{ $labels.group }}'''
      - alert: MusterRoleMovesOften
        expr: 'max by (cluster, group) (increase(muster_group_outages_total[1h])) > 3'
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: 'Role {{ $labels.group }} of cluster {{ $labels.cluster }} was away more than three times within an hour.'
          command: 'muster events --role ''{{ $labels.group }}'''
      - alert: MusterNetworkDown
        expr: 'max by (cluster, network) (muster_network_up) == 0'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Network {{ $labels.network }} of cluster {{ $labels.cluster }} does not work.'
          command: 'muster network list'
      - alert: MusterDiskFull
        expr: 'muster_disk_free_bytes / muster_disk_size_bytes < 0.05'
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The disk with the database of node {{ $labels.node }} is nearly full.'
          command: 'muster node drain {{ $labels.node }}'
      - alert: MusterOnHold
        expr: 'max by (cluster) (muster_on_hold) == 1'
        for: 4h
        labels: { severity: warning }
        annotations:
          summary: 'Cluster {{ $labels.cluster }} has been on hold for hours: it repairs nothing by itself.'
          command: 'muster cluster release'
      - alert: MusterNodePaused
        expr: 'max by (cluster, member) (muster_node_paused) == 1'
        for: 1d
        labels: { severity: info }
        annotations:
          summary: 'Node {{ $labels.member }} of cluster {{ $labels.cluster }} has been paused for a day.'
          command: 'muster node resume {{ $labels.member }}'
      - alert: MusterLeaseShort
        expr: 'muster_lease_margin_minimum_seconds / muster_lease_length_seconds < 0.1'
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Node {{ $labels.node }} of cluster {{ $labels.cluster }} renews its lease in the last moment: the machine or its network is too busy.'
          command: 'muster node show {{ $labels.node }}'
      - alert: MusterVersionsDiffer
        expr: 'count by (cluster) (count by (cluster, version) (muster_node_info)) > 1'
        for: 1d
        labels: { severity: info }
        annotations:
          summary: 'The nodes of cluster {{ $labels.cluster }} run different versions.'
          command: 'muster node list'
