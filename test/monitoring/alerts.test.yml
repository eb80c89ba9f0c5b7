# For `promtool test rules`: what lets each alert of docs/production/alerts.yml fire, and what doesn't.
rule_files: [../../docs/production/alerts.yml]
evaluation_interval: 1m
tests:
  - name: nothing fires while all is well
    interval: 1m
    input_series:
      - series: nestjs_redis_lock_lost_total{client="default",template="order:<>",reason="expired"}
        values: 3x120
      - series: nestjs_redis_lock_acquire_duration_bucket{client="default",template="order:<>",le="0.001"}
        values: 0+100x120
      - series: nestjs_redis_lock_acquire_duration_bucket{client="default",template="order:<>",le="+Inf"}
        values: 0+100x120
      - series: nestjs_redis_lock_waiter_count{client="default",template="order:<>"}
        values: 50x120
      - series: nestjs_redis_lock_renewal_lag{client="default",instance="one"}
        values: 0.2x120
      - series: nestjs_redis_lock_degraded{client="default",instance="one",reason="polling"}
        values: 0x120
      # Runs on this node now and then, and every time on one of the two.
      - series: nestjs_redis_lock_task_runs_total{client="default",template="report",instance="one",outcome="run"}
        values: 0x120
      - series: nestjs_redis_lock_task_runs_total{client="default",template="report",instance="one",outcome="skipped",code="LOCK_BUSY"}
        values: 0+1x120
      - series: nestjs_redis_lock_task_runs_total{client="default",template="report",instance="two",outcome="run"}
        values: 0+1x120
    promql_expr_test:
      - expr: ALERTS
        eval_time: 2h

  - name: all of them fire
    interval: 1m
    input_series:
      - series: nestjs_redis_lock_lost_total{client="default",template="order:<>",reason="expired"}
        values: 0x115 1x5
      - series: nestjs_redis_lock_acquire_duration_bucket{client="default",template="order:<>",le="1"}
        values: 0+90x120
      - series: nestjs_redis_lock_acquire_duration_bucket{client="default",template="order:<>",le="5"}
        values: 0+100x120
      - series: nestjs_redis_lock_acquire_duration_bucket{client="default",template="order:<>",le="+Inf"}
        values: 0+100x120
      - series: nestjs_redis_lock_waiter_count{client="default",template="order:<>"}
        values: 0+1x120
      - series: nestjs_redis_lock_renewal_lag{client="default",instance="one"}
        values: 0x119 11
      - series: nestjs_redis_lock_degraded{client="default",instance="one",reason="polling"}
        values: 0x110 1x10
      - series: nestjs_redis_lock_task_runs_total{client="default",template="report",instance="one",outcome="run"}
        values: 0x120
      - series: nestjs_redis_lock_task_runs_total{client="default",template="report",instance="one",outcome="failed"}
        values: 0+1x120
      # A paused task is due too, and adds no alert.
      - series: nestjs_redis_lock_task_runs_total{client="default",template="paused",instance="one",outcome="run"}
        values: 0x120
      - series: nestjs_redis_lock_task_runs_total{client="default",template="paused",instance="one",outcome="skipped"}
        values: 0+1x120
      - series: nestjs_redis_lock_task_paused{client="default",template="paused",instance="one"}
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname, period) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="LockLost"}', value: 1 }
          - { labels: '{alertname="LockWaitLong"}', value: 1 }
          - { labels: '{alertname="LockWaitersRising"}', value: 1 }
          - { labels: '{alertname="LockRenewalOverdue"}', value: 1 }
          - { labels: '{alertname="LocksDegraded"}', value: 1 }
          - { labels: '{alertname="TaskNotRun", period="minutes"}', value: 1 }
          - { labels: '{alertname="TaskNotRun", period="hours"}', value: 1 }
          - { labels: '{alertname="TaskNotRun", period="days"}', value: 1 }

  - name: those on durations fire for exporters that append the unit too
    interval: 1m
    input_series:
      - series: nestjs_redis_lock_acquire_duration_seconds_bucket{client="default",template="order:<>",le="5"}
        values: 0+100x20
      - series: nestjs_redis_lock_acquire_duration_seconds_bucket{client="default",template="order:<>",le="+Inf"}
        values: 0+100x20
      - series: nestjs_redis_lock_renewal_lag_seconds{client="default",instance="one"}
        values: 11x20
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="LockWaitLong"}', value: 1 }
          - { labels: '{alertname="LockRenewalOverdue"}', value: 1 }

  - name: a loss fires for 5 minutes, also if it happened before the first scrape or its node is gone
    interval: 1m
    input_series:
      - series: nestjs_redis_lock_lost_total{client="default",template="first",reason="expired"}
        values: _x57 1x13
      - series: nestjs_redis_lock_lost_total{client="default",template="later",reason="expired"}
        values: 2x57 3x12
      - series: nestjs_redis_lock_lost_total{client="default",template="gone",reason="shutdown"}
        values: _x57 1 stale
      - series: nestjs_redis_lock_lost_total{client="default",template="restarted",reason="expired"}
        values: 1x20 stale _x35 1x13
      - series: nestjs_redis_lock_lost_total{client="default",template="new",reason="expired"}
        values: _x57 0x13
      - series: nestjs_redis_lock_lost_total{client="default",template="old",reason="expired"}
        values: _x30 1x40
      - series: nestjs_redis_lock_lost_total{client="default",template="old and gone",reason="expired"}
        values: 1x57 stale
    promql_expr_test:
      - expr: count by (alertname, template) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - { labels: '{alertname="LockLost", template="first"}', value: 1 }
          - { labels: '{alertname="LockLost", template="later"}', value: 1 }
          - { labels: '{alertname="LockLost", template="gone"}', value: 1 }
          - { labels: '{alertname="LockLost", template="restarted"}', value: 1 }
      - expr: ALERTS
        eval_time: 64m

  - name: those on lasting trouble fire although their series start above 0
    interval: 1m
    input_series:
      - series: nestjs_redis_lock_acquire_duration_bucket{client="default",template="order:<>",le="5"}
        values: _x10 1+1x10
      - series: nestjs_redis_lock_acquire_duration_bucket{client="default",template="order:<>",le="+Inf"}
        values: _x10 1+1x10
      - series: nestjs_redis_lock_task_runs_total{client="default",template="report",outcome="run"}
        values: _x10 0x10
      - series: nestjs_redis_lock_task_runs_total{client="default",template="report",outcome="failed"}
        values: _x10 1+1x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="LockWaitLong"}', value: 1 }
          - { labels: '{alertname="TaskNotRun"}', value: 3 }

  - name: a rare task that is due once isn't missed yet
    interval: 1m
    input_series:
      - series: nestjs_redis_lock_task_runs_total{client="default",template="report",instance="one",outcome="run"}
        values: 0x180
      - series: nestjs_redis_lock_task_runs_total{client="default",template="report",instance="one",outcome="failed"}
        values: 0x90 1x90
    promql_expr_test:
      - expr: ALERTS
        eval_time: 3h

  - name: a lost tick fires, also if it was reported before the first scrape; an old one and an abandoned run don't
    interval: 1m
    input_series:
      - series: nestjs_redis_lock_task_problems_total{client="default",template="failing",reason="exhausted"}
        values: 0x55 1x5
      - series: nestjs_redis_lock_task_problems_total{client="default",template="deployed",reason="missed"}
        values: _x55 1x5
      - series: nestjs_redis_lock_task_problems_total{client="default",template="gone",reason="missed"}
        values: _x55 1 stale
      - series: nestjs_redis_lock_task_problems_total{client="default",template="new",reason="missed"}
        values: _x55 0x5
      - series: nestjs_redis_lock_task_problems_total{client="default",template="old",reason="missed"}
        values: 0x5 1x55
      - series: nestjs_redis_lock_task_problems_total{client="default",template="retried",reason="abandoned"}
        values: 0x55 1x5
    promql_expr_test:
      - expr: count by (alertname, template) (ALERTS)
        eval_time: 1h
        exp_samples:
          - { labels: '{alertname="TaskTickLost", template="failing"}', value: 1 }
          - { labels: '{alertname="TaskTickLost", template="deployed"}', value: 1 }
          - { labels: '{alertname="TaskTickLost", template="gone"}', value: 1 }

  - name: a success is overdue if no node knows of a recent one, unless the task was removed
    interval: 1h
    input_series:
      - series: nestjs_redis_lock_task_last_success_seconds{client="default",template="stale",instance="gone"}
        values: 60x3
      - series: nestjs_redis_lock_task_runs_total{client="default",template="stale",outcome="run"}
        values: 0x27
      - series: nestjs_redis_lock_task_last_success{client="default",template="fresh",instance="one"}
        values: 60x27
      - series: nestjs_redis_lock_task_last_success{client="default",template="fresh",instance="two"}
        values: _x24 86400x3
      - series: nestjs_redis_lock_task_runs_total{client="default",template="fresh",outcome="run"}
        values: 0x27
      - series: nestjs_redis_lock_task_last_success{client="default",template="removed"}
        values: 60x3
    promql_expr_test:
      - expr: ALERTS
        eval_time: 26h
      - expr: count by (alertname, template) (ALERTS)
        eval_time: 27h
        exp_samples:
          - { labels: '{alertname="TaskSuccessOverdue", template="stale"}', value: 1 }

  - name: a wait that fails is long, but candidates may wait
    interval: 1m
    input_series:
      - series: nestjs_redis_lock_waiter_count{client="default",template="poller",candidate="true"}
        values: 10+1x20
      - series: nestjs_redis_lock_acquire_duration_bucket{client="default",template="poller",candidate="true",le="5.5"}
        values: 0+1x20
      - series: nestjs_redis_lock_acquire_duration_bucket{client="default",template="poller",candidate="true",le="+Inf"}
        values: 0+1x20
      - series: nestjs_redis_lock_acquire_duration_bucket{client="default",template="outage",error_type="LOCK_UNAVAILABLE",le="5.5"}
        values: 0+1x20
      - series: nestjs_redis_lock_acquire_duration_bucket{client="default",template="outage",error_type="LOCK_UNAVAILABLE",le="+Inf"}
        values: 0+1x20
      - series: nestjs_redis_lock_acquire_duration_bucket{client="default",template="busy",error_type="LOCK_TIMEOUT",le="5.5"}
        values: 0+1x20
      - series: nestjs_redis_lock_acquire_duration_bucket{client="default",template="busy",error_type="LOCK_TIMEOUT",le="+Inf"}
        values: 0+1x20
    promql_expr_test:
      - expr: count by (alertname, template) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="LockWaitLong", template="busy"}', value: 1 }
          - { labels: '{alertname="LockWaitLong", template="outage"}', value: 1 }

  - name: a failed scrape doesn't make a failing task look new
    interval: 1m
    input_series:
      - series: nestjs_redis_lock_task_runs_total{client="default",template="report",outcome="run"}
        values: 5x14 stale 5x15
      - series: nestjs_redis_lock_task_runs_total{client="default",template="report",outcome="failed"}
        values: 0+1x14 stale 16+1x15
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing", period="minutes"})
        eval_time: 25m
        exp_samples:
          - { labels: '{}', value: 1 }

  - name: a removed task isn't overdue while its nodes stay up, unless one of them has it again
    interval: 1h
    input_series:
      - series: nestjs_redis_lock_task_last_success{client="default",template="removed",instance="one"}
        values: 60x27
      - series: nestjs_redis_lock_task_runs_total{client="default",template="removed",instance="one",outcome="run"}
        values: 1x27
      - series: nestjs_redis_lock_task_removed{client="default",template="removed",instance="one"}
        values: 1x27
      - series: nestjs_redis_lock_task_last_success{client="default",template="back",instance="one"}
        values: 60x27
      - series: nestjs_redis_lock_task_runs_total{client="default",template="back",instance="one",outcome="run"}
        values: 1x27
      - series: nestjs_redis_lock_task_removed{client="default",template="back",instance="one"}
        values: 1x27
      - series: nestjs_redis_lock_task_last_success{client="default",template="back",instance="two"}
        values: 60x27
      - series: nestjs_redis_lock_task_runs_total{client="default",template="back",instance="two",outcome="run"}
        values: 1x27
      - series: nestjs_redis_lock_task_removed{client="default",template="back",instance="two"}
        values: 0x27
    promql_expr_test:
      - expr: count by (alertname, template) (ALERTS{alertstate="firing"})
        eval_time: 27h
        exp_samples:
          - { labels: '{alertname="TaskSuccessOverdue", template="back"}', value: 1 }

  - name: two failed ticks fire, but not two attempts at one tick, or a task that was removed since
    interval: 1m
    input_series:
      - series: nestjs_redis_lock_task_runs_total{client="default",template="ticks",outcome="run"}
        values: 0x20
      - series: nestjs_redis_lock_task_runs_total{client="default",template="ticks",outcome="failed"}
        values: 0x14 1 2x4
      - series: nestjs_redis_lock_task_runs_total{client="default",template="attempts",outcome="run"}
        values: 0x20
      - series: nestjs_redis_lock_task_runs_total{client="default",template="attempts",outcome="failed"}
        values: 0x14 1x5
      - series: nestjs_redis_lock_task_runs_total{client="default",template="attempts",outcome="failed",retry="true"}
        values: 0x15 1x4
      - series: nestjs_redis_lock_task_runs_total{client="default",template="removed",outcome="run"}
        values: 0x20
      - series: nestjs_redis_lock_task_runs_total{client="default",template="removed",outcome="failed"}
        values: 0x14 1 2x4
      - series: nestjs_redis_lock_task_removed{client="default",template="removed"}
        values: 0x17 1x2
    promql_expr_test:
      - expr: count by (alertname, template) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TaskNotRun", template="ticks"}', value: 3 }

  - name: a run counts if it came before its node's first scrape, and a first run has the whole window to end
    interval: 1m
    input_series:
      - series: nestjs_redis_lock_task_runs_total{client="default",template="early",instance="new",outcome="run"}
        values: _x15 1x5
      - series: nestjs_redis_lock_task_runs_total{client="default",template="early",instance="old",outcome="skipped",code="LOCK_BUSY"}
        values: 0x15 1+1x4
      - series: nestjs_redis_lock_task_runs_total{client="default",template="running",outcome="run"}
        values: _x15 0x5
      - series: nestjs_redis_lock_task_runs_total{client="default",template="running",outcome="skipped",code="LOCK_BUSY"}
        values: _x15 0+1x5
      - series: nestjs_redis_lock_task_runs_total{client="default",template="hung",outcome="run"}
        values: 0x20
      - series: nestjs_redis_lock_task_runs_total{client="default",template="hung",outcome="skipped",code="LOCK_BUSY"}
        values: 0+1x20
    promql_expr_test:
      - expr: count by (alertname, template) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TaskNotRun", template="hung"}', value: 1 }

  - name: one tick of a new task isn't extrapolated to two
    interval: 21s
    input_series:
      - series: nestjs_redis_lock_task_runs_total{client="default",template="new",outcome="run"}
        values: _ 0x10
      - series: nestjs_redis_lock_task_runs_total{client="default",template="new",outcome="failed"}
        values: _ 0 1x9
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[5m])
        eval_time: 3m
