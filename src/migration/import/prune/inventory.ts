// Lists what a cluster has, including what an import would skip. Each list is in the order of deletion.

import { successful } from '../../../api-client/response.js'
import type { AgentClient } from '../../../api-client/types.js'
import { isExportedCopy } from '../../index.js'
import { text } from '../../../lib/json/lenient.js'
import { grouped } from '../../../lib/data/grouped.js'
import { fieldsOf, objectsOf, type Fields } from '../../../lib/data/plain-data.js'
import { MusterError } from '../../../lib/errors.js'
import { serfHealthCheckId } from '../../../model/catalog/health.js'
import { readOrigins } from '../../../api-client/origins.js'
import { kvWrite, type KvPair } from '../../../api-client/kv.js'
import { bindingRuleName, isBuiltin } from '../acl.js'
import { isMesh, isUnnamed, nodes, partName, queries, querySkipReason } from '../catalog.js'
import { keyBatches, pairsOf } from '../keys.js'
import { referenceOf, type ListedObject, type SourceObject } from './types.js'

/** A stale read could lack an object that exists. */
const consistent = { consistent: '' }

const rows = async (client: AgentClient, path: string): Promise<readonly Fields[]> =>
  objectsOf(await client.get(path, consistent))

const deleteAt = (path: string, id: unknown) => async (client: AgentClient) => {
  successful(await client.request('DELETE', `${path}/${encodeURIComponent(text(id))}`))
}

const managedBy = (origin: unknown) =>
  text(origin) === '' ? {} : { isManaged: true, protection: 'declared in a file, or mirrored' }

const linksOf = ({ Policies, Roles, AuthMethod }: Fields) => [
  ...objectsOf(Policies).map(({ Name }) => ({ kind: 'policies', name: text(Name) })),
  ...objectsOf(Roles).map(({ Name }) => ({ kind: 'roles', name: text(Name) })),
  ...(text(AuthMethod) === '' ? [] : [{ kind: 'auth methods', name: text(AuthMethod) }]),
]

function listedToken(row: Fields, ownAccessor: string): ListedObject {
  const name = text(row.AccessorID)
  const isOwn = name === ownAccessor
  const isLogin = text(row.AuthMethod) !== ''
  const isBound = text(row.BoundNode) !== ''
  return {
    kind: 'tokens',
    name,
    identity: text(row.CreateTime),
    description: text(row.Description),
    token: { secret: text(row.SecretID), created: Date.parse(text(row.CreateTime)), isBound },
    // A login must not prevent the revocation of its auth method or role.
    uses: isLogin && !isOwn ? [] : linksOf(row),
    isManaged: isOwn || isLogin || isBound,
    protection: isOwn ? 'this command uses it' : undefined,
    ...managedBy(row.Origin),
    remove: deleteAt('/v1/acl/token', name),
  }
}

/** @param ownAccessor the token that the client uses */
export async function listAclObjects(client: AgentClient, ownAccessor = ''): Promise<readonly ListedObject[]> {
  const list = async (kind: string, path: string, nameOf = ({ Name }: Fields) => text(Name)) =>
    (await rows(client, `/v1/acl/${kind.replace(' ', '-')}`))
      .filter(row => !isBuiltin(row))
      .map(row => ({
        kind,
        name: nameOf(row),
        identity: text(row.ID) || String(row.CreateIndex),
        uses: linksOf(row),
        ...managedBy(row.Origin),
        remove: deleteAt(path, row.ID ?? row.Name),
      }))
  return [
    ...(await rows(client, '/v1/acl/tokens')).map(row => listedToken(row, ownAccessor)),
    ...(await list('auth methods', '/v1/acl/auth-method')),
    ...(await list('binding rules', '/v1/acl/binding-rule', bindingRuleName)),
    ...(await list('roles', '/v1/acl/role')),
    ...(await list('policies', '/v1/acl/policy')),
  ]
}

const listQueries = async (
  client: AgentClient,
  origins?: ReadonlyMap<string, string>,
): Promise<readonly ListedObject[]> =>
  (await rows(client, '/v1/query'))
    .filter(row => !isUnnamed(row))
    .map(row => ({
      kind: queries.title,
      name: text(row.Name),
      identity: text(row.ID),
      isManaged: querySkipReason(row) !== undefined,
      ...managedBy(origins?.get(text(row.ID))),
      remove: deleteAt('/v1/query', row.ID),
    }))

/** Lists the selected nodes, each followed by its services and checks. */
async function listNodes(
  client: AgentClient,
  isSelected: (node: Fields, checks: readonly Fields[]) => boolean,
): Promise<readonly ListedObject[]> {
  const all = await rows(client, '/v1/catalog/nodes')
  const checksOf = grouped(await rows(client, '/v1/health/state/any'), ({ Node }) => text(Node).toLowerCase())
  const found: (readonly ListedObject[])[] = []
  for (const row of all) {
    const checks = checksOf.get(text(row.Node).toLowerCase()) ?? []
    if (!isSelected(row, checks)) continue
    const { Services } = fieldsOf(
      await client.get(`/v1/catalog/node/${encodeURIComponent(text(row.Node))}`, consistent),
    )
    found.push(nodeObjects(row, objectsOf(Object.values(fieldsOf(Services))), checks))
  }
  return found.flat()
}

function nodeObjects(row: Fields, services: readonly Fields[], checks: readonly Fields[]): readonly ListedObject[] {
  const node = { kind: nodes.title, name: text(row.Node) }
  const part = (kind: string, id: unknown) => ({ kind, name: partName(node.name, text(id)) })
  const entry = ({ CreateIndex }: Fields, selector: Fields) => ({
    identity: String(CreateIndex),
    remove: (client: AgentClient) => client.put('/v1/catalog/deregister', {}, { Node: node.name, ...selector }),
  })
  return [
    { ...node, ...entry(row, {}) },
    ...services.map(one => ({
      ...part('services', one.ID),
      ...entry(one, { ServiceID: one.ID }),
      uses: [node],
      isManaged: isMesh(one),
    })),
    ...checks.map(one => ({
      ...part('checks', one.CheckID),
      ...entry(one, { CheckID: one.CheckID }),
      uses: [node, part('services', one.ServiceID)],
    })),
  ]
}

const listedKey = ({ key, createIndex, modifyIndex, session }: KvPair, origin: string | undefined): ListedObject => ({
  kind: 'keys',
  name: key,
  identity: String(createIndex),
  protection: session === '' ? undefined : 'locked in the destination',
  ...managedBy(origin),
  remove: async client => {
    if (!(await kvWrite(client, 'DELETE', key, { cas: String(modifyIndex) })))
      throw new MusterError('CLI_ANSWER', 'it was written during the import')
  },
})

/** Reads one top-level folder at a time, and retains no values, to limit memory use. */
async function listKeys(client: AgentClient): Promise<readonly ListedObject[]> {
  const origins = await readOrigins(client, 'key', {})
  const found: ListedObject[] = []
  for (const batch of await keyBatches(client))
    for (const pair of await pairsOf(client, batch)) found.push(listedKey(pair, origins.get(pair.key)))
  return found
}

/**
 * Lists the destination's queries, keys, and the nodes that no agent, file, mirror or export manages.
 * @param excluded the key prefixes that the destination has taken over
 */
export async function listDestinationData(
  client: AgentClient,
  excluded: readonly string[],
): Promise<readonly ListedObject[]> {
  const declared = await readOrigins(client, 'node', {})
  const isExternal = (node: Fields, checks: readonly Fields[]): boolean =>
    !checks.some(({ CheckID }) => CheckID === serfHealthCheckId)
    && !declared.has(text(node.Node).toLowerCase())
    && text(node.Origin) === ''
    && !isExportedCopy({ ...node, Checks: checks })
  return [
    ...(await listQueries(client, await readOrigins(client, 'query', {}))),
    ...(await listNodes(client, isExternal)),
    ...(await listKeys(client)).filter(({ name }) => !excluded.some(prefix => name.startsWith(prefix))),
  ]
}

/** Lists the source's queries, keys, and those of its nodes that are among the `present` objects. */
export async function listSourceData(
  client: AgentClient,
  present: readonly ListedObject[],
): Promise<readonly SourceObject[]> {
  const references = new Set(present.map(referenceOf))
  // A 404 here is an error, since a cluster without keys returns an empty list.
  const keys = await client.get<readonly string[]>('/v1/kv/', { keys: '', ...consistent })
  return [
    ...(await listQueries(client)),
    ...(await listNodes(client, ({ Node }) => references.has(referenceOf({ kind: nodes.title, name: text(Node) })))),
    ...keys.map(name => ({ kind: 'keys', name })),
  ]
}
