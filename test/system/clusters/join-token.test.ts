import t from 'tap'
import { until } from '../../support/until.js'
import {
  addMachine,
  asOperator,
  createJoinToken,
  instances,
  startFirstServer,
  tokensOf,
  waitForInstances,
} from './enrolling-cluster.js'

void t.test('a machine joins with a token, serves DNS, and stays out once it is removed', async t => {
  const { cluster, server } = await startFirstServer(t)
  const machine = await addMachine(cluster, 'web-1')
  machine.write('db.json', { service: { name: 'db', port: 5432 } })
  const [token] = await Promise.all([createJoinToken(server, '-node-prefix=web-', '-service=web'), machine.start()])
  t.match(await machine.cli('join', token), { code: 0, out: 'Joined the cluster as a client agent.\n' })
  await waitForInstances(server, 'web-1')
  await until('DNS answers', async () => (await machine.dig('web.service.consul')).answer.length === 1)
  t.strictSame(await instances(server, 'db'), [], 'a service outside of the scope is not registered')
  t.equal((await machine.api('/v1/kv/a', { method: 'PUT' })).status, 403)

  t.match(await asOperator(server, 'remove', 'web-1'), { code: 0, out: 'Removed web-1, and deleted 3 of its tokens.' })
  t.strictSame([await tokensOf(server, 'web-1'), await instances(server)], [[], []])
  t.notMatch(server.output + machine.output, token.slice(60, 90))
})
