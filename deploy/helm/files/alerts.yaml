# Prometheus alert rules for `flannel-bigip watch --listen`.
# List this file under `rule_files` in prometheus.yml. The Helm chart can install it as a PrometheusRule.
groups:
  - name: flannel-bigip
    rules:
      - alert: FlannelBigipNotReady
        expr: flannel_bigip_ready == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: flannel-bigip watch is not ready.
          description: >-
            flannel-bigip watch at {{ $labels.instance }} is not ready, so new nodes may get no route.
            Read its /readyz endpoint or its log for the cause.

      # A job is expected to export the metric if it did so in the last day, or if it is named after flannel-bigip and has a
      # target that is down. The instance is ignored, because it changes when a pod is replaced. The namespace is retained,
      # because Alertmanager routes by it. The last part detects that no job exports the metric.
      - alert: FlannelBigipAbsent
        expr: >-
          (group by (job, namespace) (last_over_time(flannel_bigip_ready[1d]) or up{job=~".*flannel-bigip[^/]*"} == 0)
          unless on (job, namespace) flannel_bigip_ready)
          or on () absent(flannel_bigip_ready)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: flannel-bigip watch is not running or is not scraped.
          description: >-
            Prometheus receives no metrics from flannel-bigip watch{{ with $labels.job }} in job {{ . }}{{ end }}.
            Check that it is running and that Prometheus can reach its --listen address.

      - alert: FlannelBigipDisconnected
        expr: flannel_bigip_connected == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: flannel-bigip watch cannot read from etcd, Kubernetes or a BIG-IP.
          description: >-
            flannel-bigip watch at {{ $labels.instance }} cannot read from {{ $labels.source }}.
            Read its /readyz endpoint or its log for the cause.

      - alert: FlannelBigipNodesUnreachable
        expr: flannel_bigip_nodes_not_reached > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: A BIG-IP has no route to the pods on some nodes.
          description: >-
            {{ $labels.bigip }} has no correct route or tunnel entry for the pods on {{ $value }} of the cluster's nodes.
            Run `flannel-bigip doctor` to find the cause.

      # watch exports the metrics of the next four rules only after two reads of the pools, and leaves out pods that are not ready.
      - alert: FlannelBigipNodePodsDown
        expr: flannel_bigip_node_down_members > 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: All monitored pods on a node are down.
          description: >-
            {{ $labels.bigip }} marks all {{ $value }} monitored pool members on {{ $labels.node }} as down.
            Run `flannel-bigip doctor` to find the cause.

      # If a node has only one monitored member, the pod may be at fault instead of the node.
      - alert: FlannelBigipNodePodsDown
        expr: flannel_bigip_node_down_members == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: The only monitored pod on a node is down.
          description: >-
            {{ $labels.bigip }} marks the only monitored pool member on {{ $labels.node }} as down.
            Run `flannel-bigip doctor` to find the cause.

      - alert: FlannelBigipPoolDown
        expr: flannel_bigip_pool_down == 1 and ignoring (state) flannel_bigip_pool_members{state="down"} > 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: A pool has no member that is up.
          description: >-
            {{ $labels.bigip }} marks every member of {{ $labels.pool }} as down, so its clients are not served.
            Run `flannel-bigip doctor` to find the cause.

      # A single member that is down is never critical, even if it is the only one in its pool.
      - alert: FlannelBigipPoolDown
        expr: flannel_bigip_pool_down == 1 and ignoring (state) flannel_bigip_pool_members{state="down"} == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: The only active member of a pool is down.
          description: >-
            {{ $labels.bigip }} marks the only active member of {{ $labels.pool }} as down, so its clients are not served.
            Run `flannel-bigip doctor` to find the cause.

      - alert: FlannelBigipPoolMembersStale
        expr: flannel_bigip_pool_stale_members > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A pool has members that are not pods of any Service.
          description: >-
            {{ $labels.pool }} on {{ $labels.bigip }} has members that are not pods of any Service.
            Check that F5 Container Ingress Services (CIS) is running and updates the pool.

      # flannel_bigip_nodes_down exists exactly while watch has a current read of the BIG-IP's pools.
      - alert: FlannelBigipPoolsUnknown
        expr: flannel_bigip_pools_last_read_timestamp_seconds unless flannel_bigip_nodes_down
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: flannel-bigip watch cannot read the pools of a BIG-IP.
          description: >-
            flannel-bigip watch at {{ $labels.instance }} cannot read the pools of {{ $labels.bigip }}, so it would miss an outage.
            Read its log for the cause.

      - alert: FlannelBigipChangesWithheld
        expr: flannel_bigip_withheld_changes > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: flannel-bigip watch withholds changes that could disrupt traffic.
          description: >-
            flannel-bigip watch at {{ $labels.instance }} withholds changes to {{ $labels.bigip }}.
            Read its /readyz endpoint for the risk, then run `flannel-bigip apply` to review them.

      - alert: FlannelBigipPruningBlocked
        expr: flannel_bigip_pruning_blocked == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: flannel-bigip watch cannot prune stale routes.
          description: >-
            flannel-bigip watch at {{ $labels.instance }} cannot prune the stale routes on {{ $labels.bigip }}.
            Read its /readyz endpoint or its log for the cause.
