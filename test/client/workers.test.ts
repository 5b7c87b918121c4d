import t from 'tap'
import { Agent } from '../../client/src/agent.js'
import { LocalService } from '../../client/src/local-service.js'
import { startAgent } from '../support/agent-process.js'
import { until } from '../support/until.js'

t.test('the workers of an application share a client library registration', async t => {
  const agent = await startAgent(t, { dev: true })
  const { signal } = new AbortController()
  const read = async (path = 'services'): Promise<string> => (await agent.api(`/v1/agent/${path}`)).text()
  /** A worker that renews only when the test makes it. */
  async function start(meta = {}): Promise<LocalService> {
    const definition = { name: 'web', port: 80, meta, check: { ttl: '1h' } }
    const worker = new LocalService(new Agent(`127.0.0.1:${agent.http}`, undefined), definition, () => undefined)
    await worker.register()
    return worker
  }
  const first = await start()

  await t.test('a worker that exits hands the service over', async t => {
    const second = await start()
    await first.renew(signal)
    // With a stopped clock, the handover has no deadline.
    const now = performance.now()
    t.capture(performance, 'now', () => now)
    const exited = second.deregister()
    await Promise.race([exited, until('the worker is leaving', async () => !(await read()).includes('.shared'))])
    t.match(await read(), '.leaving')
    await first.renew(signal)
    await exited
    t.match(await read(), '.shared')
  })

  await t.test('a worker sends the heartbeats for a killed worker with other metadata', async t => {
    await start({ version: 'two' })
    await agent.api('/v1/agent/check/fail/service:web', { method: 'PUT' })
    await first.report({ Status: 'passing', Output: '' }, signal)
    t.match(await read('checks'), '"passing"')
    t.match(await read(), '"two"')
  })

  await t.test('workers that exit together remove the service, even if the newest was killed', async t => {
    const workers = [first, await start(), await start()]
    await start()
    await Promise.all(workers.map(worker => worker.deregister()))
    t.notMatch(await read(), 'web')
  })
})
