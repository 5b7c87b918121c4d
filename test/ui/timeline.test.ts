import t from 'tap'
import type { ChangeEntry } from '../../src/model/changes.js'
import { serviceLog, type LogResponse } from '../../src/ui/history/service-log.js'
import { timeline, type CurrentInstance } from '../../src/ui/history/timeline.js'

// Times are hours of a window from 0 to 24.
const hourMs = 3_600_000
const start = Date.parse('2026-01-31T00:00:00Z')
const at = (hour: number): string => new Date(start + hour * hourMs).toISOString()

const entry = (
  hour: number,
  Kind: ChangeEntry['Kind'],
  Action: string,
  more: Partial<ChangeEntry> = {},
): ChangeEntry => ({
  Server: 's1',
  Time: at(hour),
  Kind,
  Action,
  Node: 'N1',
  ...more,
})
const check = (hour: number, Previous: string | undefined, Action: string, more: Partial<ChangeEntry> = {}) =>
  entry(hour, 'check', Action, { ID: 'http', ServiceID: 'web', ...(Previous && { Previous }), ...more })
const service = (hour: number, Action: string) => entry(hour, 'service', Action, { ServiceID: 'web' })
const node = (hour: number, Previous: string, Action: string) => entry(hour, 'node', Action, { Previous })
const drain = (hour: number, Action: string) => entry(hour, 'maintenance', Action, { ID: '_node_maintenance' })
const gap = (from: number, to: number) => entry(to, 'gap', 'gap', { Since: at(from) })

/** The agent has been alive for days. */
const current = (Status: string, since?: number): CurrentInstance['checks'] => [
  { CheckID: 'serfHealth', ServiceID: '', Status: 'passing', StatusSince: at(-100) },
  { CheckID: 'http', ServiceID: 'web', Status, ...(since !== undefined && { StatusSince: at(since) }) },
]

/** Returns each segment as its state and the hour at which it ends. */
function segmentsOf(response: LogResponse | undefined, checks = current('passing'), browserHour = 99): string {
  const segments = timeline({ node: 'n1', id: 'web', checks }, serviceLog(response, Date.parse(at(browserHour))))
  if (segments.some(({ from }, index) => from !== (segments[index - 1]?.to ?? start))) return 'not contiguous'
  return segments.map(({ state, to }) => `${state} ${(to - start) / hourMs}`).join(', ')
}

const complete = { Truncated: false, Unresponsive: [], Time: at(24), RetainedSince: at(-144) }

type Case = readonly [title: string, entries: ChangeEntry[], expected: string, checks?: CurrentInstance['checks']]

const cases: readonly Case[] = [
  ['nothing has changed', [], 'critical 24', current('critical')],
  ['a check fails', [check(9, 'passing', 'critical')], 'passing 9, critical 24', current('critical')],
  [
    'a check warns, fails and recovers',
    [check(2, 'passing', 'warning'), check(3, 'warning', 'critical'), check(4, 'critical', 'passing')],
    'passing 2, warning 3, critical 4, passing 24',
  ],
  [
    'the worst check counts, also one that has been removed',
    [check(2, 'none', 'critical', { ID: 'old' }), check(5, 'critical', 'deregistered', { ID: 'old' })],
    'warning 2, critical 5, warning 24',
    current('warning'),
  ],
  [
    'other instances, other nodes, updates and deployments change nothing',
    [
      check(1, 'passing', 'critical', { ServiceID: 'web-2' }),
      check(2, 'passing', 'critical', { Node: 'n2' }),
      service(3, 'updated'),
      entry(4, 'node', 'deployed'),
    ],
    'passing 24',
  ],
  [
    'maintenance hides a failure',
    [drain(2, 'enabled'), check(3, 'passing', 'critical'), drain(4, 'disabled'), check(5, 'critical', 'passing')],
    'passing 2, maintenance 4, critical 5, passing 24',
  ],
  [
    'an agent restarts, and later fails',
    [
      node(1, 'restarting', 'alive'),
      node(5, 'alive', 'silent'),
      node(6, 'silent', 'failed'),
      node(7, 'failed', 'alive'),
    ],
    'passing 6, critical 7, passing 24',
  ],
  ['an agent had failed before the window', [node(7, 'failed', 'alive')], 'critical 7, passing 24'],
  [
    'an instance is new',
    [service(20, 'registered'), check(21, 'critical', 'passing')],
    'unregistered 20, critical 21, passing 24',
  ],
  [
    'a new instance passes its first check at once',
    [service(20, 'registered'), check(20.0001, 'critical', 'passing')],
    'unregistered 20.0001, passing 24',
  ],
  [
    'a short failure is shown',
    [check(20, 'passing', 'critical'), check(20.0001, 'critical', 'passing')],
    'passing 20, critical 20.0001, passing 24',
  ],
  [
    'the status of a check that went with its service is not recorded',
    [service(5, 'deregistered'), service(6, 'registered')],
    'unknown 5, unregistered 6, passing 24',
  ],
  [
    'a machine leaves and returns',
    [check(2, 'critical', 'passing'), node(5, 'alive', 'left'), service(6, 'registered')],
    'critical 2, passing 5, unregistered 6, passing 24',
    current('passing').map(({ CheckID, ServiceID, Status }) => ({ CheckID, ServiceID, Status })),
  ],
  ['the current status does not reach back across a gap', [gap(5, 8)], 'unknown 8, passing 24'],
  ['a status that is older than a gap does', [gap(5, 8)], 'passing 5, unknown 8, passing 24', current('passing', -1)],
  [
    'an entry holds until a gap',
    [check(2, 'passing', 'critical'), gap(5, 8)],
    'passing 2, critical 5, unknown 8, passing 24',
  ],
  ['a gap has no known start', [gap(-400_000, 8)], 'unknown 8, passing 24', current('passing', -1)],
  ['an instance without checks may be new after a gap', [gap(5, 8)], 'unknown 8, passing 24', []],
  ['a snapshot is restored', [entry(8, 'snapshot', 'restored', { ID: 'a' })], 'unknown 8, passing 24'],
  [
    'repeats were only counted',
    [
      check(2, 'passing', 'critical', { Frequent: true }),
      check(3, 'critical', 'passing', { Frequent: true }),
      check(6, 'passing', 'critical', { Skipped: 4 }),
      check(7, 'critical', 'passing', { Skipped: 4 }),
    ],
    'passing 2, unknown 7, passing 24',
  ],
  [
    'an entry is missing between two that disagree',
    [check(2, 'passing', 'critical'), check(6, 'passing', 'warning')],
    'passing 2, unknown 6, warning 24',
    current('warning'),
  ],
  ['an unconfirmed write was not applied', [check(2, 'passing', 'critical', { Uncertain: true })], 'passing 24'],
  [
    'a server before 0.7.0 did not record the previous status',
    [check(2, undefined, 'critical'), check(3, undefined, 'passing')],
    'unknown 2, critical 3, passing 24',
  ],
  ["a server's clock is ahead", [check(25, 'critical', 'passing')], 'critical 24'],
]

t.test('the past states of an instance follow from its checks and the change log', async t => {
  for (const [title, Changes, expected, checks] of cases)
    t.equal(segmentsOf({ ...complete, Changes }, checks), expected, title)
})

t.test('the time that a response does not cover is unknown', async t => {
  const Changes = [check(9, 'critical', 'passing')]
  for (const [title, response, expected] of [
    ['expired', { ...complete, Changes, RetainedSince: at(6) }, 'unknown 6, critical 9, passing 24'],
    ['cut off by the limit', { ...complete, Changes, Truncated: true }, 'unknown 9, passing 24'],
    ['unreadable', undefined, 'unknown 24'],
  ] as const)
    t.equal(segmentsOf(response, current('passing'), 24), expected, title)
})
