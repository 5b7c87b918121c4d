// What the mirror must neither copy nor delete.
import t, { type Test } from 'tap'
import { markKey } from '../../../src/migration/export/mark.js'
import { excludePrefix } from '../../../src/migration/mirror/exclusions.js'
import { copiesBelow, copyKeys } from '../../../src/migration/mirror/keys.js'
import { NodeMirror } from '../../../src/migration/mirror/nodes.js'
import { kvPut, register, startMirror } from '../../../src/catalog/index.js'
import { kvData, openCatalog } from '../../catalog/samples.js'
import { startApiStub } from '../../support/api-stub.js'

const { signal } = new AbortController()
const node = (Node: string, more: object = {}) => ({ Node, Address: '192.0.2.1', ...more })
const firstFails = (What: string) => ({ 'PUT /v1/txn': { status: 409, body: { Errors: [{ OpIndex: 0, What }] } } })

/** A mirror of `app/` without `app/own/`. */
async function mirror(t: Test, responses: Parameters<typeof startApiStub>[1] = {}) {
  const { catalog } = await openCatalog(t)
  const { port, requests } = await startApiStub(t, responses)
  const source = { address: `http://127.0.0.1:${port}`, token: 'secret', caCert: '' }
  await catalog.execute(startMirror({ address: source.address, prefixes: ['app/'], excluded: ['app/own/'] }))
  const deps = { catalog, source, onOwnCopies: () => undefined }
  const nodeMirror = new NodeMirror(deps)
  const copy = (...nodes: readonly { Node: string }[]) =>
    nodeMirror.copy({ nodes: new Map(nodes.map(one => [one.Node, one])), fullReads: 1 }, signal)
  return { catalog, deps, requests, copy, names: () => [...catalog.nodes.all()].map(one => one.node).sort() }
}

void t.test('keys under an excluded prefix are not copied, and do not count as copies', async t => {
  const { catalog, deps } = await mirror(t)
  await catalog.execute(kvPut(kvData('app/own/a', 'local')))
  const listing = ['app/a', 'app/own/a'].map(Key => ({ Key, Value: '' }))
  t.equal((await copyKeys(deps, 'app/', signal, listing)).counts.objects, 1)
  t.equal(catalog.kv.get('app/own/a')?.value.toString(), 'local')
  t.strictSame(
    copiesBelow(catalog, 'app/').map(({ key }) => key),
    ['app/a'],
  )
})

void t.test("the keys of muster's own locks stay writable while all keys are mirrored", async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(startMirror({ address: 'http://192.0.2.1', prefixes: [''], excluded: [] }))
  for (const key of ['muster/drain', 'muster/deploy/.lock']) await t.resolves(catalog.execute(kvPut(kvData(key, ''))))
  await t.rejects(catalog.execute(kvPut(kvData('muster/drains', ''))), /mirror/)
})

void t.test('a lock in Consul under an excluded prefix does not prevent a wider exclusion', async t => {
  const { catalog, deps } = await mirror(t, { 'GET /v1/kv/app': { body: [{ Key: 'app/own/lock', Session: 's' }] } })
  await excludePrefix(deps, 'app', signal)
  t.notOk(catalog.mirror.covers('app/a'))
})

void t.test('a mirrored node is removed, and not copied again, once another cluster exports it', async t => {
  const { copy, names } = await mirror(t)
  await copy(node('a'), node('b'))
  await copy(node('a'), node('b', { Meta: { [markKey]: 'other' } }))
  t.strictSame(names(), ['a'])
})

void t.test('a node that was registered here is not looked up in Consul for removal', async t => {
  const { catalog, copy, names, requests } = await mirror(t, firstFails("node doesn't exist"))
  await catalog.execute(register({ node: 'local', address: '192.0.2.2' }))
  await copy(node('a'))
  t.strictSame([names(), requests], [['a', 'local'], []])
})

void t.test('a service that Consul hides from the token retains its checks', async t => {
  const { catalog, copy } = await mirror(t, firstFails('Permission denied'))
  const Checks = [{ CheckID: 'up', Name: 'up', Status: 'critical', ServiceID: 'web' }]
  await copy(node('a', { Services: [{ ID: 'web', Service: 'web' }], Checks }))
  await copy(node('a'))
  t.equal(catalog.checks.get('a', 'up')?.status, 'critical')
})
