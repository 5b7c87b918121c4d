import t from 'tap'
import { nextSecurityStep, type RolloutServer } from '../../../../src/cluster/bootstrap/encryption/security-rollout.js'
import type { PeerSecurity } from '../../../../src/store/etcd/supervisor/index.js'

const inClear: PeerSecurity = { encrypted: false, trustedKeys: [], signingKey: '' }
const by = (signingKey: string, trustedKeys: readonly string[] = [signingKey], encrypted = true): PeerSecurity => ({
  encrypted,
  trustedKeys,
  signingKey,
})

const server = (
  id: string,
  current: PeerSecurity,
  target: PeerSecurity,
  more: Partial<RolloutServer> = {},
): RolloutServer => ({
  id,
  voter: true,
  leader: id === 'a',
  healthy: true,
  security: { current, target },
  ...more,
})

/** Runs the rollout to its end and describes each step. Throws if a step leaves two servers unable to connect. */
function run(from: readonly RolloutServer[]): readonly string[] {
  const steps: string[] = []
  let servers = from
  for (let step = nextSecurityStep(servers); step !== undefined; step = nextSecurityStep(servers)) {
    if (step.do === 'transfer-leadership') {
      const { to } = step
      steps.push(`${to} leads`)
      servers = servers.map(one => ({ ...one, leader: one.id === to }))
    } else {
      const { server: id, next } = step
      steps.push(
        `${id}: ${next.encrypted ? 'encrypted' : 'clear'}, trusts ${next.trustedKeys.join('+')}, is ${next.signingKey}`,
      )
      servers = servers.map(one =>
        one.id === id && one.security !== undefined ? { ...one, security: { ...one.security, current: next } } : one,
      )
    }
    if (steps.length > 30) throw new Error(`no end: ${steps.join('; ')}`)
    for (const one of servers) for (const other of servers) if (one !== other) requireTalk(one, other)
  }
  return steps
}

function requireTalk(caller: RolloutServer, called: RolloutServer): void {
  const from = caller.security?.current
  const to = called.security?.current
  if (from === undefined || to?.encrypted !== true) return
  if (!to.trustedKeys.includes(from.signingKey) || !from.trustedKeys.includes(to.signingKey))
    throw new Error(`${caller.id} cannot call ${called.id}`)
}

const three = (current: PeerSecurity, target: PeerSecurity): readonly RolloutServer[] =>
  ['a', 'b', 'c'].map(id => server(id, current, target))

void t.test(
  'the rollout of Raft encryption does nothing when all servers already have the wanted settings',
  async t => {
    t.strictSame(run(three(inClear, inClear)), [])
    t.strictSame(run(three(by('k1'), by('k1'))), [])
  },
)

void t.test('Raft encryption is enabled on one server at a time, the leader last', async t => {
  t.strictSame(run(three(by('k1', ['k1'], false), by('k1'))), [
    'b: encrypted, trusts k1, is k1',
    'c: encrypted, trusts k1, is k1',
    'b leads',
    'a: encrypted, trusts k1, is k1',
  ])
  t.strictSame(run(three(by('k1'), by('k1', ['k1'], false))).length, 4, 'disabling takes as many steps')
  t.strictSame(run(three(by('k1'), inClear)).at(-1), 'a: clear, trusts k1, is k1', 'without a target key')
})

void t.test('no server requires Raft encryption while another server has no key yet', async t => {
  const servers = [server('a', by('k1', ['k1'], false), by('k1')), server('b', inClear, inClear)]
  t.strictSame(run(servers), [])
})

void t.test(
  'a new Raft key is first trusted by all servers, then used, and only then is the old one dropped',
  async t => {
    const installed = run(three(by('k1'), by('k1', ['k1', 'k2'])))
    t.strictSame(installed, [
      'b: encrypted, trusts k1+k2, is k1',
      'c: encrypted, trusts k1+k2, is k1',
      'b leads',
      'a: encrypted, trusts k1+k2, is k1',
    ])
    const used = run(three(by('k1', ['k1', 'k2']), by('k2', ['k2', 'k1'])))
    t.strictSame(used.length, 3, 'no restart is needed, so no leadership transfer')
    const removed = run(three(by('k2', ['k2', 'k1']), by('k2')))
    t.strictSame(removed.at(-1), 'a: encrypted, trusts k2, is k2')
    t.strictSame(
      run(three(by('k1'), by('k2'))).at(-1),
      'b: encrypted, trusts k2, is k2',
      'replacing the key in one change has the same result',
    )
  },
)

void t.test('a Raft key change waits while the agent of one server does not respond', async t => {
  const away = server('c', by('k1'), by('k1'), { healthy: false, security: undefined })
  const others = (current: PeerSecurity, target: PeerSecurity): readonly RolloutServer[] => [
    server('a', current, target),
    server('b', current, target),
    away,
  ]
  t.strictSame(run(others(by('k1', ['k1', 'k2']), by('k2', ['k2', 'k1']))), [], 'c may not trust the new key')
  t.strictSame(run(others(by('k1'), by('k1', ['k1', 'k2']))), [], 'a restart would lose the quorum')
})

void t.test(
  'the rollout of Raft encryption waits for a restarted etcd to be healthy before it restarts the next etcd',
  async t => {
    const servers = three(by('k1'), by('k1', ['k1', 'k2']))
    const [a, , c] = servers
    if (a === undefined || c === undefined) throw new Error('three servers')
    const done = server('b', by('k1', ['k1', 'k2']), by('k1', ['k1', 'k2']), { healthy: false })
    t.strictSame(nextSecurityStep([a, done, c]), undefined)
    t.strictSame(
      nextSecurityStep([a]),
      { do: 'reconfigure', server: 'a', next: by('k1', ['k1', 'k2']) },
      'a single server is reconfigured at once',
    )
  },
)
