import t from 'tap'
import { KnownDatacenters } from '../../../src/cluster/index.js'
import { FakeClock } from '../../support/fake-clock.js'

void t.test('a client agent forgets a datacenter only after the servers have omitted it for a minute', async t => {
  const clock = new FakeClock()
  let listed: readonly string[] | undefined
  const call = () => (listed ? Promise.resolve({ datacenters: listed }) : Promise.reject(new Error('no server')))
  const known = new KnownDatacenters({ call }, clock)
  const steps = [
    [0, ['DC2'], true, 'listed'],
    [600_000, undefined, true, 'during an outage'],
    [1000, [], true, 'a server that has just started'],
    [10_000, ['dc2'], true, 'listed again'],
    [50_000, [], true, 'missing again'],
    [59_000, [], true, 'missing for 59 s'],
    [10_000, [], false, 'missing for 69 s'],
  ] as const
  for (const [wait, list, isKnown, name] of steps) {
    await clock.advance(wait)
    listed = list
    await known.refresh()
    t.strictSame([known.has('dc2'), known.isCurrent], [isKnown, list !== undefined], name)
  }
})
