import { successful } from '../../api-client/response.js'
import type { AgentClient } from '../../api-client/types.js'
import { exportedCopyReason, isExportedCopy, queryProblem, tokenSecrets } from '../index.js'
import { MusterError } from '../../lib/errors.js'
import { text } from '../../lib/json/lenient.js'
import { grouped } from '../../lib/data/grouped.js'
import { serfHealthCheckId } from '../../model/catalog/health.js'
import { fieldsOf, sameData, without, type Fields } from '../../lib/data/plain-data.js'
import { contentOf, withoutUnsupported } from './content.js'
import type { ImportItem, ImportKind, ImportReadContext } from './types.js'

/** An external node (one without an agent) with its services and checks. */
interface ExternalNode {
  readonly node: Fields
  readonly services: readonly Fields[]
  readonly checks: readonly Fields[]
}

/** Regular services have no kind or the kind `typical`. */
export const isMesh = ({ Kind: kind }: Fields): boolean => !['', 'typical'].includes(text(kind))

async function readNodes({ client, skipped }: ImportReadContext): Promise<readonly ImportItem[]> {
  const checks = grouped(await client.get<readonly Fields[]>('/v1/health/state/any'), ({ Node }) => text(Node))
  const items: ImportItem[] = []
  for (const node of await client.get<readonly Fields[]>('/v1/catalog/nodes')) {
    const name = text(node.Node)
    const nodeChecks = checks.get(name) ?? []
    if (isExportedCopy({ ...node, Checks: nodeChecks })) {
      skipped.add('node', exportedCopyReason, name)
      continue
    }
    if (nodeChecks.some(({ CheckID }) => CheckID === serfHealthCheckId)) {
      skipped.add('node', 'managed by an agent, which registers it and its services: run muster there', name)
      continue
    }
    const found = fieldsOf(await client.get(`/v1/catalog/node/${encodeURIComponent(name)}`))
    // The node was deregistered since it was listed.
    if (found.Node === undefined) continue
    const services = Object.values(fieldsOf(found.Services))
      .map(fieldsOf)
      .map(service => withoutUnsupported(service, 'AI', skipped, text(service.ID)))
    for (const service of services.filter(isMesh))
      skipped.add('service', 'service mesh data, which muster does not support', text(service.ID))
    items.push(
      nodeItem({ node: fieldsOf(found.Node), services: services.filter(one => !isMesh(one)), checks: nodeChecks }),
    )
  }
  return items
}

/** Sessions are not copied, so a session check is critical until the destination has its own session. */
const withoutSession = (check: Fields): Fields =>
  check.Type === 'session' ? { ...check, Status: 'critical', Output: '' } : check

const derivedCheckFields = ['ServiceTags', 'ServiceName', 'StatusSince', 'ExposedPort']

/** Keys the node's services and checks by ID so that their order does not affect comparison. */
function nodeItem({ node, services, checks }: ExternalNode): ImportItem {
  const ids = new Set(['', ...services.map(({ ID }) => text(ID))])
  const name = text(node.Node)
  return {
    name,
    id: name,
    content: {
      node: contentOf(without(node, 'Datacenter')),
      services: Object.fromEntries(
        services.map(service => [text(service.ID), contentOf(without(service, 'Datacenter', 'Proxy', 'Connect'))]),
      ),
      checks: Object.fromEntries(
        checks
          .filter(({ ServiceID }) => ids.has(text(ServiceID)))
          .map(withoutSession)
          .map(check => [text(check.CheckID), contentOf(without(check, ...derivedCheckFields))]),
      ),
    },
  }
}

/** A registration removes no other service or check, and derives a check's type from its definition if it has none. */
function isNodeCurrent(desired: Fields, present: Fields): boolean {
  // The destination retains its own spelling of the node's name.
  const unnamed = (entry: unknown): Fields => without(fieldsOf(entry), 'Node')
  const hasAll = (part: 'services' | 'checks'): boolean =>
    Object.entries(fieldsOf(desired[part])).every(([id, entry]) => {
      const existing = unnamed(fieldsOf(present[part])[id])
      return [existing, without(existing, 'Type')].some(one => sameData(unnamed(entry), one))
    })
  return sameData(unnamed(desired.node), unnamed(present.node)) && hasAll('services') && hasAll('checks')
}

async function writeNode(
  client: AgentClient,
  { name, content }: ImportItem,
  existing: ImportItem | undefined,
): Promise<void> {
  if (existing === undefined && (await hasAgent(client, name)))
    throw new MusterError(
      'CLI_ANSWER',
      'an agent with this name runs in the destination cluster and manages the node itself',
    )
  const { Meta: meta, ...node } = fieldsOf(content.node)
  const nodeFields = { ...node, NodeMeta: meta }
  await client.put('/v1/catalog/register', {}, nodeFields)
  for (const service of Object.values(fieldsOf(content.services)))
    await client.put('/v1/catalog/register', {}, { ...nodeFields, Service: service })
  const checks = Object.values(fieldsOf(content.checks))
  if (checks.length > 0) await client.put('/v1/catalog/register', {}, { ...nodeFields, Checks: checks })
}

async function hasAgent(client: AgentClient, node: string): Promise<boolean> {
  const checks = await client.get<readonly Fields[]>(`/v1/health/node/${encodeURIComponent(node)}`)
  return checks.some(({ CheckID }) => CheckID === serfHealthCheckId)
}

/** The name of a node's service or check in a report. */
export const partName = (node: string, id: string): string => `${encodeURIComponent(node.toLowerCase())}/${id}`

/** External nodes with their services and checks. */
export const nodes: ImportKind = {
  title: 'nodes without an agent',
  read: readNodes,
  isCurrent: isNodeCurrent,
  reveals: ({ name, content }) => [
    { resource: 'node', name },
    ...Object.values(fieldsOf(content.services)).map(one => ({
      resource: 'service' as const,
      name: text(fieldsOf(one).Service),
    })),
  ],
  newParts: ({ name, content }, existing) =>
    ['services', 'checks'].flatMap(kind =>
      Object.keys(fieldsOf(content[kind]))
        .filter(id => !Object.hasOwn(fieldsOf(existing?.content[kind]), id))
        .map(id => ({ kind, name: partName(name, id) })),
    ),
  write: writeNode,
}

/** A template without a name is the catch-all template. */
export const isUnnamed = ({ Name, Template }: Fields): boolean =>
  text(Name) === '' && text(fieldsOf(Template).Type) === ''

export function querySkipReason(query: Fields): string | undefined {
  if (text(query.Session) !== '') return 'bound to a session'
  return isUnnamed(query) ? 'has no name, and its copy would get another ID' : queryProblem(query)
}

/** Prepared queries. Those bound to a session are skipped because the session does not exist in the destination. */
export const queries: ImportKind = {
  title: 'prepared queries',
  read: async ({ client, skipped }) =>
    (await client.get<readonly Fields[]>('/v1/query')).flatMap(query => {
      const name = text(query.Name)
      const problem = querySkipReason(query)
      if (problem !== undefined) {
        skipped.add('prepared query', problem, name)
        return []
      }
      const content = contentOf(without(query, 'ID'))
      if (query.Token === '<hidden>') skipped.add('token of a prepared query', 'not visible to the -from token', name)
      return [{ name, id: text(query.ID), content: query.Token === '<hidden>' ? without(content, 'Token') : content }]
    }),
  reveals: ({ name, content }) => [{ resource: 'query', name }, ...(text(content.Token) === '' ? [] : [tokenSecrets])],
  write: async (client, { content }, existing) => {
    if (existing !== undefined) await client.put(`/v1/query/${existing.id}`, {}, content)
    else successful(await client.request('POST', '/v1/query', {}, JSON.stringify(content)))
  },
}

/** Kinds of service mesh config entries. The API lists entries only by kind. */
const configKinds = [
  ...['service-defaults', 'proxy-defaults', 'service-router', 'service-splitter', 'service-resolver', 'mesh'],
  ...['ingress-gateway', 'terminating-gateway', 'api-gateway', 'http-route', 'tcp-route', 'exported-services'],
  ...['sameness-group', 'jwt-provider', 'inline-certificate', 'file-system-certificate'],
  ...['control-plane-request-limit', 'rate-limit', 'inference-gateway'],
]

/** Reports service mesh objects, none of which are copied. Clusters without a mesh lack these endpoints. */
export async function reportMesh({ client, skipped }: ImportReadContext): Promise<void> {
  const reason = 'service mesh data, which muster does not support'
  const read = async (path: string): Promise<readonly Fields[]> => {
    const { status, body } = await client.request('GET', path)
    if (status === 403) skipped.add('list of the service mesh', 'the -from token cannot read it', path)
    return status === 200 && body.startsWith('[') ? (JSON.parse(body) as readonly Fields[]) : []
  }
  for (const { SourceName, DestinationName, Action } of await read('/v1/connect/intentions'))
    skipped.add('intention', reason, `${text(SourceName)} -> ${text(DestinationName)} ${text(Action)}`.trim())
  for (const kind of configKinds)
    for (const { Name } of await read(`/v1/config/${kind}`))
      skipped.add('config entry', reason, `${kind}/${text(Name)}`)
}
