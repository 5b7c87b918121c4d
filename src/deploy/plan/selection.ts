// Decides which machines a deployment covers.
import { MusterError } from '../../lib/errors.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import { compareText } from '../../lib/text/text-order.js'
import { hasWildcard } from '../../lib/text/wildcard.js'
import { isPlainName } from '../copy/index.js'
import { matchesHost } from '../layout/layout.js'
import type { HostSelection } from './types.js'

/** A member of the cluster without a directory in `hosts`. */
export interface OtherAgent {
  readonly name: string
  readonly isAlive: boolean
  /** The parent of the `hosts/NAME` that it loads; undefined if it is not known to load one. */
  readonly target: string | undefined
  /** Whether its revision is a commit of this repository. */
  readonly runsCommit: boolean
}

export interface Candidates {
  readonly directories: readonly string[]
  /** Undefined if the cluster cannot be read. */
  readonly agents: readonly OtherAgent[] | undefined
  readonly hasFleetFile: boolean
  /** Whether an agent that loads that directory is deployed to. */
  readonly isTarget: (directory: string) => boolean
}

export type HostPatterns = Readonly<Record<'first' | 'skip' | 'overwrite', readonly string[]>>

export interface Selection extends HostSelection {
  /** In alphabetical order, with the skipped ones. */
  readonly hosts: readonly string[]
  readonly leftAlone: readonly OtherAgent[]
}

export const hostsMatching = (hosts: readonly string[], pattern: string): readonly string[] =>
  hosts.filter(host => matchesHost(pattern, host))

/** An agent chooses its own name, which becomes part of a path, and a selector of the fleet status. */
const isHostName = (name: string): boolean => /^[^./\\*?][^/\\*?]*$/.test(name)

/**
 * Finds the hosts, and resolves the names and patterns of the flags.
 * @throws MusterError DEPLOY_HOSTS
 */
export function selectHosts(candidates: Candidates, patterns: HostPatterns): Selection {
  const { directories, agents = [] } = candidates
  const hosts = [...new Set([...directories, ...hostsWithoutDirectory(candidates, patterns.first)])].sort(compareText)
  if (hosts.length === 0) throw noHosts(candidates.hasFleetFile)
  const leftAlone = agents.filter(({ name }) => !hosts.includes(name))
  const resolve = (flag: keyof HostPatterns, others: readonly string[] = []): readonly string[] => {
    const matches = patterns[flag].flatMap(pattern => matchesOf([...hosts, ...others], flag, pattern))
    return [...new Set(matches)].filter(name => hosts.includes(name))
  }
  // A job that skips a machine while it is down must go on working once that machine counts as failed.
  const skipped = resolve(
    'skip',
    leftAlone.map(({ name }) => name),
  )
  const first = resolve('first')
  const both = first.find(host => skipped.includes(host))
  if (both !== undefined) throw invalid(`-first and -skip both name ${both}`, 'name each host with only one of them')
  const deployed = hosts.filter(host => !skipped.includes(host))
  if (deployed.length === 0) throw invalid('-skip leaves no host', 'skip fewer hosts')
  const pattern = deployed.find(hasWildcard)
  if (pattern !== undefined)
    throw invalid(
      `the directory ${JSON.stringify(`hosts/${pattern}`)} has * or ? in its name`,
      'give it the name of its node; for a group of hosts, define a role in deploy.json5',
    )
  return { hosts, leftAlone, first, skipped, overwritten: resolve('overwrite') }
}

/** `-first` also reaches a machine whose agent is down, since the commit may be what repairs it. */
function hostsWithoutDirectory(candidates: Candidates, first: readonly string[]): readonly string[] {
  const { directories, agents, hasFleetFile, isTarget } = candidates
  if (agents === undefined)
    return hasFleetFile ? first.filter(name => isHostName(name) && hostsMatching(directories, name).length === 0) : []
  const isHost = ({ name, isAlive, target, runsCommit }: OtherAgent): boolean => {
    if (!isAlive) return hasFleetFile && first.some(pattern => matchesHost(pattern, name))
    return target !== undefined && isTarget(target) && (hasFleetFile || runsCommit)
  }
  return agents.filter(agent => isHostName(agent.name) && isHost(agent)).map(({ name }) => name)
}

function matchesOf(hosts: readonly string[], flag: string, pattern: string): readonly string[] {
  const matches = hostsMatching(hosts, pattern)
  if (matches.length > 0) return matches
  const near = /[ ,]/.test(pattern) ? undefined : nearest(pattern, hosts)
  throw invalid(
    `-${flag}: no host matches ${JSON.stringify(pattern)}`,
    near === undefined ? `write one name or pattern, and repeat -${flag} for more` : didYouMean(near),
  )
}

const noHosts = (hasFleetFile: boolean): MusterError =>
  hasFleetFile
    ? invalid(
        'the fleet has no hosts, because no running agent loads the deployed directories',
        'install the package on the machines, or start each agent with -config-dir for common and for hosts/NAME; if the agents are down, name their hosts with -first; an agent of an older release needs a directory in hosts',
      )
    : invalid(
        'the commit has no directory hosts/NAME',
        'run "muster deploy -init" and commit its files, which makes every agent a host',
      )

const invalid = (message: string, hint: string): MusterError => new MusterError('DEPLOY_HOSTS', message, { hint })

/** @throws MusterError DEPLOY_HOSTS if ssh cannot be given the name of a host */
export function assertSshNames(hosts: readonly string[]): void {
  const host = hosts.find(one => !isPlainName(one))
  if (host !== undefined)
    throw invalid(
      `${JSON.stringify(host)} is no host name for ssh`,
      'rename the node and its directory, leave it out with -skip, or copy in another way with -copy',
    )
}
