import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import {
  Agent,
  catalogTarget,
  noPersistence,
  openPersistence,
  resolveNodeId,
  watchCatalogNode,
} from '../../src/agent/index.js'
import type { AgentAcl } from '../../src/agent/sources/docker/permissions.js'
import type { NamedFiles } from '../../src/agent/sources/files/reload.js'
import { Catalog } from '../../src/catalog/index.js'
import { createCheckRunner, type RunnerDependencies } from '../../src/checks/index.js'
import { ClusterMembership } from '../../src/cluster/index.js'
import { systemClock, type Clock } from '../../src/lib/async/clock.js'
import { StallClock } from '../../src/lib/async/stall-clock.js'
import { parseFlags } from '../../src/lib/process/flags.js'
import { plainTls } from '../checks/definition.js'
import { version } from '../../src/version.js'
import { ConfigSource, agentFlags, configPaths } from '../../src/config/index.js'
import { openMemoryStore } from '../../src/store/index.js'
import { machine } from '../cluster/membership/samples.js'
import { RecordingLog } from '../support/recording-log.js'
import { RecordingMetrics } from '../support/recording-metrics.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

/** A config directory and a data directory, which successive agents share. */
export interface AgentDirs {
  readonly conf: string
  readonly dataDir: string
  /** Writes a configuration file by rename; objects as JSON. Undefined removes it. */
  write(name: string, content: unknown): void
}

/** Creates the directories of an agent, with these files in `conf`. */
export function agentDirs(t: Test, files: Readonly<Record<string, unknown>> = {}): AgentDirs {
  const directory = temporaryDirectory(t)
  const conf = path.join(directory, 'conf')
  fs.mkdirSync(conf)
  const write = (name: string, content: unknown): void => {
    const file = path.join(conf, name)
    if (content === undefined) {
      fs.rmSync(file)
      return
    }
    fs.writeFileSync(`${file}.tmp`, typeof content === 'string' ? content : JSON.stringify(content))
    fs.renameSync(`${file}.tmp`, file)
  }
  for (const [name, content] of Object.entries(files)) write(name, content)
  return { conf, dataDir: path.join(directory, 'data'), write }
}

/** Starts the agent of a single server from real components, with an in-memory catalog. */
export async function startNode(
  t: Test,
  { conf, dataDir }: AgentDirs,
  options: {
    env?: Readonly<Record<string, string>>
    dev?: boolean
    clock?: Clock
    watch?: boolean
    catalog?: Catalog
    beforeStart?: (agent: Agent) => Promise<void>
    readNamedFiles?: NamedFiles
    /** Enforces ACLs for containers. */
    callerOf?: AgentAcl['callerOf']
    onRunner?: (deps: RunnerDependencies) => void
  } = {},
) {
  const log = new RecordingLog()
  const metrics = new RecordingMetrics()
  const store = openMemoryStore()
  const catalog = options.catalog ?? (await Catalog.open({ store, clock: systemClock }))
  const flags = parseFlags(agentFlags, [
    '-config-dir',
    conf,
    '-data-dir',
    dataDir,
    '-node=n1',
    '-bind=127.0.0.1',
    '-server',
    '-bootstrap-expect=1',
    ...(options.dev === true ? ['-dev'] : []),
    ...(options.watch === true ? [] : ['-hcl', 'auto_reload_config = false']),
  ])
  const persistence = options.dev === true ? noPersistence() : openPersistence(dataDir, systemClock, log)
  const knownServices = persistence.restore().services.map(service => service.id)
  const known: { agent?: Agent } = {}
  const source = new ConfigSource({
    paths: configPaths(flags),
    flags,
    hostname: 'host',
    ...(options.env && { expandFrom: options.env }),
    lastGood: persistence.lastGood,
    knownServices: () => known.agent?.knownServices() ?? knownServices,
  })
  const at = Date.now()
  const load = source.start()
  const { settings } = load
  if (settings === undefined || !load.mayStart) throw new Error(`may not start: ${JSON.stringify(load.diagnostics)}`)
  const nodeId = resolveNodeId({ nodeId: '', dataDir: options.dev === true ? '' : dataDir })
  const self = {
    id: nodeId,
    name: 'n1',
    datacenter: 'dc1',
    address: '127.0.0.1',
    wanAddress: '127.0.0.1',
    ports: { raft: 8300, lan: 8301, wan: 8302 },
    build: version,
    server: true as const,
  }
  const membership = new ClusterMembership({
    machine,
    self: () => self,
    expect: 1,
    store: 'single-server',
    catalog,
    reconnectTimeout: settings.cluster.reconnectTimeout,
    holdTimeout: settings.cluster.rpcHoldTimeout,
    autopilot: settings.cluster.autopilot,
    encrypted: false,
    stalls: new StallClock(systemClock),
    probeKey: 'key',
    hostResponds: () => Promise.resolve(true),
    clock: systemClock,
    random: () => 0.5,
    log,
  })
  await membership.start()
  const stopped = { requested: false }
  const agent = (known.agent = new Agent({
    settings,
    nodeId,
    initial: { load, at, took: Date.now() - at },
    source,
    configPaths: configPaths(flags),
    readsAnyName: false,
    readNamedFiles: options.readNamedFiles,
    watchNode: watchCatalogNode(catalog),
    acl: options.callerOf && { callerOf: options.callerOf, catalog },
    target: catalogTarget(catalog),
    tokens: { agent: '', configFileServiceRegistration: '', default: '' },
    membership,
    persistence,
    createRunner: deps => {
      const complete = { ...deps, tls: plainTls }
      options.onRunner?.(complete)
      return createCheckRunner(complete)
    },
    clock: options.clock ?? systemClock,
    random: () => 0.5,
    log,
    metrics,
    stop: () => {
      stopped.requested = true
    },
  }))
  const close = async (): Promise<void> => {
    await agent.close()
    await membership.close()
  }
  const running = { is: true }
  t.teardown(async () => {
    if (running.is) await close()
    catalog.close()
    await store.close()
  })
  await options.beforeStart?.(agent)
  await agent.start()
  /** Stops the agent; the catalog stays open, as it would on other servers. */
  const stop = async (): Promise<void> => {
    running.is = false
    await close()
  }
  return { agent, catalog, membership, persistence, log, metrics, stopped, stop }
}
