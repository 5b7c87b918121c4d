# Tests the conditions under which each alert fires. Run with: promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="muster", instance="a"}', values: '0x60' }
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterAgentDown
        exp_alerts:
          - exp_labels: { severity: critical, job: muster, instance: a }
            exp_annotations:
              summary: 'Prometheus cannot scrape a'
              runbook: docs/troubleshooting.md#musteragentdown
  - interval: 1m
    input_series:
      - { series: 'consul_cluster_has_leader{job="muster", instance="a"}', values: '0x60' }
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: muster, instance: a }
            exp_annotations:
              summary: 'a has no cluster leader; registrations and writes fail'
              runbook: docs/troubleshooting.md#musternoleader
  - interval: 1m
    input_series:
      - { series: 'consul_store_full{job="muster", instance="a"}', values: '1x60' }
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterStoreFull
        exp_alerts:
          - exp_labels: { severity: critical, job: muster, instance: a }
            exp_annotations:
              summary: 'the etcd of a rejects writes because it exceeded its storage quota'
              runbook: docs/troubleshooting.md#musterstorefull
  - interval: 1m
    input_series:
      - { series: 'consul_etcd_size_bytes{job="muster", instance="a"}', values: '90x60' }
      - { series: 'consul_etcd_quota_bytes{job="muster", instance="a"}', values: '100x60' }
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterEtcdNearQuota
        exp_alerts:
          - exp_labels: { severity: warning, job: muster, instance: a }
            exp_annotations:
              summary: 'the etcd of a has used 90% of its quota'
              runbook: docs/troubleshooting.md#musteretcdnearquota
  - interval: 1m
    input_series:
      - { series: 'consul_cluster_members{job="muster", instance="a", status="failed"}', values: '2x60' }
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterMembersFailed
        exp_alerts:
          - exp_labels: { severity: warning, job: muster }
            exp_annotations:
              summary: '2 agents have failed and not recovered'
              runbook: docs/troubleshooting.md#mustermembersfailed
  - interval: 1m
    input_series:
      - { series: 'consul_cluster_silent_members{job="muster", instance="a"}', values: '2x60' }
    alert_rule_test:
      - eval_time: 5m
        alertname: MusterMembersSilent
        exp_alerts:
          - exp_labels: { severity: warning, job: muster }
            exp_annotations:
              summary: '2 agents are not in contact with a server and will fail within ten minutes'
              runbook: docs/troubleshooting.md#mustermemberssilent
  - interval: 1m
    input_series:
      - { series: 'consul_reload_oldest_error_seconds{job="muster", instance="a"}', values: '0+60x60' }
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterConfigurationBroken
        exp_alerts:
          - exp_labels: { severity: warning, job: muster, instance: a }
            exp_annotations:
              summary: 'a has had configuration errors for 30m 0s'
              runbook: docs/troubleshooting.md#musterconfigurationbroken
  - interval: 1m
    input_series:
      - { series: 'consul_sync_lag_seconds{job="muster", instance="a"}', values: '0+60x60' }
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterSyncBehind
        exp_alerts:
          - exp_labels: { severity: warning, job: muster, instance: a }
            exp_annotations:
              summary: 'catalog sync on a is 30m 0s behind'
              runbook: docs/troubleshooting.md#mustersyncbehind
  - interval: 1m
    input_series:
      - { series: 'consul_sync_refused{job="muster", instance="a"}', values: '3x60' }
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterSyncRefused
        exp_alerts:
          - exp_labels: { severity: warning, job: muster, instance: a }
            exp_annotations:
              summary: '3 entries of a cannot be synced because their ACL token lacks permission'
              runbook: docs/troubleshooting.md#mustersyncrefused
  - interval: 1m
    input_series:
      - { series: 'consul_sources_docker_up{job="muster", instance="a"}', values: '0x20' }
      - { series: 'consul_sources_docker_up{job="muster", instance="b"}', values: '1x9 0 1x9' }
    alert_rule_test:
      - eval_time: 10m
        alertname: MusterContainerEngineUnreachable
        exp_alerts:
          - exp_labels: { severity: warning, job: muster, instance: a }
            exp_annotations:
              summary: 'a cannot reach its container engine, so the services of containers may be stale'
              runbook: docs/troubleshooting.md#mustercontainerengineunreachable
  - interval: 1m
    input_series:
      - { series: 'consul_agent_tls_cert_expiry{job="muster", instance="a"}', values: '864000x120' }
    alert_rule_test:
      - eval_time: 100m
        alertname: MusterCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, job: muster, instance: a }
            exp_annotations:
              summary: 'the certificate of a expires in 10d 0h 0m 0s'
              runbook: docs/troubleshooting.md#mustercertificateexpires
  - interval: 1m
    input_series:
      - { series: 'consul_runtime_event_loop_lag_seconds{job="muster", instance="a"}', values: '1x60' }
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterEventLoopBusy
        exp_alerts:
          - exp_labels: { severity: warning, job: muster, instance: a }
            exp_annotations:
              summary: 'the event loop of a lags by 1s'
              runbook: docs/troubleshooting.md#mustereventloopbusy
  - interval: 1m
    input_series:
      - { series: 'consul_dns_failed{job="muster", instance="a"}', values: '0+6x60' }
      - { series: 'consul_dns_queries{job="muster", instance="a"}', values: '0+60x60' }
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterDnsFailing
        exp_alerts:
          - exp_labels: { severity: warning, job: muster, instance: a }
            exp_annotations:
              summary: 'a fails 10% of its DNS queries'
              runbook: docs/troubleshooting.md#musterdnsfailing
  - interval: 1m
    input_series:
      - {
          series: 'consul_problems{job="muster", instance="a", code="template-failed", severity="error"}',
          values: '2x60',
        }
      - {
          series: 'consul_problems{job="muster", instance="a", code="config-warning", severity="warning"}',
          values: '1x60',
        }
      - {
          series: 'consul_problems{job="muster", instance="a", code="config-overridden", severity="warning"}',
          values: '1x60',
        }
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterProblem
        exp_alerts:
          - exp_labels: { severity: warning, job: muster, instance: a, code: template-failed }
            exp_annotations:
              summary: 'a reports the problem template-failed; run "muster doctor" there'
              runbook: docs/troubleshooting.md#musterproblem
  - interval: 1m
    input_series:
      - {
          series: 'consul_health_advisory_status{job="muster", instance="a", node="n1", check="disk", status="critical"}',
          values: '1x60',
        }
      - {
          series: 'consul_health_advisory_status{job="muster", instance="a", node="n1", check="backup", status="passing"}',
          values: '1x60',
        }
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterAdvisoryCheckFailing
        exp_alerts:
          - exp_labels: { severity: warning, job: muster, instance: a, node: n1, check: disk }
            exp_annotations:
              summary: 'the advisory check disk of n1 fails'
              runbook: docs/troubleshooting.md#musteradvisorycheckfailing
  # A deployment misses machine b. In the other datacenter, it reaches both machines.
  - interval: 1m
    input_series:
      - { series: 'consul_config_revision{job="dc1", instance="a", revision="new"}', values: '1x90' }
      - { series: 'consul_config_revision{job="dc1", instance="b", revision="old"}', values: '1x90' }
      - { series: 'consul_config_revision{job="dc2", instance="a", revision="new"}', values: '1x90' }
      - { series: 'consul_config_revision{job="dc2", instance="b", revision="old"}', values: '1x30 stale' }
      - { series: 'consul_config_revision{job="dc2", instance="b", revision="new"}', values: '_x31 1x59' }
    alert_rule_test:
      - eval_time: 80m
        alertname: MusterRevisionsDiffer
        exp_alerts:
          - exp_labels: { severity: warning, job: dc1 }
            exp_annotations:
              summary: 'the agents run 2 different revisions; "muster status" lists them'
              runbook: docs/troubleshooting.md#musterrevisionsdiffer
  - interval: 1m
    input_series:
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="a", service_name="db"}',
          values: '0x60',
        }
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="b", service_name="db"}',
          values: '0x60',
        }
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="a", service_name="web"}',
          values: '1x60',
        }
    alert_rule_test:
      - eval_time: 30m
        alertname: MusterServiceDown
        exp_alerts:
          - exp_labels: { severity: critical, job: muster, service_name: db }
            exp_annotations:
              summary: 'the service db has no healthy instance'
              runbook: docs/troubleshooting.md#musterservicedown
  # The only machine of a service leaves. Server b restarts, and forgets the service.
  - interval: 1m
    input_series:
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="a", service_name="db"}',
          values: '1x9 0x59 stale',
        }
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="b", service_name="db"}',
          values: '1x9 0x4 stale',
        }
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="MusterServiceDown", alertstate="firing"}[2h])
        eval_time: 90m
        exp_samples:
          - labels: '{alertname="MusterServiceDown", alertstate="firing", job="muster", service_name="db", severity="critical"}'
            value: 59
  # Server b is cut off. Its old numbers neither hide db, nor raise alerts for web and for agents that have returned.
  - interval: 1m
    input_series:
      - { series: 'consul_cluster_has_leader{job="muster", instance="a"}', values: '1x60' }
      - { series: 'consul_cluster_has_leader{job="muster", instance="b"}', values: '0x60' }
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="a", service_name="db"}',
          values: '0x60',
        }
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="b", service_name="db"}',
          values: '1x60',
        }
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="a", service_name="web"}',
          values: '1x60',
        }
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="b", service_name="web"}',
          values: '0x60',
        }
      - { series: 'consul_cluster_members{job="muster", instance="b", status="failed"}', values: '1x60' }
      - { series: 'consul_cluster_silent_members{job="muster", instance="b"}', values: '1x60' }
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing", alertname!="MusterNoLeader"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="MusterServiceDown", job="muster", service_name="db"}', value: 1 }
  # The datacenter of the second job has lost its quorum and an agent. The loss of quorum ends no alert.
  - interval: 1m
    input_series:
      - { series: 'consul_cluster_has_leader{job="muster", instance="a"}', values: '1x60' }
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="a", service_name="db"}',
          values: '1x60',
        }
      - { series: 'consul_cluster_has_leader{job="muster-dc2", instance="c"}', values: '1x9 0x50' }
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster-dc2", instance="c", service_name="db"}',
          values: '0x60',
        }
      - { series: 'up{job="muster-dc2", instance="d"}', values: '0x60' }
      - { series: 'up{job="other", instance="e"}', values: '0x60' }
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing", alertname!="MusterNoLeader"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="MusterServiceDown", job="muster-dc2", service_name="db"}', value: 1 }
          - { labels: '{alertname="MusterAgentDown", job="muster-dc2", instance="d"}', value: 1 }
  # One job scrapes two datacenters, and db is healthy in only one of them.
  - interval: 1m
    input_series:
      - { series: 'consul_cluster_has_leader{job="muster", instance="a"}', values: '1x60' }
      - { series: 'consul_cluster_has_leader{job="muster", instance="b"}', values: '1x60' }
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="a", service_name="db"}',
          values: '1x60',
        }
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="b", service_name="db"}',
          values: '0x60',
        }
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing", alertname!="MusterNoLeader"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="MusterServiceDown", job="muster", service_name="db"}', value: 1 }
  # With the label "datacenter", the alert names the datacenter, and each one may run its own revision.
  - interval: 1m
    input_series:
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="a", datacenter="dc1", service_name="db"}',
          values: '1x90',
        }
      - {
          series: 'consul_catalog_service_healthy_instances{job="muster", instance="b", datacenter="dc2", service_name="db"}',
          values: '0x90',
        }
      - { series: 'consul_config_revision{job="muster", instance="a", datacenter="dc1", revision="x"}', values: '1x90' }
      - { series: 'consul_config_revision{job="muster", instance="b", datacenter="dc2", revision="y"}', values: '1x90' }
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing", alertname!="MusterNoLeader"})
        eval_time: 80m
        exp_samples:
          - { labels: '{alertname="MusterServiceDown", job="muster", datacenter="dc2", service_name="db"}', value: 1 }
  # A healthy agent triggers no alerts.
  - interval: 1m
    input_series:
      - { series: 'up{job="muster", instance="a"}', values: '1x60' }
      - { series: 'consul_cluster_has_leader{job="muster", instance="a"}', values: '1x60' }
      - { series: 'consul_store_full{job="muster", instance="a"}', values: '0x60' }
      - { series: 'consul_cluster_members{job="muster", instance="a", status="failed"}', values: '0x60' }
      - { series: 'consul_reload_oldest_error_seconds{job="muster", instance="a"}', values: '0x60' }
      - { series: 'consul_sync_lag_seconds{job="muster", instance="a"}', values: '0x60' }
    promql_expr_test:
      - expr: count(ALERTS) or vector(0)
        eval_time: 30m
        exp_samples: [{ labels: '{}', value: 0 }]
