# promtool test rules alerts.test.yml
rule_files:
  - alerts.yml

evaluation_interval: 15s

tests:
  - name: a healthy cluster fires no alert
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
    promql_expr_test:
      - { expr: ALERTS, eval_time: 20m, exp_samples: [] }

  - name: HoldfastNoLeader fires 15 s after the last node loses the leader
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
              runbook: docs/operate/runbook.md#holdfastnoleader

  - name: HoldfastFollowerLags fires after 30 s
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
              runbook: docs/operate/runbook.md#holdfastfollowerlags

  - name: HoldfastNodeSlow fires after a diagnosis has lasted a minute, except for certificates
    interval: 15s
    input_series:
      - series: 'holdfast_diagnosis{job="holdfast",instance="n1",cause="disk"}'
        values: "0 1x8"
      - series: 'holdfast_diagnosis{job="holdfast",instance="n1",cause="cpu"}'
        values: "0x9"
      - series: 'holdfast_diagnosis{job="holdfast",instance="n1",cause="certificate"}'
        values: "1x9"
    alert_rule_test:
      - eval_time: 1m
        alertname: HoldfastNodeSlow
      - eval_time: 2m
        alertname: HoldfastNodeSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, instance: n1, cause: disk }
            exp_annotations:
              summary: "n1 is slow: check its disk"
              description: "`holdfast status` names the cause. The cluster works around one slow node, but a second would delay every grant."
              runbook: docs/operate/runbook.md#holdfastnodeslow

  - name: HoldfastDataCorrupt fires at once, and the node does not count as slow
    interval: 15s
    input_series:
      - series: 'holdfast_diagnosis{job="holdfast",instance="n1",cause="corruption"}'
        values: "0 1x8"
    alert_rule_test:
      - eval_time: 0s
        alertname: HoldfastDataCorrupt
      - eval_time: 2m
        alertname: HoldfastNodeSlow
      - eval_time: 1m
        alertname: HoldfastDataCorrupt
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, instance: n1, cause: corruption }
            exp_annotations:
              summary: "n1 has found corrupt data on its disk"
              description: "`holdfast status` shows whether the data was repaired. A repaired disk is still a failing disk."
              runbook: docs/operate/runbook.md#holdfastdatacorrupt

  - name: HoldfastReplicaDiverged fires at once, and the node does not count as slow
    interval: 15s
    input_series:
      - series: 'holdfast_diagnosis{job="holdfast",instance="n1",cause="divergence"}'
        values: "0 1x8"
    alert_rule_test:
      - eval_time: 0s
        alertname: HoldfastReplicaDiverged
      - eval_time: 2m
        alertname: HoldfastNodeSlow
      - eval_time: 1m
        alertname: HoldfastReplicaDiverged
        exp_alerts:
          - exp_labels: { severity: critical, job: holdfast, instance: n1, cause: divergence }
            exp_annotations:
              summary: "The state of n1 differs, or differed, from that of its peers"
              description: "A bug or faulty memory has changed a replica, and its clients may have received wrong responses. `holdfast status` shows whether it was repaired."
              runbook: docs/operate/runbook.md#holdfastreplicadiverged

  - name: HoldfastSlowFsync fires when syncs take more than 100 ms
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
              runbook: docs/operate/runbook.md#holdfastslowfsync

  - name: HoldfastQueueGrows fires after ten minutes of growth above 100 waiters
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
              runbook: docs/operate/runbook.md#holdfastqueuegrows

  - name: HoldfastEndsSoon fires seven days before a certificate expires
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
              runbook: docs/operate/runbook.md#holdfastendssoon

  - name: HoldfastFilesRefused fires after a minute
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
              runbook: docs/operate/runbook.md#holdfastfilesrefused

  - name: HoldfastIssuerKeysStale fires while the keys are still usable, and HoldfastIssuerKeysMissing afterward
    interval: 1m
    input_series:
      - series: 'holdfast_issuer_keys_age_seconds{job="holdfast",instance="n1",issuer="kubernetes"}'
        values: "0+60x70"
      - series: 'holdfast_issuer_keys_max_age_seconds{job="holdfast",instance="n1",issuer="kubernetes"}'
        values: "3600x70"
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastIssuerKeysStale
      - eval_time: 16m
        alertname: HoldfastIssuerKeysStale
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, instance: n1, issuer: kubernetes }
            exp_annotations:
              summary: "n1 has not reached the issuer kubernetes for 16m 0s"
              description: "Identity tokens work until the keys reach their maximum age. The node's log gives the reason."
              runbook: docs/operate/runbook.md#holdfastissuerkeysstale
      - eval_time: 60m
        alertname: HoldfastIssuerKeysMissing
      - eval_time: 62m
        alertname: HoldfastIssuerKeysStale
      - eval_time: 62m
        alertname: HoldfastIssuerKeysMissing
        exp_alerts:
          - exp_labels: { severity: critical, job: holdfast, instance: n1, issuer: kubernetes }
            exp_annotations:
              summary: "n1 has no usable keys of the issuer kubernetes"
              description: "The node rejects that issuer's identity tokens. Its log gives the reason."
              runbook: docs/operate/runbook.md#holdfastissuerkeysmissing

  - name: HoldfastCallersRefused fires for a missing permission, but not for a missing key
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
              runbook: docs/operate/runbook.md#holdfastcallersrefused

  - name: HoldfastMemoryFills fires above 80% of the limit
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
              runbook: docs/operate/runbook.md#holdfastmemoryfills

  - name: HoldfastRunKeysFill fires above 80% of the share
    interval: 15s
    input_series:
      - series: 'holdfast_run_keys_memory_ratio{job="holdfast",instance="n1"}'
        values: "0.8x8 0.9x20"
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastRunKeysFill
      - eval_time: 5m
        alertname: HoldfastRunKeysFill
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast }
            exp_annotations:
              summary: "Completed run keys use 90% of their share of the memory"
              description: "At the limit, jobs with a new run key are rejected with 429. Delete the keys of unused locks with holdfast forget, or give the nodes more memory."
              runbook: docs/operate/runbook.md#holdfastrunkeysfill

  - name: HoldfastConnectionsFill fires above 80% of the limit
    interval: 15s
    input_series:
      - series: 'holdfast_connections{job="holdfast",instance="n1",protocol="http"}'
        values: "80x8 85x20"
      - series: 'holdfast_connections_max{job="holdfast",instance="n1",protocol="http"}'
        values: "100x28"
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastConnectionsFill
      - eval_time: 5m
        alertname: HoldfastConnectionsFill
        exp_alerts:
          - exp_labels:
              severity: warning
              job: holdfast
              instance: n1
              protocol: http
            exp_annotations:
              summary: "n1 uses 85% of its limit on http connections"
              description: "At the limit, new clients are rejected. Look for leaked clients, or raise connectionsMax."
              runbook: docs/operate/runbook.md#holdfastconnectionsfill

  - name: HoldfastClientMemoryFills fires above 60% of the limit
    interval: 15s
    input_series:
      - series: 'holdfast_client_memory_bytes{job="holdfast",instance="n1"}'
        values: "60x8 65x20"
      - series: 'holdfast_client_memory_max_bytes{job="holdfast",instance="n1"}'
        values: "100x28"
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastClientMemoryFills
      - eval_time: 5m
        alertname: HoldfastClientMemoryFills
        exp_alerts:
          - exp_labels:
              severity: warning
              job: holdfast
              instance: n1
            exp_annotations:
              summary: "n1 uses 65% of its memory for clients"
              description: "From 75%, new sessions, acquires and reads can be rejected with 429. Reduce the requests in flight, or give the node more memory."
              runbook: docs/operate/runbook.md#holdfastclientmemoryfills

  - name: HoldfastQuorumLost fires 30 s after the second of three nodes fails, and also when all have failed
    interval: 15s
    input_series:
      - series: 'up{job="holdfast",instance="n1"}'
        values: "0x40"
      - series: 'up{job="holdfast",instance="n2"}'
        values: "1x7 0x32"
      - series: 'up{job="holdfast",instance="n3"}'
        values: "1x19 0x20"
    alert_rule_test:
      - eval_time: 2m15s
        alertname: HoldfastQuorumLost
      - eval_time: 2m30s
        alertname: HoldfastQuorumLost
        exp_alerts:
          - exp_labels: { severity: critical, job: holdfast }
            exp_annotations:
              summary: "The cluster has lost quorum (nodes up: 1)"
              description: "No lock can be granted, renewed or released. Start the nodes that are down. If they are running, Prometheus cannot scrape them."
              runbook: docs/operate/runbook.md#holdfastquorumlost
      - eval_time: 6m
        alertname: HoldfastQuorumLost
        exp_alerts:
          - exp_labels: { severity: critical, job: holdfast }
            exp_annotations:
              summary: "The cluster has lost quorum (nodes up: 0)"
              description: "No lock can be granted, renewed or released. Start the nodes that are down. If they are running, Prometheus cannot scrape them."
              runbook: docs/operate/runbook.md#holdfastquorumlost

  - name: HoldfastTargetsMissing fires two minutes after the last target disappears
    interval: 15s
    input_series:
      - series: 'up{job="holdfast",instance="n1"}'
        values: "1x3 stale"
    alert_rule_test:
      - eval_time: 2m45s
        alertname: HoldfastTargetsMissing
      - eval_time: 3m
        alertname: HoldfastTargetsMissing
        exp_alerts:
          - exp_labels: { severity: critical, job: holdfast }
            exp_annotations:
              summary: "Prometheus has no Holdfast targets"
              description: "All nodes are gone, or service discovery does not find them. No other Holdfast alert can fire."
              runbook: docs/operate/runbook.md#holdfasttargetsmissing

  - name: HoldfastNodeDown fires after a minute
    interval: 15s
    input_series:
      - series: 'up{job="holdfast",instance="n1"}'
        values: "1x3 0x20"
    alert_rule_test:
      - eval_time: 1m45s
        alertname: HoldfastNodeDown
      - eval_time: 2m
        alertname: HoldfastNodeDown
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, instance: n1 }
            exp_annotations:
              summary: "n1 is not responding"
              description: "A three-node cluster tolerates one failed node, but not two. Check the node's log."
              runbook: docs/operate/runbook.md#holdfastnodedown

  - name: HoldfastLockStuck fires once for all nodes, with the account and a link, and ignores elections
    interval: 15s
    input_series:
      - series: 'holdfast_lock_group_longest_contended_hold_seconds{job="holdfast",instance="n1",account="billing",prefix="billing/"}'
        values: "0+15x80"
      - series: 'holdfast_lock_group_longest_contended_hold_seconds{job="holdfast",instance="n2",account="billing",prefix="billing/"}'
        values: "0+15x80"
      - series: 'holdfast_lock_group_longest_contended_hold_seconds{job="holdfast",instance="n1",account="web",prefix="elections/"}'
        values: "9000x80"
      - series: 'holdfast_lock_group_longest_contended_hold_seconds{job="holdfast",instance="n1",account="ci"}'
        values: "0x59 900x20"
      - series: 'holdfast_dashboard_info{job="holdfast",instance="n1",url="https://n1:8081"}'
        values: "1x80"
      - series: 'holdfast_dashboard_info{job="holdfast",instance="n2",url="https://n2:8081"}'
        values: "1x80"
    alert_rule_test:
      - eval_time: 11m
        alertname: HoldfastLockStuck
      - eval_time: 12m
        alertname: HoldfastLockStuck
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, account: billing, prefix: billing/ }
            exp_annotations:
              summary: "billing has held a lock in billing/* for 12m 0s while others wait"
              description: "The dashboard shows the holder and can force-release the lock."
              runbook: docs/operate/runbook.md#holdfastlockstuck
              dashboard: "https://n1:8081/#/locks?order=waited&prefix=billing%2F"
      - eval_time: 20m
        alertname: HoldfastLockStuck
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, account: billing, prefix: billing/ }
            exp_annotations:
              summary: "billing has held a lock in billing/* for 20m 0s while others wait"
              description: "The dashboard shows the holder and can force-release the lock."
              runbook: docs/operate/runbook.md#holdfastlockstuck
              dashboard: "https://n1:8081/#/locks?order=waited&prefix=billing%2F"
          - exp_labels: { severity: warning, job: holdfast, account: ci }
            exp_annotations:
              summary: "ci has held a lock for 15m 0s while others wait"
              description: "The dashboard shows the holder and can force-release the lock."
              runbook: docs/operate/runbook.md#holdfastlockstuck
              dashboard: "https://n1:8081/#/locks?order=waited"

  - name: HoldfastLockStuck ignores the outdated locks of a node without a leader
    interval: 15s
    input_series:
      - series: 'holdfast_lock_group_longest_contended_hold_seconds{job="holdfast",instance="n1",account="billing"}'
        values: "900x20"
      - series: 'holdfast_raft_has_leader{job="holdfast",instance="n1"}'
        values: "0x20"
      - series: 'holdfast_raft_has_leader{job="holdfast",instance="n2"}'
        values: "1x20"
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastLockStuck

  - name: HoldfastBackupStale fires two days after the newest backup, even if that node has restarted
    interval: 1m
    input_series:
      - series: 'holdfast_backup_timestamp_seconds{job="holdfast",instance="n1"}'
        values: "-864000x10"
      - series: 'holdfast_backup_timestamp_seconds{job="holdfast",instance="n2"}'
        values: "-172500 stale"
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastBackupStale
      - eval_time: 6m
        alertname: HoldfastBackupStale
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast }
            exp_annotations:
              summary: "The last backup is 2d 0h 1m 0s old"
              description: "Check the log of the job that runs `holdfast snapshot save`."
              runbook: docs/operate/runbook.md#holdfastbackupstale

  - name: HoldfastLeaderChangesOften fires at the fourth change in ten minutes
    interval: 15s
    input_series:
      - series: 'holdfast_raft_leader_changes_total{job="holdfast",instance="n1"}'
        values: "1x40 3x10 5x10"
    alert_rule_test:
      - eval_time: 12m
        alertname: HoldfastLeaderChangesOften
      - eval_time: 14m
        alertname: HoldfastLeaderChangesOften
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast }
            exp_annotations:
              summary: "The leader has changed more than three times in ten minutes"
              description: "Each leader change briefly pauses writes. The usual causes are slow disks, process pauses and an unreliable network."
              runbook: docs/operate/runbook.md#holdfastleaderchangesoften

  - name: HoldfastPeerNotLinked fires after a minute
    interval: 15s
    input_series:
      - series: 'holdfast_raft_peer_linked{job="holdfast",instance="n1",peer="n2"}'
        values: "1x3 0x20"
    alert_rule_test:
      - eval_time: 1m45s
        alertname: HoldfastPeerNotLinked
      - eval_time: 2m
        alertname: HoldfastPeerNotLinked
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, instance: n1, peer: n2 }
            exp_annotations:
              summary: "n1 is not connected to n2"
              description: "One of the two nodes is down, or the network between their Raft ports has failed."
              runbook: docs/operate/runbook.md#holdfastpeernotlinked

  - name: HoldfastDiskFull fires as soon as writes stall
    interval: 15s
    input_series:
      - series: 'holdfast_writes_stalled{job="holdfast",instance="n1"}'
        values: "0x3 1x3"
    alert_rule_test:
      - eval_time: 45s
        alertname: HoldfastDiskFull
      - eval_time: 1m
        alertname: HoldfastDiskFull
        exp_alerts:
          - exp_labels: { severity: critical, job: holdfast, instance: n1 }
            exp_annotations:
              summary: "n1 has suspended writes: its disk is full or its log is lost"
              description: "holdfast status shows the cause. After a full disk, the node resumes when space is available."
              runbook: docs/operate/runbook.md#holdfastdiskfull

  - name: HoldfastOverloaded fires for a recurring overload, but not for a burst of one minute
    interval: 15s
    input_series:
      - series: 'holdfast_diagnosis{job="holdfast",instance="n1",cause="overload"}'
        values: "0x19 1x2 0 1x2 0 1x2 0 1x2 0x4"
      - series: 'holdfast_diagnosis{job="holdfast",instance="n2",cause="overload"}'
        values: "0x19 1x3 0x15"
    alert_rule_test:
      - eval_time: 7m
        alertname: HoldfastOverloaded
      - eval_time: 8m
        alertname: HoldfastOverloaded
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, instance: n1, cause: overload }
            exp_annotations:
              summary: "n1 is queueing or rejecting requests"
              description: "Clients send more than the cluster can serve, so new acquires are slow or fail. `holdfast clients` shows who sends the load."
              runbook: docs/operate/runbook.md#holdfastoverloaded

  - name: HoldfastInboxFills fires after a minute above half of the limit
    interval: 15s
    input_series:
      - series: 'holdfast_inbox_length{job="holdfast",instance="n1"}'
        values: "50x3 51x20"
      - series: 'holdfast_inbox_length_max{job="holdfast",instance="n1"}'
        values: "100x24"
    alert_rule_test:
      - eval_time: 1m45s
        alertname: HoldfastInboxFills
      - eval_time: 2m
        alertname: HoldfastInboxFills
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, instance: n1 }
            exp_annotations:
              summary: "The inbox of n1 is more than half full"
              description: "When the inbox is full, requests are rejected with 429."
              runbook: docs/operate/runbook.md#holdfastinboxfills

  - name: HoldfastLocksLost fires above ten expired sessions, and ignores force-releases
    interval: 15s
    input_series:
      - series: 'holdfast_lock_expiries_total{job="holdfast",instance="n1",reason="session-expired"}'
        values: "0x48 20x10"
      - series: 'holdfast_lock_expiries_total{job="holdfast",instance="n1",reason="freed"}'
        values: "0+5x59"
    alert_rule_test:
      - eval_time: 12m
        alertname: HoldfastLocksLost
      - eval_time: 13m
        alertname: HoldfastLocksLost
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast }
            exp_annotations:
              summary: "20 locks were lost in ten minutes"
              description: "Clients are crashing, pausing, or unable to renew. `holdfast_lock_losses_total` has the causes that they reported."
              runbook: docs/operate/runbook.md#holdfastlockslost

  - name: HoldfastLocksLost sums the losses that clients report to all nodes, and ignores force-releases
    interval: 15s
    input_series:
      - series: 'holdfast_lock_losses_total{job="holdfast",instance="n1",cause="no-leader"}'
        values: "0x48 10x10"
      - series: 'holdfast_lock_losses_total{job="holdfast",instance="n2",cause="slow"}'
        values: "0x48 10x10"
      - series: 'holdfast_lock_losses_total{job="holdfast",instance="n1",cause="force-released"}'
        values: "0+5x59"
    alert_rule_test:
      - eval_time: 12m
        alertname: HoldfastLocksLost
      - eval_time: 13m
        alertname: HoldfastLocksLost
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast }
            exp_annotations:
              summary: "20 locks were lost in ten minutes"
              description: "Clients are crashing, pausing, or unable to renew. `holdfast_lock_losses_total` has the causes that they reported."
              runbook: docs/operate/runbook.md#holdfastlockslost

  - name: HoldfastEventLoopLags fires after two minutes above 100 ms
    interval: 15s
    input_series:
      - series: 'holdfast_process_event_loop_lag_p99_seconds{job="holdfast",instance="n1"}'
        values: "0.1x3 0.25x20"
    alert_rule_test:
      - eval_time: 2m45s
        alertname: HoldfastEventLoopLags
      - eval_time: 3m
        alertname: HoldfastEventLoopLags
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast, instance: n1 }
            exp_annotations:
              summary: "The event loop of n1 lags by 250ms"
              description: "The machine has too little CPU for the node's load, or another process is using it."
              runbook: docs/operate/runbook.md#holdfasteventlooplags
