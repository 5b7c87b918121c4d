// @requires coreutils
import t from 'tap'
import { commandClock } from '../../src/lib/async/clock.js'
import { MemoryServers } from '../cluster/bootstrap/memory-servers.js'
import { datacenters, type TestDatacenter } from '../cluster/wan/datacenters.js'
import { FakeClock } from '../support/fake-clock.js'
import { until } from '../support/until.js'
import { newAutoJoin, scriptEntry } from './lookups.js'

void t.test(
  'servers whose first auto-join lookup finds only themselves still form a cluster, then stop the lookups',
  async t => {
    const world = new MemoryServers()
    const servers = [world.make(), world.make(), world.make()]
    const script = scriptEntry(t, 'echo $1')
    const passing = (what: string, holds: () => boolean) => until(what, () => world.clock.advance(250).then(holds))
    for (const server of servers) {
      const autoJoin = newAutoJoin(t, [`${script.entry} ${server.host}`], { clock: world.clock, interval: 2000 })
      server.start({ retryJoin: { addresses: [], autoJoin, interval: 2000, maxAttempts: 0 } })
    }
    await passing('servers join themselves', () => servers.every(({ log }) => log.messages('info').includes('joined')))
    script.write(`echo ${servers.map(({ host }) => host).join(' ')}`)
    await passing('all servers are known', () => servers.every(({ formation }) => formation.servers().length === 3))
    await world.waitForCluster(servers)
    const runs = script.runs()
    for (let round = 0; round < 20; round++) {
      await world.clock.advance(3000)
      await new Promise<void>(resolve => commandClock.after(10, resolve))
    }
    t.ok(script.runs() <= runs + servers.length, 'only lookups already in flight still ran')
  },
)

void t.test('WAN auto-join repeats until it finds another datacenter, and resumes when it loses contact', async t => {
  const [east, west] = datacenters(t, 'east', 'west') as [TestDatacenter, TestDatacenter]
  const clock = new FakeClock()
  const script = scriptEntry(t, 'exit 1')
  const w1 = await west.start('w1', { clock, autoJoin: newAutoJoin(t, [script.entry], { clock }) })
  const passing = (what: string, holds: () => boolean) => until(what, () => clock.advance(10_000).then(holds))
  const knows = (name: string) => () => w1.wan.members().some(one => one.name === name)
  script.write(`echo ${w1.address}`)
  await passing('w1 has joined itself', () => w1.log.messages('info').includes('joined other datacenters'))
  const e1 = await east.start('e1')
  script.write(`echo ${w1.address} ${e1.address}`)
  await passing('w1 finds the other datacenter', knows('e1.east'))
  await e1.crash()
  const [replaced] = datacenters(t, 'east') as [TestDatacenter]
  const e2 = await replaced.start('e2')
  script.write(`echo ${e2.address}`)
  await passing('w1 finds the replacement', knows('e2.east'))
  t.strictSame(w1.wan.datacenters(), ['west', 'east'])
})
