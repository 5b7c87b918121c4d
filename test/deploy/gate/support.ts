import assert from 'node:assert'
import fs from 'node:fs'
import path from 'node:path'
import { readRevisionFiles, type LastGoodStore, type RevisionFile } from '../../../src/config/index.js'
import type { GateDependencies } from '../../../src/deploy/gate/dependencies.js'
import { GateRunner } from '../../../src/deploy/gate/index.js'
import type { Step } from '../../../src/deploy/gate/progress.js'
import type { DirectoryRevision } from '../../../src/fleet/index.js'
import type { CheckStatus } from '../../../src/model/catalog/health.js'
import type { Observation, ObservedCheck, ObservedInstance } from '../../../src/model/observed-check.js'
import { noRuns, RunRecord } from '../../../src/model/run-record.js'
import { FakeClock } from '../../support/fake-clock.js'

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

/** Throws on a write that changes nothing. */
class Records extends Map<string, string> {
  writes = 0
  readonly store: LastGoodStore = {
    all: () => [...this].map(([key, text]) => ({ path: key, text })),
    set: (key, text) => {
      assert.notStrictEqual(text, this.get(key))
      this.writes++
      if (text === undefined) this.delete(key)
      else this.set(key, text)
    },
  }
}

/** What the agent is doing during a poll. */
export interface Situation {
  readonly busy?: Step
  /** `unknown` stands for a source of problems that fails. */
  readonly obstacle?: string
}

interface GateOptions {
  /** Null for a host that has never had one. */
  readonly revision?: string | null
  /** Whether the clock runs the polls. */
  readonly usesTimers?: boolean
}

/** The gate of an agent with one config directory, which runs `r0`. It polls only when the test says so. */
export class Gate {
  readonly clock = new FakeClock()
  readonly records = { suspects: new Records(), revisions: new Records(), served: new Records() }
  /** Undefined while the checks do not run. */
  checks: () => readonly ObservedCheck[] | undefined = () => []
  instances: () => readonly ObservedInstance[] = () => []
  situation: Situation = {}
  syncLag = 0
  isLeader = false
  templateLag: number | undefined
  reruns = 0
  /** For each observation, whether it had to include the external checks. */
  readonly observations: boolean[] = []
  readonly announcements: (readonly DirectoryRevision[])[] = []
  readonly #directory: string
  #loaded: readonly RevisionFile[] = []
  #timer: (() => void) | undefined
  #listeners: Partial<Record<'reload' | 'override' | 'change', () => void>> = {}
  readonly #usesTimers: boolean
  runner: GateRunner

  constructor(directory: string, { revision = 'r0', usesTimers = false }: GateOptions = {}) {
    this.#directory = directory
    this.#usesTimers = usesTimers
    this.write(revision ?? undefined)
    if (revision !== null) this.records.revisions.set(directory, revision)
    this.runner = this.#start()
  }

  get now(): number {
    return this.clock.monotonic()
  }

  get isPolling(): boolean {
    return this.#timer !== undefined
  }

  /** As the agent builds it for a heartbeat. */
  get report() {
    this.runner.readDisk()
    return this.runner.report()
  }

  /** Writes `REVISION` without loading it. Undefined deletes the file. */
  write(revision: string | undefined): void {
    const file = path.join(this.#directory, 'REVISION')
    if (revision === undefined) fs.rmSync(file, { force: true })
    else fs.writeFileSync(file, revision)
  }

  reload(): void {
    this.#loaded = readRevisionFiles([this.#directory])
    this.notify('reload')
  }

  load(revision: string | undefined): void {
    this.write(revision)
    this.reload()
  }

  notify(event: 'reload' | 'override' | 'change'): void {
    this.#listeners[event]?.()
  }

  /** Records a result as the runner of polled checks does. */
  run(runs: RunRecord, result: CheckStatus, startedAt = this.now): void {
    if (runs.startsTrouble(result)) this.runner.readDisk()
    runs.add(startedAt, result)
  }

  /** Lets 10 ms pass, and polls. */
  poll(situation: Situation = {}): void {
    this.clock.stall(10)
    this.situation = situation
    this.notify('change')
    const run = this.#timer
    this.#timer = undefined
    run?.()
  }

  /** Starts a new process. Its checks have not run yet, which the caller must arrange. */
  restart(): void {
    this.runner.close()
    this.runner = this.#start()
  }

  #start(): GateRunner {
    const { checks } = this
    this.checks = () => undefined
    this.#loaded = readRevisionFiles([this.#directory])
    const runner = new GateRunner(
      dependenciesOf(this, this.#agent(), this.#usesTimers ? this.clock : this.#manualClock()),
    )
    runner.start()
    this.checks = checks
    return runner
  }

  #manualClock(): GateDependencies['clock'] {
    return {
      now: () => this.clock.now(),
      monotonic: () => this.now,
      after: (_, run) => {
        this.#timer = run
        return { cancel: () => (this.#timer = undefined) }
      },
    }
  }

  #agent(): GateDependencies['agent'] {
    const current = () => ({ files: this.#loaded, busy: this.situation.busy, syncLag: this.syncLag })
    return {
      configPaths: [this.#directory],
      get revisionFiles() {
        return current().files
      },
      get lastReload() {
        return { removalsWait: current().busy === 'removal' ? ['a.json'] : [] }
      },
      get syncLagMs() {
        return current().syncLag
      },
      readiness: () => ({ ready: current().busy !== 'sync' }),
      checkChanges: { onChange: listener => (this.#listeners.change = listener) },
      onReload: listener => (this.#listeners.reload = listener),
      onOverride: listener => (this.#listeners.override = listener),
    }
  }
}

function dependenciesOf(
  gate: Gate,
  agent: GateDependencies['agent'],
  clock: GateDependencies['clock'],
): GateDependencies {
  const { suspects, revisions, served } = gate.records
  const peek = (): Observation | undefined => {
    const checks = gate.checks()
    return checks && { checks, removed: 'others' }
  }
  return {
    agent,
    role: {
      get declarations() {
        return { isApplied: gate.situation.busy !== 'declared' }
      },
      get externalChecks() {
        return { isLeader: gate.isLeader }
      },
      reportDeployment: started => gate.announcements.push(started),
    },
    templates: {
      get isPending() {
        return gate.situation.busy === 'template'
      },
      get lagMs() {
        return gate.templateLag
      },
    },
    tokenAudit: undefined,
    observer: {
      peek,
      take: includesExternal => {
        gate.observations.push(includesExternal)
        return peek()
      },
      rerun: () => gate.reruns++,
    },
    problems: {
      ofFiles: () => (gate.situation.obstacle === 'unknown' ? undefined : [gate.situation.obstacle ?? []].flat()),
    },
    instances: () => gate.instances(),
    digestOf: id => `#${id}`,
    persistence: { suspects: suspects.store, revisions: revisions.store, served: served.store },
    clock,
    log: { info: () => undefined },
    metrics: { gauges: () => undefined },
  }
}
