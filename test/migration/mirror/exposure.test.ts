import t, { type Test } from 'tap'
import { findExposure } from '../../../src/migration/mirror/exposure.js'
import { NodeMirror } from '../../../src/migration/mirror/nodes.js'
import { startMirror } from '../../../src/catalog/index.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { openCatalog } from '../../catalog/samples.js'
import { startApiStub, type StubResponse } from '../../support/api-stub.js'
import { runningCache } from '../cache/running-cache.js'

const { signal } = new AbortController()
const nodes = [{ Node: 'db', Address: '192.0.2.1' }]

/** A Consul that requires a token for everything. */
async function consul(t: Test, listing: StubResponse = { body: nodes }) {
  const { port } = await startApiStub(t, {
    'GET /v1/internal/ui/nodes': listing,
    'POST /v1/internal/acl/authorize': { body: [] },
  })
  return { address: `http://127.0.0.1:${port}`, token: 'secret', caCert: '' }
}

/** A cluster without ACLs that has mirrored the nodes of a source. */
async function mirrored(t: Test, source: Awaited<ReturnType<typeof consul>>) {
  const { catalog } = await openCatalog(t)
  await catalog.execute(startMirror({ address: source.address, prefixes: [], excluded: [] }))
  const snapshot = { nodes: new Map(nodes.map(node => [node.Node, node])), fullReads: 1 }
  await new NodeMirror({ catalog, source, onOwnCopies: () => undefined }).copy(snapshot, signal)
  return { catalog, source, cache: runningCache(t, source), prefixes: [], anyone: [unrestrictedCaller.authorizer] }
}

void t.test('copies from one source do not excuse exposing the data of another', async t => {
  const deps = await mirrored(t, await consul(t))
  t.equal((await findExposure(deps, signal))?.isEstablished, true)
  t.equal((await findExposure({ ...deps, source: await consul(t) }, signal))?.isEstablished, false)
})

void t.test('a listing that cannot be read does not count as exposing nothing', async t => {
  await t.rejects(findExposure(await mirrored(t, await consul(t, { body: '[{' })), signal))
})
