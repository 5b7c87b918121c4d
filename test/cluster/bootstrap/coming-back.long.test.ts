import t from 'tap'
import { TestServers } from './test-servers.js'

t.test('the leader leaves a cluster of two: the other goes on alone, and it comes back as a new one', async t => {
  const servers = new TestServers(t)
  const [one, two] = await servers.cluster(2)
  if (one === undefined || two === undefined) return
  await one.put('k', 'v')
  const leader = servers.leader([one, two])
  const other = leader === one ? two : one
  await leader.formation.leave()
  t.equal(leader.formation.state.phase, 'left')
  await servers.agree([other])
  await other.put('k', 'w')
  t.strictSame(
    other.formation.servers().map(({ name }) => name),
    [other.name],
    'it is forgotten at once',
  )
  await leader.stop()
  await leader.start()
  await leader.formation.started
  t.equal(leader.formation.state.phase, 'waiting', 'it does not look for its former fellows by itself')
  t.equal(await leader.formation.join([other.address]), 1)
  await servers.agree([one, two])
  t.equal(await leader.get('k'), 'w')
})

t.test('a server that left looks for its fellows when it is told to', async t => {
  const servers = new TestServers(t)
  const [one, two, three] = await servers.cluster(3)
  if (one === undefined || two === undefined || three === undefined) return
  await three.formation.leave()
  await servers.agree([one, two])
  await three.stop()
  await three.start({ rejoinAfterLeave: true })
  await servers.agree([one, two, three])
})

t.test('a server removed while it was down enters afresh when it comes back', async t => {
  const servers = new TestServers(t)
  const [one, two, three] = await servers.cluster(3)
  if (one === undefined || two === undefined || three === undefined) return
  await three.kill()
  t.equal(await one.formation.remove(three.id), true)
  await servers.agree([one, two])
  await two.put('k', 'v')
  await three.start()
  await servers.agree([one, two, three])
  t.equal(await three.get('k'), 'v')
})

t.test('a server that lost its data takes its old place', async t => {
  const servers = new TestServers(t)
  const [one, two, three] = await servers.cluster(3)
  if (one === undefined || two === undefined || three === undefined) return
  await three.kill()
  three.process.discard()
  await three.start()
  await servers.agree([one, two, three])
})

t.test('all servers are killed and started again: nothing is lost', async t => {
  const servers = new TestServers(t)
  const all = await servers.cluster(3)
  await all[1]?.put('k', 'v')
  await Promise.all(all.map(one => one.kill()))
  await Promise.all(all.map(one => one.start()))
  t.ok(all.every(one => one.formation.state.phase !== 'left'))
  await servers.agree(all)
  t.equal(await all[2]?.get('k'), 'v')
})
