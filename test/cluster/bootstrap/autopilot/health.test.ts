import t from 'tap'
import { defaultAutopilot } from '../../../../src/model/catalog/autopilot.js'
import { Autopilot } from '../../../../src/cluster/bootstrap/autopilot/autopilot.js'
import type { RaftServer } from '../../../../src/cluster/types.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { RecordingLog } from '../../../support/recording-log.js'

t.test("autopilot on a follower checks server health on demand while the leader's agent is down", async t => {
  const clock = new FakeClock()
  const dead = new Set(['one'])
  let statusRequests = 0
  const servers = ['one', 'two', 'three'].map((id, i): RaftServer => ({
    id,
    node: id,
    address: `127.0.0.${i}:8300`,
    leader: id === 'one',
    voter: true,
  }))
  const autopilot = new Autopilot({
    clock,
    log: new RecordingLog(),
    servers: () => servers,
    knownServer: () => undefined,
    isDamaged: () => false,
    configurationStore: {
      initial: defaultAutopilot,
      read: () => Promise.resolve(undefined),
      write: () => Promise.resolve(true),
    },
    raftStatus: ({ id }) => {
      statusRequests++
      const index = id === 'three' ? 400 : 1000
      return dead.has(id)
        ? Promise.reject(new Error('no answer'))
        : Promise.resolve({
            id,
            cluster: 'c',
            member: id,
            leader: 'one',
            learner: false,
            term: 7,
            index,
            lastContact: 0,
          })
    },
    memberStatus: id => (dead.has(id) ? 'failed' : 'alive'),
    msSinceContact: () => 0,
    etcdResponds: () => Promise.resolve(true),
    remove: () => Promise.resolve(true),
  })
  const summary = async (): Promise<readonly string[]> =>
    (await autopilot.health()).servers.map(
      ({ id, leader, healthy, status }) => `${id} ${leader ? 'leads ' : ''}${status}${healthy ? ' healthy' : ''}`,
    )
  await autopilot.tick(undefined)
  t.equal(statusRequests, 0, 'no server is queried until the health is requested')
  t.strictSame(
    await summary(),
    ['one leads failed', 'two alive healthy', 'three alive'],
    'server three is too far behind the highest index of the responding servers',
  )
  t.match(await autopilot.health(), { healthy: false, failureTolerance: 0 })
  t.equal(statusRequests, 3, 'an immediate second request is served from the cache')

  dead.clear()
  await clock.advance(2000)
  await autopilot.tick(undefined)
  t.strictSame(await summary(), ['one leads alive healthy', 'two alive healthy', 'three alive'])
  const [, two] = (await autopilot.health()).servers
  await clock.advance(16_000)
  const [, later] = (await autopilot.health()).servers
  t.equal(statusRequests, 9)
  t.ok((later?.stableSince ?? 0) > (two?.stableSince ?? 0), 'stableSince restarts after a gap without checks')
})
