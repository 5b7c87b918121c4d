import t from 'tap'
import type { FormationJob, JobName, FormationStep } from '../../../src/cluster/bootstrap/state-machine/action.js'
import type { DiskState, FormationEvent, JobOutcome } from '../../../src/cluster/bootstrap/state-machine/event.js'
import { initialTransition, next } from '../../../src/cluster/bootstrap/state-machine/state-machine.js'
import type { FormationTransition } from '../../../src/cluster/bootstrap/state-machine/transition.js'
import {
  clusterOf,
  reportedPhase,
  type FormationPhase,
  type FormationPhaseState,
} from '../../../src/cluster/bootstrap/state-machine/state.js'
import { EmptyObject } from '../../support/empty.js'
import fc from '../../support/fast-check.js'
import { propertyRuns } from '../../support/property-runs.js'

const error = new Error('it failed')
const disk: DiskState = {
  hasData: true,
  recoveryPeers: undefined,
  cluster: 'c1',
  wonBootstrapElection: false,
  addressChanged: false,
}
const recoveryPeers = [{ id: 'a', address: '10.0.0.1:8300' }]
const position = { id: 'a', term: 2, index: 7 }

const states = {
  'starting': { phase: 'starting' },
  'recovering': { phase: 'recovering', position: undefined },
  'announcing-address': { phase: 'announcing-address', cluster: 'c1' },
  'resuming': { phase: 'resuming', cluster: 'c1' },
  'searching': { phase: 'searching' },
  'bootstrapping': { phase: 'bootstrapping' },
  'joining': { phase: 'joining', attemptId: 't1' },
  'awaiting-promotion': { phase: 'awaiting-promotion' },
  'discarding-data': { phase: 'discarding-data', isStartPending: false, isAfterRecovery: false },
  'serving': { phase: 'serving', cluster: 'c1', voterSince: 1000 },
  'leaving-raft': { phase: 'leaving-raft', cluster: 'c1', voterSince: 1000 },
  'leaving': { phase: 'leaving', stage: 'awaiting-job' },
  'left': { phase: 'left' },
  'halted': { phase: 'halted' },
  'closing': { phase: 'closing', previous: { phase: 'searching' }, awaits: 'job' },
  'closed': { phase: 'closed', previous: { phase: 'searching' } },
} as const satisfies Readonly<Record<FormationPhase, FormationPhaseState>>

/** The possible outcomes of each job, apart from failure. */
const outcomes = {
  'read-disk': [{ type: 'disk-read', disk }],
  'recover': [{ type: 'recovered', cluster: 'c1', at: 5000 }, { type: 'recovered-elsewhere' }],
  'announce-address': [{ type: 'address-announcement-finished' }],
  'resume': [
    { type: 'etcd-resumed', at: 5000 },
    { type: 'membership-lost', reason: 'why' },
  ],
  'search': [
    { type: 'nothing-discovered' },
    { type: 'bootstrap-election-won' },
    { type: 'cluster-discovered', viaServerId: 'b', attemptId: 't2' },
  ],
  'bootstrap': [{ type: 'bootstrapped', cluster: 'c2', at: 5000 }],
  'join': [{ type: 'joined', cluster: 'c2', at: 5000 }, { type: 'join-incomplete' }],
  'await-promotion': [
    { type: 'joined', cluster: 'c2', at: 5000 },
    { type: 'join-incomplete' },
    { type: 'membership-lost', reason: 'why' },
  ],
  'check-membership': [
    { type: 'membership-checked', at: 5000 },
    { type: 'membership-lost', reason: 'why' },
  ],
  'pause': [{ type: 'pause-elapsed' }],
  'discard-data': [{ type: 'data-discarded' }],
  'leave-raft': [
    { type: 'left-raft', isRemoved: true },
    { type: 'left-raft', isRemoved: false },
  ],
  'release-membership': [{ type: 'membership-released' }, { type: 'membership-retained' }],
  'announce-leave': [{ type: 'leave-announced' }],
  'stop-etcd': [{ type: 'etcd-stopped' }],
} as const satisfies Readonly<Record<JobName, readonly JobOutcome[]>>

const outcomesOf = (job: JobName): readonly JobOutcome[] => [...outcomes[job], { type: 'failed', job, error }]

const jobs = ({ actions }: FormationTransition): readonly FormationJob[] =>
  actions.flatMap(action => (action.do === 'run' ? [action.job] : []))
const steps = ({ actions }: FormationTransition): readonly FormationStep[] =>
  actions.filter((action): action is FormationStep => action.do !== 'run')
const names = ({ actions }: FormationTransition): readonly string[] =>
  actions.map(action => (action.do === 'run' ? `run ${action.job.do}` : action.do))

/** Describes a transition in one line: the next phase and the actions. */
const describeTransition = (state: FormationPhaseState, event: FormationEvent): string => {
  const after = next(state, event)
  return `${after.state.phase}: ${names(after).join(', ')}`
}

const becomeMember = 'persist-membership, reload-bootstrap-vote, archive-imported-store, open-store'
const rejoin = 'discarding-data: log, update-record, reload-bootstrap-vote, run discard-data'
const again = 'searching: log-failure, run pause'
const rows: readonly (readonly [FormationPhaseState, FormationEvent, string])[] = [
  [
    states.starting,
    { type: 'disk-read', disk: { ...disk, hasData: false, cluster: undefined } },
    'searching: complete-call, run search',
  ],
  [
    states.starting,
    { type: 'disk-read', disk: { ...disk, hasData: false } },
    'searching: update-record, complete-call, run search',
  ],
  [
    states.starting,
    { type: 'disk-read', disk: { ...disk, hasData: false, recoveryPeers } },
    'searching: log, delete-recovery-file, update-record, complete-call, run search',
  ],
  [
    states.starting,
    { type: 'disk-read', disk: { ...disk, recoveryPeers, addressChanged: true } },
    'recovering: run recover',
  ],
  [
    states.starting,
    { type: 'disk-read', disk: { ...disk, wonBootstrapElection: true, cluster: undefined } },
    'searching: complete-call, run search',
  ],
  [
    states.starting,
    { type: 'disk-read', disk: { ...disk, addressChanged: true } },
    'announcing-address: run announce-address',
  ],
  [states.starting, { type: 'disk-read', disk }, 'resuming: update-peer-addresses, run resume'],
  [states.starting, { type: 'failed', job: 'read-disk', error }, 'halted: complete-call'],
  [states.recovering, { type: 'log-position-read', position }, 'recovering: '],
  [
    states.recovering,
    { type: 'recovered', cluster: 'c1', at: 1 },
    `serving: delete-recovery-file, ${becomeMember}, complete-call, reset-failure-log, run check-membership`,
  ],
  [states.recovering, { type: 'recovered-elsewhere' }, rejoin],
  [states.recovering, { type: 'failed', job: 'recover', error }, 'halted: complete-call'],
  [
    states['announcing-address'],
    { type: 'address-announcement-finished' },
    'resuming: update-peer-addresses, run resume',
  ],
  [states['announcing-address'], { type: 'failed', job: 'announce-address', error }, 'halted: complete-call'],
  [
    states.resuming,
    { type: 'etcd-resumed', at: 1 },
    `serving: ${becomeMember}, complete-call, reset-failure-log, run check-membership`,
  ],
  [
    { phase: 'resuming', cluster: undefined },
    { type: 'etcd-resumed', at: 1 },
    'awaiting-promotion: complete-call, run await-promotion',
  ],
  [states.resuming, { type: 'membership-lost', reason: 'why' }, rejoin],
  [states.resuming, { type: 'failed', job: 'resume', error }, 'halted: complete-call'],
  [states.searching, { type: 'nothing-discovered' }, 'searching: run pause'],
  [states.searching, { type: 'pause-elapsed' }, 'searching: run search'],
  [states.searching, { type: 'bootstrap-election-won' }, 'bootstrapping: run bootstrap'],
  [states.searching, { type: 'cluster-discovered', viaServerId: 'b', attemptId: 't' }, 'joining: run join'],
  [states.searching, { type: 'failed', job: 'search', error }, again],
  [
    states.bootstrapping,
    { type: 'bootstrapped', cluster: 'c', at: 1 },
    `serving: ${becomeMember}, reset-failure-log, run check-membership`,
  ],
  [states.bootstrapping, { type: 'failed', job: 'bootstrap', error }, again],
  [
    states.joining,
    { type: 'joined', cluster: 'c', at: 1 },
    `serving: ${becomeMember}, reset-failure-log, run check-membership`,
  ],
  [states.joining, { type: 'join-incomplete' }, 'searching: run pause'],
  [states.joining, { type: 'failed', job: 'join', error }, again],
  [
    states['awaiting-promotion'],
    { type: 'joined', cluster: 'c', at: 1 },
    `serving: ${becomeMember}, reset-failure-log, run check-membership`,
  ],
  [states['awaiting-promotion'], { type: 'join-incomplete' }, 'awaiting-promotion: run await-promotion'],
  [states['awaiting-promotion'], { type: 'membership-lost', reason: 'why' }, rejoin],
  [states['awaiting-promotion'], { type: 'failed', job: 'await-promotion', error }, again],
  [states['discarding-data'], { type: 'data-discarded' }, 'searching: run search'],
  [
    { phase: 'discarding-data', isStartPending: true, isAfterRecovery: false },
    { type: 'data-discarded' },
    'searching: complete-call, run search',
  ],
  [
    { phase: 'discarding-data', isStartPending: true, isAfterRecovery: true },
    { type: 'data-discarded' },
    'searching: delete-recovery-file, complete-call, run search',
  ],
  [states['discarding-data'], { type: 'failed', job: 'discard-data', error }, again],
  [
    { phase: 'discarding-data', isStartPending: true, isAfterRecovery: false },
    { type: 'failed', job: 'discard-data', error },
    'halted: complete-call',
  ],
  [states.serving, { type: 'membership-checked', at: 5000 }, 'serving: reset-failure-log, run pause'],
  [states.serving, { type: 'pause-elapsed' }, 'serving: run check-membership'],
  [states.serving, { type: 'membership-lost', reason: 'why' }, rejoin],
  [states.serving, { type: 'failed', job: 'check-membership', error }, 'serving: log-failure, run pause'],
  [states.serving, { type: 'leave' }, 'leaving-raft: run leave-raft'],
  [states['leaving-raft'], { type: 'membership-checked', at: 5000 }, 'leaving-raft: reset-failure-log, run pause'],
  [states['leaving-raft'], { type: 'pause-elapsed' }, 'leaving-raft: run check-membership'],
  [states['leaving-raft'], { type: 'membership-lost', reason: 'why' }, 'leaving-raft: run pause'],
  [states['leaving-raft'], { type: 'failed', job: 'check-membership', error }, 'leaving-raft: log-failure, run pause'],
  [states['leaving-raft'], { type: 'leave' }, 'leaving-raft: '],
  [states['leaving-raft'], { type: 'left-raft', isRemoved: true }, 'leaving: update-record, abort-job-and-rpcs'],
  [states['leaving-raft'], { type: 'left-raft', isRemoved: false }, 'leaving: abort-job-and-rpcs'],
  [{ phase: 'leaving', stage: 'releasing-membership' }, { type: 'membership-retained' }, 'left: log, complete-call'],
  [states['leaving-raft'], { type: 'failed', job: 'leave-raft', error }, 'serving: complete-call'],
  [states.leaving, { type: 'leave' }, 'leaving: '],
  [{ phase: 'leaving', stage: 'releasing-membership' }, { type: 'membership-released' }, 'leaving: run announce-leave'],
  [{ phase: 'leaving', stage: 'announcing-leave' }, { type: 'leave-announced' }, 'leaving: run discard-data'],
  [
    { phase: 'leaving', stage: 'discarding-data' },
    { type: 'data-discarded' },
    'left: update-record, log, complete-call',
  ],
  [
    { phase: 'leaving', stage: 'discarding-data' },
    { type: 'failed', job: 'discard-data', error },
    'left: complete-call',
  ],
  [states.left, { type: 'leave' }, 'left: complete-call'],
  [states.halted, { type: 'leave' }, 'leaving: abort-job-and-rpcs, run release-membership'],
  [states.closing, { type: 'leave' }, 'closing: complete-call'],
  [{ phase: 'closing', previous: states.searching, awaits: 'etcd' }, { type: 'etcd-stopped' }, 'closed: complete-call'],
  [
    { phase: 'closing', previous: states.searching, awaits: 'etcd' },
    { type: 'failed', job: 'stop-etcd', error },
    'closed: complete-call',
  ],
  [states.closed, { type: 'leave' }, 'closed: complete-call'],
  [states.closed, { type: 'close' }, 'closed: complete-call'],
]

t.test(
  'in each phase, the cluster formation state machine maps each event to the expected phase and actions',
  async t => {
    for (const [state, event, expected] of rows)
      t.equal(describeTransition(state, event), expected, `${state.phase}, ${event.type}`)
    const named = new Set(rows.map(([{ phase }]) => phase))
    t.strictSame(
      Object.keys(states).filter(phase => !named.has(phase as FormationPhase)),
      [],
      'every phase has its rows',
    )
  },
)

t.test(
  'actions of the cluster formation state machine carry the right arguments, such as delays and errors',
  async t => {
    const last = <Value>(list: readonly Value[]): Value | undefined => list.at(-1)
    t.strictSame(jobs(initialTransition), [{ do: 'read-disk' }])
    t.strictSame(jobs(next(states.searching, { type: 'cluster-discovered', viaServerId: 'b', attemptId: 't2' })), [
      { do: 'join', viaServerId: 'b', attemptId: 't2' },
    ])
    t.strictSame(next(states.searching, { type: 'cluster-discovered', viaServerId: 'b', attemptId: 't2' }).state, {
      phase: 'joining',
      attemptId: 't2',
    })
    t.strictSame(next(states.recovering, { type: 'log-position-read', position }).state, {
      phase: 'recovering',
      position,
    })
    t.strictSame(jobs(next(states.starting, { type: 'disk-read', disk: { ...disk, recoveryPeers } })), [
      { do: 'recover', recoveryPeers },
    ])
    for (const [ms, at] of [
      [500, 15_999],
      [2000, 16_000],
    ] as const)
      t.strictSame(
        jobs(next(states.serving, { type: 'membership-checked', at })),
        [{ do: 'pause', ms }],
        'a new cluster is maintained more often',
      )
    const lost = steps(next(states.resuming, { type: 'membership-lost', reason: 'its data is damaged' }))
    t.match(lost, [
      { do: 'log', level: 'warn', fields: { reason: 'its data is damaged' } },
      // The server must not bootstrap another cluster before it has rejoined this one.
      {
        do: 'update-record',
        change: { removed: true, cluster: undefined, joining: undefined, bootstrap: EmptyObject },
      },
      { do: 'reload-bootstrap-vote' },
    ])
    t.strictSame(last(steps(next(states.starting, { type: 'failed', job: 'read-disk', error }))), {
      do: 'complete-call',
      call: 'start',
      error,
    })
    t.strictSame(steps(next(states['leaving-raft'], { type: 'failed', job: 'leave-raft', error })), [
      { do: 'complete-call', call: 'leave', error },
    ])
    t.match(steps(next(states.closed, { type: 'leave' })), [{ call: 'leave', error: { code: 'CLUSTER_CLOSED' } }])
    for (const [state, phase] of [
      [states.searching, 'waiting'],
      [states.bootstrapping, 'forming'],
      [states.joining, 'entering'],
    ] as const)
      t.match(steps(next(state, { type: 'failed', job: 'search', error })), [{ do: 'log-failure', phase }])
  },
)

t.test(
  'a server that leaves before it is a voter aborts the startup step in progress, then gives up Raft membership',
  async t => {
    const jobsByPhase: Readonly<Partial<Record<FormationPhase, readonly JobName[]>>> = {
      'starting': ['read-disk'],
      'recovering': ['recover'],
      'announcing-address': ['announce-address'],
      'resuming': ['resume'],
      'searching': ['search', 'pause'],
      'bootstrapping': ['bootstrap'],
      'joining': ['join'],
      'awaiting-promotion': ['await-promotion'],
      'discarding-data': ['discard-data'],
    }
    for (const [phase, inFlight] of Object.entries(jobsByPhase)) {
      const after = next(states[phase as keyof typeof states], { type: 'leave' })
      t.strictSame(
        after,
        { state: { phase: 'leaving', stage: 'awaiting-job' }, actions: [{ do: 'abort-job-and-rpcs' }] },
        phase,
      )
      t.equal(reportedPhase(after.state), 'left', 'it is reported as left at once')
      for (const outcome of inFlight.flatMap(outcomesOf)) {
        const ended = next(after.state, outcome)
        t.strictSame(ended.state, { phase: 'leaving', stage: 'releasing-membership' }, `${phase}, ${outcome.type}`)
        t.strictSame(
          jobs(ended),
          [{ do: 'release-membership', when: outcome.type === 'joined' ? 'always' : 'if-joining' }],
          'a membership gained during the abort is released too',
        )
        t.ok(
          steps(ended).every(step => step.do === 'complete-call' && step.call === 'start'),
          'the only other action is to complete the start call',
        )
      }
    }
    const departed = next(states['leaving-raft'], { type: 'left-raft', isRemoved: true })
    for (const outcome of (['check-membership', 'pause'] as const).flatMap(outcomesOf))
      t.strictSame(jobs(next(departed.state, outcome)), [{ do: 'release-membership', when: 'if-joining' }])
  },
)

t.test('closing a server in any phase of cluster formation stops etcd once the running task has finished', async t => {
  for (const state of Object.values<FormationPhaseState>(states)) {
    if (state.phase === 'closing' || state.phase === 'closed') continue
    const after = next(state, { type: 'close' })
    t.strictSame(
      names(after).slice(0, 4),
      ['abort-job-and-rpcs', 'reject-store-waiters', 'request-etcd-stop', 'complete-call'],
      state.phase,
    )
    t.equal(reportedPhase(after.state), reportedPhase(state), 'the reported phase does not change')
    t.equal(clusterOf(after.state), clusterOf(state))
    const idle = state.phase === 'left' || state.phase === 'halted'
    t.match(after.state, { phase: 'closing', awaits: idle ? 'etcd' : 'job' })
    t.strictSame(jobs(after), idle ? [{ do: 'stop-etcd' }] : [])
  }
  t.match(next({ phase: 'leaving', stage: 'announcing-leave' }, { type: 'close' }).state, { awaits: 'etcd' })
  t.strictSame(
    names(next(states.closing, { type: 'left-raft', isRemoved: true })),
    [],
    'a late result of a leave is ignored',
  )
  t.strictSame(names(next(states.closing, { type: 'failed', job: 'leave-raft', error })), [])
})

/** The state, running jobs and history of a server in a simulated run of the state machine. */
interface Simulation {
  state: FormationPhaseState
  inFlight: FormationJob[]
  phases: FormationPhase[]
  settledCalls: string[]
}

function simulate(choices: readonly number[]): Simulation {
  const simulation: Simulation = {
    state: initialTransition.state,
    inFlight: [...jobs(initialTransition)],
    phases: [],
    settledCalls: [],
  }
  const apply = (transition: FormationTransition): void => {
    simulation.state = transition.state
    simulation.phases.push(transition.state.phase)
    simulation.inFlight.push(...jobs(transition))
    for (const action of transition.actions)
      if (action.do === 'complete-call') simulation.settledCalls.push(action.call)
  }
  const disks: readonly DiskState[] = [
    disk,
    { ...disk, hasData: false },
    { ...disk, hasData: false, cluster: undefined },
    { ...disk, recoveryPeers },
    { ...disk, cluster: undefined },
    { ...disk, cluster: undefined, wonBootstrapElection: true },
    { ...disk, addressChanged: true },
  ]
  for (const choice of choices) {
    if (choice % 17 === 0) apply(next(simulation.state, { type: choice % 2 === 0 ? 'leave' : 'close' }))
    const job = simulation.inFlight.splice(choice % Math.max(1, simulation.inFlight.length), 1)[0]
    if (job === undefined) continue
    const ends: readonly JobOutcome[] =
      job.do === 'read-disk'
        ? [...disks.map(one => ({ type: 'disk-read', disk: one }) as const), { type: 'failed', job: job.do, error }]
        : outcomesOf(job.do)
    const outcome = ends[(choice >> 4) % ends.length]
    if (outcome !== undefined) apply(next(simulation.state, outcome))
  }
  return simulation
}

const idlePhases: readonly FormationPhase[] = ['left', 'halted', 'closed']

t.test(
  'for any sequence of events, the cluster formation state machine always has a task running until it terminates',
  async () => {
    fc.assert(
      fc.property(fc.array(fc.nat(1 << 16), { maxLength: 60 }), choices => {
        const { state, inFlight, phases, settledCalls } = simulate(choices)
        const main = inFlight.filter(job => job.do !== 'leave-raft')
        const departing = inFlight.length - main.length
        if (departing > (phases.includes('leaving-raft') ? 1 : 0)) return false
        if (idlePhases.includes(state.phase)) return settledCalls.length > 0
        // A leave job may still be running when the server stops. Nothing waits for it then.
        return state.phase === 'closing' ? main.length >= 1 : main.length === 1
      }),
      { numRuns: propertyRuns(5000) },
    )
  },
)

t.test('once a server has left or closed, late task results do not change its cluster formation state', async () => {
  const late = fc.constantFrom<FormationEvent>(...(Object.keys(outcomes) as JobName[]).flatMap(outcomesOf))
  fc.assert(
    fc.property(late, event => {
      const left = next(states.left, event)
      const closed = next(states.closed, event)
      return (
        left.state === states.left
        && closed.state === states.closed
        && left.actions.length === 0
        && closed.actions.length === 0
      )
    }),
  )
})

t.test(
  'every phase of cluster formation is reachable, and a server is reported as a member only while it is a voter',
  async t => {
    const reached = new Set<FormationPhase>()
    fc.assert(
      fc.property(fc.array(fc.nat(1 << 16), { minLength: 10, maxLength: 40 }), choices => {
        const { phases, state } = simulate(choices)
        for (const phase of phases) reached.add(phase)
        return (reportedPhase(state) === 'member') === (clusterOf(state) !== undefined)
      }),
      { numRuns: 5000 },
    )
    t.strictSame(
      Object.keys(states).filter(phase => phase !== 'starting' && !reached.has(phase as FormationPhase)),
      [],
    )
  },
)
