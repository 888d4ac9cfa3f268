# Alert rules for load balancing clusters. Each has the command that helps first in its annotation "command".
# The node exporter's textfile collector reads the metrics from a file whose name begins with "muster".
groups:
  - name: muster-nlb
    rules:
      # A cluster or host that was removed on purpose is silent too. These two alerts resolve after a week.
      - alert: MusterNlbClusterSilent
        expr: "count by (cluster) (last_over_time(muster_nlb_member[7d])) unless count by (cluster) (muster_nlb_member)"
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No host of load balancing cluster {{ $labels.cluster }} reports."
          command: "muster nlb status"
      - alert: MusterNlbHostSilent
        expr: "max by (cluster, instance) (last_over_time(muster_nlb_member[7d])) unless on (cluster, instance) muster_nlb_member and on (cluster) muster_nlb_member"
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Host {{ $labels.instance }} of load balancing cluster {{ $labels.cluster }} does not report."
          command: "muster nlb status"
      - alert: MusterNlbMetricsOld
        expr: 'max by (instance) (time() - node_textfile_mtime_seconds{file=~"(.*/)?muster[^/]*"}) > 300'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The file with the load balancing metrics of {{ $labels.instance }} is no longer updated."
          command: "muster nlb status"
      - alert: MusterNlbNotServing
        expr: "max by (cluster) (muster_nlb_member * muster_nlb_lease_open) == 0"
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No host of load balancing cluster {{ $labels.cluster }} serves clients."
          command: "muster nlb status"
      - alert: MusterNlbRuleDown
        expr: "max by (cluster, rule) (muster_nlb_rule_healthy) == 0"
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The health probe of rule {{ $labels.rule }} of cluster {{ $labels.cluster }} fails on every host."
          command: "muster nlb why '{{ $labels.rule }}'"
      - alert: MusterNlbUnhealthy
        expr: 'max by (cluster) (muster_nlb_health{level="broken"}) == 1'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Load balancing cluster {{ $labels.cluster }} is not healthy: a host or a health probe has failed."
          command: "muster nlb status"
      - alert: MusterNlbNotConverged
        expr: "min by (cluster) (muster_nlb_converged) == 0"
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The hosts of load balancing cluster {{ $labels.cluster }} do not converge."
          command: "muster nlb status"
      - alert: MusterNlbFlapping
        expr: "max by (cluster) (increase(muster_nlb_convergences_total[1h])) > 10"
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "Load balancing cluster {{ $labels.cluster }} has converged more than ten times within an hour."
          command: "muster nlb events"
