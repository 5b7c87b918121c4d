import t from 'tap'
import { formatMarker } from '../../src/store/data-format.js'
import type { MusterError } from '../../src/lib/errors.js'
import { EtcdChannel } from '../../src/store/etcd/client/channel.js'
import { methods } from '../../src/store/etcd/client/protocol/methods.js'
import { opened } from '../store/etcd/client/opened.js'
import { startEtcd } from '../support/etcd.js'
import { until } from '../support/until.js'

t.test(
  'the catalog in etcd records its format version, and a store fails on a newer one, at startup or while running',
  async t => {
    const { endpoint } = await startEtcd(t)
    const channel = new EtcdChannel({ endpoints: [endpoint] })
    t.teardown(() => {
      channel.close()
    })
    const key = Buffer.from('m/\0format')
    const errors: MusterError[] = []
    const { store } = opened(t, [endpoint], { onIncompatible: error => errors.push(error) })
    t.strictSame((await store.load()).entries, [], 'the format key is not loaded as an entry')
    t.equal((await channel.call(methods.range, { key }, { timeout: 30_000 })).kvs[0]?.value.toString(), formatMarker)

    const requestPut = { key, value: Buffer.from('{"format":99,"muster":"7.0.0"}') }
    await channel.call(methods.txn, { compare: [], success: [{ requestPut }] }, { timeout: 30_000 })
    const message = /^the catalog in etcd has format 99, written by muster 7\.0\.0/
    t.match(await until('the running store fails', () => errors[0]), { code: 'DATA_FORMAT', message })
    await t.rejects(opened(t, [endpoint]).store.load(), { code: 'DATA_FORMAT', message })
  },
)
