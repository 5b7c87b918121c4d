import { randomBytes } from 'node:crypto'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import fs from 'node:fs'
import type { ClientRequest } from 'node:http'
import path from 'node:path'
import t, { type Test } from 'tap'
import { openEtcdStore } from '../../../../../src/store/index.js'
import { killAll, processesOf } from '../../../../support/processes.js'
import { until } from '../../../../support/until.js'
import { identityBy, addLearner, openChild, type Child } from '../support/child.js'
import { blockFor } from '../../../../support/block-for.js'

/** Starts three voters. */
async function cluster(t: Test, key: string | undefined) {
  const identityOf = (name: string) => (key === undefined ? undefined : identityBy(name, [key]))
  const identity = identityOf('n1')
  const leader = await openChild(t, { raftMultiplier: 10, ...(identity && { identity }) })
  await leader.process.start({ how: 'bootstrap' })
  const addVoter = async (name: string) => {
    const { second: child, id } = await addLearner(t, leader, undefined, name, identityOf(name))
    await until(`${name} votes`, () => leader.process.admin.promote(id).then(() => true))
    return { child, id }
  }
  return { leader, follower: await addVoter('n2'), target: await addVoter('n3') }
}

const logOf = ({ directory }: Child): string => fs.readFileSync(path.join(directory, 'etcd.log'), 'utf8')

/** Blocks the event loop once, as a busy machine can, when this process requests a Raft stream. */
function stallAtStreamRequest(t: Test, ms: number): void {
  const channel = 'http.client.request.start'
  const stall = (message: unknown): void => {
    if (!(message as { request: ClientRequest }).request.path.startsWith('/raft/stream/')) return
    unsubscribe(channel, stall)
    blockFor(ms)
  }
  subscribe(channel, stall)
  t.teardown(() => void unsubscribe(channel, stall))
}

for (const [mode, key] of [
  ['plaintext', undefined],
  ['encrypted', randomBytes(32).toString('base64')],
] as const) {
  void t.test(
    `the etcd leader closes its congested ${mode} Raft stream to a SIGSTOPped member that a busy agent removes`,
    async t => {
      const { leader, follower, target } = await cluster(t, key)
      const store = openEtcdStore({ connection: { endpoints: [leader.process.endpoint] }, prefix: 'test/' })
      t.teardown(() => store.close())
      const write = (bytes: number) =>
        store.commit({ when: [], then: [{ kind: 'put', key: 'k', value: Buffer.alloc(bytes) }] })
      await write(1)
      await target.child.process.admin.members(true)

      const logged = logOf(leader).length
      const frozen = processesOf([target.child.directory], 'etcd')
      killAll(frozen, 'SIGSTOP')
      try {
        // More than the send and receive buffers hold.
        for (let megabytes = 0; megabytes < 16; megabytes++) await write(2 ** 20)
        stallAtStreamRequest(t, 1200)
        await follower.child.process.admin.remove(target.id)
        await until('the leader has applied the removal', () => logOf(leader).includes('removed remote peer'))
      } finally {
        killAll(frozen)
      }

      // etcd halts Raft from this message until the stream is closed.
      const [beforeRemoval] = logOf(leader).slice(logged).split('stopping remote peer')
      t.match(beforeRemoval, /"(lost|closed) TCP streaming connection[^\n]*"stream-writer-type":"stream MsgApp v2"/)
      t.match(await write(1), { ok: true })
    },
  )
}

void t.test('an unreachable etcd member does not prevent the removal of another member', async t => {
  const { leader, follower, target } = await cluster(t, undefined)
  const { member } = await until('etcd accepts a learner', () =>
    leader.process.admin.addLearner(['http://127.0.0.1:1']),
  )
  await target.child.process.stop()
  await leader.process.admin.remove(target.id)
  t.strictSame(
    (await leader.process.admin.members(true)).map(({ id }) => id).sort(),
    [(await leader.process.admin.status()).member, follower.id, member.id].sort(),
  )
})
