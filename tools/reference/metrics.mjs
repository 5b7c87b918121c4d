// Generates the list of metrics from the calls that register them in src/, and from the notes below.
import fs from 'node:fs'
import path from 'node:path'
import { collectDefaultMetrics, Registry } from 'prom-client'
import { blocks, code, plain, table } from './markdown.mjs'

const introduction = `# Metrics

Every agent exposes these metrics at \`/metrics\` in the Prometheus format. [Monitoring](../monitoring.md) shows how to scrape them, or to push them to StatsD.

- Names start with \`telemetry.metrics_prefix\`, which is \`consul\` by default. \`/v1/agent/metrics\` has them in Consul's JSON format, with dots: \`consul.dns.queries\`.
- As in Consul, counters have no \`_total\` suffix.
- The histograms record cached responses as 0 seconds.
- With ACLs, the series that name a service, a node or a check cover only what the scraper's token may read.`

/** The headings, each with the first words of its metrics' names. */
const sections = {
  'Agent': ['problems', 'build_info', 'agent', 'config', 'reload', 'sync', 'readers'],
  'Services and checks': ['catalog', 'state', 'health'],
  'Cluster': ['cluster', 'views', 'raft', 'etcd', 'store', 'change_log', 'snapshot'],
  'DNS': ['dns'],
  'HTTP': ['http'],
  'Templates': ['template'],
  'Containers': ['sources'],
  'Migration from Consul': ['mirror'],
  'Runtime': ['runtime'],
}

const onServers = 'Only on servers.'
const sameOnServers =
  'Only on servers. Those that have a leader report the same values, so use `max by (status)` over them.'
const withOwnEtcd = 'Only on servers that run etcd.'
const asExporter = "Name and labels are those of Prometheus' Consul exporter."
const whileExporting = 'Only on the leader, with `mirror.export`.'
const withSource = 'Only with `sources.docker`.'

/** Notes that supplement a metric's help text. */
const notes = {
  'problems': 'A [code](problems.md) without problems has no series.',
  'agent.tls.cert.expiry': 'Only with a certificate for HTTPS or for the cluster ports.',
  'config.revision': 'A directory without a [revision](reloading.md#revisions) has no series.',
  'sync.denied': 'One series for each [denied entry](access-control.md#denied-syncs).',
  'change_log.dropped': onServers,
  'catalog.checks': sameOnServers,
  'catalog.service_instances': onServers,
  'catalog.service_healthy_instances': `These have no critical check, or with \`dns_config.only_passing\` only passing checks. It stays at 0 for an hour after the last instance has left with its node. ${onServers}`,
  'state.nodes': onServers,
  'state.services': onServers,
  'health.node_status': asExporter,
  'health.service_status': asExporter,
  'health.advisory_status': 'The other two status metrics leave out the advisory checks.',
  'health.omitted': 'Healthy ones are omitted first. See the [limits](limits.md).',
  'cluster.members': sameOnServers,
  'cluster.silent_members': `See [failure detection](failure-handling.md#failure-detection). ${onServers}`,
  'views.age_seconds':
    'This is the [age](failure-handling.md#old-data) of the data for DNS and blocking queries; 0 while it is current.',
  'mirror.export_lag_seconds': whileExporting,
  'mirror.lag_seconds': 'Only on the leader, with `mirror.address`. It also grows while Consul does not respond.',
  'mirror.exported_nodes': whileExporting,
  'raft.is_leader': withOwnEtcd,
  'etcd.compactions': withOwnEtcd,
  'etcd.quota_bytes': withOwnEtcd,
  'etcd.restarts': withOwnEtcd,
  'etcd.size_bytes': withOwnEtcd,
  'etcd.up': withOwnEtcd,
  'snapshot.age_seconds':
    'Only on servers that have a [scheduled snapshot](../backups.md#schedule-snapshots) of their cluster.',
  'store.full': 'Only on servers whose catalog is in etcd.',
  'template.last_error_timestamp_seconds': 'In Unix time.',
  'template.last_render_timestamp_seconds': 'In Unix time.',
  'sources.docker.errors': withSource,
  'sources.docker.services': withSource,
  'sources.docker.up': withSource,
  'runtime.event_loop_lag_seconds': 'Every scrape resets it.',
}

/** @throws Error if a metric cannot be read from the source or has no heading, or if a note has no metric */
export function metricsPage(sourceFolder) {
  const files = fs.readdirSync(sourceFolder, { recursive: true }).filter(file => file.endsWith('.ts'))
  const found = files.flatMap(file => metricsIn(fs.readFileSync(path.join(sourceFolder, file), 'utf8'), file))
  const metrics = found.sort((a, b) => (a.name < b.name ? -1 : 1))
  const stray = metrics.find(({ name }) => !Object.values(sections).flat().includes(name.split('.')[0]))
  if (stray) throw new Error(`the metric ${stray.name} needs a heading in tools/reference/metrics.mjs`)
  const stale = Object.keys(notes).find(name => !metrics.some(metric => metric.name === name))
  if (stale) throw new Error(`tools/reference/metrics.mjs has a note on ${stale}, which is not a metric`)
  return blocks(
    introduction,
    Object.entries(sections).flatMap(([heading, words]) => [
      `## ${heading}`,
      table(
        ['metric', 'type', 'labels', 'description'],
        words.flatMap(word => metrics.filter(({ name }) => name.split('.')[0] === word)).map(row),
      ),
    ]),
    processMetrics(),
  )
}

const quoted = String.raw`('[^']*'|"[^"]*")`
/** A registration with its name and help if they are literals, and the labels that follow them. */
const registration = new RegExp(
  String.raw`metrics\.(counter|gauges?|distribution)(?:\?\.)?\((?:\s*${quoted},\s*${quoted}(?:, \{([^]*?)read:)?)?`,
  'g',
)
const requestGauge = new RegExp(String.raw`name: ${quoted},\s*help: ${quoted},\s*labelNames: \[(.*?)\]`, 'g')
const types = { counter: 'counter', gauge: 'gauge', gauges: 'gauge', distribution: 'histogram' }

function metricsIn(source, file) {
  const metric = (type, name, help, labels = '') => {
    if (name === undefined) throw new Error(`src/${file} must register each metric with a literal name and help`)
    const labelNames = [...labels.matchAll(/'(\w+)'/g)].map(([, label]) => label)
    return { type, name: name.slice(1, -1), help: help.slice(1, -1), labelNames }
  }
  return [
    ...[...source.matchAll(registration)].map(([, method, ...rest]) => metric(types[method], ...rest)),
    ...[...source.matchAll(requestGauge)].map(([, ...parts]) => metric('gauge', ...parts)),
  ]
}

const row = ({ name, type, labelNames, help }) => [
  code(`consul_${name.replaceAll('.', '_')}`),
  type,
  labelNames.map(code).join(', '),
  `${plain(help[0].toUpperCase() + help.slice(1).replace(/\.$/, ''))}. ${notes[name] ?? ''}`.trim(),
]

function processMetrics() {
  const register = new Registry()
  collectDefaultMetrics({ register })
  const names = register.getMetricsAsArray().map(({ name }) => code(name))
  return `The Prometheus format also has the standard metrics of a Node.js process, without the prefix: ${names.sort().join(', ')}.`
}
