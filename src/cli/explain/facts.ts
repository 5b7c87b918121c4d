// Collects from the HTTP API what decides whether a service is in DNS.
import { serfHealthCheckId, silentAgentOutput } from '../../catalog/model/health.js'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { nearest } from '../../lib/text/nearest.js'
import { sameName } from '../../lib/text/same-name.js'
import type { Client, Query } from '../api/client.js'
import type { CheckRow } from '../services/check-lines.js'
import { readDenials, type Denial } from '../services/sync-denials.js'

const concurrency = 16
/** How many instances on other nodes are looked up on their agents. */
const maxRemoteLookups = 200
const remoteTimeoutMs = 5000

export interface TagCheckRow {
  readonly Status: string
  readonly Output: string
  readonly StatusSince?: string
}

/** A service in the catalog or on its agent. Only the agent knows `Origin` and `TagsFromChecks`. */
export interface ServiceRow {
  readonly ID: string
  readonly Service: string
  readonly Address: string
  readonly Port: number
  readonly Tags: readonly string[] | null
  readonly Priority?: number
  readonly Ports?: readonly { readonly Name: string; readonly Port: number }[]
  readonly Origin?: string
  readonly TagsFromChecks?: Readonly<Record<string, TagCheckRow>>
}

export interface InstanceFacts {
  readonly node: string
  readonly nodeAddress: string
  /** As the catalog has it, or else as its agent does. */
  readonly service: ServiceRow
  readonly isInCatalog: boolean
  /** As its agent has it, or why that is unknown. */
  readonly declared: ServiceRow | string
  readonly checks: readonly CheckRow[]
  readonly denial: Denial | undefined
}

/** `/v1/agent/dns` */
export interface DnsFacts {
  readonly Node: string
  readonly Enabled: boolean
  readonly Domain: string
  readonly OnlyPassing: boolean
  readonly Token?: {
    readonly Valid: boolean
    readonly AccessorID: string
    readonly DeniedServices: readonly string[]
    readonly DeniedNodes: readonly string[]
  }
}

export interface Facts {
  readonly instances: readonly InstanceFacts[]
  /** Whether the caller's token may hide instances. */
  readonly isPartial: boolean
  /** Undefined without agent:read, or on an older agent. */
  readonly dns: DnsFacts | undefined
  /** What could not be found out, and possible reasons why there is no instance. */
  readonly notes: readonly string[]
}

interface HealthRow {
  readonly Node: { readonly Node: string; readonly Address: string }
  readonly Service: ServiceRow
  readonly Checks: readonly CheckRow[]
}

/** Returns undefined if the agent rejects the request. */
const optional = <Body>(client: Client, path: string, query: Query = {}): Promise<Body | undefined> =>
  client.get<Body>(path, query).catch((error: unknown) => {
    if (error instanceof MusterError && error.code === 'CLI_ANSWER') return undefined
    throw error
  })

/** @throws MusterError if the agent or the catalog is unreachable */
export async function collectFacts(client: Client, name: string): Promise<Facts> {
  // DNS answers from the local copy of the catalog too, also without a leader.
  const [{ headers, bytes }, services, checks, denials] = await Promise.all([
    client.download(`/v1/health/service/${encodeURIComponent(name)}`, { stale: '' }),
    client.get<Record<string, ServiceRow>>('/v1/agent/services'),
    client.get<Record<string, CheckRow>>('/v1/agent/checks'),
    readDenials(client),
  ])
  const health = JSON.parse(bytes.toString('utf8')) as readonly HealthRow[]
  // A request without a token gets only the hint.
  const isPartial = 'x-consul-results-filtered-by-acls' in headers || 'x-muster-hint' in headers
  const own = Object.values(services).filter(({ Service }) => sameName(Service, name))
  const localChecks = Object.values(checks)
  const names = [name, ...own.map(one => one.Service), ...health.map(one => one.Service.Service)]
  const nodes = health.map(({ Node }) => Node.Node)
  const { status, body } = await client.request('GET', '/v1/agent/dns', {
    services: [...new Set(names)],
    nodes: [...new Set(nodes)],
  })
  const dns = status === 200 ? (JSON.parse(body) as DnsFacts) : undefined
  // Such an agent also ignores `?node=`, and would describe its own service.
  const isOld = status === 404
  const self = dns?.Node ?? localChecks[0]?.Node
  const ownOf = ({ Node, Service }: HealthRow) =>
    sameName(Node.Node, self ?? '') ? own.find(({ ID }) => ID === Service.ID) : undefined
  const denialOf = (id: string) =>
    denials.find(({ Kind, ID }) => (Kind === 'check' ? checks[ID]?.ServiceID : Kind === 'service' && ID) === id)
  let lookups = 0
  const listed = await mapConcurrently(health, concurrency, async (row): Promise<InstanceFacts> => {
    const local = ownOf(row)
    const declared = local ?? (isOld || ++lookups > maxRemoteLookups ? 'not looked up' : await declaredOn(client, row))
    const { Node, Service: service, Checks } = row
    const denial = local && denialOf(local.ID)
    return { node: Node.Node, nodeAddress: Node.Address, service, isInCatalog: true, declared, checks: Checks, denial }
  })
  const found = new Set(listed.filter(({ node }) => sameName(node, self ?? node)).map(({ service }) => service.ID))
  const unlisted = own
    .filter(({ ID }) => !found.has(ID))
    .map(service => ({
      node: self ?? '',
      nodeAddress: '',
      service,
      isInCatalog: false,
      declared: service,
      checks: localChecks.filter(({ ServiceID }) => ServiceID === '' || ServiceID === service.ID),
      denial: denialOf(service.ID),
    }))
  const instances = [...listed, ...unlisted]
  const notes = [
    ...silentNotes(health),
    ...(dns === undefined
      ? [
          `the DNS settings and the DNS token were not checked, which requires ${isOld ? 'a newer agent' : 'agent:read'}`,
        ]
      : []),
    ...(isPartial ? [`to see every instance, use a token with service:read on "${name}" and node:read`] : []),
    ...(instances.length === 0 && !isPartial ? await absenceNotes(client, name) : []),
  ]
  return { instances, isPartial, dns, notes }
}

const isSilent = ({ Checks }: HealthRow): boolean =>
  Checks.some(({ CheckID, Output }) => CheckID === serfHealthCheckId && Output === silentAgentOutput)

const silentNotes = (health: readonly HealthRow[]): readonly string[] =>
  [...new Set(health.filter(isSilent).map(({ Node }) => Node.Node))].map(
    node => `the agent of ${node} is not in contact with a server, so the results of its checks are frozen`,
  )

async function declaredOn(client: Client, { Node, Service, Checks }: HealthRow): Promise<ServiceRow | string> {
  if (!Checks.some(({ CheckID }) => CheckID === serfHealthCheckId))
    return 'no agent declares it; it was written to the catalog directly'
  const path = `/v1/agent/service/${encodeURIComponent(Service.ID)}`
  const timeout = AbortSignal.timeout(remoteTimeoutMs)
  try {
    return await client.get<ServiceRow>(path, { node: Node.Node }, timeout)
  } catch (error) {
    return timeout.aborted ? 'its agent does not respond' : errorMessage(error)
  }
}

interface Problem {
  readonly Severity: string
  readonly Text: string
  readonly Origin?: string
}

/** A similar name, and the errors that keep files and containers of this agent from declaring anything. */
async function absenceNotes(client: Client, name: string): Promise<readonly string[]> {
  const [catalog, config, sources] = await Promise.all([
    optional<object>(client, '/v1/catalog/services', { stale: '' }),
    optional<{ LastReload?: { Diagnostics: readonly Problem[] } }>(client, '/v1/agent/config'),
    optional<readonly { Error?: string; Diagnostics: readonly Problem[] }[]>(client, '/v1/agent/sources'),
  ])
  const similar = nearest(name, Object.keys(catalog ?? {}))
  const errors = [...(config?.LastReload?.Diagnostics ?? []), ...(sources ?? []).flatMap(one => one.Diagnostics)]
    .filter(({ Severity }) => Severity === 'error')
    .map(({ Origin, Text }) => `this error may be the cause: ${Origin === undefined ? '' : `${Origin} `}${Text}`)
  return [
    ...(similar === undefined ? [] : [`did you mean "${similar}"?`]),
    ...errors.slice(0, 10),
    ...(sources ?? []).flatMap(one =>
      one.Error === undefined ? [] : `the container engine is unreachable: ${one.Error}`,
    ),
    'if another node declares it, run this command there; with ACLs, pass a token that may read it and its nodes',
  ]
}
