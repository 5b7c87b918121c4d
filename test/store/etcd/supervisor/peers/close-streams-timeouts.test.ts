import { createServer, type ServerResponse } from 'node:http'
import t, { type Test } from 'tap'
import { withStreamClosing } from '../../../../../src/store/etcd/supervisor/peers/close-streams.js'
import type { EtcdAdmin } from '../../../../../src/store/index.js'
import { FakeClock } from '../../../../support/fake-clock.js'
import { listening } from '../../../../support/listening.js'
import { RecordingLog } from '../../../../support/recording-log.js'
import { until } from '../../../../support/until.js'

/** Starts a removal. The test plays the peer port of the only remaining member. */
async function startRemoval(t: Test) {
  const pending: ServerResponse[] = []
  const port = await listening(
    t,
    createServer((_request, response) => pending.push(response)),
  )
  const clock = new FakeClock()
  const log = new RecordingLog()
  const removed: string[] = []
  const admin = {
    status: () => Promise.resolve({ member: 'a', cluster: 'c', version: '3.4.23' }),
    members: () =>
      Promise.resolve([
        { id: 'a', peerUrls: [`http://127.0.0.1:${port}`] },
        { id: 'b', peerUrls: ['http://127.0.0.1:1'] },
      ]),
    remove: (id: string) => Promise.resolve(void removed.push(id)),
  } as unknown as EtcdAdmin
  const removal = withStreamClosing(admin, { credentials: { clientTls: undefined }, clock, log }).remove('b')
  return {
    clock,
    removed,
    /** Waits for the next two requests for each of the two streams. */
    requests: async () => {
      await until('the member has four requests', () => pending.length === 4)
      return pending.splice(0)
    },
    /** Waits for the removal, and returns why the member was skipped, if it was. */
    skipReasons: async () => {
      await removal
      t.strictSame(removed, ['b'])
      return log.lines.map(({ fields }) => fields.reason)
    },
  }
}

void t.test('a removal waits for a member that is slow to respond', async t => {
  const { clock, removed, requests, skipReasons } = await startRemoval(t)
  const responses = await requests()
  await clock.advance(4900)
  t.strictSame(removed, [])
  for (const response of responses) response.end()
  t.strictSame(await skipReasons(), [])
})

void t.test('a stall of the agent does not count against a member', async t => {
  const { clock, removed, requests, skipReasons } = await startRemoval(t)
  const responses = await requests()
  clock.stall(60_000)
  await clock.advance(1000)
  t.strictSame(removed, [])
  for (const response of responses) response.end()
  t.strictSame(await skipReasons(), [])
})

void t.test('a dropped connection does not count as a closed stream', async t => {
  const { removed, requests, skipReasons } = await startRemoval(t)
  for (const response of await requests()) response.destroy()
  for (const response of await requests()) response.write('heartbeat', () => response.destroy())
  const responses = await requests()
  t.strictSame(removed, [])
  for (const response of responses) response.end()
  t.strictSame(await skipReasons(), [])
})

void t.test('a removal skips a member that is silent for 5 seconds', async t => {
  const { clock, requests, skipReasons } = await startRemoval(t)
  await requests()
  await clock.advance(5000)
  t.strictSame(await skipReasons(), ['no response'])
})

void t.test('a removal skips a member that rejects the requests', async t => {
  const { requests, skipReasons } = await startRemoval(t)
  for (const response of await requests()) response.writeHead(412).end()
  t.strictSame(await skipReasons(), ['status 412'])
})

void t.test('a removal waits 12 seconds for a blocked write', async t => {
  const { clock, removed, requests, skipReasons } = await startRemoval(t)
  for (const response of await requests()) response.flushHeaders()
  await clock.advance(11_900)
  t.strictSame(removed, [])
  await clock.advance(5100)
  t.strictSame(await skipReasons(), ['a write is still blocked'])
})
