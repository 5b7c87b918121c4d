import t from 'tap'
import { newCluster } from '../../support/cluster.js'
import { someOf } from '../../support/property-runs.js'
import { npmConsul } from './cases/npm-consul.js'
import { pythonConsul } from './cases/python-consul.js'
import { recipes } from './cases/recipes.js'
import { inCluster } from './target.js'

void t.test('third-party Consul clients can use the HTTP API of a follower server and of a client agent', async t => {
  const { follower, client } = await inCluster(newCluster(t))
  for (const [name, open] of someOf([
    ['a follower', follower],
    ['a client agent', client],
  ] as const)) {
    await t.test(`the npm package consul can use the API of ${name}`, t => npmConsul(t, open))
    await t.test(`python3-consul can use the KV, catalog and session APIs of ${name}`, t => pythonConsul(t, open))
    await t.test(`session-based locks and semaphores limit their holders through ${name}`, t => recipes(t, open))
  }
})
