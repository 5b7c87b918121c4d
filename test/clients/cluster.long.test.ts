import t from 'tap'
import { newCluster } from '../support/cluster.js'
import { npmConsul } from './cases/npm-consul.js'
import { pythonConsul } from './cases/python-consul.js'
import { recipes } from './cases/recipes.js'
import { inCluster } from './target.js'

void t.test('third-party clients work against the agents of a cluster', async t => {
  const { follower, client } = await inCluster(newCluster(t))
  for (const [name, open] of [
    ['a follower', follower],
    ['a client agent', client],
  ] as const) {
    await t.test(`${name}: the npm package consul works`, t => npmConsul(t, open))
    await t.test(`${name}: python3-consul works`, t => pythonConsul(t, open))
    await t.test(`${name}: leader election and semaphore recipes work`, t => recipes(t, open))
  }
})
