// Compares the change log with what the observers of a round have seen.
import type { ChangeJson, ChangeLogJson } from '../../../src/model/api/changes.js'
import { until } from '../../support/until.js'
import type { Deployment } from './deployment.js'
import { clients, servers } from './expectations.js'
import type { Round } from './rules.js'

/** The changes that take an instance of `web` out of DNS or put it back, each with the causes that it may have. */
const causes: Readonly<Record<'out' | 'back', Readonly<Record<string, RegExp>>>> = {
  out: {
    'node failed': /^(no heartbeat|not back from its restart).*, (and|although) |no longer has the address/,
    'node left': /^its agent left|^not back from its restart/,
    'check critical': /^check "(http|ttl)": ./,
    'node readdressed': /; a heartbeat of its agent arrived$/,
  },
  back: {
    'node alive': /^a heartbeat of its agent arrived$/,
    'service registered': /from \S+agent\.json:\d+$/,
    'check passing': /^check "(http|ttl)"/,
    'node readdressed': /; a heartbeat of its agent arrived$/,
  },
}

/** To the observers, a node is not in DNS while the answers have its old address. */
const typeOf = ({ Kind, Action, Message }: ChangeJson): string =>
  Kind === 'node' && Message.startsWith('changed address ') ? 'node readdressed' : `${Kind} ${Action}`

const idOf = ({ Time, Server, Kind, Subject, Action }: ChangeJson) => [Time, Server, Kind, Subject, Action].join()

export function addedChanges(before: readonly ChangeJson[], after: readonly ChangeJson[]): readonly ChangeJson[] {
  const known = new Set(before.map(idOf))
  return after.filter(change => !known.has(idOf(change)))
}

/** The whole log, once every server responds. */
export const readChanges = (deployment: Deployment): Promise<readonly ChangeJson[]> =>
  until('all servers return their changes', async () => {
    const report = await deployment.request<ChangeLogJson>('s1', 'GET', '/v1/changes?limit=10000')
    return report.Unresponsive.length === 0 && report.Changes
  })

/** The observers change the address of this node twice a second. */
const addressChanges = (changes: readonly ChangeJson[]): number =>
  changes.reduce(
    (sum, { Node, Kind, Skipped = 0 }) => (Node === 'clock' && Kind === 'node' ? sum + 1 + Skipped : sum),
    0,
  )

export function changeViolations(
  round: Round,
  before: readonly ChangeJson[],
  after: readonly ChangeJson[],
): readonly string[] {
  const changes = addedChanges(before, after)
  const hasGap = changes.some(({ Kind }) => Kind === 'gap')
  const violations = changes.filter(({ Message }) => Message === '').map(change => `no cause: ${idOf(change)}`)
  for (const node of [...servers, ...clients]) {
    const hasLeftDns = round.samples.some(
      ({ source, nodes }) => source === 'server DNS' && nodes?.includes(node) === false,
    )
    for (const [direction, expected] of Object.entries(causes)) {
      const found = changes.filter(change => change.Node === node && typeOf(change) in expected)
      if (hasLeftDns && found.length === 0 && !hasGap) violations.push(`${node} was ${direction} without an entry`)
      for (const change of found) {
        const cause = change.Message.replace(/; the write was not confirmed.*/, '')
        if (expected[typeOf(change)]?.test(cause) === false)
          violations.push(`wrong cause: ${node} ${change.Action}: ${change.Message}`)
      }
    }
  }
  const recorded = addressChanges(after) - addressChanges(before)
  // The first write may have been committed before the round, and acknowledged in it.
  if (recorded < round.addressChanges - 1 && !hasGap)
    violations.push(`${recorded} of ${round.addressChanges} changes of an address were recorded`)
  return violations
}
