# Alerts for Prometheus on the locks of nestjs-redis-lock: see docs/monitoring.md.
# Some exporters append the unit to a name, so the names that can have one end in "(_seconds)?".
groups:
  - name: nestjs-redis-lock
    # Scrape this often too: a renewal is overdue only until its lease ends.
    interval: 15s
    rules:
      # A template's series appear when it is first used, and increase() misses what they count before their first scrape. So a new series
      # counts in full, also if its node is gone by now. After a gap in the scrapes, that reports earlier losses once more.
      - alert: LockLost
        expr: >-
          sum by (client, template, reason) (
          (max_over_time(nestjs_redis_lock_lost_total[5m]) unless nestjs_redis_lock_lost_total offset 5m)
          or increase(nestjs_redis_lock_lost_total[5m])) > 0
        labels: { severity: critical }
        annotations:
          summary: 'Lock {{ $labels.template }} was lost ({{ $labels.reason }}): another caller may have run at the same time.'
          remedy: >-
            Check what was written under the lock. "expired": find out what stalled Redis or the process. "taken": check whether Redis failed over, was
            flushed or evicts keys. "maxHold" and "shutdown": shorten the work, or raise the option.

      - alert: LockWaitLong
        # Set the limit to the longest wait that your callers can accept. Candidates in an election are meant to wait.
        expr: >-
          histogram_quantile(0.99, sum by (client, template, le) (
          rate({__name__=~"nestjs_redis_lock_acquire_duration(_seconds)?_bucket", candidate=""}[5m]))) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'One in a hundred callers waits for {{ $labels.template }} for more than {{ $value | humanizeDuration }}.'
          remedy: 'If waits end in LOCK_UNAVAILABLE, or LocksDegraded fires too, check Redis. Otherwise, shorten the work under the lock, or make its key narrower, so that fewer callers share it.'

      - alert: LockWaitersRising
        expr: >-
          sum by (client, template) (nestjs_redis_lock_waiter_count{candidate=""}) > 10
          and sum by (client, template) (delta(nestjs_redis_lock_waiter_count{candidate=""}[10m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} callers are waiting for {{ $labels.template }}, and the queue is growing.'
          remedy: 'See who holds the lock and whether that work hangs. Limit the hold with "maxHold" (the work goes on), and the queue with "maxWaiters".'

      - alert: LockRenewalOverdue
        # A third of the default "ttl". Use a third of your shortest one.
        expr: max by (client, instance) ({__name__=~"nestjs_redis_lock_renewal_lag(_seconds)?"}) > 10
        labels: { severity: critical }
        annotations:
          summary: 'A lease on {{ $labels.instance }} should have been renewed {{ $value | humanizeDuration }} ago, and ends soon.'
          remedy: 'Check whether Redis is responding, and whether something blocks the event loop of the process.'

      - alert: LocksDegraded
        expr: max by (client, instance, reason) (nestjs_redis_lock_degraded) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The locks on {{ $labels.instance }} are degraded: {{ $labels.reason }}.'
          remedy: >-
            "unreachable" and "node_away": check Redis and the network. "polling": allow the Redis user to subscribe. "renewal_overdue": see
            LockRenewalOverdue. "replicas_missing": bring the replicas back. "refusing" and "partly_refusing": the log line REDIS_REFUSING
            names the cause, which is memory, eviction, disk, too few replicas, permissions, a connection to a replica, or overload.

      # A task that isn't paused or removed was due twice, not counting retries, and no node ran it. Each of the three rules covers the
      # tasks that are due at least twice in its window: 10 minutes, 3 hours or 50 hours. New series need care:
      # - The first run may still be going, so a busy lock alone counts only once the task is as old as the window.
      # - increase() misses a run before the first scrape, so a new series above 0 counts as a run.
      # - increase() can extrapolate one tick to two during the first scrapes, which "for" waits out.
      - alert: TaskNotRun
        expr: >-
          sum by (client, template) (increase(nestjs_redis_lock_task_runs_total{outcome="run"}[10m])) == 0
          and max by (client, template) (sum without (outcome, code) (increase(nestjs_redis_lock_task_runs_total{retry=""}[10m]))
          unless nestjs_redis_lock_task_removed == 1) > 1.5
          and on (client, template) (last_over_time(nestjs_redis_lock_task_runs_total[5m] offset 10m)
          or nestjs_redis_lock_task_runs_total{outcome!="run", code!~"LOCK_BUSY|LOCK_TIMEOUT"} > 0)
          unless on (client, template) (max_over_time(nestjs_redis_lock_task_runs_total{outcome="run"}[10m]) > 0
          unless last_over_time(nestjs_redis_lock_task_runs_total[5m] offset 10m))
          unless on (client, template) max_over_time(nestjs_redis_lock_task_paused[10m]) == 1
        for: 1m
        labels: { severity: critical, period: minutes }
        annotations: &task
          summary: 'The task {{ $labels.template }} was due at least twice, and no node has run it.'
          remedy: >-
            See the outcomes of nestjs_redis_lock_task_runs_total. "failed": read the log of the task. LOCK_BUSY: an earlier run still holds the
            lock, so stop it; "maxHold" frees the lock, but the work goes on. LOCK_UNAVAILABLE: check Redis.
      - alert: TaskNotRun
        expr: >-
          sum by (client, template) (increase(nestjs_redis_lock_task_runs_total{outcome="run"}[3h])) == 0
          and max by (client, template) (sum without (outcome, code) (increase(nestjs_redis_lock_task_runs_total{retry=""}[3h]))
          unless nestjs_redis_lock_task_removed == 1) > 1.5
          and on (client, template) (last_over_time(nestjs_redis_lock_task_runs_total[5m] offset 3h)
          or nestjs_redis_lock_task_runs_total{outcome!="run", code!~"LOCK_BUSY|LOCK_TIMEOUT"} > 0)
          unless on (client, template) (max_over_time(nestjs_redis_lock_task_runs_total{outcome="run"}[3h]) > 0
          unless last_over_time(nestjs_redis_lock_task_runs_total[5m] offset 3h))
          unless on (client, template) max_over_time(nestjs_redis_lock_task_paused[3h]) == 1
        for: 1m
        labels: { severity: critical, period: hours }
        annotations: *task
      - alert: TaskNotRun
        expr: >-
          sum by (client, template) (increase(nestjs_redis_lock_task_runs_total{outcome="run"}[50h])) == 0
          and max by (client, template) (sum without (outcome, code) (increase(nestjs_redis_lock_task_runs_total{retry=""}[50h]))
          unless nestjs_redis_lock_task_removed == 1) > 1.5
          and on (client, template) (last_over_time(nestjs_redis_lock_task_runs_total[5m] offset 50h)
          or nestjs_redis_lock_task_runs_total{outcome!="run", code!~"LOCK_BUSY|LOCK_TIMEOUT"} > 0)
          unless on (client, template) (max_over_time(nestjs_redis_lock_task_runs_total{outcome="run"}[50h]) > 0
          unless last_over_time(nestjs_redis_lock_task_runs_total[5m] offset 50h))
          unless on (client, template) max_over_time(nestjs_redis_lock_task_paused[50h]) == 1
        for: 1m
        labels: { severity: critical, period: days }
        annotations: *task

      # A new node reports the ticks missed during a deployment before it is first scraped, so a series that starts above 0 counts too.
      - alert: TaskTickLost
        expr: >-
          sum by (client, template, reason) (
          (max_over_time(nestjs_redis_lock_task_problems_total{reason!="abandoned"}[15m]) unless nestjs_redis_lock_task_problems_total offset 15m)
          or increase(nestjs_redis_lock_task_problems_total{reason!="abandoned"}[15m])) > 0
        labels: { severity: critical }
        annotations:
          summary: 'A tick of {{ $labels.template }} will not be completed: {{ $labels.reason }}.'
          remedy: >-
            "missed": no node could start it in time, so check "catchUp" and how long runs take. "exhausted": read the log of the task. Then
            run it by hand with runTask().

      # This rule suits tasks that are due at least daily. For rarer ones, add a rule that selects them by template and has its own limit.
      # The 7-day range keeps the successes of nodes that are gone. The last two lines leave out removed tasks and paused ones.
      - alert: TaskSuccessOverdue
        expr: >-
          time() - max by (client, template) (max_over_time({__name__=~"nestjs_redis_lock_task_last_success(_seconds)?"}[7d])) > 26 * 3600
          and on (client, template) (nestjs_redis_lock_task_runs_total{outcome="run"} unless ignoring (outcome) nestjs_redis_lock_task_removed == 1)
          unless on (client, template) max_over_time(nestjs_redis_lock_task_paused[26h]) == 1
        labels: { severity: critical }
        annotations:
          summary: 'The task {{ $labels.template }} last succeeded {{ $value | humanizeDuration }} ago.'
          remedy: 'See its runs in the Tasks view of the lock dashboard, and check that its cron job is started.'
