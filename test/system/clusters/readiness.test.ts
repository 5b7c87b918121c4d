import t from 'tap'
import { newCluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'
import { readinessLevels } from './readiness-levels.js'

t.test('muster ready shows a server as started but not ready while it waits for the other two servers', async t => {
  const cluster = newCluster(t)
  const server = await cluster.add({ name: 's1', role: 'server', expect: 3 })
  await server.start()
  await until('the server has started', async () => (await server.cli('ready', '-level=started')).code === 0)
  t.match(await readinessLevels(server), {
    statuses: '200 503 503',
    reason: /^the cluster has not formed: 1 of the 3 servers .*; start the other servers/,
  })
  t.matchStrict(await server.cli('ready'), {
    code: 1,
    out: '',
    err: /^The agent is not ready: the cluster has not formed: 1 of the 3 servers/,
  })
  t.match(await server.cli('ready', '-level=serving'), {
    code: 1,
    err: /^The agent is not serving: the cluster has not formed/,
  })
  t.match(await server.cli('ready', '-level=x'), { code: 1, err: /"x" is not a valid readiness level/ })
  t.equal((await server.api('/v1/agent/ready?level=x')).status, 400)
})
