import fs from 'node:fs'
import type { DeclaredTemplate } from '../../config/index.js'
import type { Timer } from '../../lib/async/clock.js'
import { nextSlice } from '../../lib/async/in-slices.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import { errorMessage } from '../../lib/errors.js'
import type { TemplateStatus } from '../../model/consumers/templates.js'
import type { Baseline } from './baseline.js'
import type { Failovers } from './failovers.js'
import type { TemplateFilePoller } from './file-poller.js'
import type { LastGoodSources } from './last-good-sources.js'
import { JobStatus, type StatusDeps } from './job-status.js'
import {
  withSuffix,
  Renderer,
  templateFailure,
  unguarded,
  type RenderFailure,
  type RendererDeps,
  type Rendering,
} from './renderer.js'
import type { Rounds } from './rounds.js'
import { OutputWriter, type WriterDeps } from './output-writer.js'
import { TemplateSource } from './template-source.js'

/** Delays before a failed write or check is tried again with the same data. */
const retryMs = { min: 1000, max: 10_000 }
/** A source that was edited in place is read once it has stayed the same for this long. */
const sourceEditMs = 2000
/** How often a source is read while a process writes it. */
const sourcePollMs = 500

export interface JobDeps extends RendererDeps, StatusDeps, WriterDeps {
  readonly rounds: Rounds
  /** Undefined if sources are read only on request. */
  readonly sources: TemplateFilePoller | undefined
  readonly goodSources: LastGoodSources
  /** Returns instructions for accepting a result that ACLs have shortened. */
  readonly howToAccept: (destination: string) => string
  /** Stop after the first output. */
  readonly once?: boolean
  /** Receives each changed output instead of the destination. No check or command runs. */
  readonly print?: ((destination: string, output: Buffer) => void) | undefined
}

/** What the destination was last rendered from. It outlives a change to the declaration. */
export interface OutputRecords {
  readonly baseline: Baseline
  readonly failovers: Failovers
}

/** Keeps one destination current. Each change schedules a pass that reads, renders and writes; they never overlap. */
export class TemplateJob {
  /** Replaced when the declaration moves; the definition stays the same. */
  declared: DeclaredTemplate
  /** Its position among the declared templates. */
  position = 0
  readonly baseline: Baseline
  readonly failovers: Failovers
  readonly #deps: JobDeps
  readonly #stop = new AbortController()
  readonly #source: TemplateSource
  readonly #renderer: Renderer
  readonly #writer: OutputWriter
  readonly #status: JobStatus
  /** The pass in progress, and its write. */
  #pass: Promise<void> | undefined
  #writing: Promise<unknown> | undefined
  /** Whether another pass must follow, and whether it must read the source again. */
  #isDue = false
  #isSourceDue = true
  #timer: Timer | undefined
  #sourceTimer: Timer | undefined
  /** When the first change since the last render arrived. */
  #changedAt: number | undefined
  #isBlocked = false
  /** Whether the last pass has left its output in the destination. */
  #isCurrent = false
  #writeFailures = 0
  #printed: Buffer | undefined

  /** @param predecessor resolves when the previous job for this destination has stopped */
  constructor(
    declared: DeclaredTemplate,
    deps: JobDeps,
    { baseline, failovers }: OutputRecords,
    predecessor: Promise<void> | undefined,
  ) {
    const { definition } = declared
    const { signal } = this.#stop
    this.declared = declared
    this.baseline = baseline
    this.failovers = failovers
    this.#deps = deps
    this.#source = new TemplateSource(deps.goodSources, deps.clock)
    this.#status = new JobStatus(definition.destination, deps)
    this.#renderer = new Renderer(definition, deps, () => {
      this.#onChange()
    })
    const member = {
      definition,
      position: () => this.position,
      reads: () => this.#writer.reads,
      rendering: () => this.#pass,
      writing: () => (this.#writeFailures === 0 ? this.#writing : undefined),
    }
    const reportWrite = deps.rounds.register(member, signal)
    this.#writer = new OutputWriter(definition, { ...deps, status: this.#status, reportWrite, signal })
    if (definition.source !== '') deps.sources?.watch(definition.source, this.readSource, signal, sourceEditMs)
    this.#startPass(async () => {
      await predecessor
      await nextSlice('templates')
      if (signal.aborted) return
      if (deps.print === undefined) this.#writer.resumeCommand()
      await this.#render()
    })
  }

  get status(): TemplateStatus {
    return this.#status.snapshot(this.declared)
  }

  /** Whether the destination lacks the output of the current source, or its command has not succeeded yet. */
  get isPending(): boolean {
    return (this.#pass ?? this.#sourceTimer) !== undefined || !this.#isCurrent || this.status.isCommandPending
  }

  /** When the oldest change of its data arrived that has not taken effect; Infinity if there is none. */
  get behindSince(): number {
    return this.#status.backlog.oldest
  }

  /** The text that is in use, as a byte string. */
  get sourceBytes(): string | undefined {
    return this.#source.compiled?.bytes
  }

  /** Whether the file is not replaced because ACLs now hide entries. */
  get isBlocked(): boolean {
    return this.#isBlocked
  }

  /** Writes a blocked file. Does not accept hidden entries that have not been reported yet. */
  acceptFiltered(): void {
    if (!this.#isBlocked) return
    this.baseline.replace(new Map())
    this.schedule()
  }

  /** Reads the source again and renders, which also restores a destination that was deleted or changed. */
  readonly readSource = (): void => {
    this.#isSourceDue = true
    this.schedule()
  }

  /** Leaves the destination as it is. */
  async close(): Promise<void> {
    this.#stop.abort()
    this.#timer?.cancel()
    this.#sourceTimer?.cancel()
    this.#renderer.close()
    await this.#pass
  }

  #onChange(): void {
    const { clock } = this.#deps
    const { wait } = this.declared.definition
    this.#status.backlog.changed(clock.monotonic())
    if (wait === undefined || wait.min === 0 || !this.#status.hasRendered) {
      this.schedule()
      return
    }
    this.#changedAt ??= clock.monotonic()
    this.#scheduleIn(Math.min(wait.min, this.#changedAt + wait.max - clock.monotonic()))
  }

  #scheduleIn(delay: number): void {
    this.#timer?.cancel()
    if (!this.#stop.signal.aborted)
      this.#timer = this.#deps.clock.after(delay, () => {
        this.schedule()
      })
  }

  /** Renders as soon as the render in progress has finished. */
  schedule(): void {
    this.#isDue = true
    const isDone = this.#stop.signal.aborted || (this.#deps.once === true && this.#status.hasRendered)
    if (this.#pass === undefined && !isDone) this.#startPass(() => this.#render())
  }

  #startPass(work: () => Promise<void>): void {
    this.#pass = work()
      .catch((error: unknown) => {
        const message = unguarded(`internal error: ${errorMessage(error)}`)
        this.#status.rendered(false, { message, isTransient: false })
      })
      .then(() => {
        this.#pass = undefined
        if (this.#isDue) this.schedule()
      })
  }

  async #render(): Promise<void> {
    this.#isDue = false
    this.#changedAt = undefined
    this.#status.backlog.renderStarted()
    this.#timer?.cancel()
    if (this.#isSourceDue) await this.#compile()
    const { compiled, error } = this.#source
    const rendering = compiled && (await this.#renderer.render(compiled, this.baseline, this.failovers))
    this.#isBlocked = false
    const writeFailure = rendering?.output && (await this.#deliver(rendering.output, rendering))
    if (this.#stop.signal.aborted) return
    this.#writeFailures = writeFailure === undefined ? 0 : this.#writeFailures + 1
    // A change that arrived meanwhile has scheduled the next pass already.
    if (writeFailure !== undefined && this.#changedAt === undefined)
      this.#scheduleIn(retryDelay(retryMs, this.#writeFailures))
    this.#isCurrent = rendering?.output !== undefined && writeFailure === undefined
    const sourceFailure = error && templateFailure(error)
    this.#status.rendered(this.#isCurrent, sourceFailure ?? writeFailure ?? rendering?.failure, rendering)
  }

  async #compile(): Promise<void> {
    this.#isSourceDue = false
    this.#sourceTimer?.cancel()
    const isComplete = await this.#source.read(() => this.declared, this.#stop.signal)
    this.#sourceTimer = isComplete ? undefined : this.#deps.clock.after(sourcePollMs, this.readSource)
  }

  /** Prints or writes the output. Resolves to undefined if that has succeeded. */
  async #deliver(output: Buffer, rendering: Rendering): Promise<RenderFailure | undefined> {
    const { print } = this.#deps
    if (print !== undefined) {
      if (this.#printed?.equals(output) !== true) print(this.declared.definition.destination, output)
      this.#printed = output
      return undefined
    }
    const blocked = this.#blockedByAcls(rendering)
    this.#isBlocked = blocked !== undefined
    if (blocked !== undefined) return blocked
    const writing = this.#writer.write(output, rendering.reads, this.#source.compiled?.readsKeys === true)
    this.#writing = writing
    const failure = await writing
    this.#writing = undefined
    if (failure !== undefined) return failure
    this.baseline.replace(rendering.results)
    this.failovers.replace(rendering.results)
    return undefined
  }

  #blockedByAcls({ hidden }: Rendering): RenderFailure | undefined {
    const { destination } = this.declared.definition
    if (hidden === undefined || !fs.existsSync(destination)) return undefined
    const remedy = `restore the token's permissions, or ${this.#deps.howToAccept(destination)} to accept the new result`
    return { message: withSuffix(hidden, `, so the file was not replaced; ${remedy}`), isTransient: false }
  }
}
