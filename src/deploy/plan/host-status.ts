// Reads what a deployment needs to know about one host from the fleet status. Pure.
import type { MemberJson } from '../../model/api/agent.js'
import { serviceName } from '../stages/definitions.js'
import type { HostStatus, Unverified } from './types.js'
import { sameName } from '../../lib/text/same-name.js'
import {
  type AgentGroup,
  type FleetStatus,
  hasNotRun,
  isEmptyRevision,
  isUnknownAgent,
} from '../../model/fleet-status.js'

export type Member = Pick<MemberJson, 'Name' | 'Status' | 'Tags'>

export const isAlive = ({ Status }: Member): boolean => Status === 1
export const hasFailed = ({ Status }: Member): boolean => Status === 4
export const isServerMember = ({ Tags }: Member): boolean => Tags.role === 'consul'

/** The reasons in `Agents.Unknown` that end by themselves, in one way or the other. */
const passingAbsences = ['silent', 'restarting', 'no-report']
const suspectCodes = ['check', 'tag', 'watch', 'template']
/** The suspects and the problems that declared data can cause. */
const readersByCode = new Map<string, HostStatus['failingReaders'][number]>([
  ['watch', 'watch'],
  ['template', 'template'],
  ['template-failed', 'template'],
  ['template-waiting', 'waiting-template'],
])

/** For a host about which nothing could be read. */
export const unknownStatus: HostStatus = {
  absence: 'its status cannot be read',
  isAlive: false,
  isServer: false,
  revision: '',
  target: undefined,
  isUnapplied: false,
  trouble: undefined,
  mayFailOnData: false,
  failingReaders: [],
  unverified: 'all',
  needsRestart: false,
}

/** The fleet status for some hosts, with the conditions of `-ignore-earlier-failures`. */
export interface Portion {
  readonly hosts: readonly string[]
  readonly status: FleetStatus
}

type About = Pick<AgentGroup, 'Nodes'>

const namesAny = ({ Nodes }: About, hosts: readonly string[]): boolean =>
  Nodes.some(node => hosts.some(host => sameName(host, node)))

const isAboutData = ({ Code }: AgentGroup): boolean => readersByCode.has(Code)

/** The status of a server includes the external nodes that it declares. */
const namesExternalNode = ({ Nodes }: About, { hosts }: Portion): boolean =>
  Nodes.some(node => !namesAny({ Nodes: [node] }, hosts))

export function hostStatus(host: string, portion: Portion, member: Member | undefined): HostStatus {
  const { status } = portion
  const isServer = member !== undefined && isServerMember(member)
  const isAbout = (group: About): boolean => namesAny(group, [host])
  const unmet = status.Unmet.filter(isAbout)
  const own = status.Revisions.find(one => isAbout(one) && targetOf(host, one.Directory) !== undefined)
  const unapplied = unmet.find(({ Code }) => Code === 'revision')
  const isIncomplete = unmet.some(isEmptyRevision)
  const suspects = status.Unmet.filter(
    one => suspectCodes.includes(one.Code) && (isAbout(one) || (isServer && namesExternalNode(one, portion))),
  )
  const problems = status.Problems.filter(one => isAbout(one) && one.AffectsFiles)
  const failures = suspects.filter(one => !hasNotRun(one))
  const causes = [...failures, ...problems]
  const troubles = [
    ['failed', failures.length > 0 || (unapplied !== undefined && !isIncomplete)],
    ['incomplete', isIncomplete || suspects.length > 0],
    ['template', problems.some(isAboutData)],
  ] as const
  return {
    absence: absenceOf(host, status, unmet, isAbout),
    isAlive: member !== undefined && isAlive(member),
    isServer,
    revision: own?.Revision ?? '',
    target: own && targetOf(host, own.Directory),
    isUnapplied: unapplied !== undefined,
    trouble: troubles.find(([, applies]) => applies)?.[0],
    mayFailOnData: causes.length > 0 && causes.every(isAboutData),
    failingReaders: [...suspects, ...problems].flatMap(({ Code }) => readersByCode.get(Code) ?? []),
    unverified: unverifiedOn(host, status),
    needsRestart: problems.some(({ Code }) => Code === 'restart-required'),
  }
}

export function unverifiedOn(host: string, status: FleetStatus): Unverified {
  const services = status.Unverified.filter(one => namesAny(one, [host])).map(({ Service }) => Service)
  return services.every(name => name !== undefined) ? services.map(name => serviceName({ name })) : 'all'
}

/** The hosts that have loaded the awaited revision, and cannot run it without a restart. */
export const awaitingRestart = ({ hosts, status }: Portion): readonly string[] =>
  hosts.filter(host => status.Unmet.some(one => one.Code === 'restart' && namesAny(one, [host])))

/** The hosts that keep a status from being ok. If it names none, as without a quorum, these are all. */
export function blamedHosts({ hosts, status: { Unmet, Problems, Agents } }: Portion): readonly string[] {
  const problems = Problems.filter(({ AffectsFiles, Severity }) => AffectsFiles || Severity === 'error')
  const blamed = hosts.filter(host => [...Unmet, ...problems, ...Agents.Unknown].some(one => namesAny(one, [host])))
  return blamed.length > 0 ? blamed : hosts
}

function absenceOf(
  host: string,
  { Unmet, Agents }: FleetStatus,
  unmet: readonly AgentGroup[],
  isAbout: (group: AgentGroup) => boolean,
): string | undefined {
  if (Unmet.some(one => isUnknownAgent(one, host))) return 'no agent of the cluster has this name'
  if (unmet.some(({ Code }) => Code === 'stopped')) return 'the agent has stopped'
  const unknown = Agents.Unknown.find(isAbout)
  if (unknown === undefined) return undefined
  return unknown.Code === 'failed' ? 'the agent has failed' : `the agent does not report (${unknown.Message})`
}

/** Returns the parent of `hosts`, if this is the directory of the host. */
function targetOf(host: string, directory: string): string | undefined {
  const [, parent = '', name = ''] = /^(?:(.*)[/\\])?hosts[/\\]([^/\\]+)[/\\]*$/i.exec(directory) ?? []
  return sameName(name, host) ? parent : undefined
}

/** Returns what will soon show whether one of the hosts is in trouble, as after a restart of its agent. */
export function pendingEvidence(portion: Portion, hosts: readonly string[]): AgentGroup | undefined {
  const { Agents, Unmet } = portion.status
  // An agent runs its checks again only once its revision is applied.
  const applied = hosts.filter(host => !Unmet.some(one => one.Code === 'revision' && namesAny(one, [host])))
  return (
    Agents.Unknown.find(one => passingAbsences.includes(one.Code) && namesAny(one, hosts))
    ?? Unmet.find(one => hasNotRun(one) && (namesAny(one, applied) || namesExternalNode(one, portion)))
  )
}
