# Alerts for clusters of Flotilla. `job` names a cluster, and `instance` a member, as in prometheus.yml beside this file.
# If your job has another name, replace each job="flotilla" below. Otherwise, a cluster that is gone raises no alert.
#
# Each member exports the verdict of `flotilla status`, as seen from there. A member that is cut off sees too much
# trouble, so the best verdict counts. The rules from FlotillaBackupOld on are about what only shows over time.
groups:
  - name: flotilla
    rules:
      - alert: FlotillaUnavailable
        expr: >-
          min by (job) (flotilla_condition) == 2
          or sum by (job) (up{job="flotilla"}) == 0 or absent(up{job="flotilla"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Commands fail or wait in {{ $labels.job }}, or none of its members can be scraped.
          description: "`flotilla status` says why, and what to do next."
      - alert: FlotillaSevereProblem
        expr: max by (job, kind, member) (flotilla_problem{kind=~"data_differs|second_cluster|unconfirmed|disk_hangs|command_hangs"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has the problem {{ $labels.kind }}. {{ $labels.member }}"
          description: "`flotilla status` describes it, and says what to do next."
      - alert: FlotillaProblem
        expr: >-
          max by (job, kind, member) (
            flotilla_problem{kind!~"data_differs|second_cluster|unconfirmed|disk_hangs|command_hangs"}
            and on (job, instance) flotilla_condition == on (job) group_left () min by (job) (flotilla_condition))
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has the problem {{ $labels.kind }}. {{ $labels.member }}"
          description: "`flotilla status` describes it, and says what to do next."
      - alert: FlotillaNoneMayFail
        expr: max by (job) (flotilla_may_fail) == 0 and max by (job) (flotilla_voters) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} would not survive the failure of another voter."
          description: "`flotilla status` says what is missing. Do not restart a member until then."
      - alert: FlotillaNeedsAttention
        expr: max by (job, kind) (flotilla_note{kind=~"token_expires|timers_failed|faulty_command|suspended_command"})
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} works, but has the note {{ $labels.kind }}."
          description: "`flotilla status` describes it, and says what to do next."
      - alert: FlotillaNoVerdict
        expr: up{job="flotilla"} unless on (job, instance) flotilla_condition
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped, or exports no verdict."
          description: Check that the token of Prometheus is valid.
      - alert: FlotillaBackupOld
        # Members take a backup every day, unless you have changed journal_backup_interval.
        expr: min by (job) (flotilla_backup_age_seconds) > 2 * 24 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The newest backup in the archives of {{ $labels.job }} is {{ $value | humanizeDuration }} old.
          description: A restore takes ever longer. `flotilla status` says whether backups fail.
      - alert: FlotillaLeaderChanges
        expr: max by (job) (increase(flotilla_leader_changes_total[10m])) > 6
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} often elects another leader."
          description: Look for a slow disk, a network that loses packets, or a processor that is too busy.
      - alert: FlotillaJournalGap
        expr: flotilla_journal_missing_entries > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The journal of {{ $labels.instance }} has a gap that no member has filled.
          description: Run `flotilla verify` to see what can be restored.
      - alert: FlotillaConsumerLags
        expr: max by (job, consumer) (flotilla_consumer_behind_seconds) > 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The consumer {{ $labels.consumer }} has acknowledged nothing for over an hour.
          description: Check its reader, which must also acknowledge empty pages.
      - alert: FlotillaConsumerHoldsFiles
        expr: max by (job, consumer) (flotilla_consumer_holds_expired_files) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The consumer {{ $labels.consumer }} keeps expired files in the archive.
          description: Start its reader or remove it, before the archive fills its disk.
      - alert: FlotillaConsumerLostEvents
        expr: max by (job, consumer) (flotilla_consumer_failing) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The consumer {{ $labels.consumer }} has lost events, and cannot go on.
          description: Run `flotilla status` for the cause and the remedy.
      - alert: FlotillaSlowDisk
        expr: >-
          rate(flotilla_stage_seconds_sum{stage="log_sync"}[5m])
          / rate(flotilla_stage_seconds_count{stage="log_sync"}[5m]) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} needs {{ $value | humanizeDuration }} to make a write durable.
          description: Each command waits for this on a majority of the members.
      - alert: FlotillaSlowCommands
        expr: increase(flotilla_slow_commands_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: Commands ran for a second or longer on {{ $labels.instance }}, and held up all others.
          description: The log of the member names them.
      - alert: FlotillaOldReader
        expr: flotilla_pinned_bytes > 1024 * 1024 * 1024
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: An open read transaction of {{ $labels.instance }} keeps {{ $value | humanize1024 }}B of old data.
          description: The database file grows until the program ends this transaction.
