import t from 'tap'
import { EtcdClient } from '../../../../src/store/etcd/client/etcd-client.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { channelTo, echo, node, respond } from './wire/peers.js'

void t.test('an explicit timeout on an etcd call overrides the default time limit for finding a leader', async t => {
  const endpoint = await node(t, {}, stream => {
    setTimeout(() => {
      if (!stream.closed) respond(stream, Buffer.from([0, 0, 0, 0, 1, 7]))
    }, 50)
  })
  const client = new EtcdClient({
    channel: channelTo(t, endpoint),
    clock: new FakeClock(),
    holdTimeoutMs: 1,
    report: () => undefined,
  })
  t.strictSame(await client.call(echo, Buffer.alloc(0), { timeoutMs: 30_000 }), Buffer.from([7]))
  await t.rejects(client.call(echo, Buffer.alloc(0)), { code: 'STORE_NO_LEADER' })
})
