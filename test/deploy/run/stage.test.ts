// The restarts of a stage, against a cluster whose agents need one until they get it.
import t from 'tap'
import type { ComparedHost } from '../../../src/deploy/run/compare-hosts.js'
import { DeploymentRecord } from '../../../src/deploy/run/record.js'
import { startAbsent, verifyStage, type VerifyDeps } from '../../../src/deploy/run/stage.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { hostOf } from '../plan/support.js'

interface Situation {
  readonly restarts?: boolean
  readonly servers?: { readonly Total: number; readonly Healthy: number }
  /** The hosts that fail a check, and those that a restart does not help. */
  readonly failing?: readonly string[]
  readonly stuck?: readonly string[]
  /** The domain after a restart, and whether the servers then reach the agents. */
  readonly domain?: string
  readonly isCutOff?: boolean
  readonly allowedRemovals?: readonly string[]
}

const stageOf = (names: string): ComparedHost[] =>
  names.split(' ').map(name => ({ host: hostOf(name, ''), disk: {} }) as never)

function depsOf({
  restarts = true,
  servers = { Total: 3, Healthy: 3 },
  failing = [],
  stuck = [],
  ...others
}: Situation) {
  const { domain = 'consul', isCutOff = false, allowedRemovals = [] } = others
  const events: string[] = []
  const gate = function* (hosts: readonly string[]) {
    const needing = hosts.filter(host => stuck.includes(host) || !events.includes(`restart ${host}`))
    const Unmet = hosts.flatMap(host => {
      if (failing.includes(host)) return { Code: 'check', Nodes: [host] }
      return needing.includes(host) ? { Code: 'restart', Nodes: [host] } : []
    })
    if (Unmet.length === 0) events.push(`pass ${hosts.join()}`)
    const State = Unmet.length === 0 ? 'ok' : 'failing'
    yield { hosts, status: { State, Unmet, Problems: [], Unverified: [], Agents: { Unknown: [] } } }
  }
  const DNS = { Running: { domain: ['consul'] }, AfterRestart: { domain: [domain] } }
  const manifest = async (host: string) =>
    isCutOff && events.includes(`restart ${host}`) ? { cause: 'failed' } : { Directory: '/d', Files: [], DNS }
  const FailureTolerance = servers.Healthy - Math.floor(servers.Total / 2) - 1
  const deps = {
    commit: 'c',
    access: {},
    machines: { restart: async (host: string) => void events.push(`restart ${host}`) },
    cluster: { gate, manifest, servers: async () => ({ ...servers, FailureTolerance }) },
    lock: { whileConfirmed: (work: () => unknown) => work() },
    request: { restarts, waitMs: 0, allowedRemovals },
    reporter: new Proxy({}, { get: () => () => undefined }),
    record: new DeploymentRecord(),
    directory: temporaryDirectory(t),
    signal: new AbortController().signal,
  } as unknown as VerifyDeps
  return { deps, events }
}

const cases: readonly (readonly [string, string, Situation, string])[] = [
  [
    'each server passes before the next restarts',
    'a s1 s2',
    {},
    'restart s1; pass s1; restart s2; pass s2; restart a; pass a,s1,s2; passed',
  ],
  ['without the flag, nothing restarts', 'a s1', { restarts: false }, 'needs-restart'],
  ['a failure stops the stage before any restart', 'a s1', { failing: ['a'] }, 'failed'],
  ['a server that a restart does not help is the last', 's1 s2', { stuck: ['s1'] }, 'restart s1; failed'],
  ['no server restarts without tolerance', 's1', { servers: { Total: 3, Healthy: 2 } }, 'DEPLOY_NO_TOLERANCE'],
  ['no restart takes a domain away', 'a', { domain: 'corp' }, 'would-lose-names'],
  ['unless that is allowed', 'a', { domain: 'corp', allowedRemovals: ['domain=*'] }, 'restart a; pass a; passed'],
  ['an agent must be reachable after its restart', 'a', { isCutOff: true }, 'restart a; pass a; failed'],
  ['two servers never have any', 's1', { servers: { Total: 2, Healthy: 2 } }, 'restart s1; pass s1; pass s1; passed'],
]

for (const [title, hosts, situation, expected] of cases)
  t.test(title, async t => {
    const { deps, events } = depsOf(situation)
    const verdict = await verifyStage(stageOf(hosts), deps).catch((error: { code: string }) => error.code)
    t.equal([...events, typeof verdict === 'string' ? verdict : 'passed'].join('; '), expected)
  })

t.test('only the flag starts an agent that is down', async t => {
  const stage = [{ host: hostOf('a', '', { absence: 'it has failed' }) } as ComparedHost, ...stageOf('b')]
  for (const restarts of [true, false]) {
    const { deps, events } = depsOf({ restarts })
    await startAbsent(stage, deps)
    t.strictSame(events, restarts ? ['restart a'] : [])
  }
})
