import http from 'node:http'
import t from 'tap'
import { DescriptorShortage } from '../../src/checks/descriptor-shortage.js'
import { sendRequest } from '../http/support/send-request.js'
import { startAgent } from '../support/agent-process.js'
import { FakeClock } from '../support/fake-clock.js'
import { run } from '../support/run.js'
import { until } from '../support/until.js'
import { startWebServer } from '../support/web-server.js'

t.test('the failures of a check are ignored for ten minutes of each shortage of descriptors', async t => {
  const clock = new FakeClock()
  let isShort = false
  const shortage = new DescriptorShortage({ clock }, () => isShort)
  for (const [ms, short, id, isIgnored] of [
    [0, false, 'a', false],
    [0, true, 'a', true],
    [599_000, true, 'a', true],
    [1000, true, 'a', false],
    [0, true, 'b', true],
    [1000, true, 'a', false],
    [0, false, 'a', false],
    [0, true, 'a', true],
  ] as const) {
    await clock.advance(ms)
    isShort = short
    t.equal(shortage.shouldIgnore(id), isIgnored, `${id} at ${clock.monotonic()} ms`)
  }
})

t.test('an agent at its limit of open files logs an error instead of failing its checks', async t => {
  const web = await startWebServer(t)
  const address = `127.0.0.1:${web.port}`
  const interval = '100ms'
  const checks = [
    { name: 'http', http: `http://${address}/`, interval },
    { name: 'tcp', tcp: address, interval },
    { name: 'script', args: ['true'], interval },
  ]
  const agent = await startAgent(t, {
    dev: true,
    conf: { 'checks.json': { checks, enable_local_script_checks: true } },
  })
  // The agent accepts no connections at its limit, so all requests share one.
  const connection = new http.Agent({ keepAlive: true, maxSockets: 1 })
  const request = (method: string, path: string, body?: object) =>
    sendRequest(agent.http, path, { method, body, agent: connection })
  const statuses = async (): Promise<string> =>
    Object.values((await request('GET', '/v1/agent/checks')).json() as Record<string, { Status: string }>)
      .map(({ Status }) => Status)
      .join(' ')
  const setLimit = async (files: number): Promise<void> => {
    t.equal((await run('prlimit', [`--nofile=${files}:`, `--pid=${agent.child.pid}`])).code, 0)
  }
  await until('all checks pass', async () => (await statuses()) === 'passing passing passing')

  await setLimit(3)
  await request('PUT', '/v1/agent/check/register', { Name: 'ttl', TTL: '100ms', Status: 'passing' })
  await until('the shortage is logged', () => /\[ERROR\] checks: .* limit of open files/.test(agent.output()))
  const startedAt = performance.now()
  const seen = new Set<string>()
  while (performance.now() - startedAt < 1000) seen.add(await statuses())
  t.strictSame([...seen], ['passing passing passing passing'])

  await web.close()
  await setLimit(1000)
  await until('real failures count again', async () => (await statuses()).match(/critical/g)?.length === 3)
})
