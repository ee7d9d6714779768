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
            Read its log for the cause, and run `flannel-bigip diff` to see what is pending.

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
            Run `kubectl get pods -A -l app.kubernetes.io/name=flannel-bigip` or `systemctl status flannel-bigip-watch`,
            and check that Prometheus can reach its --listen address.

      - alert: FlannelBigipDisconnected
        expr: flannel_bigip_connected == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: flannel-bigip watch cannot read from etcd, Kubernetes or a BIG-IP.
          description: >-
            flannel-bigip watch at {{ $labels.instance }} cannot read from {{ $labels.source }}.
            Read its log for the cause, or run `flannel-bigip doctor` with the same credentials.

      - alert: FlannelBigipClusterIdDiffers
        expr: flannel_bigip_cluster_id_differs == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: flannel-bigip watch reads a cluster with another ID than its site file has.
          description: >-
            flannel-bigip watch at {{ $labels.instance }} may read the wrong cluster. If the cluster was only restored or rebuilt,
            the outdated ID can block a repair later. Run `flannel-bigip diff`, which prints the edit that accepts the new ID.

      # The rules about traffic follow the verdict of `flannel-bigip doctor`. In their metrics, the state "lost" means that clients fail now,
      # "at-risk" that they would fail after a failover or another event, and "warning" that the application itself is the cause.
      # watch exports a problem of a pool only after two reads have shown it. The problem can change during an outage, so the rules drop
      # that label, which would resolve the alert and raise another one, and look it up for the description.
      - alert: FlannelBigipPoolDown
        expr: max without (problem) (flannel_bigip_pool_unserved{state="lost"})
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: The pool {{ $labels.pool }} serves no client.
          description: >-
            {{ $labels.pool }}{{ with $labels.service }} (Service {{ . }}){{ end }} serves no client on {{ $labels.bigip }}.
            {{ range printf "flannel_bigip_pool_unserved{instance=%q,bigip=%q,pool=%q}" $labels.instance $labels.bigip $labels.pool | query -}}
            The problem is {{ .Labels.problem }}. {{ end -}}
            Run `flannel-bigip doctor trace {{ $labels.pool }}` to find the cause.

      - alert: FlannelBigipPoolDown
        expr: max without (problem) (flannel_bigip_pool_unserved{state="warning"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The pool {{ $labels.pool }} has no working member.
          description: >-
            {{ $labels.pool }}{{ with $labels.service }} (Service {{ . }}){{ end }} serves no client on {{ $labels.bigip }}, but nothing shows a fault of the network.
            {{ range printf "flannel_bigip_pool_unserved{instance=%q,bigip=%q,pool=%q}" $labels.instance $labels.bigip $labels.pool | query -}}
            The problem is {{ .Labels.problem }}. {{ end -}}
            Run `flannel-bigip doctor trace {{ $labels.pool }}`.
            If the Service is scaled to zero on purpose, add the pool to ignorePools in the site file.

      - alert: FlannelBigipPoolDown
        expr: max without (problem) (flannel_bigip_pool_unserved{state="at-risk"})
        for: 5m
        labels:
          severity: warning
          role: standby
        annotations:
          summary: The pool {{ $labels.pool }} would serve no client after a failover.
          description: >-
            {{ $labels.pool }}{{ with $labels.service }} (Service {{ . }}){{ end }} would serve no client on the standby unit {{ $labels.bigip }}.
            {{ range printf "flannel_bigip_pool_unserved{instance=%q,bigip=%q,pool=%q}" $labels.instance $labels.bigip $labels.pool | query -}}
            The problem is {{ .Labels.problem }}. {{ end -}}
            Run `flannel-bigip doctor` to find the cause.

      - alert: FlannelBigipTrafficLost
        expr: >-
          sum without (problem) (flannel_bigip_pool_lost_members{state="lost"})
          and ignoring (pool, service)
          (sum without (pool, service, problem) (flannel_bigip_pool_lost_members{state="lost"}) > 1)
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: The pool {{ $labels.pool }} loses traffic.
          description: >-
            {{ $labels.bigip }} loses the traffic to {{ $value }} of the members of
            {{ $labels.pool }}{{ with $labels.service }} (Service {{ . }}){{ end }}.
            {{ range printf "flannel_bigip_pool_lost_members{instance=%q,bigip=%q,pool=%q}" $labels.instance $labels.bigip $labels.pool | query -}}
            The problem is {{ .Labels.problem }}. {{ end -}}
            Run `flannel-bigip doctor trace {{ $labels.pool }}` to find the cause.

      - alert: FlannelBigipTrafficLost
        expr: >-
          sum without (problem) (flannel_bigip_pool_lost_members{state="lost"})
          and ignoring (pool, service)
          (sum without (pool, service, problem) (flannel_bigip_pool_lost_members{state="lost"}) == 1)
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: One member of the pool {{ $labels.pool }} loses traffic.
          description: >-
            {{ $labels.bigip }} loses the traffic to one member of
            {{ $labels.pool }}{{ with $labels.service }} (Service {{ . }}){{ end }}, whose other members still serve.
            {{ range printf "flannel_bigip_pool_lost_members{instance=%q,bigip=%q,pool=%q}" $labels.instance $labels.bigip $labels.pool | query -}}
            The problem is {{ .Labels.problem }}. {{ end -}}
            Run `flannel-bigip doctor trace {{ $labels.pool }}` to find the cause.

      # While the pools are unreadable, only the checks can show a loss.
      - alert: FlannelBigipTrafficLost
        expr: flannel_bigip_check_failed{state="lost"}
        for: 5m
        labels:
          severity: critical
          pools: unknown
        annotations:
          summary: Traffic is lost, because the check {{ $labels.check }} fails.
          description: >-
            The check {{ $labels.check }} fails, so the traffic from {{ $labels.bigip }} to pods is lost.
            The affected pools are unknown. Run `flannel-bigip doctor` to find the cause.

      - alert: FlannelBigipNodePodsDown
        expr: flannel_bigip_node_outage{state="lost"}
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: All monitored pods on {{ $labels.node }} are down.
          description: >-
            {{ $labels.bigip }} marks all {{ $value }} monitored pool members on {{ $labels.node }} as down.
            Run `flannel-bigip doctor` to find the cause.

      # The node has only one such member, whose pod may be at fault, or the BIG-IP is the standby unit.
      - alert: FlannelBigipNodePodsDown
        expr: flannel_bigip_node_outage{state!="lost"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: No monitored pod on {{ $labels.node }} is up.
          description: >-
            {{ $labels.bigip }} marks every monitored pool member on {{ $labels.node }} as down ({{ $value }} in all).
            Run `flannel-bigip doctor` to find the cause.

      # At most ten nodes for each BIG-IP raise this alert. Its value is the number of all unreachable nodes.
      - alert: FlannelBigipNodesUnreachable
        expr: >-
          flannel_bigip_node_unreachable{role="active"}
          * ignoring (node, role) group_left () flannel_bigip_ready_nodes_unreachable
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The pods on {{ $labels.node }} are unreachable from {{ $labels.bigip }}.
          description: >-
            {{ $labels.bigip }} has no correct route or tunnel entry for the pods on {{ $labels.node }}.
            That applies to {{ $value }} of the cluster's Ready nodes. Run `flannel-bigip doctor` to find the cause.

      - alert: FlannelBigipNodesUnreachable
        expr: >-
          flannel_bigip_node_unreachable{role="standby"}
          * ignoring (node, role) group_left () flannel_bigip_ready_nodes_unreachable
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The pods on {{ $labels.node }} are unreachable from {{ $labels.bigip }}.
          description: >-
            The standby unit {{ $labels.bigip }} has no correct route or tunnel entry for the pods on {{ $labels.node }}.
            That applies to {{ $value }} of the cluster's Ready nodes. Run `flannel-bigip doctor` to find the cause.

      - alert: FlannelBigipTrafficAtRisk
        expr: sum without (problem) (flannel_bigip_pool_lost_members{state="at-risk"})
        for: 15m
        labels:
          severity: warning
          role: standby
        annotations:
          summary: The pool {{ $labels.pool }} would lose traffic after a failover.
          description: >-
            The standby unit {{ $labels.bigip }} would lose the traffic to {{ $value }} of the members of
            {{ $labels.pool }}{{ with $labels.service }} (Service {{ . }}){{ end }}.
            {{ range printf "flannel_bigip_pool_lost_members{instance=%q,bigip=%q,pool=%q}" $labels.instance $labels.bigip $labels.pool | query -}}
            The problem is {{ .Labels.problem }}. {{ end -}}
            Run `flannel-bigip doctor` to find the cause.

      - alert: FlannelBigipTrafficAtRisk
        expr: flannel_bigip_check_failed{state="at-risk"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Traffic is at risk, because the check {{ $labels.check }} fails.
          description: >-
            The check {{ $labels.check }} fails{{ with $labels.bigip }} for {{ . }}{{ end }}. A failover, a reboot, a lease's expiry, a new node
            or a new pod would lose traffic. Run `flannel-bigip doctor` to find the cause.

      - alert: FlannelBigipPoolMembersStale
        expr: flannel_bigip_pool_stale_members > 0 unless flannel_bigip_pool_retired
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The pool {{ $labels.pool }} has members that are not pods of any Service.
          description: >-
            {{ $labels.pool }} on {{ $labels.bigip }} has members that are not pods of any Service.
            Run `flannel-bigip doctor trace {{ $labels.pool }}`, and check that F5 Container Ingress Services (CIS) is running.

      # A NotReady node may still forward traffic, and watch sends no pings to find out.
      - alert: FlannelBigipNotReadyNodeSelected
        expr: flannel_bigip_pool_selects_not_ready_node == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The pool {{ $labels.pool }} still selects a NotReady node.
          description: >-
            {{ $labels.pool }} on {{ $labels.bigip }} has members on a NotReady node, and no monitor has marked them as down.
            If the node is down, its share of the requests fails. Run `flannel-bigip doctor trace {{ $labels.pool }}`.

      - alert: FlannelBigipCisUnavailable
        expr: flannel_bigip_cis_unavailable == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: F5 Container Ingress Services (CIS) is not running.
          description: >-
            The Deployment {{ $labels.deployment }} has no available replica, so its pools no longer follow the cluster.
            Run `flannel-bigip doctor`, which prints the next step.

      # flannel_bigip_nodes_down exists exactly while watch has a current read of the BIG-IP's pools.
      - alert: FlannelBigipPoolsUnknown
        expr: (flannel_bigip_pools_last_read_timestamp_seconds unless flannel_bigip_nodes_down) or flannel_bigip_pools_hidden
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: flannel-bigip watch cannot read the pools of a BIG-IP.
          description: >-
            flannel-bigip watch at {{ $labels.instance }} cannot read the pools of {{ $labels.bigip }}, so it would miss an outage.
            Read its log for the cause, or run `flannel-bigip doctor` with the same credentials.

      # This is not critical, because watch cannot tell a wrong lease, which loses all traffic, from a typo in the site file, which loses none.
      - alert: FlannelBigipLeaseNotRestored
        expr: flannel_bigip_leases_left > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A BIG-IP may reach no pod, because its lease differs from the site file.
          description: >-
            flannel-bigip watch at {{ $labels.instance }} cannot restore the lease of a BIG-IP. If the lease is missing or wrong, that BIG-IP
            may reach no pod. Read the log of watch for the cause, and run `flannel-bigip diff` to compare the lease with the site file.

      - alert: FlannelBigipChangesWithheld
        expr: flannel_bigip_withheld_changes > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: flannel-bigip watch withholds changes that could disrupt traffic.
          description: >-
            flannel-bigip watch at {{ $labels.instance }} withholds changes to {{ $labels.bigip }}.
            Read its log for the risk, then run `flannel-bigip apply` to review them.

      - alert: FlannelBigipPruningBlocked
        expr: flannel_bigip_pruning_blocked == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: flannel-bigip watch cannot prune stale routes.
          description: >-
            flannel-bigip watch at {{ $labels.instance }} cannot prune the stale routes on {{ $labels.bigip }}.
            Read its log for the cause, then run `flannel-bigip apply` to review the deletions.
