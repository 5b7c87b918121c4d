import t from 'tap'
import type { Readiness } from '../../src/agent/api.js'
import { readinessLevels, readyAt, type ReadinessFacts } from '../../src/agent/readiness-level.js'

const ready: Readiness = { ready: true }
const starting: Readiness = { ready: false, reason: 'the agent is starting' }
const syncing: Readiness = { ready: false, reason: 'not in the catalog yet', restored: true }
const writable = { writable: true } as const
const cutOff = { writable: false, serving: true, reason: 'no leader', hint: 'start them' } as const
const blind = { writable: false, serving: false, reason: 'nobody answers', hint: 'start one' } as const

t.test('each readiness level (started, serving, writable) is either met or gives the reason why not', async t => {
  const cases: readonly [what: string, facts: ReadinessFacts, started: string, serving: string, writable: string][] = [
    ['healthy', { agent: ready, singleServer: false, loaded: true, cluster: writable }, 'yes', 'yes', 'yes'],
    [
      'the agent is loading its config files',
      { agent: starting, singleServer: false, loaded: true, cluster: writable },
      'the agent is starting',
      'the agent is starting',
      'the agent is starting',
    ],
    [
      'the agent is leaving',
      { agent: { ready: false, reason: 'leaving' }, singleServer: false, loaded: true, cluster: writable },
      'leaving',
      'leaving',
      'leaving',
    ],
    [
      'the first server of three',
      { agent: syncing, singleServer: false, loaded: false, cluster: blind },
      'yes',
      'nobody answers',
      'nobody answers',
    ],
    [
      'a clustered server is loading the catalog',
      { agent: syncing, singleServer: false, loaded: false, cluster: writable },
      'yes',
      'the catalog is being loaded',
      'the catalog is being loaded',
    ],
    [
      "the agent's own entries are not synced yet",
      { agent: syncing, singleServer: false, loaded: true, cluster: writable },
      'yes',
      'yes',
      'not in the catalog yet',
    ],
    [
      "a single server's own entries are not synced yet",
      { agent: syncing, singleServer: true, loaded: true, cluster: writable },
      'yes',
      'not in the catalog yet',
      'not in the catalog yet',
    ],
    [
      'the cluster has lost its quorum',
      { agent: ready, singleServer: false, loaded: true, cluster: cutOff },
      'yes',
      'yes',
      'no leader',
    ],
    [
      'a client agent without a server',
      { agent: ready, singleServer: false, loaded: true, cluster: blind },
      'yes',
      'nobody answers',
      'nobody answers',
    ],
    [
      'the disk of a single server is full',
      { agent: ready, singleServer: true, loaded: true, cluster: cutOff },
      'yes',
      'yes',
      'no leader',
    ],
  ]
  for (const [what, facts, ...expected] of cases) {
    const found = readinessLevels.map(level => {
      const result = readyAt(level, facts)
      return result.ready ? 'yes' : result.reason
    })
    t.strictSame(found, expected, what)
  }
  t.match(readyAt('writable', { agent: ready, singleServer: false, loaded: true, cluster: cutOff }), {
    hint: 'start them',
  })
})
