import t from 'tap'
import { remoteQueries } from '../../../src/cluster/index.js'
import { pause } from '../../../src/lib/async/pause.js'
import { errorCode, MusterError } from '../../../src/lib/errors.js'
import { FakeClock } from '../../support/fake-clock.js'

void t.test('the last result of a prepared query is served while no server responds', async t => {
  const clock = new FakeClock()
  const state = { error: '', isDown: false, token: 'one', mayUseCache: true }
  const call = async (): Promise<unknown> => {
    if (state.error === '') return { found: true, ordered: false, instances: [{ node: {}, service: {}, checks: [] }] }
    await pause(clock, state.error.startsWith('ACL_') ? 0 : 6000)
    throw new MusterError(state.error, 'failed')
  }
  const queries = remoteQueries({
    pool: {
      call,
      get isDown() {
        return state.isDown
      },
    },
    ...{ nodeName: 'c1', token: () => state.token, mayUseCache: () => state.mayUseCache, clock },
  })
  /** Returns the number of instances or the error, and the milliseconds that it took. */
  const resolve = async (changes: Partial<typeof state>, maxAge = Infinity): Promise<string> => {
    Object.assign(state, { token: 'one', mayUseCache: true }, changes)
    const start = clock.monotonic()
    const outcome = queries
      .resolve('db', { address: '', subnet: undefined }, maxAge)
      .then(result => result?.instances.length, errorCode)
      .then(result => `${result} after ${clock.monotonic() - start}`)
    await clock.advance(6000)
    return outcome
  }
  t.equal(await resolve({}), '1 after 0')
  t.equal(await resolve({ error: 'CLUSTER_UNREACHABLE' }), '1 after 1000')
  t.equal(await resolve({ isDown: true }), '1 after 0')
  t.equal(await resolve({}, 5000), 'CLUSTER_UNREACHABLE after 6000', 'not beyond max_stale')
  t.equal(await resolve({ token: 'two' }), 'CLUSTER_UNREACHABLE after 6000', 'not for another token')
  t.equal(await resolve({ mayUseCache: false }), 'CLUSTER_UNREACHABLE after 6000', 'not against the down policy')
  t.equal(await resolve({ isDown: false, error: 'ACL_NOT_FOUND' }), 'ACL_NOT_FOUND after 0')
  t.equal(await resolve({ error: 'CLUSTER_UNREACHABLE' }), 'CLUSTER_UNREACHABLE after 6000', 'not after a denial')
})
