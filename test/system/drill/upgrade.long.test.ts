import t from 'tap'
import { buildRelease } from '../../compat/build-release.js'
import { previousRelease } from '../../compat/releases.js'
import { checkRounds } from './check-rounds.js'
import { rollingUpgrade } from './faults.js'

void t.test('the cluster meets its availability guarantees during a rolling upgrade from the last release', async t => {
  const command = [process.execPath, await buildRelease(previousRelease)] as const
  await checkRounds(t, [[rollingUpgrade]], { product: { command } })
})
