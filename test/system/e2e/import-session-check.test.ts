import t from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { muster } from '../../support/muster.js'

t.test('an imported check of type "session" is critical, because sessions are not imported', async t => {
  const [from, to] = await Promise.all([startAgent(t, { dev: true }), startAgent(t, { dev: true })])
  const put = (url: string, body: unknown) => from.api(url, { method: 'PUT', body: JSON.stringify(body) })
  const Check = { CheckID: 'c', Name: 'c', Type: 'session', Definition: { SessionName: 'leader' } }
  await put('/v1/catalog/register', { Node: 'far', Address: '192.0.2.1', Check })
  await put('/v1/session/create', { Name: 'leader', Node: 'far', NodeChecks: [] })
  t.match(await (await from.api('/v1/health/node/far')).json(), [{ Status: 'passing' }])
  t.equal((await muster(['import', `-from=http://127.0.0.1:${from.http}`], { agent: to })).code, 0)
  t.match(await (await to.api('/v1/health/node/far')).json(), [{ Status: 'critical', Type: 'session' }])
})
