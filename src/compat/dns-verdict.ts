// Releases up to b2e9330c lack /v1/agent/dns/verdict. With agent:read, the lookups of their web UI show the same.
import type { ApiClient } from '../cli/api/client.js'
import type { DnsVerdict, SelectedInstance } from '../cli/explain/verdict.js'
import { splitPortPrefix } from '../dns/names.js'
import { completeName, nameParts, parseLabels, type NameParts } from '../dns/typed-name.js'
import { parseAddress } from '../lib/net/address-bytes.js'
import { sameName } from '../lib/text/same-name.js'

interface UiDnsLookup {
  readonly Code: string
  readonly Records: readonly { readonly Data: string }[]
}

interface LegacyHealthRow {
  readonly Node: { readonly Node: string; readonly Address: string }
  readonly Service: Pick<SelectedInstance, 'ID' | 'Service' | 'Address' | 'Port'> & {
    readonly Tags: readonly string[] | null
    readonly Ports?: readonly { readonly Name: string }[]
  }
  readonly Checks: readonly { readonly Status: string }[]
}

interface AgentConfig {
  readonly Config?: { readonly Datacenter?: string }
  readonly DebugConfig?: { readonly DNSAltDomain?: string }
}

const types = ['A', 'AAAA', 'SRV']

/** Returns the verdict of an older agent, which is unknown if it rejects the lookups. */
export async function verdictOfOlderAgent(client: Pick<ApiClient, 'request'>, input: string): Promise<DnsVerdict> {
  const get = async <Body>(path: string, query = {}): Promise<Body | undefined> => {
    const { status, body } = await client.request('GET', path, query)
    return status === 200 ? (JSON.parse(body) as Body) : undefined
  }
  const [dns, self] = await Promise.all([
    get<{ Domain: string; Enabled: boolean; OnlyPassing: boolean; Token?: { Valid: boolean } }>('/v1/agent/dns'),
    get<AgentConfig>('/v1/agent/self'),
  ])
  const zones = {
    domain: dns?.Domain ?? 'consul',
    altDomain: self?.DebugConfig?.DNSAltDomain?.replace(/\.$/, '') ?? '',
  }
  const name = completeName(input, zones).toLowerCase()
  const parts = nameParts(parseLabels(name), zones)
  const dc = sameName(parts.datacenter, self?.Config?.Datacenter ?? '') ? '' : parts.datacenter
  const verdict = {
    Name: name,
    Domain: zones.domain,
    Kind: parts.kind,
    Subject: parts.subject,
    Tag: parts.tag,
    Port: parts.port,
    Datacenter: dc,
    AgeSeconds: 0,
    Instances: [],
  }
  if (dns?.Enabled === false) return { ...verdict, InDNS: false, Cause: 'disabled' }
  if (parts.kind === 'invalid') return { ...verdict, InDNS: false, Cause: '' }
  // The route does not decode escapes.
  const lookups = name.includes('\\')
    ? []
    : await Promise.all(types.map(type => get<UiDnsLookup>('/v1/internal/ui/dns', { name, type })))
  const results = lookups.filter(one => one !== undefined)
  if (results.length < types.length) return { ...verdict, InDNS: null, Cause: 'older-agent' }
  if (results.every(({ Records }) => Records.length === 0)) {
    if (results.every(({ Code }) => Code !== 'SERVFAIL')) return { ...verdict, InDNS: false, Cause: '' }
    return dns?.Token?.Valid === false
      ? { ...verdict, InDNS: false, Cause: 'token' }
      : { ...verdict, InDNS: null, Cause: 'no-data' }
  }
  const path = `/v1/health/service/${encodeURIComponent(parts.subject)}`
  const rows =
    parts.kind === 'service' ? await get<LegacyHealthRow[]>(path, { stale: '', ...(dc !== '' && { dc }) }) : []
  const isHealthy = ({ Status }: { Status: string }): boolean =>
    dns?.OnlyPassing ? Status === 'passing' : Status !== 'critical'
  const Instances = (rows ?? [])
    .filter(row => row.Checks.every(isHealthy) && isSelected(row, parts))
    .map(row => withTypes(row, results))
    .filter(({ Types }) => Types.length > 0)
  return { ...verdict, InDNS: true, Cause: '', Instances }
}

function isSelected({ Service: { Tags, Ports = [] } }: LegacyHealthRow, { tag, port }: NameParts): boolean {
  const has = (selector: { readonly tag: string; readonly port: string }): boolean =>
    (selector.tag === '' || (Tags ?? []).some(one => sameName(one, selector.tag)))
    && (selector.port === '' || Ports.some(({ Name }) => sameName(Name, selector.port)))
  return has({ tag, port }) || has(splitPortPrefix(tag) ?? { tag, port })
}

/** Finds an instance in the records by its address, or by the SRV target that refers to it. */
function withTypes(
  { Node, Service: { ID, Service, Port, Address: serviceAddress } }: LegacyHealthRow,
  results: readonly UiDnsLookup[],
): SelectedInstance {
  const Address = serviceAddress || Node.Address
  const hexOf = (text: string): string => Buffer.from(parseAddress(text) ?? []).toString('hex')
  const hex = hexOf(Address)
  const isInstanceRecord = ({ Data }: UiDnsLookup['Records'][number]): boolean => {
    const target = Data.toLowerCase().split(' ').at(-1) ?? ''
    if (hex === '') return sameName(target, Address.replace(/\.$/, ''))
    return (
      hexOf(target) === hex || [`${hex}.addr.`, `${Node.Node.toLowerCase()}.node.`].some(one => target.startsWith(one))
    )
  }
  return {
    Node: Node.Node,
    ID,
    Service,
    Address,
    Port,
    Types: types.filter((_, i) => results[i]?.Records.some(isInstanceRecord)),
  }
}
