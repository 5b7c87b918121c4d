import t from 'tap'
import { FakeClock } from '../support/fake-clock.js'
import { until } from '../support/until.js'
import { serve } from './support/serve.js'

const unsettled = { ready: false, reason: 'no result yet', restored: true } as const

t.test("a ?settled read waits for the agent's services to sync, and gets 503 if that takes over 5 s", async t => {
  const clock = new FakeClock()
  const { agent, get } = await serve(t, {}, { clock })
  let calls = 0
  agent.settled = () => (++calls > 0 ? unsettled : agent.ready)
  t.equal((await get('/v1/catalog/nodes?unsettled&x=settled')).status, 200, 'other requests do not wait')
  const rejected = get('/v1/catalog/nodes?settled')
  await until('the read waits', () => calls > 0)
  await clock.advance(5000)
  t.match(await rejected, { status: 503, body: 'no result yet' })

  calls = 0
  const held = get('/v1/catalog/nodes?stale&settled=')
  await until('the read waits', () => calls > 0)
  agent.settled = () => agent.ready
  await clock.advance(50)
  t.equal((await held).status, 200)
})

t.test("reads that wait for the agent's own services to sync (?settled) fail once the agent leaves", async t => {
  const { agent, get } = await serve(t)
  let calls = 0
  agent.settled = () => (++calls === 1 ? agent.ready : { ready: false, reason: 'leaving', ending: true })
  const blocking = get('/v1/catalog/nodes?settled&index=1000')
  await until('the query blocks', () => calls > 0)
  for (const run of agent.leaveListeners) run()
  await t.rejects(blocking, { code: 'ECONNRESET' })
  t.match(await get('/v1/catalog/nodes?settled'), { status: 503, body: 'leaving' })
})
