# Prometheus alerting rules. docs/troubleshooting.md explains each alert and how to respond.
# The name of each job must start with "muster". The label "datacenter" is optional.
groups:
  - name: muster
    rules:
      # An agent without a leader has old numbers. They count only while its whole datacenter has nothing newer.
      - record: muster:cut_off
        expr: consul_cluster_has_leader == 0 and on (job, datacenter) consul_cluster_has_leader == 1
      - alert: MusterAgentDown
        expr: up{job=~"muster.*"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}'
          runbook: docs/troubleshooting.md#musteragentdown
      - alert: MusterNoLeader
        expr: consul_cluster_has_leader == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has no cluster leader; registrations and writes fail'
          runbook: docs/troubleshooting.md#musternoleader
      - alert: MusterStoreFull
        expr: consul_store_full == 1
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: 'the etcd of {{ $labels.instance }} rejects writes because it exceeded its storage quota'
          runbook: docs/troubleshooting.md#musterstorefull
      - alert: MusterEtcdNearQuota
        expr: consul_etcd_size_bytes / consul_etcd_quota_bytes > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'the etcd of {{ $labels.instance }} has used {{ $value | humanizePercentage }} of its quota'
          runbook: docs/troubleshooting.md#musteretcdnearquota
      - alert: MusterMembersFailed
        # prettier-ignore
        expr: max by (job, datacenter) (consul_cluster_members{status="failed"} unless on (job, instance) muster:cut_off) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} agents have failed and not recovered'
          runbook: docs/troubleshooting.md#mustermembersfailed
      - alert: MusterMembersSilent
        expr: max by (job, datacenter) (consul_cluster_silent_members unless on (job, instance) muster:cut_off) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} agents are not in contact with a server and will fail within ten minutes'
          runbook: docs/troubleshooting.md#mustermemberssilent
      - alert: MusterConfigurationBroken
        expr: consul_reload_oldest_error_seconds > 900
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has had configuration errors for {{ $value | humanizeDuration }}'
          runbook: docs/troubleshooting.md#musterconfigurationbroken
      - alert: MusterSyncBehind
        expr: consul_sync_lag_seconds > 60
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'catalog sync on {{ $labels.instance }} is {{ $value | humanizeDuration }} behind'
          runbook: docs/troubleshooting.md#mustersyncbehind
      - alert: MusterSyncRefused
        expr: consul_sync_refused > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} entries of {{ $labels.instance }} cannot be synced because their ACL token lacks permission'
          runbook: docs/troubleshooting.md#mustersyncrefused
      - alert: MusterContainerEngineUnreachable
        expr: consul_sources_docker_up == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot reach its container engine, so the services of containers may be stale'
          runbook: docs/troubleshooting.md#mustercontainerengineunreachable
      - alert: MusterCertificateExpires
        expr: consul_agent_tls_cert_expiry < 14 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
          runbook: docs/troubleshooting.md#mustercertificateexpires
      - alert: MusterEventLoopBusy
        expr: consul_runtime_event_loop_lag_seconds > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'the event loop of {{ $labels.instance }} lags by {{ $value | humanizeDuration }}'
          runbook: docs/troubleshooting.md#mustereventloopbusy
      - alert: MusterDnsFailing
        expr: rate(consul_dns_failed[5m]) / rate(consul_dns_queries[5m]) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} fails {{ $value | humanizePercentage }} of its DNS queries'
          runbook: docs/troubleshooting.md#musterdnsfailing
      - alert: MusterProblem
        # prettier-ignore
        expr: sum by (job, datacenter, instance, code) (consul_problems{code!~"config-warning|config-overridden|advisory-failing"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} reports the problem {{ $labels.code }}; run "muster doctor" there'
          runbook: docs/troubleshooting.md#musterproblem
      - alert: MusterAdvisoryCheckFailing
        # prettier-ignore
        expr: sum by (job, datacenter, instance, node, check) (consul_health_advisory_status{status=~"warning|critical"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'the advisory check {{ $labels.check }} of {{ $labels.node }} fails'
          runbook: docs/troubleshooting.md#musteradvisorycheckfailing
      - alert: MusterRevisionsDiffer
        expr: count by (job, datacenter) (count by (job, datacenter, revision) (consul_config_revision)) > 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'the agents run {{ $value }} different revisions; "muster status" lists them'
          runbook: docs/troubleshooting.md#musterrevisionsdiffer
      - alert: MusterServiceDown
        # With "min", a healthy service in another datacenter of the same job hides nothing.
        # prettier-ignore
        expr: min by (job, datacenter, service_name) (consul_catalog_service_healthy_instances unless on (job, instance) muster:cut_off) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'the service {{ $labels.service_name }} has no healthy instance'
          runbook: docs/troubleshooting.md#musterservicedown
