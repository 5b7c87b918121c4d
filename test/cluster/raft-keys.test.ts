import t from 'tap'
import { waitUntilRaftDropsKey } from '../../src/cluster/keyring/raft-keys.js'
import { MusterError } from '../../src/lib/errors.js'
import { FakeClock } from '../support/fake-clock.js'
import { serverInfo } from './membership/samples.js'

t.test(
  'an encryption key cannot be removed while an etcd authenticates with it or a server does not respond',
  async t => {
    const clock = new FakeClock()
    let respond = (): unknown => ({})
    const client = {
      call: () => new Promise<unknown>(resolve => resolve(respond())),
    }
    const proves = (key: string) => (): unknown => {
      const security = { encrypted: true, trusts: ['new', 'old'], proves: key }
      return { now: security, wanted: security }
    }
    const wait = async (): Promise<string[]> => {
      const seen: string[] = []
      void waitUntilRaftDropsKey('old', { servers: () => [serverInfo('s1', '1')], client, clock }).then(
        () => seen.push('without'),
        (error: unknown) => seen.push(error instanceof MusterError ? error.code : ''),
      )
      await clock.advance(10_000)
      return seen
    }
    respond = proves('old')
    const seen = await wait()
    t.strictSame(seen, [])
    respond = proves('new')
    await clock.advance(1000)
    t.strictSame(seen, ['without'])
    respond = () => {
      throw new MusterError('CLUSTER_UNREACHABLE', 'it does not answer')
    }
    const other = await wait()
    t.strictSame(other, [])
    await clock.advance(200_000)
    t.strictSame(other, ['KEYRING_RAFT'])
    respond = () => {
      throw new MusterError('CLUSTER_UNKNOWN_METHOD', 'it is starting')
    }
    t.strictSame(await wait(), [])
  },
)
