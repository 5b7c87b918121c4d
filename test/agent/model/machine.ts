import path from 'node:path'
import { Agent, watchCatalogNode } from '../../../src/agent/index.js'
import { createCheckRunner, type RunnerDependencies } from '../../../src/checks/index.js'
import type { Membership } from '../../../src/cluster/index.js'
import {
  ConfigSource,
  agentFlags,
  configPaths,
  type ConfigLoad,
  type Diagnostic,
  type LastGoodStore,
} from '../../../src/config/index.js'
import { pause } from '../../../src/lib/async/pause.js'
import { parseFlags, type ParsedFlags } from '../../../src/lib/process/flags.js'
import { plainTls } from '../../checks/definition.js'
import { RecordingLog } from '../../support/recording-log.js'
import { RecordingMetrics } from '../../support/recording-metrics.js'
import { seeded } from '../../support/seeded.js'
import type { SteppedClock } from './clock.js'
import { Disk } from './disk.js'
import { writeFirstFiles } from './edits.js'
import { FakeEngine } from './engine.js'
import { probeOf, timeoutMs } from './entries.js'
import { variables } from './items.js'
import { memoryPersistence } from './memory-persistence.js'
import { nodeName, type Servers } from './servers.js'
import { namedFile, type Setup, type StepOf } from './steps.js'
import type { CheckRunner } from '../../../src/checks/runner.js'

/** The start or the result of a check's run. */
export interface ProbeEvent {
  readonly probe: string
  readonly status: 'started' | 'passing' | 'critical'
}

export class StartRejected extends Error {
  constructor(readonly diagnostics: readonly Diagnostic[]) {
    super(`the agent may not start: ${JSON.stringify(diagnostics)}`)
  }
}

/** The agent needs only the size of its cluster. */
const membership: Pick<Membership, 'members'> = { members: () => [] }

/** Everything that outlasts an agent's process. */
export class Machine {
  readonly disk: Disk
  readonly engine = new FakeEngine()
  readonly log = new RecordingLog()
  /** The targets of checks, by port. They are up by default. */
  readonly targets = new Map<number, StepOf<'target'>['is']>([[2, 'down']])
  /** The next snapshot empties these lists. */
  readonly reaped: string[] = []
  readonly probeEvents: ProbeEvent[] = []
  dataDir = new Map<string, string>()
  boots = 1
  readonly #random = seeded(1)
  #autoReload = true

  constructor(
    readonly root: string,
    readonly clock: SteppedClock,
    readonly servers: Servers,
    setup: Setup,
  ) {
    this.disk = new Disk(root, clock, setup)
    writeFirstFiles(this.disk)
  }

  /** What an agent with the same flags and without a history would load. */
  freshLoad(): ConfigLoad {
    return this.#createSource({ all: () => [], set: () => undefined }, () => []).start()
  }

  /**
   * Wires an agent as the daemon does.
   * @throws StartRejected
   */
  createAgent(autoReload: boolean): Agent {
    this.#autoReload = autoReload
    const persistence = memoryPersistence(this.dataDir)
    const created: { agent?: Agent } = {}
    const source = this.#createSource(
      persistence.lastGood,
      () => created.agent?.knownServices() ?? persistence.restore().services.map(({ id }) => id),
    )
    const load = source.start()
    if (load.settings === undefined || !load.mayStart) throw new StartRejected(load.diagnostics)
    return (created.agent = new Agent({
      settings: load.settings,
      nodeId: '11111111-2222-4333-8444-555555555555',
      initial: { load, at: this.clock.now(), took: 0 },
      source,
      configPaths: configPaths(this.#flags()),
      readsAnyName: false,
      watchNode: watchCatalogNode(this.servers.catalog),
      target: this.servers.target,
      tokens: { agent: 'agent', configFileServiceRegistration: 'files', default: 'default' },
      membership: membership as Membership,
      persistence,
      createRunner: deps => this.#createRunner(deps, id => created.agent?.services().has(id) === true),
      bootId: `boot-${this.boots}`,
      watchDirectory: this.disk.watch,
      connectEngine: this.engine.connect,
      clock: this.clock,
      random: this.#random,
      log: this.log,
      metrics: new RecordingMetrics(),
      stop: () => undefined,
    }))
  }

  #flags(): ParsedFlags {
    const { hasSeveralPaths, isServer } = this.disk.setup
    const morePaths = [`-config-dir=${path.join(this.root, 'more')}`, `-config-file=${this.disk.pathOf(namedFile)}`]
    return parseFlags(agentFlags, [
      `-config-dir=${path.join(this.root, 'conf')}`,
      ...(hasSeveralPaths ? morePaths : []),
      `-data-dir=${path.join(this.root, 'data')}`,
      `-node=${nodeName}`,
      '-bind=127.0.0.1',
      '-retry-join=127.0.0.1',
      ...(isServer ? ['-server'] : []),
      ...(this.#autoReload ? [] : ['-hcl', 'auto_reload_config = false']),
    ])
  }

  #createSource(lastGood: LastGoodStore, knownServices: () => Iterable<string>): ConfigSource {
    const flags = this.#flags()
    return new ConfigSource({
      paths: configPaths(flags),
      flags,
      hostname: 'host',
      lastGood,
      knownServices,
      ...(this.disk.setup.expandsEnv && { expandFrom: variables }),
    })
  }

  #createRunner(deps: Omit<RunnerDependencies, 'tls'>, exists: (serviceId: string) => boolean): CheckRunner {
    const reap = (serviceId: string, checkId: string): void => {
      deps.reports.reap(serviceId, checkId)
      if (!exists(serviceId)) this.reaped.push(serviceId)
    }
    return createCheckRunner({ ...deps, reports: { ...deps.reports, reap }, tls: plainTls, runCheck: this.#runCheck })
  }

  readonly #runCheck: NonNullable<RunnerDependencies['runCheck']> = async (options, { signal }) => {
    const probe = probeOf(options)
    const target = this.targets.get(Number(probe.split(':')[1])) ?? 'up'
    this.probeEvents.push({ probe, status: 'started' })
    if (target === 'hanging') await pause(this.clock, timeoutMs, signal)
    const status = target === 'up' ? 'passing' : 'critical'
    if (!signal.aborted) this.probeEvents.push({ probe, status })
    return { status, output: status }
  }
}
