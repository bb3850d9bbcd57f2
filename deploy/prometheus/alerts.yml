# Alert rules for Holdfast. Scrape /metrics on every node. These rules and the dashboard expect job="holdfast".
groups:
  - name: holdfast
    rules:
      - alert: HoldfastNodeDown
        expr: up{job="holdfast"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: "A three-node cluster tolerates one failed node, but not two. Check the node's log."

      - alert: HoldfastNoLeader
        expr: max by (job) (holdfast_raft_has_leader{job="holdfast"}) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "The cluster has no leader"
          description: "No lock can be granted, renewed or released. Too few nodes are running, or they cannot reach each other: check `holdfast status` and holdfast_raft_peer_linked."

      - alert: HoldfastLeaderChangesOften
        expr: max by (job) (increase(holdfast_raft_leader_changes_total{job="holdfast"}[10m])) > 3
        labels:
          severity: warning
        annotations:
          summary: "The leader has changed more than three times in ten minutes"
          description: "Each leader change briefly pauses writes. The usual causes are slow disks, process pauses and an unreliable network."

      - alert: HoldfastFollowerLags
        expr: holdfast_raft_follower_lag_entries{job="holdfast"} > 1000
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.peer }} is {{ $value }} entries behind the leader"
          description: "If the leader fails now, this node cannot take over until it catches up. Check whether it is down, or its disk or network is slow."

      - alert: HoldfastPeerNotLinked
        expr: holdfast_raft_peer_linked{job="holdfast"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not connected to {{ $labels.peer }}"
          description: "One of the two nodes is down, or the network between their Raft ports has failed."

      - alert: HoldfastSlowFsync
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(holdfast_log_append_duration_seconds_bucket{job="holdfast"}[5m]))) > 0.1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync its log"
          description: "Every grant waits for a quorum to write it to disk. Sync latency above the minimum election timeout (300 ms) causes leader changes."

      - alert: HoldfastDiskFull
        expr: holdfast_writes_stalled{job="holdfast"} == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has suspended writes: its disk is full"
          description: "The node resumes automatically when space is available."

      - alert: HoldfastMemoryFills
        expr: max by (job) (holdfast_state_bytes{job="holdfast"} / holdfast_state_max_bytes{job="holdfast"}) > 0.8
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Locks and sessions use {{ $value | humanizePercentage }} of their memory limit"
          description: "At the limit, new locks are rejected with 429, and holders keep theirs. Release unneeded locks and sessions, or give the nodes more memory."

      - alert: HoldfastQueueGrows
        expr: holdfast_lock_waiters{job="holdfast"} > 100 and deriv(holdfast_lock_waiters{job="holdfast"}[10m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} acquires are waiting, and the number is growing"
          description: "A lock is held too long for the demand on it. `holdfast locks` shows which lock has the queue, and `holdfast explain` shows its holder."

      - alert: HoldfastInboxFills
        expr: holdfast_inbox_length{job="holdfast"} / holdfast_inbox_length_max{job="holdfast"} > 0.5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The inbox of {{ $labels.instance }} is more than half full"
          description: "When the inbox is full, requests are rejected with 429."

      - alert: HoldfastLocksLost
        expr: max by (job) (increase(holdfast_lock_expiries_total{job="holdfast",reason="session-expired"}[10m])) > 10
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanize }} locks were lost in ten minutes because their sessions expired"
          description: "Clients are crashing, hanging, or unable to reach the cluster. `holdfast watch` shows which clients held the locks."

      - alert: HoldfastEventLoopLags
        expr: holdfast_process_event_loop_lag_p99_seconds{job="holdfast"} > 0.1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The event loop of {{ $labels.instance }} lags by {{ $value | humanizeDuration }}"
          description: "The machine has too little CPU for the node's load, or another process is using it."

      - alert: HoldfastEndsSoon
        expr: min by (job, what) (holdfast_expiry_timestamp_seconds{job="holdfast"}) - time() < 7 * 86400
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.what }}: expires in {{ $value | humanizeDuration }}"
          description: "Replace the certificate file in place: nodes reload it within ten seconds. For an account, create another key with `holdfast key new`."

      - alert: HoldfastFilesRefused
        expr: holdfast_tls_files_refused{job="holdfast"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot use its new files: {{ $labels.what }}"
          description: "The node keeps using the previous files, and will fail at its next start. Its log gives the reason."

      - alert: HoldfastCallersRefused
        expr: sum by (job, right, reason) (increase(holdfast_access_refusals_total{job="holdfast",reason!="no-key"}[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Requests are being denied: {{ $labels.reason }} for {{ $labels.right }}"
          description: "A client's key is no longer valid, or lacks a permission. `Denied a request` in the node logs identifies the key and says what to do."
