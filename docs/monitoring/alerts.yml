# Alert rules for nodes of Lyre, for the `rule_files` of Prometheus. What each means, and what to
# do: docs/guide/observability.md.
groups:
  - name: lyre
    rules:
      - alert: LyreAlone
        expr: lyre_started == 1 and on (instance, job) sum by (instance, job) (lyre_peers{state=~"entered|evasive|silent"}) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has been without a peer for two minutes'
          description: 'lyre doctor on that machine says why.'
      - alert: LyrePeersUnheard
        expr: sum by (instance, job) (lyre_peers{state=~"evasive|silent"}) > 0
        for: 1m
        labels: { severity: info }
        annotations:
          summary: '{{ $labels.instance }} does not hear {{ $value }} of its peers'
      - alert: LyreFlapping
        expr: sum by (instance, job) (increase(lyre_exits_total{cause!~"goodbye|stop|restart"}[10m])) > 5
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} lost peers {{ $value | humanize }} times in ten minutes'
      - alert: LyreMessagesLost
        expr: sum by (instance, job) (increase(lyre_contents_total{outcome="lost"}[5m])) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not know of {{ $value | humanize }} messages whether they came'
      - alert: LyreMessagesDropped
        expr: sum by (instance, job) (increase(lyre_contents_total{outcome="dropped"}[5m])) > 0
        labels: { severity: info }
        annotations:
          summary: '{{ $labels.instance }} left out {{ $value | humanize }} messages, by the policy of a group'
      - alert: LyreQueueGrows
        expr: lyre_queue_messages > 4096 and delta(lyre_queue_messages[2m]) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} messages wait in {{ $labels.instance }}, and more and more do'
      - alert: LyreBeaconsLost
        expr: 1 - increase(lyre_beacons_arrived_total[10m]) / (increase(lyre_beacons_expected_total[10m]) > 100) > 0.3
        for: 10m
        labels: { severity: info }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the beacons do not reach {{ $labels.instance }}'
      - alert: LyreBeaconsUnsent
        expr: increase(lyre_beacon_errors_total[5m]) > 10
        labels: { severity: warning }
        annotations:
          summary: 'the system of {{ $labels.instance }} does not send its beacons'
      - alert: LyreRefusals
        expr: sum by (instance, job) (increase(lyre_refusals_total{reason=~"refused.*"}[10m])) > 20
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} refused {{ $value | humanize }} connections that broke a protocol'
      - alert: LyreEventLoopLag
        expr: histogram_quantile(0.9, sum by (instance, job, le) (rate(lyre_event_loop_lag_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'the process of {{ $labels.instance }} is busy for {{ $value | humanizeDuration }} at a time'
