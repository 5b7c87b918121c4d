import t from 'tap'
import { seconds } from '../../../../src/lib/time/duration.js'
import { startEtcdCluster } from '../../../support/etcd.js'
import { startNetwork } from '../../../support/net.js'
import { until } from '../../../support/until.js'
import { loadAndWatch, opened } from './opened.js'
import { always, put } from '../../suite.js'

for (const role of ['follower', 'leader'] as const)
  void t.test(`the store fails over when its etcd endpoint is a ${role} that is cut off from its peers`, async t => {
    const network = await startNetwork(t, 3)
    const etcds = await startEtcdCluster(t, 3, { hosts: network.hosts })
    const probe = opened(t, [etcds[0]?.endpoint ?? '']).store
    const leader = await until('there is a leader', async () => (await probe.status()).members.find(one => one.leader))
    const at = etcds.findIndex(({ name }) => (name === leader.id) === (role === 'leader'))
    const endpoints = [...etcds.slice(at), ...etcds.slice(0, at)].map(({ endpoint }) => endpoint)
    const [writer, reader, renewer, late] = [0, 1, 2, 3].map(() => opened(t, endpoints).store)
    const host = network.hosts[at]
    if (!writer || !reader || !renewer || !late || !host) throw new Error('no stores')
    await writer.commit(always(put('before')))
    const follower = await loadAndWatch(reader)
    const lease = await renewer.lease(seconds(60))
    await late.load()

    await network.partition(host)
    const startedAt = performance.now()
    const timed = async <T>(what: string, result: Promise<T>): Promise<T> => {
      const value = await result
      t.comment(`${what}: ${Math.round(performance.now() - startedAt)} ms`)
      return value
    }
    const [written] = await Promise.all([
      timed('write', writer.commit({ when: [{ test: 'absent', key: 'during' }], then: [put('during')] })),
      timed('read', reader.barrier()),
      timed('keep-alive', lease.keepAlive()),
    ])
    t.equal(written.ok, true, 'a write that went to the isolated member is applied once')
    await until('the watch has failed over too', () => follower.entries.has('during'))
    t.equal((await timed('later write', late.commit(always(put('after'))))).ok, true)
  })
