import assert from 'node:assert'
import { gate } from '../../../src/fleet/index.js'
import type { Observation, ObservedCheck } from '../../../src/model/observed-check.js'
import { noRuns } from '../../../src/model/run-record.js'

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

export const idle = { sync: false, removal: false, declared: false, template: false }

const snapshotOf = (state: gate.GateState) => structuredClone({ ...state, all: [...state.checks.all] })

/** Drives the gate of an agent with one config directory. */
export class Gate {
  now = 0
  syncLag = 0
  readonly records = new Map<string, string>()
  readonly #running: Map<string, string>
  readonly #actions: gate.GateAction[] = []
  #onDisk: ReadonlyMap<string, string>
  state: gate.GateState

  constructor(running = new Map([['conf', 'r0']])) {
    this.#running = running
    this.#onDisk = new Map(running)
    this.state = this.#initialState(false)
  }

  get report() {
    return gate.reportOf(this.state)
  }

  actionsOf(type: gate.GateAction['type']) {
    return this.#actions.filter(action => action.type === type)
  }

  /** @param changedAt when the files changed that are not `REVISION` */
  load(revision: string, changedAt: readonly number[] = []): void {
    const { now } = this
    const revisions = (this.#onDisk = new Map([['conf', revision]]))
    const after = gate.copySearchStart(this.state, revisions, now)
    const firstChangeAt = after === undefined ? undefined : Math.min(...changedAt.filter(at => at > after))
    this.#dispatch({ type: 'loaded', now, revisions, firstChangeAt })
  }

  observe(checks: readonly ObservedCheck[], removed: Observation['removed'] = 'others'): void {
    const { now, syncLag } = this
    const readings = { now, syncLag, onDisk: this.#onDisk, isLeader: false, templateLag: undefined }
    this.#dispatch({ type: 'observed', readings, observation: { checks, removed } })
  }

  poll(progress: Partial<gate.Progress> = {}): void {
    this.observe([], [])
    this.#dispatch({ type: 'polled', progress: { busy: idle, obstacles: [], ...progress } })
  }

  restart({ isUpgrade = false } = {}): void {
    this.state = this.#initialState(isUpgrade)
    this.load(this.#onDisk.get('conf') ?? '')
  }

  #initialState(isUpgrade: boolean): gate.GateState {
    const checks = new Map([...this.records].map(([key, text]) => [key, gate.decodeCheck(text)]))
    const running = new Map(this.#running)
    return gate.initialState({ now: this.now, running, loaded: this.#onDisk, checks, isUpgrade })
  }

  /** Throws if the transition or the report changes the previous state. */
  #dispatch(event: gate.GateEvent): void {
    const before = snapshotOf(this.state)
    const { state, actions } = gate.next(this.state, event)
    gate.reportOf(this.state)
    assert.deepStrictEqual(snapshotOf(this.state), before)
    this.state = state
    this.#actions.push(...actions)
    const store = (map: Map<string, string>, key: string, value: string | undefined) =>
      value === undefined ? map.delete(key) : map.set(key, value)
    for (const action of actions) {
      if (action.type === 'persist-check') store(this.records, action.key, action.text)
      if (action.type === 'persist-revision') store(this.#running, action.directory, action.revision)
    }
  }
}
