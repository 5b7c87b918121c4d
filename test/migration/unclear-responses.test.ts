// An error or an empty list from Consul must count neither as "it is gone" nor as "it is public".
import t, { type Test } from 'tap'
import { readMembers } from '../../src/migration/export/members.js'
import { queryConsul } from '../../src/migration/mirror/consul-client.js'
import { findExposure } from '../../src/migration/mirror/exposure.js'
import { filterExisting, unlistedKey } from '../../src/migration/mirror/unlisted.js'
import { publicAt, publicBy, tokenSecrets } from '../../src/migration/protection.js'
import { findExposedInSnapshot } from '../../src/migration/snapshot-exposure.js'
import { createQuery } from '../../src/catalog/index.js'
import { unrestrictedCaller } from '../../src/policy/index.js'
import { queryData, queryId } from '../catalog/queries/samples.js'
import { openCatalog } from '../catalog/samples.js'
import { startApiStub } from '../support/api-stub.js'
import { callerAllowed } from '../support/caller.js'
import { runningCache } from './cache/running-cache.js'

const { signal } = new AbortController()
const rejected = { code: 'MIRROR_REFUSED' }

async function consul(t: Test, responses: Parameters<typeof startApiStub>[1]) {
  const { port } = await startApiStub(t, responses)
  return { address: `http://127.0.0.1:${port}`, token: 'secret', caCert: '' }
}

void t.test('a failed query is an error, and not an empty result', async t => {
  for (const status of [403, 500]) {
    const api = await consul(t, { 'GET /v1/kv/': { status } })
    await t.rejects(queryConsul(api, '/v1/kv/', 0, signal), rejected)
  }
})

void t.test('an unlisted key counts as deleted only if Consul reports that it does not exist', async t => {
  const keys = ['gone', 'denied', 'present'].map(unlistedKey)
  const Errors = ['key "gone" doesn\'t exist', 'Permission denied'].map((What, OpIndex) => ({ OpIndex, What }))
  const api = await consul(t, { 'PUT /v1/txn': { status: 409, body: { Errors } } })
  t.strictSame(await filterExisting(api, keys, signal), keys.slice(1))
  await t.rejects(filterExisting(await consul(t, { 'PUT /v1/txn': { status: 500 } }), keys, signal), rejected)
})

void t.test('the export does not act on a Consul that hides its nodes or its members', async t => {
  const api = await consul(t, { 'GET /v1/internal/ui/nodes': { body: [] }, 'GET /v1/agent/members': { body: [] } })
  await t.rejects(runningCache(t, api).read(signal), /shows no nodes/)
  await t.rejects(readMembers(api, signal), /shows no nodes/)
})

void t.test('a new mirror does not pass its check of exposure on a source that it cannot list', async t => {
  const { catalog } = await openCatalog(t)
  const deps = { catalog, prefixes: ['app'], anyone: [unrestrictedCaller.authorizer] }
  for (const [nodes, status] of [
    [[], 404],
    [[{ Node: 'a' }], 403],
  ] as const) {
    const source = await consul(t, {
      'GET /v1/internal/ui/nodes': { body: nodes },
      'GET /v1/kv/app': { status },
      'POST /v1/internal/acl/authorize': { status: 401 },
    })
    await t.rejects(findExposure({ ...deps, source, cache: runningCache(t, source) }, signal), rejected)
  }
})

void t.test('a cluster that does not report what is public is a protected source and an open destination', async t => {
  const objects = [{ resource: 'key', name: 'a' }] as const
  const publicWith = (side: 'source' | 'destination', status: number) =>
    publicAt(side, () => Promise.resolve({ status, body: '[]' }))(objects)
  for (const status of [403, 404, 405])
    t.strictSame([await publicWith('source', status), await publicWith('destination', status)], [[], objects])
  await t.rejects(publicWith('destination', 500), rejected)
})

void t.test('token secrets are public with acl:write, also those in the queries of a snapshot', async t => {
  const publicWith = (permission: string) => publicBy(callerAllowed(permission).authorizer)([tokenSecrets])
  t.strictSame([await publicWith('acl:read'), await publicWith('acl:write')], [[], [tokenSecrets]])
  const { catalog } = await openCatalog(t)
  await catalog.execute(createQuery(queryData({ id: queryId(1), name: 'q', token: 'secret' })))
  t.ok((await findExposedInSnapshot(catalog, undefined, { datacenter: 'dc1', now: 0 })).includes(tokenSecrets))
})
