# What the alerts of docs/monitoring/alerts.yml say on a bad day. `promtool test rules` runs this.
rule_files: [../../docs/monitoring/alerts.yml]
evaluation_interval: 30s
tests:
  - name: a healthy cluster gives no alert
    interval: 30s
    input_series:
      - {series: 'up{job="flotilla", instance="a"}', values: 1x40}
      - {series: 'up{job="flotilla", instance="b"}', values: 1x40}
      - {series: 'flotilla_is_leader{job="flotilla", instance="a"}', values: 1x40}
      - {series: 'flotilla_is_leader{job="flotilla", instance="b"}', values: 0x40}
      - {series: 'flotilla_commit_index{job="flotilla", instance="a"}', values: 0+9000x40}
      - {series: 'flotilla_applied_index{job="flotilla", instance="a"}', values: 0+9000x40}
      - {series: 'flotilla_applied_index{job="flotilla", instance="b"}', values: 0+8900x40}
      - {series: 'flotilla_free_disk_bytes{job="flotilla", instance="a"}', values: 70000000000-1000000x40}
    alert_rule_test:
      - {eval_time: 10m, alertname: FlotillaUnavailable}
      - {eval_time: 10m, alertname: FlotillaMemberSilent}
      - {eval_time: 10m, alertname: FlotillaMemberBehind}
      - {eval_time: 10m, alertname: FlotillaDiskFills}
  - name: a silent member, a follower that does not catch up, and a disk that fills
    interval: 30s
    input_series:
      - {series: 'up{job="flotilla", instance="c"}', values: 0x40}
      - {series: 'flotilla_is_leader{job="flotilla", instance="a"}', values: 0x40}
      - {series: 'flotilla_commit_index{job="flotilla", instance="a"}', values: 20001x40}
      - {series: 'flotilla_applied_index{job="flotilla", instance="b"}', values: 10000x40}
      - {series: 'flotilla_free_disk_bytes{job="flotilla", instance="a"}', values: 70000000000-100000000x40}
    alert_rule_test:
      - eval_time: 10m
        alertname: FlotillaUnavailable
        exp_alerts:
          - exp_labels: {severity: critical, job: flotilla}
            exp_annotations:
              summary: No member of flotilla leads, so commands fail.
              description: "`flotilla status` says why, and what to do next."
      - eval_time: 10m
        alertname: FlotillaMemberSilent
        exp_alerts:
          - exp_labels: {severity: warning, job: flotilla, instance: c}
            exp_annotations:
              summary: c does not answer.
              description: Start it again. If its disk is lost, start it with an empty directory.
      - eval_time: 10m
        alertname: FlotillaMemberBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: flotilla, instance: b}
            exp_annotations:
              summary: b is 10001 entries behind.
              description: It catches up by itself. Do not restart another member until then.
      - eval_time: 20m
        alertname: FlotillaDiskFills
        exp_alerts:
          - exp_labels: {severity: warning, job: flotilla, instance: a}
            exp_annotations:
              summary: The disk of a has less than 512 MiB free, or will be full within half a day.
              description: A member whose disk is full refuses commands. Find out what fills it, or make room.
  - name: a disk that hangs
    interval: 30s
    input_series:
      - {series: 'flotilla_log_waiting_seconds{job="flotilla", instance="b"}', values: 0+30x4}
    alert_rule_test:
      - eval_time: 1m
        alertname: FlotillaDiskHangs
        exp_alerts:
          - exp_labels: {severity: critical, job: flotilla, instance: b}
            exp_annotations:
              summary: The disk of b has not finished a write for 1m 0s.
              description: This member does not help to commit. `flotilla status` says whether the others still can.
  - name: a command that hangs, and a member that is cut off
    interval: 30s
    input_series:
      - {series: 'flotilla_command_running_seconds{job="flotilla", instance="a"}', values: 0+30x4}
      - {series: 'flotilla_is_leader{job="flotilla", instance="a"}', values: 1+0x4}
      - {series: 'flotilla_has_leader{job="flotilla", instance="b"}', values: 0+0x4}
    alert_rule_test:
      - eval_time: 2m
        alertname: FlotillaCommandHangs
        exp_alerts:
          - exp_labels: {severity: critical, job: flotilla, instance: a}
            exp_annotations:
              summary: Commands are slow or do not end on a, and all later ones wait.
              description: The log of the member names those that take more than a second.
      - eval_time: 2m
        alertname: FlotillaMemberCutOff
        exp_alerts:
          - exp_labels: {severity: warning, job: flotilla, instance: b}
            exp_annotations:
              summary: b runs, but is cut off from the leader.
              description: "`flotilla status` says why."
