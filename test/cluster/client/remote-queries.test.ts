import t from 'tap'
import { createQuery, preparedQueries, register } from '../../../src/catalog/index.js'
import { registerQueryHandler, remoteQueries } from '../../../src/cluster/index.js'
import type { RpcHandler } from '../../../src/cluster/rpc/index.js'
import { LightSignal } from '../../../src/lib/async/light-signal.js'
import { pause } from '../../../src/lib/async/pause.js'
import { errorCode, MusterError } from '../../../src/lib/errors.js'
import { queryData } from '../../catalog/queries/samples.js'
import { openCatalog } from '../../catalog/samples.js'
import { FakeClock } from '../../support/fake-clock.js'
import { unrestrictedPeer } from '../../support/rpc-without-acls.js'

void t.test('a client agent serves the last result of a prepared query while no server responds', async t => {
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
    nodeName: 'c1',
    token: () => state.token,
    mayUseCache: () => state.mayUseCache,
    clock,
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

/** Returns a client agent's resolver that calls a server's handler directly. */
function connect(queriesOf: Parameters<typeof registerQueryHandler>[1]): ReturnType<typeof remoteQueries> {
  let handler: RpcHandler | undefined
  registerQueryHandler({ handle: (_method, _access, given) => void (handler = given) }, queriesOf)
  const call = async (_method: string, body: unknown) =>
    handler?.(body, { ...unrestrictedPeer, address: '', aborted: new LightSignal() })
  return remoteQueries({
    pool: { call, isDown: false },
    nodeName: 'c1',
    token: () => '',
    mayUseCache: () => true,
    clock: new FakeClock(),
  })
}

void t.test(
  'a client agent treats the DNS name prod as the parent of prepared query web.prod only if its token sees the query',
  async t => {
    const { catalog } = await openCatalog(t)
    await catalog.execute(register({ node: 'n', address: '192.0.2.1', service: { name: 'web' } }))
    await catalog.execute(createQuery(queryData({ name: 'web.prod' })))
    let isVisible = true
    const queries = connect(nodeName =>
      preparedQueries({ catalog, datacenter: 'dc1', nodeName, random: () => 0, sees: () => isVisible }),
    )
    const resolve = () => queries.resolve('prod', { address: '', subnet: undefined }, 0)
    t.equal((await resolve())?.isParent, true)
    isVisible = false
    t.equal(await resolve(), undefined)
  },
)

void t.test(
  "a server sends a prepared query's critical instances only to a client agent that requests them",
  async t => {
    const { catalog } = await openCatalog(t)
    const checks = [{ name: 'c', status: 'critical' }]
    await catalog.execute(register({ node: 'n', address: '192.0.2.1', service: { name: 'web' }, checks }))
    await catalog.execute(createQuery(queryData({ name: 'q' })))
    const queries = connect(nodeName => preparedQueries({ catalog, datacenter: 'dc1', nodeName, random: () => 0 }))
    const client = { address: '', subnet: undefined }
    const requested = await queries.resolve('q', { ...client, withCritical: true }, 0)
    t.strictSame([requested?.instances, requested?.critical?.map(({ node }) => node.node)], [[], ['n']])
    t.equal((await queries.resolve('q', client, 0))?.critical, undefined)
  },
)
