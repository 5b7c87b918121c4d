// Decides which versions of etcd may run in one cluster.

import { MusterError } from '../../../lib/errors.js'
import { isOlderMinor, minVersion } from './version.js'

/** A member as messages name it, such as `server s1`. `version` is undefined if it did not report one. */
export interface MemberVersion {
  readonly name: string
  readonly version: string | undefined
}

/** A server whose etcd is about to join a cluster, or to start on the data that it has as a member. */
export interface StartingServer {
  readonly name: string
  readonly version: string
  readonly isJoining: boolean
}

export interface ClusterVersions {
  /** The minor version that the cluster has agreed on, such as `3.5`. No member is older. */
  readonly agreed: string | undefined
  /** The members other than the starting server. */
  readonly members: readonly MemberVersion[]
}

/** etcd's guide requires this release before 3.6. A 3.6 that joins an earlier one gets an incomplete member list. */
const patchFor36 = '3.5.26'

/**
 * Returns an ETCD_VERSION error if the server's etcd would harm the cluster, or could not join it. A member that
 * reports no version counts as the oldest that it can be.
 */
export function versionConflict(server: StartingServer, { agreed, members }: ClusterVersions): MusterError | undefined {
  const [oldest] = members
    .flatMap(({ name, version: reported }) => {
      const version = reported ?? agreed
      return version === undefined ? [] : { name, version, isSilent: reported === undefined }
    })
    .sort((one, other) => rank(one.version) - rank(other.version))
  // On existing data, etcd itself rejects a downgrade.
  if (server.isJoining && agreed !== undefined && isOlderMinor(server.version, agreed))
    return conflict(server, `the cluster, which has etcd ${agreed}`, `install etcd ${agreed} on ${server.name}`)
  if (oldest === undefined) return undefined
  const nextStep = nextStepFor(server, oldest.version)
  if (nextStep === undefined) return undefined
  if (!oldest.isSilent) return conflict(server, `${oldest.name}, which has etcd ${oldest.version}`, nextStep)
  const member = `${oldest.name}, which reports no version and may have etcd ${oldest.version}`
  return conflict(server, member, `${nextStep}; if ${oldest.name} is down, start or remove it`)
}

/** Whether a conflict depends on the members' own versions. If not, nobody needs to query them. */
export function dependsOnMembers(server: StartingServer, agreed: string | undefined): boolean {
  const oldest = agreed ?? minVersion
  return !isOlderMinor(server.version, oldest) && nextStepFor(server, oldest) !== undefined
}

/** Returns what the operator must do before the server can run beside the oldest member; undefined if nothing. */
function nextStepFor({ name, version, isJoining }: StartingServer, oldest: string): string | undefined {
  const install = `install etcd ${minorOf(oldest)} on ${name}`
  const next = nextMinorOf(oldest)
  if (isJoining && isOlderMinor(version, oldest)) return install
  if (isOlderMinor(next, version))
    return `${install}, or first upgrade all servers to etcd ${next}, since etcd cannot skip a minor version`
  if (isJoining && minorOf(version) === '3.6' && rank(oldest) < rank(patchFor36))
    return `${install}, or first upgrade all servers to etcd ${patchFor36} or later`
  return undefined
}

const conflict = ({ name, version, isJoining }: StartingServer, other: string, hint: string): MusterError =>
  new MusterError(
    'ETCD_VERSION',
    `${name} has etcd ${version} and cannot ${isJoining ? 'join' : 'run with'} ${other}`,
    {
      status: 409,
      hint,
    },
  )

function partsOf(version: string): { readonly major: number; readonly minor: number; readonly patch: number } {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map(part => Number.parseInt(part, 10))
  return { major, minor, patch }
}

function rank(version: string): number {
  const { major, minor, patch } = partsOf(version)
  return (major * 1000 + minor) * 1000 + patch
}

const minorOf = (version: string): string => version.split('.').slice(0, 2).join('.')

function nextMinorOf(version: string): string {
  const { major, minor } = partsOf(version)
  return `${major}.${minor + 1}`
}
