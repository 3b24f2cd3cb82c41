# The cases for "promtool test rules". At a time without "exp_samples", no alert may fire.
rule_files: [../../../deploy/prometheus-alerts.yaml]
tests:
  - name: NodeDown
    interval: 1m
    input_series:
      - { series: 'up{job="pods", instance="n1"}', values: 1x10 0x200 }
      - { series: 'quorate_ready{job="pods", instance="n1"}', values: 1x10 stale }
      - { series: 'quorate_ensembles_leading{job="pods", instance="n2"}', values: 1x210 }
      - { series: 'up{job="pods", instance="another service"}', values: 0x210 }
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 14m
      - expr: *firing
        eval_time: 200m
        exp_samples: [{ labels: '{alertname="QuorateNodeDown"}', value: 1 }]
  - name: NodeNotReady
    interval: 1m
    input_series:
      - { series: 'quorate_ready{job="pods", instance="n1"}', values: 1x10 0x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 14m
      - expr: *firing
        eval_time: 17m
        exp_samples: [{ labels: '{alertname="QuorateNodeNotReady"}', value: 1 }]
  - name: NoLeader
    interval: 1m
    input_series:
      - { series: 'quorate_ensembles_leading{job="pods", instance="n1"}', values: 2x10 0x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 11m
      - expr: *firing
        eval_time: 13m
        exp_samples: [{ labels: '{alertname="QuorateNoLeader"}', value: 1 }]
  - name: EnsembleDown
    interval: 1m
    input_series:
      - { series: 'quorate_ensemble_served{job="pods", instance="n1", ensemble="root"}', values: 1x30 }
      - { series: 'quorate_ensemble_expected{job="pods", instance="n1", ensemble="root"}', values: 1x30 }
      - { series: 'quorate_ensemble_expected{job="pods", instance="n1", ensemble="orders"}', values: 1x30 }
      - { series: 'quorate_ensemble_served{job="pods", instance="n3", ensemble="orders"}', values: 1x10 0x20 }
      - { series: 'quorate_ensemble_served{job="pods", instance="n4", ensemble="orders"}', values: 1x10 stale }
    promql_expr_test:
      - expr: *firing
        eval_time: 11m
      - expr: &down count by (alertname, ensemble) (ALERTS{alertstate="firing"})
        eval_time: 13m
        exp_samples:
          - { labels: '{alertname="QuorateEnsembleDown", ensemble="orders"}', value: 1 }
  - name: all members of an ensemble are down
    interval: 1m
    input_series:
      - { series: 'quorate_ensemble_served{job="pods", instance="n1", ensemble="root"}', values: 1x30 }
      - { series: 'quorate_ensemble_expected{job="pods", instance="n1", ensemble="root"}', values: 1x30 }
      - { series: 'quorate_ensemble_expected{job="pods", instance="n1", ensemble="orders"}', values: 1x30 }
      - { series: 'quorate_ensemble_served{job="pods", instance="n4", ensemble="orders"}', values: 1x10 stale }
    promql_expr_test:
      - expr: *firing
        eval_time: 11m
      - expr: *down
        eval_time: 13m
        exp_samples:
          - { labels: '{alertname="QuorateEnsembleDown", ensemble="orders"}', value: 1 }
  - name: root and another ensemble have no leader, and a third has one
    interval: 1m
    input_series:
      - { series: 'quorate_ensemble_served{job="pods", instance="n1", ensemble="root"}', values: 1x10 0x20 }
      - { series: 'quorate_ensemble_expected{job="pods", instance="n1", ensemble="root"}', values: 1x10 stale }
      - { series: 'quorate_ensemble_served{job="pods", instance="n1", ensemble="orders"}', values: 1x10 0x20 }
      - { series: 'quorate_ensemble_served{job="pods", instance="n1", ensemble="carts"}', values: 1x30 }
    promql_expr_test:
      - expr: *firing
        eval_time: 11m
      - expr: *down
        eval_time: 13m
        exp_samples:
          - { labels: '{alertname="QuorateEnsembleDown", ensemble="root"}', value: 1 }
          - { labels: '{alertname="QuorateEnsembleDown", ensemble="orders"}', value: 1 }
  - name: an isolated node, which has also missed a deletion
    interval: 1m
    input_series:
      - { series: 'quorate_ensemble_served{job="pods", instance="n1", ensemble="root"}', values: 1x30 }
      - { series: 'quorate_ensemble_expected{job="pods", instance="n1", ensemble="root"}', values: 1x30 }
      - { series: 'quorate_ensemble_expected{job="pods", instance="n1", ensemble="orders"}', values: 1x30 }
      - { series: 'quorate_ensemble_served{job="pods", instance="n1", ensemble="orders"}', values: 1x30 }
      - { series: 'quorate_ensemble_served{job="pods", instance="n2", ensemble="orders"}', values: 1x10 0x20 }
      - { series: 'quorate_ensemble_served{job="pods", instance="n2", ensemble="root"}', values: 1x10 0x20 }
      - { series: 'quorate_ensemble_expected{job="pods", instance="n1", ensemble="deleted"}', values: 1x10 stale }
      - { series: 'quorate_ensemble_served{job="pods", instance="n2", ensemble="deleted"}', values: 1x10 0x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 11m
      - expr: *down
        eval_time: 13m
  - name: DiskFilling
    interval: 1m
    input_series:
      - { series: 'quorate_disk_free_bytes{job="pods", instance="n1"}', values: 9000x90 9000-20x200 }
      - { series: 'quorate_disk_reserve_bytes{job="pods", instance="n1"}', values: 100x300 }
    promql_expr_test:
      - expr: *firing
        eval_time: 140m
      - expr: *firing
        eval_time: 200m
        exp_samples: [{ labels: '{alertname="QuorateDiskFilling"}', value: 1 }]
  - name: MemoryFilling
    interval: 1m
    input_series:
      - { series: 'quorate_memory_filling{job="pods", instance="n1"}', values: 0x10 1x90 }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
      - expr: *firing
        eval_time: 22m
        exp_samples: [{ labels: '{alertname="QuorateMemoryFilling"}', value: 1 }]
  - name: MemoryFull
    interval: 1m
    input_series:
      - { series: 'quorate_memory_full{job="pods", instance="n1"}', values: 0x10 1x90 }
    promql_expr_test:
      - expr: *firing
        eval_time: 11m
      - expr: *firing
        eval_time: 13m
        exp_samples: [{ labels: '{alertname="QuorateMemoryFull"}', value: 1 }]
  - name: ScrubOverdue
    interval: 1m
    input_series:
      - { series: 'quorate_scrub_age_seconds{job="pods", instance="n1"}', values: 0x10 300000x90 }
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
      - expr: *firing
        eval_time: 72m
        exp_samples: [{ labels: '{alertname="QuorateScrubOverdue"}', value: 1 }]
  - name: ReplicasMissing
    interval: 1m
    input_series:
      - { series: 'quorate_replicas_missing{job="pods", instance="n1"}', values: 0x10 1x50 }
    promql_expr_test:
      - expr: *firing
        eval_time: 39m
      - expr: *firing
        eval_time: 42m
        exp_samples: [{ labels: '{alertname="QuorateReplicasMissing"}', value: 1 }]
  - name: ReplicaLagging
    interval: 1m
    input_series:
      - { series: 'quorate_replica_lag_seconds{job="pods", ensemble="e", replica="n3"}', values: 1x10 60+60x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 14m
      - expr: *firing
        eval_time: 17m
        exp_samples: [{ labels: '{alertname="QuorateReplicaLagging"}', value: 1 }]
  - name: MoveStalled
    interval: 1m
    input_series:
      - { series: 'quorate_moves_stalled_total{job="pods", instance="n1"}', values: 0x10 1x10 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
      - expr: *firing
        eval_time: 12m
        exp_samples: [{ labels: '{alertname="QuorateMoveStalled"}', value: 1 }]
  - name: DiskDamage
    interval: 1m
    input_series:
      - { series: 'quorate_damages_total{job="pods", instance="n1"}', values: 0x70 1x10 }
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
      - expr: *firing
        eval_time: 72m
        exp_samples: [{ labels: '{alertname="QuorateDiskDamage"}', value: 1 }]
  - name: ForeignCluster
    interval: 1m
    input_series:
      - { series: 'quorate_foreign_frames_total{job="pods", instance="n1"}', values: 0x10 5+5x10 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
      - expr: *firing
        eval_time: 12m
        exp_samples: [{ labels: '{alertname="QuorateForeignCluster"}', value: 1 }]
  - name: DiskSlow
    interval: 1m
    input_series:
      - { series: 'quorate_disk_write_seconds_bucket{job="pods", instance="n1", le="0.1"}', values: 0+60x10 600x20 }
      - { series: 'quorate_disk_write_seconds_bucket{job="pods", instance="n1", le="1"}', values: 0+60x31 }
      - { series: 'quorate_disk_write_seconds_bucket{job="pods", instance="n1", le="+Inf"}', values: 0+60x31 }
    promql_expr_test:
      - expr: *firing
        eval_time: 14m
      - expr: *firing
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="QuorateDiskSlow"}', value: 1 }]
  - name: a node that has never started
    interval: 1m
    input_series:
      - { series: 'up{job="quorate", instance="n1"}', values: 0x10 }
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
      - expr: *firing
        eval_time: 6m
        exp_samples: [{ labels: '{alertname="QuorateNodeDown"}', value: 1 }]
  - name: damage that a start has found
    interval: 1m
    input_series:
      - { series: 'quorate_damages_total{job="pods", instance="n1"}', values: _x5 2x10 }
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
      - expr: *firing
        eval_time: 7m
        exp_samples: [{ labels: '{alertname="QuorateDiskDamage"}', value: 1 }]
  - name: all nodes are down
    interval: 1m
    input_series:
      - { series: 'up{job="pods", instance="n1"}', values: 1x10 0x10 }
      - { series: 'quorate_ready{job="pods", instance="n1"}', values: 1x10 stale }
      - { series: 'quorate_ensembles_leading{job="pods", instance="n1"}', values: 2x10 stale }
    promql_expr_test:
      - expr: *firing
        eval_time: 11m
      - expr: *firing
        eval_time: 13m
        exp_samples: [{ labels: '{alertname="QuorateNoLeader"}', value: 1 }]
  - name: a pod vanishes, and its node is removed more than a day later
    interval: 1m
    input_series:
      - { series: 'up{job="pods", namespace="shop", instance="a"}', values: 1x1600 }
      - { series: 'quorate_ready{job="pods", namespace="shop", instance="a"}', values: 1x1600 }
      - { series: 'quorate_cluster_nodes{job="pods", namespace="shop", instance="a"}', values: 2x1550 1x49 }
      - { series: 'up{job="pods", namespace="shop", instance="b"}', values: 1x10 stale }
      - { series: 'quorate_ready{job="pods", namespace="shop", instance="b"}', values: 1x10 stale }
      - { series: 'quorate_cluster_nodes{job="pods", namespace="shop", instance="b"}', values: 2x10 stale }
    promql_expr_test:
      - expr: *firing
        eval_time: 14m
      - expr: *firing
        eval_time: 17m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
      - expr: *firing
        eval_time: 1550m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
      - expr: *firing
        eval_time: 1552m
  - name: a pod vanishes from a cluster that does not report its size
    interval: 1m
    input_series:
      - { series: 'up{job="pods", namespace="shop", instance="a"}', values: 1x20 }
      - { series: 'quorate_ready{job="pods", namespace="shop", instance="a"}', values: 1x20 }
      - { series: 'up{job="pods", namespace="shop", instance="b"}', values: 1x10 stale }
      - { series: 'quorate_ready{job="pods", namespace="shop", instance="b"}', values: 1x10 stale }
    promql_expr_test:
      - expr: *firing
        eval_time: 14m
      - expr: *firing
        eval_time: 17m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
  - name: a pod returns at another address
    interval: 1m
    input_series:
      - { series: 'up{job="pods", namespace="shop", instance="a"}', values: 1x30 }
      - { series: 'quorate_ready{job="pods", namespace="shop", instance="a"}', values: 1x30 }
      - { series: 'quorate_cluster_nodes{job="pods", namespace="shop", instance="a"}', values: 2x30 }
      - { series: 'up{job="pods", namespace="shop", instance="b"}', values: 1x10 stale }
      - { series: 'quorate_ready{job="pods", namespace="shop", instance="b"}', values: 1x10 stale }
      - { series: 'quorate_cluster_nodes{job="pods", namespace="shop", instance="b"}', values: 2x10 stale }
      - { series: 'up{job="pods", namespace="shop", instance="c"}', values: _x20 1x10 }
      - { series: 'quorate_ready{job="pods", namespace="shop", instance="c"}', values: _x20 1x10 }
      - { series: 'quorate_cluster_nodes{job="pods", namespace="shop", instance="c"}', values: _x20 2x10 }
    promql_expr_test:
      - expr: *firing
        eval_time: 17m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
      - expr: *firing
        eval_time: 21m
  - name: a node is removed, and its target stays
    interval: 1m
    input_series:
      - { series: 'up{job="quorate", namespace="shop", instance="a"}', values: 1x30 }
      - { series: 'quorate_ready{job="quorate", namespace="shop", instance="a"}', values: 1x30 }
      - { series: 'quorate_cluster_nodes{job="quorate", namespace="shop", instance="a"}', values: 2x20 1x9 }
      - { series: 'quorate_ensembles_leading{job="quorate", namespace="shop", instance="a"}', values: 1x30 }
      - { series: 'up{job="quorate", namespace="shop", instance="b"}', values: 1x10 0x20 }
      - { series: 'quorate_ready{job="quorate", namespace="shop", instance="b"}', values: 1x10 stale }
      - { series: 'quorate_cluster_nodes{job="quorate", namespace="shop", instance="b"}', values: 2x10 stale }
    promql_expr_test:
      - expr: *firing
        eval_time: 17m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
      - expr: *firing
        eval_time: 22m
  - name: all pods of one cluster vanish, which counts as its deletion after a day
    interval: 1m
    input_series:
      - { series: 'up{job="pods", namespace="shop", instance="a"}', values: 1x10 stale }
      - { series: 'quorate_ready{job="pods", namespace="shop", instance="a"}', values: 1x10 stale }
      - { series: 'quorate_cluster_nodes{job="pods", namespace="shop", instance="a"}', values: 1x10 stale }
      - { series: 'quorate_ensembles_leading{job="pods", namespace="shop", instance="a"}', values: 1x10 stale }
      - { series: 'up{job="pods", namespace="bank", instance="b"}', values: 1x1500 }
      - { series: 'quorate_ready{job="pods", namespace="bank", instance="b"}', values: 1x1500 }
      - { series: 'quorate_cluster_nodes{job="pods", namespace="bank", instance="b"}', values: 1x1500 }
      - { series: 'quorate_ensembles_leading{job="pods", namespace="bank", instance="b"}', values: 1x1500 }
    promql_expr_test:
      - expr: *firing
        eval_time: 11m
      - expr: *firing
        eval_time: 13m
        exp_samples:
          - { labels: '{alertname="QuorateNoLeader"}', value: 1 }
      - expr: *firing
        eval_time: 23h
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
          - { labels: '{alertname="QuorateNoLeader"}', value: 1 }
      - expr: *firing
        eval_time: 25h
  - name: an ensemble is deleted
    interval: 1m
    input_series:
      - { series: 'up{job="pods", namespace="shop", instance="a"}', values: 1x30 }
      - { series: 'quorate_ready{job="pods", namespace="shop", instance="a"}', values: 1x30 }
      - { series: 'quorate_cluster_nodes{job="pods", namespace="shop", instance="a"}', values: 1x30 }
      - { series: 'quorate_ensembles_leading{job="pods", namespace="shop", instance="a"}', values: 2x10 1x19 }
      - { series: 'quorate_replica_lag_seconds{job="pods", ensemble="e", replica="n3"}', values: 60x10 stale }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateReplicaLagging"}', value: 1 }
      - expr: *firing
        eval_time: 12m
      - expr: *firing
        eval_time: 30m
  - name: the job is renamed, between two changes of the address
    interval: 1m
    input_series:
      - { series: 'up{job="old", instance="a"}', values: 1x10 stale }
      - { series: 'quorate_ready{job="old", instance="a"}', values: 1x10 stale }
      - { series: 'quorate_cluster_nodes{job="old", instance="a"}', values: 1x10 stale }
      - { series: 'quorate_ensembles_leading{job="old", instance="a"}', values: 1x10 stale }
      - { series: 'up{job="old", instance="b"}', values: _x11 1x19 stale }
      - { series: 'quorate_ready{job="old", instance="b"}', values: _x11 1x19 stale }
      - { series: 'quorate_cluster_nodes{job="old", instance="b"}', values: _x11 1x19 stale }
      - { series: 'quorate_ensembles_leading{job="old", instance="b"}', values: _x11 1x19 stale }
      - { series: 'up{job="new", instance="b"}', values: _x31 1x29 stale }
      - { series: 'quorate_ready{job="new", instance="b"}', values: _x31 1x29 stale }
      - { series: 'quorate_cluster_nodes{job="new", instance="b"}', values: _x31 1x29 stale }
      - { series: 'quorate_ensembles_leading{job="new", instance="b"}', values: _x31 1x29 stale }
      - { series: 'up{job="new", instance="c"}', values: _x61 1x1500 }
      - { series: 'quorate_ready{job="new", instance="c"}', values: _x61 1x1500 }
      - { series: 'quorate_cluster_nodes{job="new", instance="c"}', values: _x61 1x1500 }
      - { series: 'quorate_ensembles_leading{job="new", instance="c"}', values: _x61 1x1500 }
    promql_expr_test:
      - expr: *firing
        eval_time: 33m
      - expr: *firing
        eval_time: 50m
      - expr: *firing
        eval_time: 3h
      - expr: *firing
        eval_time: 1472m
      - expr: *firing
        eval_time: 25h
  - name: a restart of Prometheus adds a namespace, and the cluster vanishes later
    interval: 1m
    input_series:
      - { series: 'up{job="pods", instance="a"}', values: 1x30 }
      - { series: 'quorate_ready{job="pods", instance="a"}', values: 1x30 }
      - { series: 'quorate_cluster_nodes{job="pods", instance="a"}', values: 1x30 }
      - { series: 'quorate_ensembles_leading{job="pods", instance="a"}', values: 1x30 }
      - { series: 'up{job="pods", namespace="shop", instance="a"}', values: _x32 1x30 stale }
      - { series: 'quorate_ready{job="pods", namespace="shop", instance="a"}', values: _x32 1x30 stale }
      - { series: 'quorate_cluster_nodes{job="pods", namespace="shop", instance="a"}', values: _x32 1x30 stale }
      - { series: 'quorate_ensembles_leading{job="pods", namespace="shop", instance="a"}', values: _x32 1x30 stale }
    promql_expr_test:
      - expr: *firing
        eval_time: 38m
      - expr: *firing
        eval_time: 60m
      - expr: *firing
        eval_time: 75m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
          - { labels: '{alertname="QuorateNoLeader"}', value: 1 }
  - name: the job gets its name back, and the cluster vanishes later
    interval: 1m
    input_series:
      - { series: 'up{job="old", instance="a"}', values: 1x20 stale _x19 1x30 stale }
      - { series: 'quorate_ready{job="old", instance="a"}', values: 1x20 stale _x19 1x30 stale }
      - { series: 'quorate_cluster_nodes{job="old", instance="a"}', values: 1x20 stale _x19 1x30 stale }
      - { series: 'quorate_ensembles_leading{job="old", instance="a"}', values: 1x20 stale _x19 1x30 stale }
      - { series: 'up{job="new", instance="a"}', values: _x21 1x19 stale }
      - { series: 'quorate_ready{job="new", instance="a"}', values: _x21 1x19 stale }
      - { series: 'quorate_cluster_nodes{job="new", instance="a"}', values: _x21 1x19 stale }
      - { series: 'quorate_ensembles_leading{job="new", instance="a"}', values: _x21 1x19 stale }
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
      - expr: *firing
        eval_time: 60m
      - expr: *firing
        eval_time: 90m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
          - { labels: '{alertname="QuorateNoLeader"}', value: 1 }
  - name: one of two clusters with equal names of instances vanishes
    interval: 1m
    input_series:
      - { series: 'up{job="shop", instance="n1"}', values: 1x10 stale }
      - { series: 'quorate_ready{job="shop", instance="n1"}', values: 1x10 stale }
      - { series: 'quorate_cluster_nodes{job="shop", instance="n1"}', values: 1x10 stale }
      - { series: 'quorate_ensembles_leading{job="shop", instance="n1"}', values: 1x10 stale }
      - { series: 'up{job="bank", instance="n1"}', values: 1x30 }
      - { series: 'quorate_ready{job="bank", instance="n1"}', values: 1x30 }
      - { series: 'quorate_cluster_nodes{job="bank", instance="n1"}', values: 1x30 }
      - { series: 'quorate_ensembles_leading{job="bank", instance="n1"}', values: 1x30 }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
          - { labels: '{alertname="QuorateNoLeader"}', value: 1 }
