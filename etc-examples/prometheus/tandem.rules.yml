# Alert rules for Tandem. Copy the file to /etc/prometheus, and name it in prometheus.yml under rule_files.
#
# On each node, ha.cf needs the line "metrics /var/lib/prometheus/node-exporter/tandem.prom". Prometheus must read the node_exporter
# of each node at least once a minute. Each alert has a page that says what it means and what to do: see runbook_url.
groups:
  - name: tandem
    rules:
      # When tandemd has ended, its metrics file keeps the last values. The alerts ignore values that are older than two minutes.
      - record: instance:tandem_age_seconds
        expr: time() - max by (instance, node) (max_over_time(tandem_updated_timestamp_seconds[1h]))

      - alert: TandemDown
        expr: instance:tandem_age_seconds > 120
        labels:
          severity: warning
        annotations:
          summary: Tandem on {{ $labels.node }} does not report
          description: The last figures of Tandem on {{ $labels.node }} are {{ $value | humanizeDuration }} old.
          runbook_url: /usr/share/doc/tandem/runbook/TandemDown.md

      - alert: TandemNodeSilent
        expr: min by (cluster, node) (tandem_node_heard and on (instance) instance:tandem_age_seconds < 120) == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.node }} is silent
          description: Another node of cluster {{ $labels.cluster }} does not hear {{ $labels.node }}.
          runbook_url: /usr/share/doc/tandem/runbook/TandemNodeSilent.md

      - alert: TandemNoTakeover
        expr: |
          tandem_group_takeover_possible == 0
            unless on (instance, group) tandem_maintenance == 1
            and on (instance) instance:tandem_age_seconds < 120
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: No other node can take over {{ $labels.group }}
          description: If {{ $labels.node }} dies now, {{ $labels.group }} is down until an operator repairs it.
          runbook_url: /usr/share/doc/tandem/runbook/TandemNoTakeover.md

      - alert: TandemGroupDown
        expr: max by (cluster, group) (tandem_group_active and on (instance) instance:tandem_age_seconds < 120) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Group {{ $labels.group }} is down
          description: No node runs the whole group {{ $labels.group }} of cluster {{ $labels.cluster }}.
          runbook_url: /usr/share/doc/tandem/runbook/TandemGroupDown.md

      - alert: TandemGroupSick
        expr: |
          max by (cluster, group, node) (
            tandem_group_healthy == 0
              and on (instance, group, node) tandem_group_active == 1
              unless on (instance, group) tandem_maintenance == 1
              and on (instance) instance:tandem_age_seconds < 120
          )
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Group {{ $labels.group }} runs on a sick node
          description: A health check of {{ $labels.group }} fails on {{ $labels.node }}, and no healthy node takes the group.
          runbook_url: /usr/share/doc/tandem/runbook/TandemGroupSick.md

      - alert: TandemAddressSilent
        expr: |
          min by (cluster, group) (
            tandem_group_answers == 0
              unless on (instance, group) tandem_maintenance == 1
              and on (instance) instance:tandem_age_seconds < 120
          )
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: An address of {{ $labels.group }} is silent
          description: Group {{ $labels.group }} runs, but the waiting node gets no answer from one of its addresses.
          runbook_url: /usr/share/doc/tandem/runbook/TandemAddressSilent.md

      # The range makes one alert of a check that fails and passes in turns.
      - alert: TandemNodeSick
        expr: |
          min by (cluster, group, node) (
            min_over_time(tandem_group_healthy[2m]) == 0
              unless on (instance, group) tandem_maintenance == 1
              and on (instance) instance:tandem_age_seconds < 120
          )
        for: 4m
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.node }} is sick
          description: A health check of {{ $labels.group }} fails on {{ $labels.node }}, all the time or again and again.
          runbook_url: /usr/share/doc/tandem/runbook/TandemNodeSick.md

      # After a normal move, the last values from the former node can be a minute old, and say that the group still runs there. So
      # the alert waits for two minutes.
      - alert: TandemGroupTwice
        expr: |
          count by (cluster, group) (
            max by (cluster, group, node) (tandem_group_active and on (instance) instance:tandem_age_seconds < 120) == 1
          ) > 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Group {{ $labels.group }} runs on {{ $value }} nodes
          description: Group {{ $labels.group }} of cluster {{ $labels.cluster }} runs on {{ $value }} nodes at the same time.
          runbook_url: /usr/share/doc/tandem/runbook/TandemGroupTwice.md

      # All that no other rule of this file tells of. Each node reports the same findings, so one trouble gives one alert.
      # While a group is down, TandemGroupDown stands for its findings.
      - alert: TandemFinding
        expr: |
          max by (cluster, code, severity, group, node) (
            tandem_finding{runbook="TandemFinding", severity!="notice"}
              unless on (instance, group) tandem_finding{code="DOWN"}
              and on (instance) instance:tandem_age_seconds < 120
          )
        for: 2m
        annotations:
          summary: Tandem reports {{ $labels.code }} on {{ $labels.node }}
          description: '"tandem status" on any node of cluster {{ $labels.cluster }} says what is wrong, and what helps.'
          runbook_url: /usr/share/doc/tandem/runbook/TandemFinding.md

      - alert: TandemTakeover
        expr: increase(tandem_takeover_seconds_count[10m]) > 0
        labels:
          severity: info
        annotations:
          summary: '{{ $labels.node }} took over {{ $labels.group }}'
          description: '{{ $labels.node }} took over {{ $labels.group }} because of a fault. The service runs again.'
          runbook_url: /usr/share/doc/tandem/runbook/TandemTakeover.md

      - alert: TandemLinkDown
        expr: |
          tandem_link_up == 0
            and on (instance, node) tandem_node_heard == 1
            and on (instance) instance:tandem_age_seconds < 120
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Heartbeat link {{ $labels.link }} to {{ $labels.node }} is down
          description: '{{ $labels.instance }} hears {{ $labels.node }} only over its other links.'
          runbook_url: /usr/share/doc/tandem/runbook/TandemLinkDown.md

      - alert: TandemPowerSwitch
        expr: min by (cluster, node) (tandem_power_switch_works and on (instance) instance:tandem_age_seconds < 120) == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The power switch of {{ $labels.node }} is out of order
          description: If {{ $labels.node }} dies now, no other node may be able to take over its groups.
          runbook_url: /usr/share/doc/tandem/runbook/TandemPowerSwitch.md

      - alert: TandemFilesDiffer
        expr: min by (cluster) (tandem_files_equal and on (instance) instance:tandem_age_seconds < 120) == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The nodes of {{ $labels.cluster }} have different files
          description: ha.cf, haresources or agents.ini differ between the nodes of cluster {{ $labels.cluster }}.
          runbook_url: /usr/share/doc/tandem/runbook/TandemFilesDiffer.md

      - alert: TandemLeftInMaintenance
        expr: max by (cluster) (tandem_maintenance and on (instance) instance:tandem_age_seconds < 120) == 1
        for: 4h
        labels:
          severity: warning
        annotations:
          summary: Take-overs are suspended in {{ $labels.cluster }} for four hours
          description: An operator has typed "tandem maintenance on" or "tandem disarm" in cluster {{ $labels.cluster }}, and not ended it.
          runbook_url: /usr/share/doc/tandem/runbook/TandemLeftInMaintenance.md
