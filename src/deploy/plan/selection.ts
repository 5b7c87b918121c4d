import { grouped } from '../../lib/data/grouped.js'
import { MusterError } from '../../lib/errors.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import { hasWildcard, matchesWildcard } from '../../lib/text/wildcard.js'
import { lower } from './declared-names.js'
import type { HostSelection } from './types.js'

export const hostsMatching = (hosts: readonly string[], pattern: string): readonly string[] =>
  hosts.filter(host => matchesWildcard(lower(pattern), lower(host)))

/**
 * Resolves the names and patterns of `-first` and `-skip`.
 * @throws MusterError DEPLOY_HOSTS
 */
export function selectHosts(
  hosts: readonly string[],
  patterns: Readonly<Record<'first' | 'skip', readonly string[]>>,
): HostSelection {
  const resolve = (flag: keyof typeof patterns): readonly string[] => [
    ...new Set(patterns[flag].flatMap(pattern => matchesOf(hosts, flag, pattern))),
  ]
  const first = resolve('first')
  const skipped = resolve('skip')
  const both = first.find(host => skipped.includes(host))
  if (both !== undefined) throw invalid(`-first and -skip both name ${both}`, 'name each host with only one of them')
  const deployed = hosts.filter(host => !skipped.includes(host))
  if (deployed.length === 0) throw invalid('-skip leaves no host', 'skip fewer hosts')
  // The fleet status would read such a name as a pattern.
  const pattern = deployed.find(hasWildcard)
  if (pattern !== undefined)
    throw invalid(
      `the directory ${JSON.stringify(`hosts/${pattern}`)} has * or ? in its name`,
      'give it the name of its node',
    )
  const same = [...grouped(deployed, lower).values()].find(names => names.length > 1)
  if (same !== undefined)
    throw invalid(`the directories ${same.join(' and ')} in hosts are for the same node`, 'delete one of them')
  return { first, skipped }
}

function matchesOf(hosts: readonly string[], flag: string, pattern: string): readonly string[] {
  const matches = hostsMatching(hosts, pattern)
  if (matches.length > 0) return matches
  const near = /[ ,]/.test(pattern) ? undefined : nearest(pattern, hosts)
  throw invalid(
    `-${flag}: no directory in hosts matches ${JSON.stringify(pattern)}`,
    near === undefined ? `write one name or pattern, and repeat -${flag} for more` : didYouMean(near),
  )
}

const invalid = (message: string, hint: string): MusterError => new MusterError('DEPLOY_HOSTS', message, { hint })
