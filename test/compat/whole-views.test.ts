import t, { type Test } from 'tap'
import { Catalog, register } from '../../src/catalog/index.js'
import { openViews, ViewHub } from '../../src/cluster/index.js'
import { systemClock as clock } from '../../src/lib/async/clock.js'
import { withWholeViews } from '../../src/compat/whole-views-client.js'
import type { WholeView } from '../../src/compat/whole-views.js'
import { createRpcClient, type RpcServer } from '../../src/cluster/rpc/index.js'
import { openMemoryStore } from '../../src/store/index.js'
import { RecordingLog } from '../support/recording-log.js'
import { testSelector } from '../support/selector.js'
import { testRpcServer } from '../support/rpc-server.js'
import { until } from '../support/until.js'

/** A server with one instance of `web` that serves only the calls of release 4b75d01. */
async function legacyServer(t: Test) {
  const catalog = await Catalog.open({ store: openMemoryStore({ clock }), clock })
  const server = testRpcServer({ port: 0 })
  const legacyOnly: Pick<RpcServer, 'handle' | 'handleStream'> = {
    handle: (method, ...rest) => {
      if (method === 'view/want') server.handle(method, ...rest)
    },
    handleStream: (method, ...rest) => {
      if (method === 'view/stream') server.handleStream(method, ...rest)
    },
  }
  new ViewHub({ catalog, clock }).register(legacyOnly as RpcServer)
  await server.start()
  const rpc = createRpcClient({ clock })
  t.teardown(async () => {
    rpc.close()
    await server.close()
    catalog.close()
  })
  const add = (node: string, status: string) =>
    catalog.execute(
      register({
        node,
        address: '192.0.2.1',
        service: { name: 'web', port: 80 },
        checks: [{ name: 'up', status, serviceId: 'web' }],
      }),
    )
  await add('n1', 'passing')
  return { address: `127.0.0.1:${server.ports.lan}`, rpc, add }
}

t.test(
  'a server sends a 0.1.0 client agent all instances of a watched service after each change, not a delta',
  async t => {
    const { address, rpc, add } = await legacyServer(t)
    const messages: WholeView[] = []
    const end = new AbortController()
    const receive = (message: unknown) => messages.push(message as WholeView)
    const stream = rpc.stream(address, 'view/stream', { stream: 's' }, receive, end.signal)
    t.strictSame(await until('the greeting', () => messages[0]), { hello: 's' })
    await rpc.call(address, 'view/want', { stream: 's', add: [{ kind: 'service', name: 'web', index: 0 }] })
    const [service] = (await until('the view', () => messages[1])).services
    t.hasStrict(service, { node: 'n1', id: 'web', address: '', port: 80, weights: { passing: 1, warning: 1 } })
    t.strictSame(service?.tags, [])
    await add('n2', 'critical')
    const { nodes, checks } = await until('the change', () => messages[2])
    t.strictSame(
      [nodes.map(({ node }) => node), checks.map(({ status }) => status)],
      [
        ['n1', 'n2'],
        ['passing', 'critical'],
      ],
    )
    end.abort()
    await t.rejects(stream)
  },
)

t.test(
  'a client agent caches services and nodes from a 0.1.0 server, and skips query types that the server lacks',
  async t => {
    const { address, rpc, add } = await legacyServer(t)
    const views = openViews({
      rpc: withWholeViews(rpc),
      servers: testSelector(rpc, () => [address]),
      clock,
      log: new RecordingLog(),
    })
    const seen = await Catalog.open({ store: views.store, clock })
    t.teardown(() => {
      seen.close()
      views.close()
    })
    const exact = () => views.exact('instances', 'web', '', '')?.ready
    t.strictSame(await Promise.all([exact(), views.ready('service', 'web')]), [false, true])
    t.equal(await views.ready('node', 'n1'), true, 'a view that is added to the open stream')
    t.equal(await views.exact('nodes', '', '', '')?.ready, false)
    await add('n1', 'critical')
    t.ok(await until('the change arrives', () => seen.health.instances('web')[0]?.checks[0]?.status === 'critical'))
  },
)
