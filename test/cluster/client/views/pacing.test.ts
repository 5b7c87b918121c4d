import t from 'tap'
import type { Clock } from '../../../../src/lib/async/clock.js'
import { pass } from '../../membership/samples.js'
import { viewServers } from './servers.js'

void t.test('the many subscribers of a view skip its states, but a barrier does not wait for their turn', async t => {
  // On the hub's clock, every round of a fan-out takes a while, and the wait for the next takes 500 ms.
  const hubClock: Clock = {
    now: () => 0,
    monotonic: () => (readings += 80),
    after: (ms, run) => clock.after(ms < 500 ? 500 : ms, run),
  }
  let readings = 0
  const { clock, a, client } = await viewServers(t, { clock: hubClock })
  const agents = await Promise.all(Array.from({ length: 64 }, () => client({}, ['a:1'])))
  const addresses = async (): Promise<readonly unknown[]> => [
    ...new Set(await Promise.all(agents.map(agent => agent.resolveDb()))),
  ]
  t.strictSame(await addresses(), ['10.0.0.1'])
  await a.move('10.0.0.2')
  await a.move('10.0.0.3')
  t.strictSame(await addresses(), ['10.0.0.2'])
  await Promise.all([agents[0]?.views.barrier(), pass(clock, 0)])
  t.strictSame(await addresses(), ['10.0.0.3', '10.0.0.2'])
  await pass(clock, 500)
  t.strictSame(await addresses(), ['10.0.0.3'])
})
