# promtool test rules backups.test.yml
# These tests span days, so they evaluate the rules less often than those in alerts.test.yml.
rule_files:
  - alerts.yml

evaluation_interval: 1h

tests:
  - name: HoldfastBackupMissing fires after two days without any backup
    interval: 1h
    input_series:
      - series: 'up{job="holdfast",instance="n1"}'
        values: "1x50"
    alert_rule_test:
      - eval_time: 47h
        alertname: HoldfastBackupMissing
      - eval_time: 48h
        alertname: HoldfastBackupMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast }
            exp_annotations:
              summary: "No node has reported a recent backup"
              description: "Schedule `holdfast snapshot save`, or check the log of the job that runs it."
              runbook: docs/operate/runbook.md#holdfastbackupmissing

  - name: HoldfastBackupMissing does not fire while a backup was reported in the last two days
    interval: 1h
    input_series:
      - series: 'up{job="holdfast",instance="n1"}'
        values: "1x80"
      - series: 'holdfast_backup_timestamp_seconds{job="holdfast",instance="n1"}'
        values: "_x24 86400 stale"
    alert_rule_test:
      - eval_time: 71h
        alertname: HoldfastBackupMissing
      - eval_time: 73h
        alertname: HoldfastBackupMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: holdfast }
            exp_annotations:
              summary: "No node has reported a recent backup"
              description: "Schedule `holdfast snapshot save`, or check the log of the job that runs it."
              runbook: docs/operate/runbook.md#holdfastbackupmissing
