// Explains the verdict of DNS with the facts about a service. Pure.
import type { CheckJson } from '../../model/api/catalog.js'
import type { ChangeJson } from '../../model/api/changes.js'
import type { DnsVerdictJson, SelectedInstanceJson, AgentDnsJson } from '../../model/api/dns.js'
import { defaultPriority } from '../../model/catalog/service-fields.js'
import { sameData } from '../../lib/data/plain-data.js'
import { count } from '../../lib/text/count.js'
import { sameName } from '../../lib/text/same-name.js'
import { firstLine } from '../../lib/text/first-line.js'
import { printable } from '../../lib/text/printable.js'
import type { Paint } from '../output/style.js'
import { checkText, isMaintenance } from '../services/check-lines.js'
import { dnsAddress } from '../services/service-address.js'
import { instanceKey, isPlainName, type Facts, type InstanceFacts, type ServiceRow, type TagCheckRow } from './facts.js'
import type { AgentReport } from './agent-reports.js'
import { longerNames } from './longer-names.js'
import { drawnWeight, selectionNotes } from './selection.js'

export interface DnsName {
  readonly Name: string
  /** False if only SRV answers have the instance, because one with a better priority or a nearer one is healthy. */
  readonly InAddressAnswers: boolean
  /** Where that nearer one is: in the agent's `node`, `zone` or `region`. */
  readonly Nearer?: string
  /** Set if it is left out of address answers because its weight is 0 instead. */
  readonly ZeroWeight?: true
}

export interface InstanceExplanation {
  readonly ID: string
  readonly Node: string
  readonly Address: string
  readonly Port: number
  /** The named port that DNS gives for this name, if the name selects one. */
  readonly RequestedPort?: number
  /** null if unknown. */
  readonly InDNS: boolean | null
  /** Why it is not in DNS. */
  readonly Reasons: readonly string[]
  /** Set if it is in DNS only because of `dns_config.serve_critical`. */
  readonly LastResort?: true
  /** '' if unknown, in which case `OriginUnknown` has the reason. */
  readonly Origin: string
  readonly OriginUnknown?: string
  /** Whether the catalog has what its agent declares; null if that agent could not be queried. */
  readonly Synced: boolean | null
  readonly SyncProblem?: string
  readonly Priority: number
  /** Set if `dns_config.weighted` applies to it. */
  readonly Weight?: number
  /** The reasons given for the maintenance of the service and its node. */
  readonly Maintenance: readonly string[]
  readonly Checks: readonly (Pick<CheckJson, 'CheckID' | 'Name'> & TagCheckRow)[]
  readonly TagsFromChecks: Readonly<Record<string, TagCheckRow>>
  readonly ACL: 'disabled' | 'allowed' | 'denied' | 'unknown'
  readonly Names: readonly DnsName[]
  /** Omitted if its node has no agent. */
  readonly Agent?: AgentReport
  readonly LastChange?: ChangeJson
}

export interface DnsExplanation {
  readonly Service: string
  readonly Name: string
  /** null if unknown. */
  readonly InDNS: boolean | null
  /** The accessor ID of the DNS token; omitted without ACLs. */
  readonly DNSToken?: string
  readonly ServeCritical?: DnsVerdictJson['ServeCritical']
  readonly Instances: readonly InstanceExplanation[]
  readonly Notes: readonly string[]
  /** The removal of an instance that is no longer listed. */
  readonly LastChange?: ChangeJson
}

/** @param reports by node */
export function explain(facts: Facts, reports: ReadonlyMap<string, AgentReport>): DnsExplanation {
  const { verdict, instances, dns } = facts
  const names = namesByInstance(facts)
  return {
    Service: facts.service,
    Name: verdict.Name,
    InDNS: verdict.InDNS,
    ...(dns?.Token && { DNSToken: dns.Token.AccessorID }),
    ...(verdict.ServeCritical !== undefined && { ServeCritical: verdict.ServeCritical }),
    Instances: instances.map(instance => {
      const { node, nodeAddress, service, declared, checks } = instance
      const problem = facts.isComplete || instance.isInCatalog || instance.denial ? syncProblem(instance) : undefined
      const isKnown = typeof declared !== 'string'
      const isCompared = isKnown && service !== declared
      const Agent = reports.get(node)
      return {
        ID: service.ID,
        Node: node,
        Address: dnsAddress(service, nodeAddress),
        Port: service.Port,
        ...requestedPort(service, verdict),
        ...instanceVerdict(instance, facts),
        ...(isKnown ? { Origin: declared.Origin ?? '' } : { Origin: '', OriginUnknown: declared }),
        Synced: problem === undefined ? (isCompared ? true : null) : false,
        ...(problem !== undefined && { SyncProblem: problem }),
        Priority: priorityOf(service),
        ...drawnWeight(verdict, instance.selected),
        Maintenance: checks.filter(isMaintenance).map(maintenanceText),
        Checks: checks.filter(check => !isMaintenance(check)).map(checkResult),
        TagsFromChecks: (isKnown ? declared.TagsFromChecks : undefined) ?? {},
        ACL: aclDecision(instance, dns),
        Names: names.get(instance) ?? [],
        ...(Agent && { Agent }),
      }
    }),
    Notes: [...verdictNotes(facts), ...selectionNotes(verdict), ...facts.notes],
  }
}

function requestedPort({ Ports = [] }: ServiceRow, { Port, Tag }: DnsVerdictJson): { readonly RequestedPort?: number } {
  const found = Ports.find(({ Name }) => sameName(Name, Port) || isPortLabel(Tag, Name))
  return found === undefined ? {} : { RequestedPort: found.Port }
}

/** Whether the labels before the service are `_PORT._PROTOCOL`. */
const isPortLabel = (tag: string, port: string): boolean => tag.startsWith(`_${port.toLowerCase()}._`)

const isInDns = ({ selected }: InstanceFacts): boolean => (selected?.Types.length ?? 0) > 0

/** The DNS server's verdict decides `InDNS`. The other facts only supply the reasons. */
function instanceVerdict(
  instance: InstanceFacts,
  facts: Facts,
): Pick<InstanceExplanation, 'InDNS' | 'Reasons' | 'LastResort'> {
  if (isInDns(instance)) return { InDNS: true, Reasons: [], ...(instance.selected?.LastResort && { LastResort: true }) }
  const { InDNS, Kind, Cause } = facts.verdict
  if (instance.selected !== undefined)
    return { InDNS: false, Reasons: ['its address is neither an IP address nor a host name that DNS can return'] }
  const Reasons = reasonsAgainst(instance, facts)
  if (Reasons.length > 0) return { InDNS: false, Reasons }
  // The caller may be unable to read the node of an instance that only this agent shows.
  if (InDNS === null || (InDNS && !instance.isInCatalog)) return { InDNS: null, Reasons }
  if (Cause !== '') return { InDNS: false, Reasons: [verdictCauses[Cause]] }
  const possible = [
    ...(Kind === 'query' ? ['the prepared query does not select it'] : []),
    ...(facts.dns === undefined ? ['the DNS token may not read it'] : []),
    ...(facts.dns === undefined && instance.checks.some(({ Status }) => Status === 'warning')
      ? ['dns_config.only_passing is set']
      : []),
  ]
  return {
    InDNS: false,
    Reasons: [possible.join(', or ') || 'it is not listed as healthy in the data that DNS uses'],
  }
}

export const verdictCauses = {
  'permission': 'your token may not read everything that the name stands for',
  'disabled': 'DNS is disabled on this agent',
  'token': 'the DNS token was deleted or has expired',
  'query-token': 'DNS answers SERVFAIL, because the token of the prepared query does not exist or has expired',
  'no-data': 'DNS answers SERVFAIL, because the agent cannot get the data from a server',
  'recursors': 'the agent forwards this name to its recursors',
}

const failoverCause = ', or a datacenter of the failover is down or rejects the token; "muster status" shows which'

/** Why a name without instances is not in DNS, by kind of name. */
const absenceReasons: Readonly<Record<string, (facts: Facts) => string>> = {
  service: ({ service, verdict: { Datacenter } }) =>
    Datacenter === ''
      ? `neither the catalog nor this agent has a service "${service}"`
      : `there is no datacenter "${Datacenter}" with a service "${service}"`,
  query: ({ verdict: { Subject, Datacenter } }) =>
    Datacenter === ''
      ? `no prepared query "${Subject}" returns an instance`
      : "DNS runs only the prepared queries of the agent's own datacenter",
  node: ({ verdict }) =>
    `there is no node "${verdict.Subject}" that has a valid address and that the DNS token may read`,
  reverse: () => 'no node or service that the DNS token may read has this address',
  outside: ({ verdict }) => `it is not in the domain "${verdict.Domain}"`,
  invalid: () => 'a DNS name has at most 253 characters, in labels of 1 to 63',
}

export function inDnsText(isInDns: boolean | null, paint: Paint): string {
  if (isInDns === null) return paint('yellow', 'may be in DNS')
  return isInDns ? paint('green', 'is in DNS') : paint('red', 'is not in DNS')
}

/** The verdict in one printable line. */
export const summary = (facts: Facts, paint: Paint): string =>
  `${printable(facts.verdict.Name)} ${inDnsText(facts.verdict.InDNS, paint)}${printable(summaryDetail(facts))}`

function summaryDetail(facts: Facts): string {
  const {
    verdict: { InDNS, Cause, Kind },
    instances,
  } = facts
  if (Cause !== '')
    return `${InDNS === null ? ' (unknown)' : ''}: ${verdictCauses[Cause]}${Kind === 'query' && Cause === 'no-data' ? failoverCause : ''}`
  if (instances.length > 0 && instances.some(isInDns) === InDNS)
    return `: ${instances.filter(isInDns).length} of ${count(instances.length, 'instance')}${lastResortSuffix(instances.filter(isInDns))}`
  if (InDNS === true || (Kind === 'service' && !facts.isComplete && facts.verdict.Datacenter === '')) return ''
  return `: ${absenceReasons[Kind]?.(facts) ?? 'DNS has no name of this form'}`
}

function lastResortSuffix(inDns: readonly InstanceFacts[]): string {
  const unhealthy = inDns.filter(({ selected }) => selected?.LastResort).length
  if (unhealthy === 0) return ''
  return unhealthy === inDns.length ? ', as a last resort' : `, ${unhealthy} of them as a last resort`
}

/** Data of a lower age gets no note, since that is normal between two heartbeats. */
export const minNotedAgeSeconds = 5

function verdictNotes({ verdict: { AgeSeconds, InDNS, Instances }, isComplete }: Facts): readonly string[] {
  const types = [...new Set(Instances.flatMap(({ Types }) => Types))]
  const age = AgeSeconds < 0 ? 'since the agent started' : `for ${AgeSeconds}s`
  const isOld =
    InDNS === true
      ? AgeSeconds < 0 || AgeSeconds >= minNotedAgeSeconds
      : Instances.length > 0 && AgeSeconds >= minNotedAgeSeconds
  return [
    ...(isOld ? [`DNS answers from data that no server has confirmed ${age}`] : []),
    ...(isComplete && types.length > 0 && !types.includes('A')
      ? [`only ${types.join(' and ')} queries get records, not A queries`]
      : []),
  ]
}

/** Returns the requested name for each instance in DNS, and for a plain service name also its longer forms. */
function namesByInstance({
  verdict,
  instances,
  service,
  longerVerdicts,
}: Facts): ReadonlyMap<InstanceFacts, readonly DnsName[]> {
  const { Name: requested, Domain } = verdict
  const isPlain = isPlainName(verdict, service)
  const names = new Map(instances.filter(isInDns).map(one => [one, isPlain ? longerNames(one.service, Domain) : []]))
  // Each name selects its own instances, and so has its own best priority.
  const best = new Map<string, number>()
  for (const [{ service }, longer] of names)
    for (const one of longer) best.set(one, Math.min(best.get(one) ?? Infinity, priorityOf(service)))
  const longerName = ({ node, service, selected }: InstanceFacts, Name: string): readonly DnsName[] => {
    const longerVerdict = longerVerdicts.get(Name)
    if (longerVerdict !== undefined) return dnsName(Name, longerVerdict.get(instanceKey(node, service.ID)))
    // Without a verdict on this name, assume that it has the same nearest group.
    const Nearer = selected?.Nearer
    return [{ Name, InAddressAnswers: !Nearer && best.get(Name) === priorityOf(service), ...(Nearer && { Nearer }) }]
  }
  return new Map(
    [...names].map(([one, longer]) => [
      one,
      [...dnsName(requested, one.selected), ...longer.flatMap(name => longerName(one, name))],
    ]),
  )
}

/** Returns nothing if the name does not select the instance. */
function dnsName(Name: string, selected: SelectedInstanceJson | undefined): readonly DnsName[] {
  if (selected === undefined) return []
  const { Types, Nearer, ZeroWeight } = selected
  return [
    {
      Name,
      InAddressAnswers: Types.some(type => type !== 'SRV'),
      ...(Nearer && { Nearer }),
      ...(ZeroWeight && { ZeroWeight }),
    },
  ]
}

const priorityOf = ({ Priority = defaultPriority }: ServiceRow): number => Priority

const checkResult = ({ CheckID, Name, Status, Output, StatusSince }: CheckJson) => ({
  CheckID,
  Name,
  Status,
  Output,
  ...(StatusSince !== undefined && { StatusSince }),
})

const maintenanceText = (check: CheckJson): string =>
  `the ${check.ServiceID === '' ? 'node' : 'service'} is in maintenance: ${firstLine(checkText(check))}`

function reasonsAgainst(instance: InstanceFacts, { dns, verdict, isComplete }: Facts): readonly string[] {
  const { service, isInCatalog, checks } = instance
  const failing = checks.flatMap(check => {
    if (isMaintenance(check)) return maintenanceText(check)
    const text = `the ${check.ServiceID === '' ? "node's " : ''}check ${check.CheckID} is ${check.Status}`
    if (check.Status === 'critical') return text
    return check.Status !== 'passing' && verdict.Kind !== 'query' && dns?.OnlyPassing === true
      ? `${text}, and dns_config.only_passing is set`
      : []
  })
  return [
    ...(verdict.Cause === 'disabled' ? [verdictCauses.disabled] : []),
    ...selectionReasons(service, verdict),
    ...(isInCatalog || (!isComplete && instance.denial === undefined) ? [] : ['it is not in the catalog']),
    ...aclReasons(instance, dns),
    ...failing,
  ]
}

function aclReasons({ service, node }: InstanceFacts, dns: AgentDnsJson | undefined): readonly string[] {
  if (dns?.Token === undefined) return []
  const { Valid, DeniedServices, DeniedNodes } = dns.Token
  if (!Valid) return [verdictCauses.token]
  return [
    ...(DeniedServices.includes(service.Service) ? [`the DNS token lacks service:read on "${service.Service}"`] : []),
    ...(DeniedNodes.some(one => sameName(one, node)) ? [`the DNS token lacks node:read on "${node}"`] : []),
  ]
}

function aclDecision(instance: InstanceFacts, dns: AgentDnsJson | undefined): InstanceExplanation['ACL'] {
  if (dns?.Token === undefined) return dns === undefined ? 'unknown' : 'disabled'
  return aclReasons(instance, dns).length === 0 ? 'allowed' : 'denied'
}

function syncProblem({ service, declared, isInCatalog, denial }: InstanceFacts): string | undefined {
  if (denial !== undefined) return `the servers deny it, as it requires ${denial.Permission}; fix: ${denial.Fix}`
  if (!isInCatalog) return 'the catalog does not have it yet'
  if (typeof declared === 'string') return undefined
  const valueOf = (row: ServiceRow, key: keyof ServiceRow) => (key === 'Tags' ? (row.Tags ?? []) : row[key])
  const keys = ['Address', 'Port', 'Ports', 'Tags', 'Priority'] as const
  const differing = keys.filter(key => !sameData(valueOf(service, key), valueOf(declared, key)))
  return differing.length === 0 ? undefined : `the catalog differs from its agent in ${differing.join(', ')}`
}

function selectionReasons(
  { Service, Tags, Ports = [] }: ServiceRow,
  { Kind, Subject, Tag, Port }: DnsVerdictJson,
): readonly string[] {
  if (Kind === 'query') return []
  if (!sameName(Service, Subject)) return ['its name is not a DNS label']
  const hasTag =
    Tag === '' || (Tags ?? []).some(one => sameName(one, Tag)) || Ports.some(({ Name }) => isPortLabel(Tag, Name))
  return [
    ...(hasTag ? [] : [`it has no tag ${Tag.startsWith('_') ? 'or port ' : ''}"${Tag}"`]),
    ...(Port === '' || Ports.some(({ Name }) => sameName(Name, Port)) ? [] : [`it has no port "${Port}"`]),
  ]
}
