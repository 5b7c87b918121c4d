import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { startAgent, type AgentProcess } from '../support/agent-process.js'
import { loopbackAddress } from '../support/loopback-address.js'
import { run } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'

const page = fs.readFileSync('docs/monitoring.md', 'utf8')
const runbooks = fs.readFileSync('docs/troubleshooting.md', 'utf8')
const rules = fs.readFileSync('monitoring/alerts.yml', 'utf8')
const found = (text: string, pattern: RegExp): readonly string[] =>
  [...text.matchAll(pattern)].map(([, first = '']) => first)

interface Panel {
  readonly title: string
  readonly targets: readonly { readonly expr: string }[]
}

/** The PromQL queries of the dashboard and the alerts, as Grafana sends them. */
function promQueries(): readonly string[] {
  const { panels } = JSON.parse(fs.readFileSync('monitoring/dashboard.json', 'utf8')) as { panels: readonly Panel[] }
  return [
    ...panels.flatMap(({ targets }) => targets.map(({ expr }) => expr.replaceAll('$__rate_interval', '1m'))),
    ...found(rules, /expr: (.*)/g),
  ]
}

/** Starts Prometheus with the documented configuration for an agent, and resolves with its URL. */
async function startPrometheus(t: Test, agent: AgentProcess): Promise<string> {
  const directory = temporaryDirectory(t)
  const [job = ''] = found(page, /prometheus\.yml <<'EOF'\n([^]*?)^EOF/gm)
  const [fixedList = ''] = found(page, /`(static_configs: .*?)`/g)
  // What the page says to change for one agent without ACLs.
  const config = job
    .replace(/authorization:[^]*/, fixedList.replace('8500', String(agent.http)))
    .replace('/usr/share/muster/monitoring/', '')
    .replace('15s', '1s')
  fs.writeFileSync(path.join(directory, 'prometheus.yml'), config)
  fs.copyFileSync('monitoring/alerts.yml', path.join(directory, 'alerts.yml'))
  const address = `${await loopbackAddress()}:19090`
  const prometheus = spawn(
    'prometheus',
    ['--config.file=prometheus.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`],
    { cwd: directory, stdio: 'ignore' },
  )
  const ended = new Promise(resolve => prometheus.once('exit', resolve))
  t.teardown(async () => {
    prometheus.kill('SIGKILL')
    await ended
  })
  return `http://${address}`
}

t.test('every Prometheus alert rule passes its promtool test and has a runbook', async t => {
  for (const args of [
    ['check', 'rules', 'monitoring/alerts.yml'],
    ['test', 'rules', 'monitoring/alerts.test.yml'],
  ]) {
    const { code, out, err } = await run('promtool', args)
    t.equal(code, 0, out + err)
  }
  const alerts = found(rules, /alert: (\w+)/g)
  t.strictSame(found(runbooks, /^### (\w+)$/gm), alerts)
  const tried = fs.readFileSync('monitoring/alerts.test.yml', 'utf8')
  t.strictSame(found(tried, /alertname: (\w+)/g), alerts)
})

t.test('Prometheus scrapes an agent that exports the metrics used by the dashboard, alerts and docs', async t => {
  const agent = await startAgent(t, { dev: true, conf: { 'web.json': { service: { name: 'web', port: 80 } } } })
  const prometheus = await startPrometheus(t, agent)
  const runQuery = async (
    query: string,
  ): Promise<{ readonly status: string; readonly data: { readonly result: unknown[] } }> =>
    (await (await fetch(`${prometheus}/api/v1/query?query=${encodeURIComponent(query)}`)).json()) as never
  await until(
    'Prometheus has scraped',
    async () => (await runQuery('up{job="muster"} == 1').catch(() => undefined))?.data.result.length === 1,
  )
  for (const query of promQueries()) t.equal((await runQuery(query)).status, 'success', query)

  const shown = await (await agent.api('/metrics')).text()
  // Metrics that require several servers, a certificate or containers.
  const elsewhere = [
    'consul_etcd_size_bytes',
    'consul_etcd_quota_bytes',
    'consul_store_full',
    'consul_agent_tls_cert_expiry',
    'consul_sources_docker_up',
  ]
  const named = new Set(found([...promQueries(), page, runbooks].join('\n'), /\b(consul_\w+)/g))
  for (const name of named) {
    const metric = name.replace(/_bucket$/, '')
    t.ok(elsewhere.includes(name) || shown.includes(`# TYPE ${metric} `), name)
  }
  t.equal((await runQuery('consul_catalog_checks{status="passing"}')).data.result.length, 1)
})
