import t, { type Test } from 'tap'
import type { SupervisorAction } from '../../../../src/store/etcd/supervisor/state-machine/actions.js'
import type { SupervisorEvent } from '../../../../src/store/etcd/supervisor/state-machine/events.js'
import { next } from '../../../../src/store/etcd/supervisor/state-machine/next.js'
import {
  initialState,
  publicState,
  type AfterExit,
  type SupervisorPhase,
} from '../../../../src/store/etcd/supervisor/state-machine/phases.js'
import type { FoundEtcd } from '../../../../src/store/etcd/supervisor/etcd-processes.js'
import { parseLine } from '../../../../src/store/etcd/supervisor/logs/log-line.js'

const child = { pid: 7, started: 's', isFromPreviousAgent: false }
const left = (pid: number): FoundEtcd => ({ pid, started: 's', args: [], proxyPort: undefined })
const start = { how: 'restart' } as const
const error = new Error('no')

const phases = {
  stopped: { kind: 'stopped', isDamaged: false },
  locking: { kind: 'locking', start },
  adopting: { kind: 'adopting', start, found: left(3) },
  updatingPeerUrl: { kind: 'updating-peer-url', start, found: [left(3), left(4)] },
  launching: { kind: 'launching', start },
  booting: { kind: 'booting', child, isRestart: true },
  awaitingDisk: { kind: 'awaiting-disk' },
  waiting: { kind: 'up', child, hasServed: false, since: 0, backOffMs: 400 },
  serving: { kind: 'up', child, hasServed: true, since: 0, backOffMs: 400 },
  preStop: { kind: 'pre-stop', child },
  backingOff: { kind: 'backing-off', reportedState: 'restarting', backOffMs: 400 },
  relaunching: { kind: 'relaunching', reportedState: 'restarting', backOffMs: 400 },
  cancelling: { kind: 'cancelling', reportedState: 'starting', isStartPending: true, found: [left(3)] },
  failed: { kind: 'halted', reportedState: 'failed', isDamaged: true },
} as const satisfies Readonly<Record<string, SupervisorPhase>>

const terminating = (afterExit: AfterExit): SupervisorPhase => ({
  kind: 'terminating',
  child,
  reportedState: 'running',
  afterExit,
})
const stopAfter = (isStartPending: boolean, ...found: readonly FoundEtcd[]): AfterExit => ({
  do: 'stop',
  isStartPending,
  found,
})

const exited = (line = '', at = 1000): SupervisorEvent => ({
  on: 'exited',
  at,
  code: 2,
  lines: line === '' ? [] : [parseLine(line)],
  isDiskFull: false,
  isDirectoryIntact: true,
})
const damage = '{"level":"fatal","msg":"discovery failed","error":"walpb: crc mismatch"}'
const removal = '{"level":"warn","msg":"data-dir used by this member must be removed"}'

/** A short description of an action, for comparison. */
function inWords(action: SupervisorAction): string {
  switch (action.do) {
    case 'probe':
      return `probe ${action.about}`
    case 'signal':
      return `${action.signal} ${action.child.pid}`
    case 'start-timer':
      return `timer ${action.ms}`
    case 'report':
      return action.report.what
    case 'finish-start-call':
      return action.failure === undefined ? 'started' : `not started: ${action.failure.why}`
    case 'await-exit':
      return `await ${action.child.pid}`
    case 'update-peer-url':
      return `update-peer-url ${action.found.pid}`
    default:
      return action.do
  }
}

type Line = readonly [
  name: string,
  phase: SupervisorPhase,
  event: SupervisorEvent,
  kind: SupervisorPhase['kind'],
  actions: string,
]

function check(t: Test, lines: readonly Line[]): void {
  for (const [name, phase, event, kind, actions] of lines) {
    const { state, actions: done } = next({ ...initialState, phase }, event)
    t.strictSame([state.phase.kind, done.map(inWords).join(', ')], [kind, actions], name)
  }
}

t.test(
  'at its first start, the supervisor adopts or replaces leftover etcd processes, and waits until etcd responds',
  async t => {
    check(t, [
      ['a start request', phases.stopped, { on: 'start', start }, 'locking', 'lock-directory'],
      ['no leftover etcd', phases.locking, { on: 'directory-locked', found: [] }, 'launching', 'cancel-timer, launch'],
      ['one leftover etcd', phases.locking, { on: 'directory-locked', found: [left(3)] }, 'adopting', 'adopt'],
      [
        'a leftover etcd when a new cluster is forced',
        { kind: 'locking', start: { how: 'force-new-cluster' } },
        { on: 'directory-locked', found: [left(3)] },
        'updating-peer-url',
        'cancel-timer, update-peer-url 3',
      ],
      [
        'two leftover processes',
        phases.locking,
        { on: 'directory-locked', found: [left(3), left(4)] },
        'updating-peer-url',
        'cancel-timer, update-peer-url 3',
      ],
      [
        'no program, or no lock',
        phases.locking,
        { on: 'action-failed', error, hasData: true },
        'halted',
        'cancel-timer, release-resources, not started: error',
      ],
      ['adoption succeeds', phases.adopting, { on: 'adopted' }, 'booting', 'await 3, probe booting'],
      ['not adopted', phases.adopting, { on: 'not-adopted' }, 'updating-peer-url', 'cancel-timer, update-peer-url 3'],
      [
        'the peer URL of the first leftover is updated',
        phases.updatingPeerUrl,
        { on: 'peer-url-update-finished' },
        'terminating',
        'stopping-leftover, SIGTERM 3, timer 3000, await 3',
      ],
      [
        'the first leftover has exited',
        terminating({ do: 'continue-start', start, found: [left(4)] }),
        exited(),
        'updating-peer-url',
        'cancel-timer, update-peer-url 4',
      ],
      [
        'the last leftover has exited',
        terminating({ do: 'continue-start', start, found: [] }),
        exited(),
        'launching',
        'cancel-timer, launch',
      ],
      ['etcd is launched', phases.launching, { on: 'launched', child, at: 5 }, 'booting', 'probe booting'],
      ['not up yet', phases.booting, { on: 'boot-probed', probeId: 0, isUp: false, at: 5 }, 'booting', 'timer 50'],
      ['the next boot probe is due', phases.booting, { on: 'timer' }, 'booting', 'probe booting'],
      ['up', phases.booting, { on: 'boot-probed', probeId: 0, isUp: true, at: 5 }, 'up', 'started, probe serving'],
      [
        'etcd exits while booting',
        phases.booting,
        exited(),
        'halted',
        'cancel-timer, release-resources, not started: exited',
      ],
      [
        'the boot probe fails',
        phases.booting,
        { on: 'boot-probe-failed', probeId: 0, error },
        'terminating',
        'SIGTERM 7, timer 3000',
      ],
      [
        'etcd exits after a failed boot probe',
        terminating({ do: 'fail-start', error }),
        exited(),
        'halted',
        'cancel-timer, release-resources, not started: error',
      ],
    ])
  },
)

t.test(
  'the supervisor polls etcd and restarts it after a crash, unless its data is damaged or its member was removed',
  async t => {
    check(t, [
      [
        'etcd serves clients',
        phases.waiting,
        { on: 'clients-probed', probeId: 0, servesClients: true },
        'up',
        'probe client-api-members',
      ],
      [
        'etcd waits for a quorum',
        phases.waiting,
        { on: 'clients-probed', probeId: 0, servesClients: false },
        'up',
        'probe peer-port-members',
      ],
      ['etcd is slow', phases.serving, { on: 'clients-probed', probeId: 0, servesClients: false }, 'up', 'timer 50'],
      [
        'the member addresses are current',
        phases.serving,
        { on: 'client-api-members-read', probeId: 0, areAddressesCurrent: true },
        'up',
        'timer 2000',
      ],
      [
        'the member addresses are outdated',
        phases.serving,
        { on: 'client-api-members-read', probeId: 0, areAddressesCurrent: false },
        'up',
        'timer 300',
      ],
      [
        'the result of an earlier probe',
        phases.serving,
        { on: 'client-api-members-read', probeId: 9, areAddressesCurrent: true },
        'up',
        '',
      ],
      [
        'the peer addresses are unchanged',
        phases.waiting,
        { on: 'peer-port-members-read', probeId: 0, needsProxy: false },
        'up',
        'timer 50',
      ],
      [
        'the peer addresses have changed',
        phases.waiting,
        { on: 'peer-port-members-read', probeId: 0, needsProxy: true },
        'terminating',
        'SIGTERM 7, timer 3000',
      ],
      ['a peer moves before a quorum', phases.waiting, { on: 'proxy-needed' }, 'terminating', 'SIGTERM 7, timer 3000'],
      [
        'a snapshot hides the announcement',
        phases.waiting,
        { on: 'snapshot-applied' },
        'terminating',
        'SIGTERM 7, timer 3000',
      ],
      ['a snapshot arrives while etcd serves clients', phases.serving, { on: 'snapshot-applied' }, 'up', ''],
      ['a peer moves while etcd serves clients', phases.serving, { on: 'proxy-needed' }, 'up', ''],
      ['a poll is due', phases.serving, { on: 'timer' }, 'up', 'probe serving'],
      [
        'its directory was moved',
        phases.serving,
        { on: 'directory-lost', probeId: 0 },
        'terminating',
        'SIGTERM 7, timer 3000',
      ],
      ['etcd crashes', phases.serving, exited(), 'backing-off', 'crashed, timer 400'],
      ['etcd crashes after a minute', phases.serving, exited('', 60_001), 'backing-off', 'crashed, timer 100'],
      ['its data is damaged', phases.serving, exited(damage), 'halted', 'cancel-timer, exited-permanently'],
      ['its member was removed', phases.serving, exited(removal), 'halted', 'cancel-timer, removed'],
      ['the backoff ends', phases.backingOff, { on: 'timer' }, 'relaunching', 'cancel-timer, count-restart, launch'],
      ['etcd is relaunched', phases.relaunching, { on: 'launched', child, at: 5 }, 'up', 'probe serving'],
      [
        'the relaunch fails',
        phases.relaunching,
        { on: 'action-failed', error, hasData: true },
        'backing-off',
        'relaunch-failed, timer 10000',
      ],
      [
        'its data is gone',
        phases.relaunching,
        { on: 'action-failed', error, hasData: false },
        'halted',
        'relaunch-failed',
      ],
      [
        'etcd exits for a planned restart',
        terminating({ do: 'relaunch', since: 0, backOffMs: 400 }),
        exited(),
        'relaunching',
        'cancel-timer, launch',
      ],
      [
        'etcd exits after its directory was moved',
        terminating({ do: 'handle-exit', since: 0, backOffMs: 400 }),
        { on: 'exited', at: 1000, lines: [], isDiskFull: false, isDirectoryIntact: false },
        'halted',
        'cancel-timer, exited-permanently',
      ],
    ])
  },
)

t.test('a disk that fails delays the restart of a member, but fails any other start', async t => {
  const failed = (code: string): SupervisorEvent => ({
    on: 'action-failed',
    error: Object.assign(new Error(code), { code }),
    hasData: true,
  })
  const exitedWith = (message: string): SupervisorEvent => ({
    on: 'exited',
    at: 5,
    code: 1,
    lines: [{ level: 'error', message, fields: {} }],
    isDiskFull: false,
    isDirectoryIntact: true,
  })
  const full = exitedWith('write 0.tmp: no space left on device')
  const retries = 'relaunch-failed, timer 5000, started'
  const retriesCrash = 'crashed, timer 5000, started'
  const fails = 'cancel-timer, release-resources, not started: error'
  const recovery = { kind: 'locking', start: { how: 'force-new-cluster' } } as const
  check(t, [
    ['no room for the lock', phases.locking, failed('ENOSPC'), 'awaiting-disk', retries],
    ['a read-only lock', phases.locking, failed('EROFS'), 'awaiting-disk', retries],
    ['no permission for the lock', phases.locking, failed('EACCES'), 'halted', fails],
    ['a recovery', recovery, failed('ENOSPC'), 'halted', fails],
    ['no room for the certificate', phases.launching, failed('ENOSPC'), 'awaiting-disk', retries],
    ['etcd finds no room', phases.booting, full, 'awaiting-disk', retriesCrash],
    [
      'etcd finds a read-only disk',
      phases.booting,
      exitedWith('wal: read-only file system'),
      'awaiting-disk',
      retriesCrash,
    ],
    [
      'a new member finds no room',
      { ...phases.booting, isRestart: false },
      full,
      'halted',
      'cancel-timer, release-resources, not started: exited',
    ],
    ['the next attempt is due', phases.awaitingDisk, { on: 'timer' }, 'locking', 'lock-directory'],
  ])
})

t.test('in any phase, a stop request makes the supervisor terminate etcd and release its directory', async t => {
  const stop: SupervisorEvent = { on: 'stop' }
  check(t, [
    ['nothing runs', phases.stopped, stop, 'stopped', 'resolve-stop-calls'],
    ['locking', phases.locking, stop, 'cancelling', ''],
    ['adopting', phases.adopting, stop, 'cancelling', ''],
    ['updating-peer-url', phases.updatingPeerUrl, stop, 'cancelling', ''],
    ['launching', phases.launching, stop, 'cancelling', ''],
    ['booting', phases.booting, stop, 'terminating', 'SIGTERM 7, timer 3000'],
    [
      'waiting for the disk',
      phases.awaitingDisk,
      stop,
      'stopped',
      'cancel-timer, release-resources, resolve-stop-calls',
    ],
    ['waiting for a quorum', phases.waiting, stop, 'terminating', 'SIGTERM 7, timer 3000'],
    ['serving', phases.serving, stop, 'pre-stop', 'timer 1000, probe client-api-members'],
    ['a second stop request', phases.preStop, stop, 'pre-stop', ''],
    [
      'the members are read before the stop',
      phases.preStop,
      { on: 'client-api-members-read', probeId: 0, areAddressesCurrent: true },
      'terminating',
      'SIGTERM 7, timer 3000',
    ],
    ['reading the members times out', phases.preStop, { on: 'timer' }, 'terminating', 'SIGTERM 7, timer 3000'],
    [
      'etcd exits before SIGTERM',
      phases.preStop,
      exited(),
      'stopped',
      'cancel-timer, release-resources, resolve-stop-calls',
    ],
    ['etcd ignores SIGTERM', terminating(stopAfter(false)), { on: 'timer' }, 'terminating', 'SIGKILL 7'],
    [
      'etcd exits',
      terminating(stopAfter(false)),
      exited(),
      'stopped',
      'cancel-timer, release-resources, resolve-stop-calls',
    ],
    [
      'etcd exits during its start',
      terminating(stopAfter(true)),
      exited(),
      'stopped',
      'cancel-timer, release-resources, not started: exited, resolve-stop-calls',
    ],
    [
      'etcd exits and a leftover process remains',
      terminating(stopAfter(true, left(4))),
      exited(),
      'terminating',
      'SIGTERM 4, timer 3000, await 4',
    ],
    [
      'while etcd is terminated for a restart',
      terminating({ do: 'relaunch', since: 0, backOffMs: 100 }),
      stop,
      'terminating',
      '',
    ],
    ['backing off', phases.backingOff, stop, 'stopped', 'cancel-timer, release-resources, resolve-stop-calls'],
    ['starting again', phases.relaunching, stop, 'cancelling', ''],
    ['failed', phases.failed, stop, 'stopped', 'cancel-timer, release-resources, resolve-stop-calls'],
    [
      'a pending launch completes',
      phases.cancelling,
      { on: 'launched', child, at: 5 },
      'terminating',
      'SIGTERM 7, timer 3000',
    ],
    [
      'a pending adoption completes',
      phases.cancelling,
      { on: 'adopted' },
      'terminating',
      'SIGTERM 3, timer 3000, await 3',
    ],
    [
      'a pending directory lock finds no leftover etcd',
      phases.cancelling,
      { on: 'directory-locked', found: [] },
      'stopped',
      'cancel-timer, release-resources, not started: stopped, resolve-stop-calls',
    ],
  ])
})

t.test(
  'each internal phase of the etcd supervisor maps to a public state, such as starting, running or restarting',
  async t => {
    const reportedAfter = (phase: SupervisorPhase, event: SupervisorEvent): string => {
      const { state } = next({ ...initialState, phase }, event)
      return publicState(state.phase)
    }
    t.equal(reportedAfter(phases.waiting, { on: 'clients-probed', probeId: 0, servesClients: true }), 'running')
    t.equal(reportedAfter(phases.waiting, { on: 'proxy-needed' }), 'starting', 'not reported as a restart')
    t.equal(reportedAfter(phases.serving, { on: 'stop' }), 'running', 'until etcd has exited')
    t.equal(reportedAfter(phases.serving, exited()), 'restarting')
    t.equal(reportedAfter(phases.backingOff, { on: 'timer' }), 'restarting', 'until etcd runs')
    t.equal(reportedAfter(phases.serving, exited(removal)), 'removed')
    t.match(next({ ...initialState, phase: phases.failed }, { on: 'stop' }).state.phase, { isDamaged: true })
  },
)

t.test('an etcd that crashed on a full disk is started once more before its data counts as damaged', async t => {
  const cut = '{"level":"fatal","msg":"failed to repair WAL","error":"unexpected EOF"}'
  const crash = (wasDiskFull: boolean, isDiskFull: boolean) =>
    next(
      { ...initialState, phase: phases.serving, wasDiskFull },
      { on: 'exited', at: 0, code: 1, lines: [parseLine(cut)], isDiskFull, isDirectoryIntact: true },
    ).state
  t.match(crash(false, true), { phase: { kind: 'backing-off' }, wasDiskFull: true })
  t.match(crash(true, false), { phase: { kind: 'backing-off' }, wasDiskFull: false })
  t.match(crash(false, false), { phase: { kind: 'halted', isDamaged: true } })
})

t.test('a stopped or failed etcd supervisor ignores late events', async t => {
  const strays: readonly SupervisorEvent[] = [
    { on: 'directory-locked', found: [] },
    { on: 'launched', child, at: 0 },
    { on: 'action-failed', error, hasData: true },
    { on: 'timer' },
    { on: 'proxy-needed' },
    { on: 'snapshot-applied' },
    exited(),
  ]
  for (const phase of [phases.stopped, phases.failed])
    for (const event of strays) {
      const state = { ...initialState, phase }
      t.strictSame(next(state, event), { state, actions: [] }, `${phase.kind}: ${event.on}`)
    }
})
