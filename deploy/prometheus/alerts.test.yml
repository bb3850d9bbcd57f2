# promtool test rules alerts.test.yml
rule_files:
  - alerts.yml

evaluation_interval: 15s

tests:
  - name: a cluster that is well alerts nobody
    interval: 15s
    input_series:
      - series: 'up{job="holdfast",instance="n1"}'
        values: "1x80"
      - series: 'holdfast_raft_has_leader{job="holdfast",instance="n1"}'
        values: "1x80"
      - series: 'holdfast_raft_leader_changes_total{job="holdfast",instance="n1"}'
        values: "1x80"
      - series: 'holdfast_raft_follower_lag_entries{job="holdfast",instance="n1",peer="n2"}'
        values: "3x80"
      - series: 'holdfast_lock_waiters{job="holdfast",instance="n1"}'
        values: "200x80"
      - series: 'holdfast_lock_expiries_total{job="holdfast",instance="n1",reason="session-expired"}'
        values: "5x80"
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastNoLeader
      - eval_time: 20m
        alertname: HoldfastLeaderChangesOften
      - eval_time: 20m
        alertname: HoldfastFollowerLags
      - eval_time: 20m
        alertname: HoldfastQueueGrows
      - eval_time: 20m
        alertname: HoldfastLocksLost

  - name: no node knows of a leader
    interval: 15s
    input_series:
      - series: 'holdfast_raft_has_leader{job="holdfast",instance="n1"}'
        values: "1x3 0x20"
      - series: 'holdfast_raft_has_leader{job="holdfast",instance="n2"}'
        values: "1x7 0x20"
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastNoLeader
      - eval_time: 2m15s
        alertname: HoldfastNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: holdfast }
            exp_annotations:
              summary: "The cluster has no leader"
              description: "No lock can be granted, renewed or released. Too few nodes are running, or they cannot reach each other: check `holdfast status` and holdfast_raft_peer_linked."

  - name: a follower lags for long
    interval: 15s
    input_series:
      - series: 'holdfast_raft_follower_lag_entries{job="holdfast",instance="n1",peer="n2"}'
        values: "0x3 1500x20"
    alert_rule_test:
      - eval_time: 1m15s
        alertname: HoldfastFollowerLags
      - eval_time: 1m45s
        alertname: HoldfastFollowerLags
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, instance: n1, peer: n2 }
            exp_annotations:
              summary: "n2 is 1500 entries behind the leader"
              description: "If the leader fails now, this node cannot take over until it catches up. Check whether it is down, or its disk or network is slow."

  - name: a disk syncs slowly
    interval: 15s
    input_series:
      - series: 'holdfast_log_append_duration_seconds_bucket{job="holdfast",instance="n1",le="0.1"}'
        values: "0+10x40"
      - series: 'holdfast_log_append_duration_seconds_bucket{job="holdfast",instance="n1",le="0.25"}'
        values: "0+20x40"
      - series: 'holdfast_log_append_duration_seconds_bucket{job="holdfast",instance="n1",le="+Inf"}'
        values: "0+20x40"
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastSlowFsync
        exp_alerts:
          - exp_labels: { severity: warning, instance: n1 }
            exp_annotations:
              summary: "n1 takes 247ms to sync its log"
              description: "Every grant waits for a quorum to write it to disk. Sync latency above the minimum election timeout (300 ms) causes leader changes."

  - name: a queue grows
    interval: 15s
    input_series:
      - series: 'holdfast_lock_waiters{job="holdfast",instance="n1"}'
        values: "0+10x120"
    alert_rule_test:
      - eval_time: 10m
        alertname: HoldfastQueueGrows
      - eval_time: 25m
        alertname: HoldfastQueueGrows
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, instance: n1 }
            exp_annotations:
              summary: "1000 acquires are waiting, and the number is growing"
              description: "A lock is held too long for the demand on it. `holdfast locks` shows which lock has the queue, and `holdfast explain` shows its holder."

  - name: a certificate ends within a week
    interval: 1m
    input_series:
      - series: 'holdfast_expiry_timestamp_seconds{job="holdfast",instance="n1",what="certificate"}'
        values: "605400x20"
    alert_rule_test:
      - eval_time: 10m
        alertname: HoldfastEndsSoon
      - eval_time: 11m
        alertname: HoldfastEndsSoon
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, what: certificate }
            exp_annotations:
              summary: "certificate: expires in 6d 23h 59m 0s"
              description: "Replace the certificate file in place: nodes reload it within ten seconds. For an account, create another key with `holdfast key new`."

  - name: a certificate and its key do not fit together
    interval: 15s
    input_series:
      - series: 'holdfast_tls_files_refused{job="holdfast",instance="n1",what="certificate"}'
        values: "0x3 1x20"
    alert_rule_test:
      - eval_time: 1m45s
        alertname: HoldfastFilesRefused
      - eval_time: 2m15s
        alertname: HoldfastFilesRefused
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, instance: n1, what: certificate }
            exp_annotations:
              summary: "n1 cannot use its new files: certificate"
              description: "The node keeps using the previous files, and will fail at its next start. Its log gives the reason."

  - name: a program goes on with a key that lacks a right, and strangers knock
    interval: 15s
    input_series:
      - series: 'holdfast_access_refusals_total{job="holdfast",instance="n1",right="acquire",reason="no-right"}'
        values: "1+1x80"
      - series: 'holdfast_access_refusals_total{job="holdfast",instance="n1",right="see",reason="no-key"}'
        values: "1+1x80"
    alert_rule_test:
      - eval_time: 10m
        alertname: HoldfastCallersRefused
      - eval_time: 11m
        alertname: HoldfastCallersRefused
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, right: acquire, reason: no-right }
            exp_annotations:
              summary: "Requests are being denied: no-right for acquire"
              description: "A client's key is no longer valid, or lacks a permission. `Denied a request` in the node logs identifies the key and says what to do."

  - name: the memory fills
    interval: 15s
    input_series:
      - series: 'holdfast_state_bytes{job="holdfast",instance="n1"}'
        values: "70x8 90x20"
      - series: 'holdfast_state_max_bytes{job="holdfast",instance="n1"}'
        values: "100x28"
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastMemoryFills
      - eval_time: 5m
        alertname: HoldfastMemoryFills
        exp_alerts:
          - exp_labels:
              severity: warning
              job: holdfast
            exp_annotations:
              summary: "Locks and sessions use 90% of their memory limit"
              description: "At the limit, new locks are rejected with 429, and holders keep theirs. Release unneeded locks and sessions, or give the nodes more memory."
