// Applies the rules of DNS to the facts about a service. Pure.
import { defaultPriority } from '../../catalog/model/service-options.js'
import { sameData } from '../../lib/data/plain-data.js'
import { sameName } from '../../lib/text/same-name.js'
import { firstLine } from '../../lib/text/first-line.js'
import { checkText, isMaintenance, type CheckRow } from '../services/check-lines.js'
import type { DnsFacts, Facts, InstanceFacts, ServiceRow, TagCheckRow } from './facts.js'

export interface DnsName {
  readonly Name: string
  /** False if only SRV answers have the instance, because one with a better priority is healthy. */
  readonly InAddressAnswers: boolean
}

export interface InstanceExplanation {
  readonly ID: string
  readonly Node: string
  readonly Address: string
  readonly Port: number
  readonly InDNS: boolean
  /** Why it is not in DNS. */
  readonly Reasons: readonly string[]
  /** '' if unknown, and then `OriginUnknown` says why. */
  readonly Origin: string
  readonly OriginUnknown?: string
  /** Whether the catalog has what its agent declares; null if that agent could not be asked. */
  readonly Synced: boolean | null
  readonly SyncProblem?: string
  readonly Priority: number
  /** The reasons given for the maintenance of the service and its node. */
  readonly Maintenance: readonly string[]
  readonly Checks: readonly (Pick<CheckRow, 'CheckID' | 'Name'> & TagCheckRow)[]
  readonly TagsFromChecks: Readonly<Record<string, TagCheckRow>>
  readonly ACL: 'disabled' | 'allowed' | 'denied' | 'unknown'
  readonly Names: readonly DnsName[]
}

export interface Explanation {
  readonly Service: string
  readonly Name: string
  /** null if that depends on instances that the caller's token may not read. */
  readonly InDNS: boolean | null
  /** The accessor ID of the DNS token; omitted without ACLs. */
  readonly DNSToken?: string
  readonly Instances: readonly InstanceExplanation[]
  readonly Notes: readonly string[]
}

export function explain(name: string, { instances, isPartial, dns, notes }: Facts): Explanation {
  const domain = dns?.Domain ?? 'consul'
  const reasons = new Map(instances.map(one => [one, reasonsAgainst(one, dns)]))
  const answered = instances.filter(one => reasons.get(one)?.length === 0)
  const names = new Map(answered.map(one => [one, namesOf(one.service, domain)]))
  // Each name selects its own instances, and so has its own best priority.
  const best = new Map<string, number>()
  for (const [{ service }, own] of names)
    for (const one of own) best.set(one, Math.min(best.get(one) ?? Infinity, priorityOf(service)))
  return {
    Service: name,
    Name: `${name.toLowerCase()}.service.${domain}`,
    InDNS: answered.length > 0 || (isPartial && !excludesAll(name, dns) ? null : false),
    ...(dns?.Token && { DNSToken: dns.Token.AccessorID }),
    Instances: instances.map(instance => {
      const { node, nodeAddress, service, declared, checks } = instance
      const problem = syncProblem(instance)
      const isKnown = typeof declared !== 'string'
      return {
        ID: service.ID,
        Node: node,
        Address: service.Address || nodeAddress,
        Port: service.Port,
        InDNS: names.has(instance),
        Reasons: reasons.get(instance) ?? [],
        ...(isKnown ? { Origin: declared.Origin ?? '' } : { Origin: '', OriginUnknown: declared }),
        Synced: isKnown ? problem === undefined : null,
        ...(problem !== undefined && { SyncProblem: problem }),
        Priority: priorityOf(service),
        Maintenance: checks.filter(isMaintenance).map(maintenanceText),
        Checks: checks.filter(check => !isMaintenance(check)).map(checkResult),
        TagsFromChecks: (isKnown ? declared.TagsFromChecks : undefined) ?? {},
        ACL: aclDecision(instance, dns),
        Names: (names.get(instance) ?? []).map(Name => ({
          Name,
          InAddressAnswers: best.get(Name) === priorityOf(service),
        })),
      }
    }),
    Notes: notes,
  }
}

const excludesAll = (name: string, dns: DnsFacts | undefined): boolean =>
  dns?.Enabled === false || dns?.Token?.Valid === false || dns?.Token?.DeniedServices.includes(name) === true

const priorityOf = ({ Priority = defaultPriority }: ServiceRow): number => Priority

const checkResult = ({ CheckID, Name, Status, Output, StatusSince }: CheckRow) => ({
  ...{ CheckID, Name, Status, Output },
  ...(StatusSince !== undefined && { StatusSince }),
})

const maintenanceText = (check: CheckRow): string =>
  `the ${check.ServiceID === '' ? 'node' : 'service'} is in maintenance: ${firstLine(checkText(check))}`

function reasonsAgainst(instance: InstanceFacts, dns: DnsFacts | undefined): readonly string[] {
  const { service, isInCatalog, checks } = instance
  const failing = checks.flatMap(check => {
    if (isMaintenance(check)) return maintenanceText(check)
    const what = `the ${check.ServiceID === '' ? "node's " : ''}check ${check.CheckID} is ${check.Status}`
    if (check.Status === 'critical') return what
    return check.Status !== 'passing' && dns?.OnlyPassing === true ? `${what}, and dns_config.only_passing is set` : []
  })
  return [
    ...(dns?.Enabled === false ? ['DNS is disabled on this agent'] : []),
    ...(isLabel(service.Service) ? [] : ['its name is not a DNS label']),
    ...(isInCatalog ? [] : ['it is not in the catalog']),
    ...aclReasons(instance, dns),
    ...failing,
  ]
}

function aclReasons({ service, node }: InstanceFacts, dns: DnsFacts | undefined): readonly string[] {
  if (dns?.Token === undefined) return []
  const { Valid, DeniedServices, DeniedNodes } = dns.Token
  if (!Valid) return ['the DNS token was deleted or has expired']
  return [
    ...(DeniedServices.includes(service.Service) ? [`the DNS token lacks service:read on "${service.Service}"`] : []),
    ...(DeniedNodes.some(one => sameName(one, node)) ? [`the DNS token lacks node:read on "${node}"`] : []),
  ]
}

function aclDecision(instance: InstanceFacts, dns: DnsFacts | undefined): InstanceExplanation['ACL'] {
  if (dns?.Token === undefined) return dns === undefined ? 'unknown' : 'disabled'
  return aclReasons(instance, dns).length === 0 ? 'allowed' : 'denied'
}

function syncProblem({ service, declared, isInCatalog, denial }: InstanceFacts): string | undefined {
  if (denial !== undefined) return `the servers deny it, as it requires ${denial.Permission}; fix: ${denial.Fix}`
  if (!isInCatalog) return 'the catalog does not have it yet, or your token may not read its node'
  if (typeof declared === 'string') return undefined
  const valueOf = (row: ServiceRow, key: keyof ServiceRow) => (key === 'Tags' ? (row.Tags ?? []) : row[key])
  const keys = ['Address', 'Port', 'Ports', 'Tags', 'Priority'] as const
  const differing = keys.filter(key => !sameData(valueOf(service, key), valueOf(declared, key)))
  return differing.length === 0 ? undefined : `the catalog differs from its agent in ${differing.join(', ')}`
}

/** DNS compares any characters, but a dot would start another label. */
const isLabel = (text: string): boolean => text !== '' && !text.includes('.') && Buffer.byteLength(text) <= 63

function namesOf({ Service, Tags, Ports = [] }: ServiceRow, domain: string): readonly string[] {
  const tags = (Tags ?? []).filter(tag => tag.split('.').every(isLabel))
  const names = [
    `${Service}.service`,
    ...tags.map(tag => `${tag}.${Service}.service`),
    ...Ports.flatMap(({ Name }) => [`${Service}.service.${Name}.port`, `_${Name}._tcp.${Service}.service`]),
  ]
  return [...new Set(names.map(name => `${name}.${domain}`.toLowerCase()))]
}
