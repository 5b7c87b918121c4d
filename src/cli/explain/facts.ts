// Fetches the DNS server's verdict on a name from the HTTP API, and the facts that explain it.
import { jsonOf, unexpected } from '../../api-client/response.js'
import type { TagCheckJson, AnyAgentServiceJson, SyncDenialJson } from '../../model/api/agent.js'
import type { ServiceJson, CheckJson, InstanceJson } from '../../model/api/catalog.js'
import type { SelectedInstanceJson, DnsVerdictJson, AgentDnsJson } from '../../model/api/dns.js'
import { serfHealthCheckId, silentAgentOutput } from '../../model/catalog/health.js'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { errorMessage } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import { unsupportedCommand } from '../api/consul-agent.js'
import type { ApiClient } from '../api/client.js'
import { whyHidden } from '../../api-client/hidden-results.js'
import { declaredAt } from '../catalog/declared-node.js'
import { countsTowardsHealth } from '../services/check-lines.js'
import { readNodeAddress } from '../services/service-address.js'
import { readDenials } from '../services/sync-denials.js'
import { declarationNotes, readQuery, withQueryToken } from './declarations.js'
import { longerNames } from './longer-names.js'
import { concurrency, errorNotes, overrideNotes, remoteTimeoutMs, similarNameNotes } from './notes.js'
import { optional } from './optional.js'
import { pathSegment } from '../../lib/http/path-segment.js'

/** Maximum number of instances on other nodes whose definitions are fetched from their agents. */
const maxRemoteLookups = 200
/** Maximum number of tag and port names whose verdicts are fetched. */
const maxLongerNames = 32

export type TagCheckRow = Pick<TagCheckJson, 'Status' | 'Output' | 'StatusSince'>

/** A service in the catalog or on its agent. Only the agent knows `Origin` and `TagsFromChecks`. */
export type ServiceRow = Pick<
  ServiceJson,
  'ID' | 'Service' | 'Address' | 'TaggedAddresses' | 'Port' | 'Ports' | 'Tags' | 'Priority'
>
  & Pick<AnyAgentServiceJson, 'Origin' | 'TagsFromChecks'>

export interface InstanceFacts {
  readonly node: string
  readonly nodeAddress: string
  /** The catalog's entry, or else `declared` if that is known. */
  readonly service: ServiceRow
  readonly isInCatalog: boolean
  /** The definition on its agent, or the reason why that is unknown. */
  readonly declared: ServiceRow | string
  /** Whether its agent is another one, and has responded. */
  readonly isRemote?: boolean
  readonly checks: readonly CheckJson[]
  readonly denial: SyncDenialJson | undefined
  /** Its entry in the verdict; undefined if DNS does not select it. */
  readonly selected: SelectedInstanceJson | undefined
}

export interface Facts {
  readonly verdict: DnsVerdictJson
  /** '' if the name refers to no service. */
  readonly service: string
  readonly instances: readonly InstanceFacts[]
  /** The instances that some of the service's tag and port names select, by name and {@link instanceKey}. */
  readonly longerVerdicts: ReadonlyMap<string, ReadonlyMap<string, SelectedInstanceJson>>
  /** False if the caller's token or an outage may hide instances. */
  readonly isComplete: boolean
  /** Undefined without agent:read. */
  readonly dns: AgentDnsJson | undefined
  /** What could not be found out, and possible reasons why there is no instance. */
  readonly notes: readonly string[]
}

async function readVerdict(client: ApiClient, name: string): Promise<DnsVerdictJson> {
  const response = await client.request('GET', '/v1/agent/dns/verdict', { name })
  if (response.status === 404) throw await unsupportedCommand(client, 'explain')
  return jsonOf<DnsVerdictJson>(response)
}

export const instanceKey = (node: string, id: string): string => `${node}\0${id}`

const byKey = (instances: readonly SelectedInstanceJson[]) =>
  new Map(instances.map(one => [instanceKey(one.Node, one.ID), one]))

export const isPlainName = ({ Name, Domain }: DnsVerdictJson, service: string): boolean =>
  Name === `${service.toLowerCase()}.service.${Domain}`

/** Each name has its own nearest group and its own share of healthy instances, so its answer may differ. */
async function readLongerVerdicts(
  client: ApiClient,
  { Domain, ServeCritical }: DnsVerdictJson,
  instances: readonly InstanceFacts[],
): Promise<Facts['longerVerdicts']> {
  const mayDiffer = instances.filter(
    ({ selected }) => typeof ServeCritical === 'string' || selected?.Types.join() === 'SRV',
  )
  const names = [...new Set(mayDiffer.flatMap(({ service }) => longerNames(service, Domain)))].slice(0, maxLongerNames)
  const read = async (name: string) => [name, byKey((await readVerdict(client, name)).Instances)] as const
  return new Map(await mapConcurrently(names, concurrency, read))
}

/** Returns the service behind a name; '' if there is none, or the token may not read the prepared query. */
async function serviceOf(client: ApiClient, { Kind, Subject, Instances }: DnsVerdictJson): Promise<string> {
  if (Kind !== 'query') return Kind === 'service' ? Subject : ''
  if (Instances[0] !== undefined) return Instances[0].Service
  return (await readQuery(client, Subject))?.Service.Service ?? ''
}

interface HealthListing {
  readonly rows: readonly InstanceJson[]
  readonly isPartial: boolean
  /** Why the catalog could not be read. */
  readonly error?: string
}

/** Reads stale data, as DNS does. DNS may have data even when this fails. */
async function readHealth(client: ApiClient, service: string, dc: string): Promise<HealthListing> {
  if (service === '') return { rows: [], isPartial: false }
  const path = `/v1/health/service/${pathSegment(service)}`
  const response = await client.request('GET', path, { stale: '', ...(dc !== '' && { dc }) })
  const { status, body } = response
  if (status !== 200) return { rows: [], isPartial: false, error: unexpected(response).message }
  return { rows: JSON.parse(body) as readonly InstanceJson[], isPartial: whyHidden(response) !== undefined }
}

/** @throws MusterError if the agent is unreachable or rejects the token */
export async function collectFacts(client: ApiClient, input: string): Promise<Facts> {
  const verdict = await withQueryToken(client, await readVerdict(client, input))
  const found = await serviceOf(client, verdict)
  const service = sameName(found, input) ? input : found
  const { Datacenter: dc } = verdict
  // A service may have a name that DNS reads differently, such as `a.b`.
  const literal = service !== input && isPlainName(verdict, input) ? input : ''
  const [listing, literalListing, declarations] = await Promise.all([
    readHealth(client, service, dc),
    readHealth(client, literal, ''),
    declarationNotes(client, verdict, service),
  ])
  const health = [...listing.rows, ...literalListing.rows]
  const { instances, dns } = await describeInstances(client, verdict, [service, literal], health)
  const isPartial = listing.isPartial || verdict.Cause === 'permission'
  const isComplete = !isPartial && listing.error === undefined
  const isAbsent = instances.length === 0 && verdict.Kind === 'service' && verdict.Cause === '' && dc === ''
  const [overrides = [], errors = []] = dc === '' && service !== '' ? await fileNotes(client, service, instances) : []
  const isUnknown = isAbsent && isComplete && overrides.length === 0
  const notes = [
    ...(isUnknown ? await similarNameNotes(client, service) : []),
    ...overrides,
    ...errors,
    ...declarations,
    ...(verdict.Warnings ?? []).map(({ Cause, Remedy }) => `${Cause} (${Remedy})`),
    ...silentNotes(health),
    ...(listing.error === undefined ? [] : [`the catalog could not be read: ${listing.error}`]),
    ...(dns === undefined && instances.length > 0
      ? ['showing the DNS settings and the DNS token requires agent:read']
      : []),
    ...(isPartial && verdict.Kind === 'service'
      ? [`to see every instance, use a token with service:read on "${service}" and node:read`]
      : []),
    ...(isUnknown ? [elsewhereNote] : []),
  ]
  const longerVerdicts = await readLongerVerdicts(client, verdict, isPlainName(verdict, service) ? instances : [])
  return { verdict, service, instances, longerVerdicts, isComplete, dns, notes }
}

const elsewhereNote =
  'if another node declares it, run this command there; with ACLs, pass a token that may read it and its nodes'

function fileNotes(
  client: ApiClient,
  service: string,
  instances: readonly InstanceFacts[],
): Promise<[overrides: readonly string[], errors: readonly string[]]> {
  const otherNodes = instances.filter(({ isRemote }) => isRemote).map(({ node }) => node)
  const origins = instances.flatMap(({ declared, isRemote }) =>
    typeof declared === 'string' || isRemote === true ? [] : (declared.Origin ?? []),
  )
  return Promise.all([
    overrideNotes(client, service, otherNodes),
    errorNotes(client, service, { origins, isAbsent: instances.length === 0 }),
  ])
}

/** Joins the instances in the catalog, in DNS and on this agent. */
async function describeInstances(
  client: ApiClient,
  { Datacenter, Instances }: DnsVerdictJson,
  serviceNames: readonly string[],
  health: readonly InstanceJson[],
): Promise<Pick<Facts, 'instances' | 'dns'>> {
  const isLocal = Datacenter === ''
  const [services = {}, checks = {}, denials, ownAddress] = await Promise.all([
    isLocal ? optional<Record<string, ServiceRow>>(client, '/v1/agent/services') : undefined,
    optional<Record<string, CheckJson>>(client, '/v1/agent/checks'),
    readDenials(client),
    readNodeAddress(client),
  ])
  const localServices = Object.values(services).filter(one => serviceNames.some(name => sameName(one.Service, name)))
  const localChecks = Object.values(checks)
  const dns = await optional<AgentDnsJson>(client, '/v1/agent/dns', {
    services: [...new Set([...localServices, ...health.map(one => one.Service)].map(one => one.Service))],
    nodes: [...new Set(health.map(({ Node }) => Node.Node))],
  })
  const self = dns?.Node ?? localChecks[0]?.Node
  const localServiceOf = (node: string, id: string) =>
    sameName(node, self ?? '') ? localServices.find(({ ID }) => ID === id) : undefined
  const denialOf = (id: string) =>
    denials.find(({ Kind, ID }) => (Kind === 'check' ? checks[ID]?.ServiceID : Kind === 'service' && ID) === id)
  const checksOf = (id: string) =>
    localChecks.filter(check => countsTowardsHealth(check) && [id, ''].includes(check.ServiceID))
  const pending = byKey(Instances)
  let lookups = 0
  const listed = await mapConcurrently(health, concurrency, async (row): Promise<InstanceFacts> => {
    const { Service: service, Checks } = row
    const { Node: node, Address: nodeAddress } = row.Node
    const selected = pending.get(instanceKey(node, service.ID))
    pending.delete(instanceKey(node, service.ID))
    const local = localServiceOf(node, service.ID)
    const declared =
      local ?? (!isLocal || ++lookups > maxRemoteLookups ? 'not looked up' : await declaredOn(client, row))
    const denial = local && denialOf(local.ID)
    const isRemote = local === undefined && typeof declared !== 'string' && hasAgent(row)
    return { node, nodeAddress, service, isInCatalog: true, declared, isRemote, checks: Checks, denial, selected }
  })
  const onlyInDns = [...pending.values()].map(one =>
    factsFromDns(one, localServiceOf(one.Node, one.ID), checksOf(one.ID), denialOf(one.ID)),
  )
  const known = [...listed, ...onlyInDns]
  const found = new Set(known.filter(({ node }) => sameName(node, self ?? node)).map(({ service }) => service.ID))
  const unlisted = localServices
    .filter(({ ID }) => !found.has(ID))
    .map(service => ({
      node: self ?? '',
      nodeAddress: ownAddress,
      service,
      isInCatalog: false,
      declared: service,
      checks: checksOf(service.ID),
      denial: denialOf(service.ID),
      selected: undefined,
    }))
  return { instances: [...known, ...unlisted], dns }
}

/**
 * Describes an instance that only DNS shows, as in an outage or with the local credential. `local`, `checks` and
 * `denial` apply if it is on this agent.
 */
function factsFromDns(
  selected: SelectedInstanceJson,
  local: ServiceRow | undefined,
  checks: readonly CheckJson[],
  denial: SyncDenialJson | undefined,
): InstanceFacts {
  const { Node: node, ID, Service, Address, Port } = selected
  return {
    node,
    nodeAddress: Address,
    service: local ?? { ID, Service, Address, Port, Tags: null },
    isInCatalog: true,
    declared: local ?? 'not looked up',
    checks: local ? checks : [],
    denial: local && denial,
    selected,
  }
}

const isSilent = ({ Checks }: InstanceJson): boolean =>
  Checks.some(({ CheckID, Output }) => CheckID === serfHealthCheckId && Output === silentAgentOutput)

const silentNotes = (health: readonly InstanceJson[]): readonly string[] =>
  [...new Set(health.filter(isSilent).map(({ Node }) => Node.Node))].map(
    node => `the agent of ${node} is not in contact with a server, so the results of its checks may be outdated`,
  )

const hasAgent = ({ Checks }: InstanceJson): boolean => Checks.some(({ CheckID }) => CheckID === serfHealthCheckId)

async function declaredOn(client: ApiClient, row: InstanceJson): Promise<ServiceRow | string> {
  const { Node, Service } = row
  if (!hasAgent(row)) {
    const Origin = await declaredAt(client, Node)
    return Origin === undefined
      ? 'no agent declares it; it was written to the catalog directly'
      : { ...Service, Origin }
  }
  const path = `/v1/agent/service/${pathSegment(Service.ID)}`
  const timeout = AbortSignal.timeout(remoteTimeoutMs)
  try {
    return await client.get<ServiceRow>(path, { node: Node.Node }, timeout)
  } catch (error) {
    return timeout.aborted ? 'its agent does not respond' : errorMessage(error)
  }
}
