// Builds the verdict for a DNS lookup from its trace, filtered by the caller's token.
import type { DnsVerdictJson, SelectedInstanceJson } from '../../../model/api/dns.js'
import { unrestrictedCaller } from '../../../policy/index.js'
import { tokenForHeader, tokenHeader } from '../../../model/acl/token-header.js'
import type { Caller } from '../../../model/acl/access.js'
import type { Instance } from '../../../catalog/index.js'
import { withTimeout } from '../../../lib/async/with-timeout.js'
import { text } from '../../../lib/json/lenient.js'
import { fieldsOf, objectsOf } from '../../../lib/data/plain-data.js'
import { MusterError } from '../../../lib/errors.js'
import { unresolvedHostName } from '../../../model/catalog/host-names.js'
import type { RouteDeps, DnsTrace } from '../../deps.js'
import { aclFilterHeaders } from '../../reads/acl-filter-headers.js'
import { required } from '../../reads/selection.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { ApiRequest } from '../../route.js'

const remoteTimeoutMs = 5000

type Verdict = Pick<DnsVerdictJson, 'InDNS' | 'Cause'>

export async function dnsVerdict(deps: RouteDeps, { query, caller: sender }: ApiRequest): Promise<ApiResponse> {
  // The trace has only what the DNS token may read, which the holder of the local credential can query DNS for.
  const caller = sender.local === undefined ? sender : unrestrictedCaller
  const typed = required(query.first('name'), 'Missing name')
  if (deps.traceDns === undefined)
    throw new MusterError('HTTP_DNS_OFF', 'this agent has no DNS server', { status: 404 })
  const trace = await deps.traceDns(typed)
  const instances = await readableInstances(deps, caller, trace)
  const isVisible = instances.some(({ types }) => types.length > 0) || (await isSubjectReadable(deps, caller, trace))
  const isEnabled = deps.lookupDns !== undefined
  const { InDNS, Cause }: Verdict = isEnabled
    ? verdictOf(caller, trace, typed, isVisible)
    : { InDNS: false, Cause: 'disabled' }
  const Warnings = InDNS === true ? hostNameWarnings(deps, trace, instances) : []
  const verdict: DnsVerdictJson = {
    Name: trace.name,
    Domain: deps.settings().domain,
    Kind: trace.kind,
    Subject: trace.subject,
    Tag: trace.tag,
    Port: trace.port,
    // The target of a failover reveals where a hidden service is healthy.
    Datacenter: trace.kind === 'query' && instances.length === 0 && trace.instances.length > 0 ? '' : trace.datacenter,
    InDNS,
    Cause,
    AgeSeconds: InDNS === null ? 0 : Number.isFinite(trace.age) ? Math.floor(trace.age / 1000) : -1,
    Instances: (isEnabled ? instances : []).map(instanceJson),
    ...(InDNS === true && trace.serveCritical !== undefined && { ServeCritical: trace.serveCritical }),
    ...(InDNS === true && trace.isWeighted && { Weighted: true }),
    ...(Warnings.length > 0 && { Warnings }),
  }
  // A caller that sees no instance must not learn that the name has any.
  const leftOut = instances.length > 0 && instances.length < trace.instances.length
  return json(verdict, 200, aclFilterHeaders({ leftOut, isEmpty: false }, caller, ['node', 'service']))
}

function instanceJson(traced: DnsTrace['instances'][number]): SelectedInstanceJson {
  const { instance, types, isLastResort, nearer, hasZeroWeight, endpoint } = traced
  const { node, service } = instance
  const isSrvOnly = types.every(type => type === 'SRV')
  return {
    Node: node.node,
    ID: service.id,
    Service: service.name,
    Address: service.address || node.address,
    Port: service.port,
    Types: types,
    Endpoint: endpoint ? { Address: endpoint.address, Port: endpoint.port, Weight: endpoint.weight } : null,
    ...(isLastResort && { LastResort: true }),
    ...(nearer !== undefined && isSrvOnly && { Nearer: nearer }),
    ...(hasZeroWeight && isSrvOnly && { ZeroWeight: true }),
  }
}

/** Maximum host names that are warned about. */
const maxWarnings = 10

function hostNameWarnings({ settings }: RouteDeps, { kind, node }: DnsTrace, instances: DnsTrace['instances']) {
  const addresses =
    kind === 'node'
      ? [node?.address ?? '']
      : instances.flatMap(({ instance, types }) =>
          types.includes('A') ? instance.service.address || instance.node.address : [],
        )
  return [...new Set(addresses)]
    .flatMap(address => unresolvedHostName(address, settings()) ?? [])
    .slice(0, maxWarnings)
    .map(({ cause, remedy }) => ({ Cause: cause, Remedy: remedy }))
}

/** A caller that may not read the subject gets the same verdict whether or not it exists. */
function verdictOf(caller: Caller, trace: DnsTrace, typed: string, isVisible: boolean): Verdict {
  const hidden: Verdict = { InDNS: null, Cause: 'permission' }
  if (trace.types.length > 0) return isVisible ? { InDNS: true, Cause: '' } : hidden
  if (!mayKnowAbsence(caller, trace, typed)) return hidden
  const { failure } = trace
  return { InDNS: failure === 'no-data' || failure === 'recursors' ? null : false, Cause: failure ?? '' }
}

function mayKnowAbsence({ authorizer }: Caller, { kind, subject }: DnsTrace, typed: string): boolean {
  // DNS ignores letter case, but ACLs do not.
  const at = typed.toLowerCase().indexOf(subject)
  const spellings = at < 0 ? [subject] : [subject, typed.slice(at, at + subject.length)]
  if (kind === 'service' || kind === 'node') return spellings.some(name => authorizer.allows(kind, 'read', name))
  if (kind === 'query') return authorizer.allowsAll('service', 'read')
  return kind !== 'reverse' || (authorizer.allowsAll('service', 'read') && authorizer.allowsAll('node', 'read'))
}

/** Such a caller could use the DNS token itself, so it needs no confirmation from a datacenter that may be down. */
const managesTokens = ({ authorizer }: Caller): boolean => authorizer.allows('acl', 'write')

/** For names that have no instances. */
async function isSubjectReadable(deps: RouteDeps, caller: Caller, trace: DnsTrace): Promise<boolean> {
  const { kind, node, datacenter } = trace
  if (kind === 'service' || kind === 'query') return false
  if (node === undefined) return mayKnowAbsence(caller, trace, '')
  if (datacenter === '' || managesTokens(caller)) return caller.authorizer.allows('node', 'read', node.node)
  const found = await readRemote(deps, caller, `/v1/catalog/node/${encodeURIComponent(node.node)}`, datacenter)
  return fieldsOf(found).Node !== undefined
}

async function readableInstances(
  deps: RouteDeps,
  caller: Caller,
  { instances, datacenter }: DnsTrace,
): Promise<DnsTrace['instances']> {
  const [first] = instances
  if (first === undefined || caller.unrestricted) return instances
  const canRead = ({ node, service }: Instance): boolean =>
    caller.authorizer.allows('node', 'read', node.node) && caller.authorizer.allows('service', 'read', service.name)
  if (datacenter === '' || managesTokens(caller)) return instances.filter(({ instance }) => canRead(instance))
  const path = `/v1/health/service/${encodeURIComponent(first.instance.service.name)}`
  const rows = objectsOf(await readRemote(deps, caller, path, datacenter))
  const listed = new Set(rows.map(({ Node, Service }) => `${text(fieldsOf(Node).Node)}\0${text(fieldsOf(Service).ID)}`))
  return instances.filter(({ instance: { node, service } }) => listed.has(`${node.node}\0${service.id}`))
}

/** A token may have other permissions in another datacenter, so only a read there shows them. Undefined if it fails. */
function readRemote(
  { dispatch, closing }: RouteDeps,
  { secret }: Caller,
  path: string,
  datacenter: string,
): Promise<unknown> {
  const target = `${path}?stale&dc=${encodeURIComponent(datacenter)}`
  const headers = secret === '' ? [] : [tokenHeader, tokenForHeader(secret)]
  return withTimeout(closing, remoteTimeoutMs, async (signal): Promise<unknown> => {
    try {
      const { status, body } = await dispatch({ method: 'GET', target, headers }, signal)
      return status === 200 ? JSON.parse(body) : undefined
    } catch (error) {
      if (signal.aborted) return undefined
      throw error
    }
  })
}
