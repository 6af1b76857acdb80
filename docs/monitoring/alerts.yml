# Alerts for clusters of Flotilla. `job` names a cluster, and `instance` a member, as in prometheus.yml beside this file.
# If your job has another name, change job="flotilla" in two rules below. Otherwise, dead members raise no alert.
groups:
  - name: flotilla
    rules:
      - alert: FlotillaUnavailable
        expr: sum by (job) (flotilla_is_leader) == 0 or sum by (job) (up{job="flotilla"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: No member of {{ $labels.job }} leads, so commands fail.
          description: "`flotilla status` says why, and what to do next."
      - alert: FlotillaRefusesCommands
        expr: flotilla_refusing == 1 and flotilla_is_leader == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} leads, and refuses new commands."
          description: Its disk or its database is full, or it lacks memory or file descriptors. `flotilla status` says which. Reads still work.
      - alert: FlotillaDiskHangs
        expr: flotilla_log_waiting_seconds > 10
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.instance }} has not finished a write for {{ $value | humanizeDuration }}.
          description: This member does not help to commit. `flotilla status` says whether the others still can.
      - alert: FlotillaCommandHangs
        expr: flotilla_command_running_seconds > 30
        labels: {severity: critical}
        annotations:
          summary: Commands are slow or do not end on {{ $labels.instance }}, and all later ones wait.
          description: The log of the member names those that take more than a second.
      - alert: FlotillaMemberCutOff
        expr: (flotilla_has_leader == 0 or flotilla_cannot_forward == 1) and on (job) sum by (job) (flotilla_is_leader) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs, but is cut off from the leader."
          description: "`flotilla status` says why."
      - alert: FlotillaMemberSilent
        expr: up{job="flotilla"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          description: Start it again. If its disk is lost, start it with an empty directory.
      - alert: FlotillaMemberStopped
        expr: flotilla_stopped == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has stopped because of a fault."
          description: "`flotilla status` and the log of the member have the reason. Repair it, then start the member again."
      - alert: FlotillaDataDiffers
        expr: flotilla_diverged == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows of damaged or differing data."
          description: "`flotilla status` says which member is wrong, and whether it can repair itself."
      - alert: FlotillaAnswersWait
        expr: flotilla_unconfirmed == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: No majority confirms the answers of {{ $labels.instance }}, so its calls wait.
          description: "`flotilla status` names the cause, and says whether you must act."
      - alert: FlotillaFaultyCommand
        expr: max by (job) (flotilla_recent_decision) == 1
        labels: {severity: warning}
        annotations:
          summary: A command has crashed the members of {{ $labels.job }}, or has made them differ.
          description: "`flotilla status` names the command. Correct it."
      - alert: FlotillaDiskFills
        expr: >-
          flotilla_free_disk_bytes < 512 * 1024 * 1024
          or predict_linear(flotilla_free_disk_bytes[30m], 12 * 3600) < 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} has less than 512 MiB free, or will be full within half a day.
          description: A member whose disk is full refuses commands. Find out what fills it, or make room.
      - alert: FlotillaCheckpointsFail
        expr: flotilla_cannot_checkpoint == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Checkpoints fail on {{ $labels.instance }}.
          description: It lacks disk space, inodes, memory or file descriptors. `flotilla status` says which.
      - alert: FlotillaLogDamaged
        expr: flotilla_log_damaged == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The log of {{ $labels.instance }} is damaged, so do not restart it.
          description: The member drops that part after a checkpoint. `flotilla status` says what is in the way.
      - alert: FlotillaCredentialsAtRisk
        expr: flotilla_credentials_at_risk == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The certificate or the secret of {{ $labels.instance }} needs attention.
          description: A certificate expires soon, or a changed file cannot be used. `flotilla status` says which.
      - alert: FlotillaTimersWait
        expr: flotilla_timers_overdue_seconds > 60
        labels: {severity: warning}
        annotations:
          summary: A timer of {{ $labels.job }} has been due for {{ $value | humanizeDuration }}.
          description: Timers wait until all voters have their command. `flotilla timers` lists and cancels them.
      - alert: FlotillaTimersFailed
        expr: max by (job) (flotilla_failed_timers) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} timers of {{ $labels.job }} have failed."
          description: "`flotilla timers failed` shows their errors. Retry or drop them."
      - alert: FlotillaMemberBehind
        # The members are scraped at different times, so the commit index must be older than any scrape.
        expr: max by (job) (flotilla_commit_index offset 1m) - on (job) group_right () flotilla_applied_index > 10000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind."
          description: It catches up by itself. Do not restart another member until then.
      - alert: FlotillaLeaderChanges
        expr: max by (job) (increase(flotilla_leader_changes_total[10m])) > 6
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} often elects another leader."
          description: Look for a slow disk, a network that loses packets, or a processor that is too busy.
      - alert: FlotillaJournalFails
        expr: flotilla_journal_failing == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The archive of {{ $labels.instance }} is not up to date.
          description: Commands go on, but its journal gets a gap once its spool is full. `flotilla status` has the reason.
      - alert: FlotillaJournalUnrestorable
        expr: flotilla_journal_unrestorable == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The archive of {{ $labels.instance }} has no backup for its newest entries.
          description: A restore cannot reach them. `flotilla status` says whether backups fail.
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
