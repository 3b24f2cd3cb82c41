# The recommended alerts. Name this file under "rule_files" in prometheus.yml.
# The nodes of one cluster must share the labels "job" and "namespace", of which the second may be absent.
groups:
  - name: quorate
    rules:
      # A renamed job or namespace looks like a cluster that has vanished. This series is 0 while a cluster reports, and
      # ends with 1 if one of its targets has just appeared under other labels.
      - record: quorate:relabelled
        expr: |
          0 * group by (job, namespace) (quorate_ready)
          or group by (job, namespace) (
            max_over_time(quorate_ready[1h]) and on (instance) (quorate_ready unless quorate_ready offset 10m)
          )
      # The first part finds targets that are down. A target counts as a node if it has been one within a week, or if
      # its job is named after Quorate. A former node has been removed if its cluster is complete without it.
      # The second part finds clusters with fewer targets than nodes. It counts, because a pod returns at a new address.
      # If no node reports the cluster's size, the highest count of the last day stands in for it.
      - alert: QuorateNodeDown
        expr: |
          (
            ((up == 0 and on (job, instance) max_over_time(quorate_ready[1w])) or up{job=~".*quorate.*"} == 0)
            unless on (job, namespace, instance) (
              max_over_time(quorate_ready[1w]) and on (job, namespace)
              count by (job, namespace) (quorate_cluster_nodes > 0) == max by (job, namespace) (quorate_cluster_nodes)
            )
          ) or (
            (
              max by (job, namespace) (quorate_cluster_nodes > 0)
              or max_over_time(count by (job, namespace) (quorate_ready)[1d:5m])
            ) > (
              count by (job, namespace) (quorate_ready or (up == 0 and max_over_time(quorate_ready[1w])))
              or 0 * count by (job, namespace) (max_over_time(quorate_ready[1d]))
            ) unless last_over_time(quorate:relabelled[25h]) == 1
          )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ or $labels.instance "A node that is no target" }} does not run, or Prometheus does not reach it.'
      - alert: QuorateNodeNotReady
        expr: quorate_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not serve. Its page /ready says why."
      # Nodes that are down report no value. So a target that is down, or has vanished within a day, counts as 0.
      - alert: QuorateNoLeader
        expr: |
          sum by (job, namespace) (
            quorate_ensembles_leading
            or (up == 0 and on (job, instance) max_over_time(quorate_ready[1w]))
            or 0 * max_over_time(quorate_ensembles_leading[1d])
          ) == 0 unless last_over_time(quorate:relabelled[25h]) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No ensemble has a leader, so nothing is served."
      # One member's word that the ensemble is served suffices, so an isolated node pages nobody. While "root" has no
      # leader to list the ensembles, their members name them.
      - alert: QuorateEnsembleDown
        expr: |
          group by (job, namespace, ensemble) (
            quorate_ensemble_expected
            or (quorate_ensemble_served unless on (job, namespace) quorate_ensemble_expected{ensemble="root"})
          )
          unless on (job, namespace, ensemble) quorate_ensemble_served == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.ensemble }} has no leader, and refuses all calls. "quorate cluster health" says why.'
      - alert: QuorateDiskFilling
        expr: predict_linear(quorate_disk_free_bytes[1h], 86400) < quorate_disk_reserve_bytes
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} will reach its reserve within a day, and then refuse writes."
      - alert: QuorateMemoryFilling
        expr: quorate_memory_filling == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The memory of {{ $labels.instance }} is filling. Add memory or delete keys."
      - alert: QuorateMemoryFull
        expr: quorate_memory_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The memory of {{ $labels.instance }} is full, so it takes no new keys."
      - alert: QuorateScrubOverdue
        expr: quorate_scrub_age_seconds > 259200
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has not verified its data for three days. Its log says why."
      - alert: QuorateReplicasMissing
        expr: max by (job, namespace) (quorate_replicas_missing) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'The cluster has not repaired itself. "quorate cluster plan" says why.'
      - alert: QuorateReplicaLagging
        expr: max by (job, namespace, replica) (quorate_replica_lag_seconds) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.replica }} does not keep up with its leaders. Check its disk and its link."
      - alert: QuorateMoveStalled
        expr: increase(quorate_moves_stalled_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: 'A node cannot copy data. "quorate cluster health" names it.'
      # The second part is for damage that a new target has found before its first scrape.
      - alert: QuorateDiskDamage
        expr: increase(quorate_damages_total[1h]) > 0 or (quorate_damages_total > 0 unless quorate_damages_total offset 1h)
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} returns wrong data."
      - alert: QuorateForeignCluster
        expr: increase(quorate_foreign_frames_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} gets messages of another cluster with the same name."
      - alert: QuorateDiskSlow
        expr: histogram_quantile(0.99, rate(quorate_disk_write_seconds_bucket[5m])) > 0.2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow, so writes and elections take longer."
