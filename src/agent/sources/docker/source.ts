import { diagnosticText, type Diagnostic, type Settings } from '../../../config/index.js'
import type { Clock } from '../../../lib/async/clock.js'
import { pause } from '../../../lib/async/pause.js'
import { dockerHost } from '../../../lib/docker/endpoint.js'
import type { Logger, Metrics } from '../../../lib/telemetry/index.js'
import type { Reconciler } from '../../reconcile/reconciler.js'
import type { Declarations, IsRenewed, OwnerOf, ServiceSource, SourceStatus } from '../source.js'
import { resolveConflicts, type Candidate } from './conflicts.js'
import { networkOwnerOf, type Container } from './container.js'
import { declareContainer, originOf, type ContainerDeclarations } from './declare.js'
import type { DockerEngine } from './engine.js'
import { containerKind } from './kind.js'
import { ContainerWatcher } from './watcher.js'

/** How long the agent's start waits for an engine that does not respond. */
const startWaitMs = 5000
const maxReportedDiagnostics = 200

interface DockerSourceDeps {
  readonly settings: () => Settings
  /** The value of DOCKER_HOST. */
  readonly dockerHost: string | undefined
  readonly connectEngine?: typeof DockerEngine.connect | undefined
  readonly stopped: Pick<Reconciler, 'containers' | 'containerRemoved'>
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
}

/** A container's declarations, and what they were computed from. */
interface Translated extends ContainerDeclarations {
  readonly owner: Container
  readonly settings: Settings
  readonly isStopping: boolean
}

/** Declares the services of the containers that a Docker or Podman engine runs. */
export class DockerSource implements ServiceSource {
  readonly kind = containerKind
  readonly #deps: DockerSourceDeps
  readonly #containers = new Map<string, Container>()
  readonly #translated = new WeakMap<Container, Translated>()
  /** Containers that were inspected since the last update, which restores their entries if a client removed them. */
  readonly #inspected = new Set<string>()
  #watcher: ContainerWatcher | undefined
  #reconcile: ((isRenewed: IsRenewed) => void) | undefined
  #scheduled: NodeJS.Immediate | undefined
  /** What the containers declared at the last update, in order of precedence. */
  #candidates: readonly Candidate[] = []
  #containerDiagnostics: readonly Diagnostic[] = []
  #accepted: Declarations = { services: new Map(), checks: new Map() }
  #diagnostics: readonly Diagnostic[] = []

  constructor(deps: DockerSourceDeps) {
    this.#deps = deps
    const { metrics } = deps
    const ifEnabled = (read: () => number) => () => (this.#watcher === undefined ? NaN : read())
    const isUp = () => Number(this.#watcher?.failure === undefined)
    const services = () => this.#accepted.services.size
    const errors = () => this.#diagnostics.filter(({ severity }) => severity === 'error').length
    metrics.gauge('sources.docker.up', '1 if the container engine is reachable, else 0', ifEnabled(isUp))
    metrics.gauge('sources.docker.services', 'services that containers declare', ifEnabled(services))
    metrics.gauge(
      'sources.docker.errors',
      'errors that keep services of containers from being registered',
      ifEnabled(errors),
    )
  }

  prepare(): Promise<void> | undefined {
    this.#configure()
    return this.#watcher && this.#awaitLoaded(this.#watcher)
  }

  start(reconcile: (isRenewed: IsRenewed) => void): void {
    this.#reconcile = reconcile
    this.#inspected.clear()
    this.#translateAll()
  }

  declare(ownerOf: OwnerOf): Declarations {
    return resolveConflicts(this.#candidates, ownerOf)
  }

  applied(declarations: Declarations): void {
    this.#accepted = declarations
    const failed = [...(this.#watcher?.errors ?? [])].map(([id, reason]): Diagnostic => ({
      severity: 'warning',
      code: 'inspect-failed',
      at: this.#originOf(id),
      message: `cannot inspect the container: ${reason}`,
    }))
    this.#report([...this.#containerDiagnostics, ...(declarations.conflicts ?? []), ...failed])
  }

  reloaded(reconcile: (isRenewed: IsRenewed) => void): void {
    if (this.#reconcile === undefined) return
    this.#configure()
    for (const id of this.#containers.keys()) this.#inspected.add(id)
    this.#publish(reconcile)
    this.#watcher?.refresh()
  }

  status(): SourceStatus | undefined {
    if (this.#watcher === undefined) return undefined
    const { host: endpoint, failure } = this.#watcher
    const diagnostics = this.#diagnostics.slice(0, maxReportedDiagnostics)
    return { name: 'docker', endpoint, failure, services: this.#accepted.services.size, diagnostics }
  }

  async close(): Promise<void> {
    this.#reconcile = undefined
    clearImmediate(this.#scheduled)
    await this.#watcher?.close()
  }

  /** A large engine on a busy machine gets more time, as long as containers keep arriving. */
  async #awaitLoaded({ loaded }: ContainerWatcher): Promise<void> {
    const waiting = new AbortController()
    void loaded.then(() => {
      waiting.abort()
    })
    for (let known = -1; known < this.#containers.size && !waiting.signal.aborted;) {
      known = this.#containers.size
      await pause(this.#deps.clock, startWaitMs, waiting.signal)
    }
  }

  /** Starts, replaces or stops the watcher. Known containers stay until a new engine has responded. */
  #configure(): void {
    const { settings, stopped, connectEngine, clock, log } = this.#deps
    const { enabled, host: configured } = settings().sources.docker
    const host = enabled ? dockerHost(configured, this.#deps.dockerHost) : undefined
    if (host === this.#watcher?.host) return
    void this.#watcher?.close()
    const onChange = (id: string): void => {
      this.#inspected.add(id)
      this.#schedule()
    }
    const containers = this.#containers
    const deps = { containers, onChange, stopped, connectEngine, clock, log }
    this.#watcher = host === undefined ? undefined : new ContainerWatcher({ host, ...deps }, this.#watcher)
    if (host === undefined) containers.clear()
  }

  /** Batches the changes of one event loop turn. */
  #schedule(): void {
    this.#scheduled ??= setImmediate(() => {
      this.#scheduled = undefined
      if (this.#reconcile !== undefined) this.#publish(this.#reconcile)
    })
  }

  #publish(reconcile: (isRenewed: IsRenewed) => void): void {
    // A disabled source must not add to the cost of a reload.
    const isIdle = this.#watcher === undefined && this.#candidates.length + this.#diagnostics.length === 0
    if (isIdle) return
    this.#translateAll()
    const inspected = new Set([...this.#inspected].map(id => this.#originOf(id).file))
    this.#inspected.clear()
    reconcile(({ source, at }) => source === containerKind && inspected.has(at?.file ?? ''))
  }

  #translateAll(): void {
    // If two containers declare the same service ID, the older one wins until it receives its stop signal.
    const all = [...this.#containers.values()]
      .sort((a, b) => a.startedAt - b.startedAt || (a.id < b.id ? -1 : 1))
      .map(container => this.#translate(container))
      .sort((a, b) => Number(a.isStopping) - Number(b.isStopping))
    this.#candidates = all.flatMap(({ services, isStopping }) => services.map(one => ({ ...one, isStopping })))
    this.#containerDiagnostics = all.flatMap(({ diagnostics }) => diagnostics)
  }

  #originOf(id: string) {
    return originOf(this.#containers.get(id)?.name ?? id.slice(0, 12))
  }

  #translate(container: Container): Translated {
    const settings = this.#deps.settings()
    const owner = this.#networkOwner(container)
    const isStopping = this.#watcher?.isStopping(container) === true
    const known = this.#translated.get(container)
    if (known?.owner === owner && known.settings === settings && known.isStopping === isStopping) return known
    const current: Container = isStopping ? { ...container, state: 'stopping' } : container
    const translated = { ...declareContainer(current, owner, settings), owner, settings, isStopping }
    this.#translated.set(container, translated)
    return translated
  }

  /** The owner may itself use the network of a third container. */
  #networkOwner(container: Container, seen = new Set([container])): Container {
    const other = networkOwnerOf(container)
    if (other === undefined) return container
    const owner = this.#containers.get(other) ?? [...this.#containers.values()].find(({ name }) => name === other)
    return owner === undefined || seen.has(owner) ? container : this.#networkOwner(owner, seen.add(owner))
  }

  /** Logs each diagnostic when it first appears. */
  #report(diagnostics: readonly Diagnostic[]): void {
    const keyOf = ({ at, message }: Diagnostic): string => `${at?.file ?? ''} ${message}`
    const known = new Set(this.#diagnostics.map(keyOf))
    this.#diagnostics = diagnostics
    for (const one of diagnostics.filter(diagnostic => !known.has(keyOf(diagnostic)))) {
      const fields = { at: one.at?.file, code: one.code, problem: diagnosticText(one) }
      if (one.severity === 'error') this.#deps.log.error('cannot register a service of a container', fields)
      else this.#deps.log.warn('a container has a problem', fields)
    }
  }
}
