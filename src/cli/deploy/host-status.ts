// Reads what a deployment needs to know about one host from the fleet status. Pure.
import type { HostStatus } from '../../config/index.js'
import { sameName } from '../../lib/text/same-name.js'
import { unmetTexts, type AgentGroup, type FleetStatus } from '../../model/fleet-status.js'

export interface Member {
  readonly Name: string
  readonly Status: number
  readonly Tags: Readonly<Record<string, string>>
}

export const isAlive = ({ Status }: Member): boolean => Status === 1

/** The reasons in `Agents.Unknown` that end by themselves, in one way or the other. */
const passingAbsences = ['silent', 'restarting', 'no-report']
const suspectCodes = ['check', 'tag', 'watch', 'template']
/** The suspects and the problems that declared data can cause. */
const dataCodes = ['watch', 'template', 'template-failed', 'template-waiting']

/** For a host about which nothing could be read. */
export const unknownStatus: HostStatus = {
  absence: 'its status cannot be read',
  isAlive: false,
  isServer: false,
  revision: '',
  isUnapplied: false,
  trouble: undefined,
}

/** The fleet status for some hosts, with the conditions of `-ignore-earlier-failures`. */
export interface Portion {
  readonly hosts: readonly string[]
  readonly status: FleetStatus
}

type About = Pick<AgentGroup, 'Nodes'>

const namesAny = ({ Nodes }: About, hosts: readonly string[]): boolean =>
  Nodes.some(node => hosts.some(host => sameName(host, node)))

export const isEmptyRevision = ({ Code, Message }: AgentGroup): boolean =>
  Code === 'revision' && Message.includes(unmetTexts.emptyRevision)

/** The status of a server includes the external nodes that it declares. */
const namesExternalNode = ({ Nodes }: About, { hosts }: Portion): boolean =>
  Nodes.some(node => !namesAny({ Nodes: [node] }, hosts))

export function hostStatus(host: string, portion: Portion, member: Member | undefined): HostStatus {
  const { status } = portion
  const isServer = member?.Tags.role === 'consul'
  const isAbout = (group: About): boolean => namesAny(group, [host])
  const unmet = status.Unmet.filter(isAbout)
  const revision = status.Revisions.find(one => isAbout(one) && isDirectoryOf(host, one.Directory))?.Revision ?? ''
  const unapplied = unmet.find(({ Code }) => Code === 'revision')
  const isIncomplete = unmet.some(isEmptyRevision)
  const suspects = status.Unmet.filter(
    one => suspectCodes.includes(one.Code) && (isAbout(one) || (isServer && namesExternalNode(one, portion))),
  )
  const problems = status.Problems.filter(one => isAbout(one) && one.AffectsFiles)
  // A template can fail after its revision has started to run.
  const hasFailed =
    suspects.length > 0
    || (unapplied !== undefined && !isIncomplete)
    || problems.some(({ Code }) => dataCodes.includes(Code))
  const causes = [...suspects, ...problems]
  const failure =
    causes.length > 0 && causes.every(({ Code }) => dataCodes.includes(Code)) ? 'failed-on-data' : 'failed'
  const otherTrouble = isIncomplete ? 'incomplete' : undefined
  return {
    absence: absenceOf(host, status, unmet, isAbout),
    isAlive: member !== undefined && isAlive(member),
    isServer,
    revision,
    isUnapplied: unapplied !== undefined,
    trouble: hasFailed ? failure : otherTrouble,
  }
}

function absenceOf(
  host: string,
  { Unmet, Agents }: FleetStatus,
  unmet: readonly AgentGroup[],
  isAbout: (group: AgentGroup) => boolean,
): string | undefined {
  const quoted = JSON.stringify(host.toLowerCase())
  if (Unmet.some(({ Code, Message }) => Code === 'no-match' && Message.includes(quoted)))
    return 'no agent of the cluster has this name'
  if (unmet.some(({ Code }) => Code === 'stopped')) return 'the agent has stopped'
  const unknown = Agents.Unknown.find(isAbout)
  if (unknown === undefined) return undefined
  return unknown.Code === 'failed' ? 'the agent has failed' : `the agent does not report (${unknown.Message})`
}

const isDirectoryOf = (host: string, directory: string): boolean =>
  `/${directory.replaceAll('\\', '/').replace(/\/+$/, '')}`.toLowerCase().endsWith(`/hosts/${host.toLowerCase()}`)

/** Returns what will soon show whether one of the hosts is in trouble, as after a restart of its agent. */
export const pendingEvidence = (portion: Portion, hosts: readonly string[]): AgentGroup | undefined =>
  [
    ...portion.status.Agents.Unknown.filter(({ Code }) => passingAbsences.includes(Code)),
    ...portion.status.Unmet.filter(({ Message }) => Message.endsWith(unmetTexts.notRun)),
  ].find(group => namesAny(group, hosts) || namesExternalNode(group, portion))
