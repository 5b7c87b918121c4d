import assert from 'node:assert'
import t from 'tap'
import { Authorizer, readRules } from '../../../../src/policy/index.js'
import { Catalog, register, type RegistrationReads } from '../../../../src/catalog/index.js'
import { ViewHub, Views } from '../../../../src/cluster/index.js'
import type { Caller } from '../../../../src/model/acl/access.js'
import { systemClock } from '../../../../src/lib/async/clock.js'
import { MusterError } from '../../../../src/lib/errors.js'
import { createRpcClient } from '../../../../src/cluster/rpc/index.js'
import { openMemoryStore } from '../../../../src/store/index.js'
import { slowClock } from '../../../support/scaled-clock.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { testSelector } from '../../../support/selector.js'
import { testRpcServer } from '../../../support/rpc-server.js'
import { until } from '../../../support/until.js'

const callerWith = (secret: string, rules: string): Caller => ({
  secret,
  token: { accessor: `accessor of ${secret}` },
  authorizer: new Authorizer([{ policy: 'p', rules: readRules(rules, 'current') }], 'deny'),
  unrestricted: false,
})

const red = 'node_prefix "" { policy = "read" } service_prefix "red" { policy = "read" }'
const blue = 'node_prefix "" { policy = "read" } service_prefix "blue" { policy = "read" }'

/** A server whose views are under access control, and an agent whose DNS has the token `own`. */
async function open() {
  const store = openMemoryStore({ clock: systemClock })
  const catalog = await Catalog.open({ store, clock: systemClock })
  for (const name of ['red', 'blue'])
    await catalog.execute(register({ node: 'n1', address: '192.0.2.1', service: { name, id: name, port: 80 } }))
  const holders = new Map<string, Caller | MusterError>([
    ['red1', callerWith('red1', red)],
    ['red2', callerWith('red2', `${red} key "x" { policy = "write" }`)],
    ['blue', callerWith('blue', blue)],
    ['own', callerWith('own', red)],
  ])
  const resolvedTokens: string[] = []
  const callerOf = (token: string): Caller => {
    resolvedTokens.push(token)
    const found = holders.get(token)
    if (found === undefined) throw new MusterError('ACL_NOT_FOUND', 'ACL not found', { status: 403 })
    if (found instanceof MusterError) throw found
    return found
  }
  const hub = new ViewHub({ catalog, clock: systemClock, callerOf })
  const server = testRpcServer({ port: 0 })
  hub.register(server)
  await server.start()
  const rpc = createRpcClient({ clock: systemClock })
  const servers = testSelector(rpc, () => [`127.0.0.1:${server.ports.lan}`])
  const views = new Views({ rpc, servers, clock: slowClock, log: new RecordingLog(), token: () => 'own' })
  const close = async (): Promise<void> => {
    views.close()
    rpc.close()
    await server.close()
    catalog.close()
    await store.close()
  }
  const fingerprintOf = (token: string): string => callerOf(token).authorizer.view('node', 'service')
  return { catalog, holders, resolvedTokens, hub, views, fingerprintOf, close }
}

const names = (catalog: RegistrationReads): readonly string[] => catalog.services.ofNode('n1').map(({ name }) => name)

void t.test(
  "a client agent's cached catalog data is filtered by ACL token, and is shared by tokens with equal permissions",
  async t => {
    const { hub, views, fingerprintOf, close } = await open()
    t.teardown(close)
    const [one, two, other] = ['red1', 'red2', 'blue'].map(token =>
      views.exact('node-entries', 'n1', fingerprintOf(token), token),
    )
    for (const view of [one, two, other]) t.equal(await view?.ready, true)
    t.equal(one?.catalog, two?.catalog)
    t.strictSame(
      [one, other].map(view => view && names(view.catalog)),
      [['red'], ['blue']],
    )
    t.equal(one?.catalog.isFiltered, true)
    t.equal(hub.size.views, 2)
  },
)

void t.test(
  "a client agent's catalog subscription is denied if it claims a permissions hash that does not match its token",
  async t => {
    const { views, fingerprintOf, close } = await open()
    t.teardown(close)
    for (const [fingerprint, token] of [
      [fingerprintOf('blue'), 'red1'],
      [fingerprintOf('blue'), 'nobody'],
      ['', 'red1'],
      ['', ''],
    ] as const)
      t.equal(await views.exact('node-entries', 'n1', fingerprint, token)?.ready, false)
    t.equal(
      await views.exact('node-entries', 'n1', fingerprintOf('blue'), 'blue')?.ready,
      true,
      'a matching token is accepted',
    )
  },
)

void t.test(
  'a server stops streaming catalog changes to a client agent once the token is deleted or loses permissions',
  async t => {
    const { catalog, holders, views, fingerprintOf, close } = await open()
    t.teardown(close)
    const seen = await Catalog.open({ store: views.store, clock: systemClock })
    t.teardown(() => {
      seen.close()
    })
    const view = views.exact('node-entries', 'n1', fingerprintOf('red1'), 'red1') ?? assert.fail()
    t.equal(await view.ready, true)
    for (const name of ['red', 'blue']) t.equal(await views.ready('service', name), true)
    t.strictSame(names(seen), ['red'], "DNS sees what the agent's token may read")
    holders.delete('red1')
    holders.set('own', callerWith('own', blue))
    await catalog.execute(register({ node: 'n1', address: '192.0.2.1', service: { name: 'red', id: 'red', port: 81 } }))
    await until('the view of the deleted token is invalidated', () => view.catalog.source.index === -1)
    t.equal(view.catalog.services.get('n1', 'red')?.port, 80, 'the change was not delivered')
    await until('DNS no longer sees red', () => !names(seen).includes('red'))
    views.reopen()
    await until('DNS sees blue after the views are reopened', () => names(seen).join() === 'blue')
  },
)

void t.test(
  'a server delays streaming a catalog change to a client agent while it cannot resolve the ACL token',
  async t => {
    const { catalog, holders, resolvedTokens, views, fingerprintOf, close } = await open()
    t.teardown(close)
    const view = views.exact('node-entries', 'n1', fingerprintOf('red1'), 'red1') ?? assert.fail()
    t.equal(await view.ready, true)
    const port = (): number | undefined => view.catalog.services.get('n1', 'red')?.port
    holders.set('red1', new MusterError('STORE_NO_LEADER', 'No cluster leader'))
    const { length } = resolvedTokens
    await catalog.execute(register({ node: 'n1', address: '192.0.2.1', service: { name: 'red', id: 'red', port: 81 } }))
    await until('the server has tried to resolve the token', () => resolvedTokens.length > length)
    t.equal(port(), 80)
    holders.set('red1', callerWith('red1', red))
    await until('the change is delivered once the token resolves', () => port() === 81)
  },
)

void t.test(
  "a client agent's cached catalog data is invalidated when its ACL token loses access, even without a data change",
  async t => {
    const { holders, hub, views, fingerprintOf, close } = await open()
    t.teardown(close)
    const { catalog, ready } = views.exact('node-entries', 'n1', fingerprintOf('red1'), 'red1') ?? assert.fail()
    t.equal(await ready, true)
    holders.set('red1', callerWith('red1', blue))
    await until('the view is invalidated', () => catalog.source.index === -1, 10_000)
    t.equal(hub.size.views, 0)
  },
)
