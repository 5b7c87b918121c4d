import t from 'tap'
import { unreachable } from '../../../../src/cluster/rpc/unreachable.js'
import { MusterError } from '../../../../src/lib/errors.js'
import { scriptedFeed } from './scripted-feed.js'

const gone = unreachable('a', true, new Error('gone'))
const update = { kind: 'service', name: 'db', rights: '', index: 1, token: '', rows: [] }

/** A feed whose stream from server `a` has delivered the view `db`. */
async function liveFeed() {
  const scripted = scriptedFeed()
  scripted.add('db')
  scripted.status(2)
  await scripted.effects()
  return scripted
}

void t.test('a feed tries each server in turn, and backs off further until a stream has loaded', async t => {
  const { add, end, status, effects } = scriptedFeed()
  add('db')
  end(gone)
  t.equal(await effects(), 'open a +db, check servers, open b +db')
  end(gone)
  t.equal(await effects(1000), 'check servers, disconnected, back off 0, open a +db')
  status(1)
  end()
  t.equal(await effects(1000), 'disconnected, back off 1, open a +db')
  status(2)
  end()
  t.equal(await effects(), 'disconnected, back off 0')
})

void t.test('a feed skips a server that has become unreachable, and waits for a check if none is left', async t => {
  const { script, add, end, effects } = scriptedFeed()
  add('db')
  script.addresses = []
  end(gone)
  t.equal(await effects(1400), 'open a +db, check servers, disconnected, back off 0')
  script.addresses = ['b']
  t.equal(await effects(100), 'open b +db')
  Object.assign(script, { addresses: [], isDown: true })
  end()
  t.equal(await effects(1000), 'disconnected, back off 1, disconnected, back off 2')
})

for (const [hasCurrent, server] of [
  [true, 'b'],
  [false, 'a'],
] as const)
  void t.test(
    `after an error from server a, ${hasCurrent ? 'outside' : 'in'} an outage, ${server} is next`,
    async t => {
      const { script, end, effects } = await liveFeed()
      script.hasCurrent = hasCurrent
      end(new Error('rejected'))
      t.equal(await effects(1000), `disconnected, back off 0, open ${server} +db`)
    },
  )

void t.test('a silent stream stays open and ages, and makes the selector check its server', async t => {
  const { feed, add, status, effects } = scriptedFeed()
  t.equal(feed.age, Infinity)
  add('db')
  status(2, { next: 1000 })
  t.strictSame([await effects(1400), feed.age], ['open a +db', 0])
  t.strictSame([await effects(1600), feed.age], ['check servers, check servers, disconnected', 3000])
  status(1, { next: 1000 })
  t.equal(feed.age, 0)
})

void t.test('cached views become current with the second status', async t => {
  const { feed, add, send, status, end, effects } = scriptedFeed()
  feed.age = 5000
  add('db')
  status(1)
  t.equal(feed.age, 5000)
  status(1)
  await effects(100)
  send(update)
  end()
  await effects(1000)
  t.equal(feed.age, 1000)
})

void t.test('changes of the views are batched, wait for the stream to open, and close it if they fail', async t => {
  const { script, add, remove, status, effects } = scriptedFeed()
  add('db')
  add('web')
  t.equal(await effects(), 'open a +db')
  status(1)
  t.equal(await effects(), 'view/wanted a +web')
  add('cache')
  add('mail')
  remove('mail')
  t.equal(await effects(5), '')
  t.equal(await effects(5), 'view/wanted a +cache -mail')
  script.callError = new Error('failed')
  t.equal(await effects(1010), 'disconnected, back off 0, open a +db +web +cache')
})

void t.test('a waiting query ends the backoff, but not at once and not during an outage', async t => {
  const { feed, script, end, effects } = await liveFeed()
  end()
  await effects(50)
  feed.retryNow()
  t.equal(await effects(50), '')
  script.hasCurrent = false
  feed.retryNow()
  t.equal(await effects(), '')
  script.hasCurrent = true
  feed.retryNow()
  t.equal(await effects(), 'open a +db')
})

void t.test('a feed without views stops after its stream, and starts again with the next view', async t => {
  const { feed, add, remove, effects } = await liveFeed()
  remove('db')
  feed.reopen()
  t.strictSame([await effects(5000), feed.age], ['disconnected, back off 0', Infinity])
  add('web')
  t.equal(await effects(), 'open a +web')
})

void t.test('a closed feed opens no stream and leaves no timer', async t => {
  const opening = scriptedFeed()
  opening.add('db')
  opening.feed.close()
  t.strictSame([await opening.effects(), opening.clock.pending], ['open a +db, disconnected', 0])
  const { feed, clock, add, end, effects } = await liveFeed()
  end()
  await effects()
  feed.close()
  t.strictSame([await effects(), clock.pending], ['', 0])
  add('web')
  t.equal(await effects(5000), '')
})

void t.test('a stream whose data was ignored is reopened once its server is current again', async t => {
  const { feed, script, send, status, effects } = await liveFeed()
  script.appliesUpdates = false
  status(1, { age: 500 })
  send(update)
  status(1, { age: 500 })
  t.equal(await effects(100), '')
  status(1)
  t.strictSame([await effects(1000), feed.age], ['disconnected, back off 0, open a +db', 1100])
})

void t.test('a stream leaves a stale server only for one that is current and not busy', async t => {
  const { script, status, effects } = await liveFeed()
  script.stale = ['b']
  status(2, { age: 2000 })
  t.equal(await effects(10), 'server/age b')
  Object.assign(script, { stale: [], busy: ['b'] })
  status(1, { age: 2000 })
  t.equal(await effects(10), 'server/age b')
  script.busy = []
  status(1, { age: 2000 })
  status(1)
  t.equal(await effects(10), 'server/age b', 'its own server has recovered')
  status(1, { age: 2000 })
  t.equal(await effects(1010), 'server/age b, disconnected, back off 0, open b +db')
})

void t.test('callers share a barrier, which fails if it times out or its stream ends', async t => {
  const { feed, script, status, end, effects } = await liveFeed()
  const first = feed.barrier()
  t.equal(await effects(), 'view/barrier a 1')
  const shared = [feed.barrier(), feed.barrier()]
  status(1, { barrier: 1 })
  t.equal(await effects(), 'view/barrier a 2')
  status(1, { barrier: 1 })
  await effects(2000)
  t.strictSame(await Promise.all([first, ...shared]), [true, false, false])
  script.callError = new MusterError('CLUSTER_UNKNOWN_METHOD', 'the server is starting')
  t.strictSame(await Promise.all([feed.barrier(), effects(10)]), [false, 'view/barrier a 3'])
  const last = feed.barrier()
  await effects()
  end()
  t.strictSame([await last, await feed.barrier()], [false, false])
})

void t.test('a move to the selected server waits for the pending barrier, and the next waits for the move', async t => {
  const { feed, script, status, effects } = await liveFeed()
  script.addresses = ['b', 'a']
  status(1)
  t.equal(await effects(30_000), '')
  const pending = feed.barrier()
  status(1)
  t.equal(await effects(100), 'server/age b, view/barrier a 1')
  const held = feed.barrier()
  status(1, { barrier: 1 })
  t.equal(await effects(), 'open b +db')
  status(1)
  t.equal(await effects(), '')
  status(1)
  t.equal(await effects(), 'view/barrier b 2')
  status(1, { barrier: 2 })
  t.strictSame([await pending, await held], [true, true])
})

void t.test('if no stream opens after a move, the feed backs off and the waiting barrier fails', async t => {
  const { feed, script, status, end, effects } = await liveFeed()
  script.addresses = ['b', 'a']
  await effects(30_000)
  status(1)
  t.equal(await effects(10), 'server/age b, open b +db')
  const held = feed.barrier()
  end()
  t.equal(await effects(), 'open a +db')
  end()
  t.strictSame([await effects(), await held], ['disconnected, back off 0', false])
})
