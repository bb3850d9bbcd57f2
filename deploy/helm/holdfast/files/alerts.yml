# Alert rules for Holdfast. Scrape /metrics on every node. These rules and the dashboard expect job="holdfast".
# docs/operate/runbook.md has an entry for each alert.
groups:
  - name: holdfast
    rules:
      # This rule and the next use only `up`, because a node that is down reports nothing.
      - alert: HoldfastQuorumLost
        expr: sum by (job) (up{job="holdfast"}) <= count by (job) (up{job="holdfast"}) / 2
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "The cluster has lost quorum (nodes up: {{ $value }})"
          description: "No lock can be granted, renewed or released. Start the nodes that are down. If they are running, Prometheus cannot scrape them."
          runbook: docs/operate/runbook.md#holdfastquorumlost

      - alert: HoldfastTargetsMissing
        expr: absent(up{job="holdfast"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus has no Holdfast targets"
          description: "All nodes are gone, or service discovery does not find them. No other Holdfast alert can fire."
          runbook: docs/operate/runbook.md#holdfasttargetsmissing

      - alert: HoldfastNodeDown
        expr: up{job="holdfast"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: "A three-node cluster tolerates one failed node, but not two. Check the node's log."
          runbook: docs/operate/runbook.md#holdfastnodedown

      - alert: HoldfastNoLeader
        expr: max by (job) (holdfast_raft_has_leader{job="holdfast"}) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "The cluster has no leader"
          description: "No lock can be granted, renewed or released. Too few nodes are running, or they cannot reach each other: check `holdfast status` and holdfast_raft_peer_linked."
          runbook: docs/operate/runbook.md#holdfastnoleader

      - alert: HoldfastLeaderChangesOften
        expr: max by (job) (increase(holdfast_raft_leader_changes_total{job="holdfast"}[10m])) > 3
        labels:
          severity: warning
        annotations:
          summary: "The leader has changed more than three times in ten minutes"
          description: "Each leader change briefly pauses writes. The usual causes are slow disks, process pauses and an unreliable network."
          runbook: docs/operate/runbook.md#holdfastleaderchangesoften

      - alert: HoldfastFollowerLags
        expr: holdfast_raft_follower_lag_entries{job="holdfast"} > 1000
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.peer }} is {{ $value }} entries behind the leader"
          description: "If the leader fails now, this node cannot take over until it catches up. Check whether it is down, or its disk or network is slow."
          runbook: docs/operate/runbook.md#holdfastfollowerlags

      - alert: HoldfastPeerNotLinked
        expr: holdfast_raft_peer_linked{job="holdfast"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not connected to {{ $labels.peer }}"
          description: "One of the two nodes is down, or the network between their Raft ports has failed."
          runbook: docs/operate/runbook.md#holdfastpeernotlinked

      - alert: HoldfastNodeSlow
        expr: holdfast_diagnosis{job="holdfast",cause=~"disk|cpu|link"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is slow: check its {{ $labels.cause }}"
          description: "`holdfast status` names the cause. The cluster works around one slow node, but a second would delay every grant."
          runbook: docs/operate/runbook.md#holdfastnodeslow

      # The diagnosis lasts for a day after a repair.
      - alert: HoldfastDataCorrupt
        expr: holdfast_diagnosis{job="holdfast",cause="corruption"} == 1
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has found corrupt data on its disk"
          description: "`holdfast status` shows whether the data was repaired. A repaired disk is still a failing disk."
          runbook: docs/operate/runbook.md#holdfastdatacorrupt

      # The diagnosis lasts for an hour after a repair.
      - alert: HoldfastReplicaDiverged
        expr: holdfast_diagnosis{job="holdfast",cause="divergence"} == 1
        labels:
          severity: critical
        annotations:
          summary: "The state of {{ $labels.instance }} differs, or differed, from that of its peers"
          description: "A bug or faulty memory has changed a replica, and its clients may have received wrong responses. `holdfast status` shows whether it was repaired."
          runbook: docs/operate/runbook.md#holdfastreplicadiverged

      - alert: HoldfastSlowFsync
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(holdfast_log_append_duration_seconds_bucket{job="holdfast"}[5m]))) > 0.1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync its log"
          description: "Every grant waits for a quorum to write it to disk. Sync latency above the minimum election timeout (300 ms) causes leader changes."
          runbook: docs/operate/runbook.md#holdfastslowfsync

      - alert: HoldfastDiskFull
        expr: holdfast_writes_stalled{job="holdfast"} == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has suspended writes: its disk is full or its log is lost"
          description: "holdfast status shows the cause. After a full disk, the node resumes when space is available."
          runbook: docs/operate/runbook.md#holdfastdiskfull

      - alert: HoldfastMemoryFills
        expr: max by (job) (holdfast_state_bytes{job="holdfast"} / holdfast_state_max_bytes{job="holdfast"}) > 0.8
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Locks and sessions use {{ $value | humanizePercentage }} of their memory limit"
          description: "At the limit, new locks are rejected with 429, and holders keep theirs. Release unneeded locks and sessions, or give the nodes more memory."
          runbook: docs/operate/runbook.md#holdfastmemoryfills

      - alert: HoldfastRunKeysFill
        expr: max by (job) (holdfast_run_keys_memory_ratio{job="holdfast"}) > 0.8
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Completed run keys use {{ $value | humanizePercentage }} of their share of the memory"
          description: "At the limit, jobs with a new run key are rejected with 429. Delete the keys of unused locks with holdfast forget, or give the nodes more memory."
          runbook: docs/operate/runbook.md#holdfastrunkeysfill

      - alert: HoldfastConnectionsFill
        expr: holdfast_connections{job="holdfast"} / holdfast_connections_max{job="holdfast"} > 0.8
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its limit on {{ $labels.protocol }} connections"
          description: "At the limit, new clients are rejected. Look for leaked clients, or raise connectionsMax."
          runbook: docs/operate/runbook.md#holdfastconnectionsfill

      - alert: HoldfastClientMemoryFills
        expr: holdfast_client_memory_bytes{job="holdfast"} / holdfast_client_memory_max_bytes{job="holdfast"} > 0.6
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory for clients"
          description: "From 75%, new sessions, acquires and reads can be rejected with 429. Reduce the requests in flight, or give the node more memory."
          runbook: docs/operate/runbook.md#holdfastclientmemoryfills

      - alert: HoldfastQueueGrows
        expr: holdfast_lock_waiters{job="holdfast"} > 100 and deriv(holdfast_lock_waiters{job="holdfast"}[10m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} acquires are waiting, and the number is growing"
          description: "A lock is held too long for the demand on it. `holdfast locks` shows which lock has the queue, and `holdfast explain` shows its holder."
          runbook: docs/operate/runbook.md#holdfastqueuegrows

      # Route this alert by `account`, the holder's account, or by `prefix`. A leader election looks like a stuck lock, so
      # add its prefix to the setting `metricsPrefixes` and exclude it here. A node without a leader has outdated locks.
      - alert: HoldfastLockStuck
        expr: max by (job, account, prefix) (holdfast_lock_group_longest_contended_hold_seconds{job="holdfast",prefix!="elections/"} unless on (job, instance) holdfast_raft_has_leader{job="holdfast"} == 0) > 600
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.account }} has held a lock{{ with $labels.prefix }} in {{ . }}*{{ end }} for {{ $value | humanizeDuration }} while others wait"
          description: "The dashboard shows the holder and can force-release the lock."
          runbook: docs/operate/runbook.md#holdfastlockstuck
          dashboard: '{{ with query `holdfast_dashboard_info{job="holdfast"}` }}{{ . | sortByLabel "url" | first | label "url" }}{{ end }}/#/locks?order=waited{{ with $labels.prefix }}&prefix={{ urlquery . }}{{ end }}'

      # The average also catches an overload that moves between nodes or recurs, and ignores a single burst.
      - alert: HoldfastOverloaded
        expr: avg_over_time(holdfast_diagnosis{job="holdfast",cause="overload"}[5m]) > 0.25
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is queueing or rejecting requests"
          description: "Clients send more than the cluster can serve, so new acquires are slow or fail. `holdfast clients` shows who sends the load."
          runbook: docs/operate/runbook.md#holdfastoverloaded

      - alert: HoldfastInboxFills
        expr: holdfast_inbox_length{job="holdfast"} / holdfast_inbox_length_max{job="holdfast"} > 0.5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The inbox of {{ $labels.instance }} is more than half full"
          description: "When the inbox is full, requests are rejected with 429."
          runbook: docs/operate/runbook.md#holdfastinboxfills

      - alert: HoldfastLocksLost
        # A client reports a loss to one node. A crashed client reports nothing, but every node counts the expiry.
        expr: >-
          sum by (job) (increase(holdfast_lock_losses_total{job="holdfast",cause!~"force-released|max-hold"}[10m])) > 10
          or max by (job) (increase(holdfast_lock_expiries_total{job="holdfast",reason="session-expired"}[10m])) > 10
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanize }} locks were lost in ten minutes"
          description: "Clients are crashing, pausing, or unable to renew. `holdfast_lock_losses_total` has the causes that they reported."
          runbook: docs/operate/runbook.md#holdfastlockslost

      - alert: HoldfastEventLoopLags
        expr: holdfast_process_event_loop_lag_p99_seconds{job="holdfast"} > 0.1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The event loop of {{ $labels.instance }} lags by {{ $value | humanizeDuration }}"
          description: "The machine has too little CPU for the node's load, or another process is using it."
          runbook: docs/operate/runbook.md#holdfasteventlooplags

      - alert: HoldfastEndsSoon
        expr: min by (job, what) (holdfast_expiry_timestamp_seconds{job="holdfast"}) - time() < 7 * 86400
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.what }}: expires in {{ $value | humanizeDuration }}"
          description: "Replace the certificate file in place: nodes reload it within ten seconds. For an account, create another key with `holdfast key new`."
          runbook: docs/operate/runbook.md#holdfastendssoon

      - alert: HoldfastFilesRefused
        expr: holdfast_tls_files_refused{job="holdfast"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot use its new files: {{ $labels.what }}"
          description: "The node keeps using the previous files, and will fail at its next start. Its log gives the reason."
          runbook: docs/operate/runbook.md#holdfastfilesrefused

      # A node downloads the keys every five minutes, or four times within a shorter maximum age.
      - alert: HoldfastIssuerKeysStale
        expr: holdfast_issuer_keys_age_seconds{job="holdfast"} > clamp_max(holdfast_issuer_keys_max_age_seconds{job="holdfast"} / 2, 900) < holdfast_issuer_keys_max_age_seconds{job="holdfast"}
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has not reached the issuer {{ $labels.issuer }} for {{ $value | humanizeDuration }}"
          description: "Identity tokens work until the keys reach their maximum age. The node's log gives the reason."
          runbook: docs/operate/runbook.md#holdfastissuerkeysstale

      - alert: HoldfastIssuerKeysMissing
        expr: holdfast_issuer_keys_age_seconds{job="holdfast"} >= holdfast_issuer_keys_max_age_seconds{job="holdfast"}
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no usable keys of the issuer {{ $labels.issuer }}"
          description: "The node rejects that issuer's identity tokens. Its log gives the reason."
          runbook: docs/operate/runbook.md#holdfastissuerkeysmissing

      - alert: HoldfastCallersRefused
        expr: sum by (job, right, reason) (increase(holdfast_access_refusals_total{job="holdfast",reason!="no-key"}[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Requests are being denied: {{ $labels.reason }} for {{ $labels.right }}"
          description: "A client's key is no longer valid, or lacks a permission. `Denied a request` in the node logs identifies the key and says what to do."
          runbook: docs/operate/runbook.md#holdfastcallersrefused

      # 172800 seconds are two days. A restarted node forgets its last backup, so the rule looks back that far.
      - alert: HoldfastBackupStale
        expr: time() - max by (job) (max_over_time(holdfast_backup_timestamp_seconds{job="holdfast"}[172800s])) > 172800
        labels:
          severity: warning
        annotations:
          summary: "The last backup is {{ $value | humanizeDuration }} old"
          description: "Check the log of the job that runs `holdfast snapshot save`."
          runbook: docs/operate/runbook.md#holdfastbackupstale

      # Remove this rule if the cluster is not meant to have backups.
      - alert: HoldfastBackupMissing
        expr: group by (job) (up{job="holdfast"} offset 172800s) unless on (job) max_over_time(holdfast_backup_timestamp_seconds{job="holdfast"}[172800s])
        labels:
          severity: warning
        annotations:
          summary: "No node has reported a recent backup"
          description: "Schedule `holdfast snapshot save`, or check the log of the job that runs it."
          runbook: docs/operate/runbook.md#holdfastbackupmissing
