import t from 'tap'
import { recover } from '../../../../src/cluster/bootstrap/recovery/recover-cluster.js'
import { nextTurn } from '../../../../src/lib/async/next-turn.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { serverInfo } from '../../membership/samples.js'

/**
 * Recovers a server whose log ends at index 5, beside survivors whose logs end at `indexes`; undefined for one that is
 * down. Returns whether it has started a new cluster from its own log.
 */
async function forcesNewCluster(indexes: readonly (number | undefined)[], leader = ''): Promise<boolean> {
  const clock = new FakeClock()
  const starts: string[] = []
  const stopping = new AbortController()
  const ignore = (): void => undefined
  const survivors = indexes.map((index, at) => ({ id: `s${at}`, address: `192.0.2.${at + 1}:8300`, index }))
  const call = async (target: string) => {
    const { id, index } = survivors.find(({ address }) => target.startsWith(address.replace('8300', ''))) ?? {}
    if (index === undefined) throw new Error('down')
    return { id, term: 1, index }
  }
  const context = {
    self: serverInfo('self', 'a'),
    etcdProcess: {
      start: ({ how }: { readonly how: string }) => starts.push(how),
      stop: ignore,
      lastEntry: () => ({ term: 1, index: 5 }),
    },
    member: { start: ignore, stop: ignore, poll: ignore, status: { leader }, leader: { isSelf: true } },
    knownServers: { handshakeAll: ignore, others: () => [], responding: () => [] },
    record: { set: ignore },
    recordRaftChange: ignore,
    rpc: { call },
    signal: stopping.signal,
    clock,
    log: new RecordingLog(),
  }
  const recovered = recover(context as never, survivors, ignore).catch(ignore)
  await nextTurn()
  await clock.advance(1000)
  stopping.abort()
  await recovered
  return starts.includes('force-new-cluster')
}

void t.test('a survivor starts a new cluster only without a leader, and with the longest log of all', async t => {
  t.equal(await forcesNewCluster([3, 4]), true)
  t.equal(await forcesNewCluster([3, 6]), false)
  t.equal(await forcesNewCluster([3, undefined]), false, 'the one that is down may have more')
  t.equal(await forcesNewCluster([3, 4], 'a leader'), false)
})
