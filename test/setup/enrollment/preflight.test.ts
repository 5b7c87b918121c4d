import t, { type Test } from 'tap'
import { preflight } from '../../../src/setup/enrollment/preflight.js'
import { createQuery, kvPut, putDeclaredKey, register, type CatalogCommand } from '../../../src/catalog/index.js'
import { errorMessage } from '../../../src/lib/errors.js'
import { readEncryptionKey } from '../../../src/lib/tls/encryption-key.js'
import { queryData, queryId } from '../../catalog/queries/samples.js'
import { kvData, openCatalog } from '../../catalog/samples.js'
import type { Files } from '../../declared/datacenter.js'
import { testKeys } from '../../support/identity.js'
import { needs } from '../../support/needs.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { etcdData, startConfig } from '../../app/start-config.js'

interface Machine {
  readonly written?: object
  readonly data?: Files
  readonly stored?: CatalogCommand<unknown>
  readonly server?: boolean
  readonly isOwnCluster?: boolean
  readonly isListening?: boolean
}

const ca = readEncryptionKey(testKeys.one).servers.publicKey

/** Returns `fit`, or why the machine cannot enroll. */
async function check(t: Test, { written = {}, data, stored, server = false, ...agent }: Machine) {
  const { isOwnCluster = false, isListening = true } = agent
  const { catalog } = await openCatalog(t)
  if (stored !== undefined) await catalog.execute(stored)
  const config = startConfig(t, written, data)
  return preflight(
    { server, ca, secret: '', addresses: [] },
    { config, catalog, node: 'web', isOwnCluster, isListening },
  ).then(() => 'fit', errorMessage)
}

void t.test('a single server does not enroll if that would lose its keys, other nodes or queries', async t => {
  const address = '192.0.2.1'
  t.equal(await check(t, { stored: register({ node: 'Web', address }) }), 'fit')
  t.match(await check(t, { stored: kvPut(kvData('a')) }), 'holds 1 keys that would be lost')
  t.match(await check(t, { stored: register({ node: 'db', address }) }), 'holds 1 other nodes that')
  t.match(await check(t, { stored: createQuery(queryData({ id: queryId(1), name: 'q' })) }), 'holds 1 prepared')
})

void t.test(
  'a new server enrolls with the keys that its files declare, unless they were changed',
  needs('Linux'),
  async t => {
    const directory = temporaryDirectory(t, { b: 'default' })
    const kv = [
      { key: 'a', value: 'default', initial: true },
      { prefix: 'app/', directory, initial: true },
    ]
    // The wrong key ends the check before it needs etcd.
    const server = { written: { kv, encrypt: testKeys.other }, server: true }
    const declared = putDeclaredKey(kvData('c'), { location: 'keys.json:1' })
    for (const stored of [declared, kvPut(kvData('a', 'default')), kvPut(kvData('app/b', 'default'))])
      t.match(await check(t, { ...server, stored }), /is not the key/)
    for (const [key, value] of [
      ['a', 'changed'],
      ['app/b', 'def'],
      ['app/c', 'default'],
    ] as const)
      t.match(await check(t, { ...server, stored: kvPut(kvData(key, value)) }), 'holds 1 keys')
    t.match(await check(t, { stored: declared }), 'holds 1 keys', 'a client agent cannot declare them')
  },
)

void t.test('a server with etcd data enrolls only as a server of its own cluster', needs('Linux'), async t => {
  const hasData = /has the data of a server/
  t.match(await check(t, { data: etcdData, server: true }), hasData)
  t.match(await check(t, { data: etcdData, isOwnCluster: true }), hasData)
  t.match(await check(t, { data: { 'store/move-to-etcd': '' } }), hasData)
  const written = { encrypt: testKeys.other }
  t.match(await check(t, { written, data: etcdData, server: true, isOwnCluster: true }), /is not the key/)
})

void t.test('a machine does not enroll with a role, a key or a token that would override the result', async t => {
  t.equal(await check(t, { written: { encrypt: testKeys.one } }), 'fit')
  t.match(await check(t, { written: { encrypt: testKeys.other } }), /is not the key/)
  t.match(await check(t, { written: { acl: { tokens: { agent: 'own' } } } }), /has tokens already/)
  t.match(await check(t, { data: { 'acl-tokens.json': { agent: 'own' } } }), /has tokens already/)
  t.match(await check(t, { written: { server: true } }), /contradicts/)
  t.match(await check(t, { written: { server: true, bootstrap: true }, server: true }), /contradicts/)
  t.match(await check(t, { written: { server: false }, server: true }), /contradicts/)
})

void t.test('the advice to remove acl.tokens starts with a backup of the management token', async t => {
  const { catalog } = await openCatalog(t)
  const config = startConfig(t, { acl: { tokens: { agent: 'own' } } })
  const deps = { config, catalog, node: 'web', isOwnCluster: false, isListening: true }
  await t.rejects(preflight({ server: false, ca, secret: '', addresses: [] }, deps), {
    code: 'ENROLL_UNFIT',
    hint: /back up any acl.tokens.initial_management.*remove acl.tokens/,
  })
})

void t.test('a machine does not enroll while another program has its cluster port', async t => {
  const other = testRpcServer()
  await other.start()
  t.teardown(() => other.close())
  const written = { ports: { serf_lan: other.ports.lan } }
  t.equal(await check(t, { written, isListening: false }), `the agent cannot listen on 127.0.0.1:${other.ports.lan}`)
  t.equal(await check(t, { written }), 'fit', 'the port is its own')
})
