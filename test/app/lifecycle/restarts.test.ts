import t from 'tap'
import { withRestarts } from '../../../src/app/lifecycle/lifecycle.js'

t.test('a stop signal between two runs ends the restarts', async t => {
  const others = process.listeners('SIGINT')
  const added = () => process.listeners('SIGINT').filter(listener => !others.includes(listener))
  let runs = 0
  const code = await withRestarts(async () => {
    if (++runs === 2) for (const listener of added()) listener('SIGINT')
    return runs < 3 ? 'restart' : 0
  })
  t.strictSame([code, runs, added()], [1, 2, []])
})
