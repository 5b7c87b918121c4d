import assert from 'node:assert'
import { encodeCheck } from '../../../src/deploy/gate/check-records.js'
import { decodeCheck } from '../../../src/deploy/gate/check-records.js'
import { copySearchStart } from '../../../src/deploy/gate/copy.js'
import { next } from '../../../src/deploy/gate/next.js'
import { reportOf } from '../../../src/deploy/gate/report.js'
import {
  initialState,
  type GateAction,
  type GateEvent,
  type GateState,
  type Progress,
  type Readings,
} from '../../../src/deploy/gate/state.js'
import type { CheckStatus } from '../../../src/model/catalog/health.js'
import type { Observation, ObservedCheck } from '../../../src/model/observed-check.js'
import { noRuns, RunRecord } from '../../../src/model/run-record.js'

export const checkOf = (fields: Partial<ObservedCheck>): ObservedCheck => ({
  key: 'c',
  group: 'web',
  kind: 'polled',
  id: 'c',
  service: 'web',
  runs: noRuns,
  isCritical: false,
  isInMaintenance: false,
  ...fields,
})

/** The runs of a check that has run once. */
export function oneRun(startedAt: number, result: CheckStatus): RunRecord {
  const runs = new RunRecord()
  runs.add(startedAt, result)
  return runs
}

export const idle = { sync: false, removal: false, declared: false, template: false }

const snapshotOf = (state: GateState) => structuredClone({ ...state, all: [...state.checks.all] })

/** Drives the gate of an agent with one config directory. */
export class Gate {
  now = 0
  syncLag = 0
  isLeader = false
  templateLag: number | undefined
  readonly records = new Map<string, string>()
  readonly #running: Map<string, string>
  readonly #actions: GateAction[] = []
  #onDisk: ReadonlyMap<string, string>
  state: GateState

  constructor(running = new Map([['conf', 'r0']])) {
    this.#running = running
    this.#onDisk = new Map(running)
    this.state = this.#initialState(false)
  }

  get report() {
    return reportOf(this.state)
  }

  actionsOf(type: GateAction['type']) {
    return this.#actions.filter(action => action.type === type)
  }

  /** Writes `REVISION` without loading it. Undefined deletes the file. */
  write(revision: string | undefined): void {
    this.#onDisk = new Map(revision === undefined ? [] : [['conf', revision]])
  }

  /** @param changedAt when the files changed that are not `REVISION` */
  load(revision: string | undefined, changedAt: readonly number[] = []): void {
    const { now } = this
    this.write(revision)
    const revisions = this.#onDisk
    const after = copySearchStart(this.state, revisions, now)
    const firstChangeAt = after === undefined ? undefined : Math.min(...changedAt.filter(at => at > after))
    this.#dispatch({ type: 'loaded', now, revisions, firstChangeAt })
  }

  observe(checks: readonly ObservedCheck[], removed: Observation['removed'] = 'others'): void {
    this.#dispatch({ type: 'observed', readings: this.#readings(), observation: { checks, removed } })
  }

  override(): void {
    this.#dispatch({ type: 'overridden', now: this.now })
  }

  poll(progress: Partial<Progress> = {}): void {
    this.observe([], [])
    this.#dispatch({ type: 'polled', progress: { busy: idle, obstacles: [], ...progress } })
  }

  /** Polls an agent that is starting or stopping. */
  pollWithoutChecks(progress: Partial<Progress> = {}): void {
    this.#dispatch({ type: 'observed', readings: this.#readings(), observation: undefined })
    this.#dispatch({ type: 'polled', progress: { busy: idle, obstacles: [], ...progress } })
  }

  restart({ isUpgrade = false } = {}): void {
    this.state = this.#initialState(isUpgrade)
    this.load(this.#onDisk.get('conf'))
  }

  #readings(): Readings {
    const { now, syncLag, isLeader, templateLag } = this
    return { now, syncLag, onDisk: this.#onDisk, isLeader, templateLag }
  }

  #initialState(isUpgrade: boolean): GateState {
    const checks = new Map([...this.records].map(([key, text]) => [key, decodeCheck(text)]))
    const running = new Map(this.#running)
    return initialState({ now: this.now, running, loaded: this.#onDisk, checks, isUpgrade })
  }

  /** Throws if the transition or the report changes the previous state, or if a write is missing or needless. */
  #dispatch(event: GateEvent): void {
    const before = snapshotOf(this.state)
    const { state, actions } = next(this.state, event)
    reportOf(this.state)
    assert.deepStrictEqual(snapshotOf(this.state), before)
    this.state = state
    this.#actions.push(...actions)
    const store = (map: Map<string, string>, key: string, value: string | undefined) =>
      value === undefined ? map.delete(key) : map.set(key, value)
    for (const action of actions) {
      if (action.type === 'persist-check') {
        assert.notStrictEqual(action.text, this.records.get(action.key))
        store(this.records, action.key, action.text)
      }
      if (action.type === 'persist-revision') store(this.#running, action.directory, action.revision)
    }
    for (const [key, check] of state.checks.all)
      assert.strictEqual(encodeCheck(decodeCheck(this.records.get(key) ?? '')), encodeCheck(check))
  }
}
