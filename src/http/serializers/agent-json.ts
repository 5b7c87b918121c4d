import { checkTimes, isAdvisory, originText, type LocalCheck, type LocalService } from '../../agent/index.js'
import type { MemberStatus } from '../../catalog/index.js'
import type { Member, LostContact } from '../../cluster/index.js'
import type { Fields } from '../../lib/data/plain-data.js'
import type { SecretValues } from '../../lib/text/secret-values.js'
import type { AgentServiceJson, MemberJson } from '../../model/api/agent.js'
import type { CheckJson } from '../../model/api/catalog.js'
import { checkJson, proxyJson, statusSinceJson, taggedAddresses } from './catalog-json.js'
import type { ConsulVersion } from '../../consul-version.js'
import { optionFields } from '../../model/catalog/service-fields.js'

/** The state of a service's `tags_from_checks`. Like a check, each is critical until it has run. */
function tagChecksJson({ definition: { tagChecks }, tagStatuses }: Omit<LocalService, 'origin' | 'contentHash'>) {
  const entries = tagChecks?.map(({ tag, check }) => {
    const { status = 'critical', output = '', since } = tagStatuses.get(tag) ?? {}
    const result = { Status: status, Output: output, ...(since !== undefined && statusSinceJson({ since })) }
    return [tag, { Name: check.name, Notes: check.notes, Type: check.kind.type, ...result }] as const
  })
  return entries && { TagsFromChecks: Object.fromEntries(entries) }
}

export const agentServiceJson = (
  { definition, origin, tagStatuses }: LocalService,
  datacenter: string,
): AgentServiceJson => ({
  ...(definition.kind !== '' && { Kind: definition.kind }),
  ID: definition.id,
  Service: definition.name,
  Tags: definition.tags,
  ...tagChecksJson({ definition, tagStatuses }),
  Meta: definition.meta,
  Port: definition.port,
  ...optionFields.toApi(definition),
  Address: definition.address,
  SocketPath: definition.socketPath,
  ...taggedAddresses('TaggedAddresses', definition.taggedAddresses),
  Weights: { Passing: definition.weights.passing, Warning: definition.weights.warning },
  EnableTagOverride: definition.enableTagOverride,
  ...(definition.mesh?.proxy !== undefined && { Proxy: proxyJson(definition.mesh.proxy) }),
  ...(definition.mesh?.connect !== undefined && { Connect: definition.mesh.connect }),
  Datacenter: datacenter,
  Origin: originText(origin),
})

/**
 * A local check. Its indexes are 0 because they belong to the catalog. Its definition is omitted because other agents
 * have no use for it.
 */
export const agentCheckJson = (
  check: LocalCheck,
  node: string,
  secrets: SecretValues,
): CheckJson & { readonly Origin: string } => ({
  ...checkJson({ ...check, ...checkTimes(check), node, definition: {}, created: 0, modified: 0 }),
  ...(check.definition?.written.Expect !== undefined && { Expect: secrets.maskAll(check.definition.written.Expect) }),
  ...(isAdvisory(check) && { Advisory: true }),
  Origin: originText(check.origin),
})

const statusNumbers: Readonly<Record<MemberStatus, number>> = { alive: 1, leaving: 2, left: 3, failed: 4 }

/**
 * Adds `UnheardSince` to a member whose status is unknown because there is no leader: the time of last contact, or ''
 * if there was none since this agent started.
 */
export const lostContactJson = (
  { id, status }: Member,
  { since, reachable }: LostContact,
): { readonly UnheardSince?: string } =>
  status !== 'alive' || reachable.includes(id)
    ? {}
    : { UnheardSince: since === undefined ? '' : new Date(since).toISOString() }

const withReportedVersion = (tags: Member['tags'], reported: string): Member['tags'] =>
  tags.build?.includes(':') === true ? { ...tags, build: tags.build.replace(/^[^:]*/, reported) } : tags

/** The protocol versions are those of a Consul 1.10 agent, which clients expect. */
export const memberJson = (member: Member, { reported }: ConsulVersion): MemberJson & Fields => ({
  Name: member.name,
  Addr: member.address,
  Port: member.port,
  Tags: withReportedVersion(member.tags, reported),
  Status: statusNumbers[member.status],
  ProtocolMin: 1,
  ProtocolMax: 5,
  ProtocolCur: 2,
  DelegateMin: 2,
  DelegateMax: 5,
  DelegateCur: 4,
  ...(member.absence && {
    Absence: { Reason: member.absence.reason, Since: new Date(member.absence.since).toISOString() },
  }),
})
