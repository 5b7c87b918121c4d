import fs from 'node:fs'
import path from 'node:path'
import { FakeClock } from '../../../support/fake-clock.js'
import { ScriptedEngine } from '../../../support/scripted-engine.js'
import type { Setup } from '../draw/setup.js'
import { defaultDns, names, otherNode, privateName, type Instance } from '../model/state.js'
import { Applications } from './applications.js'
import { Clients, tokens } from './clients.js'
import { ConfigFiles } from './config-files.js'
import { runDaemon, type RunningDaemon } from './daemon.js'
import { catalogRegistration, containerSpec, serviceDefinition } from './definitions.js'

const containerRules = [
  'node_prefix "" { policy = "read" }',
  'agent_prefix "" { policy = "read" }',
  ...names.filter(name => name !== privateName).map(name => `service "${name}" { policy = "write" }`),
]

const aclSettings = {
  enabled: true,
  default_policy: 'deny',
  tokens: {
    initial_management: tokens.management,
    agent: tokens.management,
    dns: tokens.management,
    config_file_service_registration: tokens.management,
  },
}

/** An agent with its files, containers and applications. Time passes for the agent only when `clock` is advanced. */
export class Machine {
  readonly clock = new FakeClock()
  readonly clients = new Clients()
  readonly applications = new Applications()
  readonly files: ConfigFiles
  readonly #setup: Setup
  readonly #engine: ScriptedEngine
  readonly #containerIds = new Map<string, string>()
  #containerCount = 0
  #daemon: RunningDaemon | undefined

  constructor(setup: Setup, directory: string) {
    this.#setup = setup
    this.files = new ConfigFiles(path.join(directory, 'conf'))
    this.#engine = new ScriptedEngine(path.join(directory, 'engine'))
  }

  get log(): readonly string[] {
    return this.#daemon?.log ?? []
  }

  async start(): Promise<void> {
    const { hasAcls, hasRevision, minSessionTtl } = this.#setup
    fs.mkdirSync(this.files.directory, { recursive: true })
    await this.#engine.listen()
    const docker = { host: this.#engine.host, token: hasAcls ? tokens.containers : undefined }
    this.files.write('agent.json', {
      ui_config: { enabled: false },
      session_ttl_min: minSessionTtl,
      sources: { docker },
      acl: hasAcls ? aclSettings : undefined,
    })
    this.files.writeDns(defaultDns)
    if (hasRevision) this.files.writeRevision()
    this.#daemon = await this.whileClockRuns(runDaemon(this.files.directory, this.clock))
    if (hasAcls) await this.whileClockRuns(this.#createContainerToken())
  }

  /** Advances the clock no faster than real time until `work` has ended, since it may wait for a timer of the agent. */
  async whileClockRuns<Result>(work: Promise<Result>, onTurn?: () => Promise<void>): Promise<Result> {
    let hasEnded = false
    const onEnd = (): void => {
      hasEnded = true
    }
    work.then(onEnd, onEnd)
    for (let last = performance.now(); !hasEnded;) {
      const isMillisecondOver = performance.now() - last >= 1
      if (isMillisecondOver) last = performance.now()
      await this.clock.advance(isMillisecondOver ? 1 : 0)
      await onTurn?.()
    }
    return work
  }

  async declare(instance: Instance): Promise<void> {
    switch (instance.source) {
      case 'file':
        this.files.writeInstance(instance)
        return
      case 'label': {
        const containerId = `container${++this.#containerCount}`
        this.#containerIds.set(instance.id, containerId)
        this.#engine.start(containerId, containerSpec(instance))
        return
      }
      case 'api':
        return this.clients.put('/v1/agent/service/register?replace-existing-checks=true', serviceDefinition(instance))
      case 'other-node':
        return this.clients.put('/v1/catalog/register', catalogRegistration(instance))
    }
  }

  async remove({ id, source }: Instance): Promise<void> {
    switch (source) {
      case 'file':
        this.files.removeInstance(id)
        return
      case 'label':
        this.#engine.exit(this.#containerIds.get(id) ?? '', { remove: true })
        return
      case 'api':
        return this.clients.put(`/v1/agent/service/deregister/${id}`)
      case 'other-node':
        return this.clients.put('/v1/catalog/deregister', { Node: otherNode.name, ServiceID: id })
    }
  }

  async close(): Promise<void> {
    this.clients.close()
    if (this.#daemon !== undefined) await this.whileClockRuns(this.#daemon.close())
    await this.#engine.close()
    await this.applications.run([])
  }

  async #createContainerToken(): Promise<void> {
    await this.clients.put('/v1/acl/policy', { Name: 'containers', Rules: containerRules.join('\n') })
    await this.clients.put('/v1/acl/token', { SecretID: tokens.containers, Policies: [{ Name: 'containers' }] })
  }
}
