import fs from 'node:fs'
import type PQueue from 'p-queue'
import type { DeclaredTemplate } from '../../config/index.js'
import type { Timer } from '../../lib/async/clock.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import { errorMessage } from '../../lib/errors.js'
import { TemplateError } from '../../lib/go-template/index.js'
import { checkedFile, unclassified, type DataRead, type TemplateStatus } from '../../model/consumers/templates.js'
import type { Baseline } from './baseline.js'
import type { Commands } from './commands.js'
import { compileBytes, compileTemplate, type Compiled } from './compile.js'
import { TemplateDestination } from './destination.js'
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
import { SourceWriters } from './source-writers.js'

/** Delays before a failed write or check is tried again with the same data. */
const retryMs = { min: 1000, max: 10_000 }
/**
 * A source that was edited in place is read once it has stayed the same for `edit`. While a process has it open for
 * writing, the wait is `open`, or `first` if there is no earlier version to use meanwhile.
 */
const sourceMs = { edit: 2000, open: 60_000, first: 3000, poll: 500 }

export interface JobDeps extends RendererDeps, StatusDeps {
  readonly commands: Commands
  readonly rounds: Rounds
  /** Undefined if sources are read only on request. */
  readonly sources: TemplateFilePoller | undefined
  readonly goodSources: LastGoodSources
  /** Limits concurrent file operations, which share a thread pool with the rest of the process. */
  readonly disk: PQueue
  /** Returns instructions for accepting a result that ACLs have shortened. */
  readonly howToAccept: (destination: string) => string
  /** Stop after the first output. */
  readonly once?: boolean
  /** Receives each changed output instead of the destination. No check or command runs. */
  readonly print?: ((destination: string, output: Buffer) => void) | undefined
}

/** Keeps one destination current: renders after each change, checks and writes the file, and requests its command. */
export class TemplateJob {
  /** Replaced when the declaration moves; the definition stays the same. */
  declared: DeclaredTemplate
  /** Its position among the declared templates. */
  position = 0
  readonly baseline: Baseline
  readonly #deps: JobDeps
  readonly #stop = new AbortController()
  readonly #renderer: Renderer
  readonly #destination: TemplateDestination
  readonly #status: JobStatus
  readonly #reportWrite: ReturnType<Rounds['register']>
  /** The last version of the source that compiled. */
  #compiled: Compiled | undefined
  #sourceError: TemplateError | undefined
  #reads: readonly DataRead[] = [unclassified]
  #isBlocked = false
  #isDue = false
  #isSourceDue = true
  readonly #writers: SourceWriters
  #sourceTimer: Timer | undefined
  #pass: Promise<void> | undefined
  #writing: Promise<unknown> | undefined
  #timer: Timer | undefined
  /** When the first change since the last render arrived. */
  #changedAt: number | undefined
  #writeFailures = 0
  /** Identifies the file on disk, so that only a command that started after its write clears the marker. */
  #version = 0
  #printed: Buffer | undefined

  /** @param predecessor resolves when the previous job for this destination has stopped */
  constructor(declared: DeclaredTemplate, deps: JobDeps, baseline: Baseline, predecessor: Promise<void> | undefined) {
    const { definition } = declared
    const { signal } = this.#stop
    this.declared = declared
    this.baseline = baseline
    this.#deps = deps
    this.#writers = new SourceWriters(deps.clock)
    this.#status = new JobStatus(definition.destination, deps)
    this.#destination = new TemplateDestination(definition)
    this.#renderer = new Renderer(definition, deps, () => {
      this.#onChange()
    })
    const member = {
      definition,
      position: () => this.position,
      reads: () => this.#reads,
      rendering: () => this.#pass,
      writing: () => (this.#writeFailures === 0 ? this.#writing : undefined),
    }
    this.#reportWrite = deps.rounds.register(member, signal)
    if (definition.source !== '') deps.sources?.watch(definition.source, this.readSource, signal, sourceMs.edit)
    this.#startPass(async () => {
      await predecessor
      await deps.yieldToEventLoop()
      if (signal.aborted) return
      const runsCommand = definition.command.length > 0 && deps.print === undefined
      if (runsCommand && fs.existsSync(this.#destination.marker)) this.#requestCommand()
      await this.#render()
    })
  }

  get status(): TemplateStatus {
    return this.#status.snapshot(this.declared)
  }

  /** The text that is in use, as a byte string. */
  get sourceBytes(): string | undefined {
    return this.#compiled?.bytes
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

  /** Compiles the source if it has changed. While it is invalid or incomplete, the previous version stays in use. */
  async #compile(): Promise<void> {
    const { definition } = this.declared
    const { goodSources, clock } = this.#deps
    this.#isSourceDue = false
    this.#sourceTimer?.cancel()
    const maxPause = goodSources.get(definition) === undefined ? sourceMs.first : sourceMs.open
    const isIncomplete = definition.source !== '' && (await this.#writers.isBeingWritten(definition.source, maxPause))
    if (this.#stop.signal.aborted) return
    const result = isIncomplete ? undefined : compileTemplate(this.declared, this.#compiled)
    if (result === undefined) this.#sourceTimer = clock.after(sourceMs.poll, this.readSource)
    else this.#sourceError = result instanceof TemplateError ? result : undefined
    if (result === undefined || result instanceof TemplateError) {
      this.#compiled ??= this.#lastGood()
    } else if (result !== this.#compiled) {
      this.#compiled = result
      goodSources.set(definition, result.bytes)
    }
  }

  #lastGood(): Compiled | undefined {
    const { definition } = this.declared
    const bytes = this.#deps.goodSources.get(definition)
    const result = bytes === undefined ? undefined : compileBytes(definition, bytes)
    return result instanceof TemplateError ? undefined : result
  }

  #onChange(): void {
    const { clock } = this.#deps
    const { wait } = this.declared.definition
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
    this.#timer?.cancel()
    if (this.#isSourceDue) await this.#compile()
    const sourceFailure = this.#sourceError && templateFailure(this.#sourceError)
    const rendering = this.#compiled && (await this.#renderer.render(this.#compiled, this.baseline))
    const output = rendering?.output
    const blocked = rendering && output && this.#blockedByAcls(rendering)
    this.#isBlocked = blocked !== undefined
    const writeFailure = blocked ?? (rendering && output && (await (this.#writing = this.#write(output, rendering))))
    this.#writing = undefined
    if (this.#stop.signal.aborted) return
    this.#writeFailures = writeFailure === undefined ? 0 : this.#writeFailures + 1
    if (writeFailure !== undefined && this.#changedAt === undefined)
      this.#scheduleIn(retryDelay(retryMs, this.#writeFailures))
    const isCurrent = output !== undefined && writeFailure === undefined
    this.#status.rendered(isCurrent, sourceFailure ?? writeFailure ?? rendering?.failure, rendering)
  }

  #blockedByAcls({ hidden }: Rendering): RenderFailure | undefined {
    const { destination } = this.declared.definition
    if (hidden === undefined || this.#deps.print !== undefined || !fs.existsSync(destination)) return undefined
    const remedy = `restore the token's permissions, or ${this.#deps.howToAccept(destination)} to accept the new result`
    return { message: withSuffix(hidden, `, so the file was not replaced; ${remedy}`), isTransient: false }
  }

  async #write(output: Buffer, { reads, results }: Rendering): Promise<RenderFailure | undefined> {
    const { disk, print } = this.#deps
    const destination = this.#destination
    if (print !== undefined) {
      if (this.#printed?.equals(output) !== true) print(this.declared.definition.destination, output)
      this.#printed = output
      return undefined
    }
    let failure: RenderFailure | undefined
    try {
      const differs = await disk.add(() => destination.stage(output))
      if (differs) failure = await this.#check(reads)
      if (failure === undefined) this.#reads = reads
      if (differs && failure === undefined) await this.#commit()
      if (failure === undefined) this.baseline.replace(results)
    } catch (error) {
      failure = { message: unguarded(`cannot write the file: ${await destination.explain(error)}`), isTransient: false }
    }
    if (failure !== undefined) await destination.discard().catch(() => undefined)
    return failure
  }

  async #check(reads: readonly DataRead[]): Promise<RenderFailure | undefined> {
    const { definition } = this.declared
    const { check } = definition
    if (check.length === 0) return undefined
    const args = check.map(word => word.replaceAll(checkedFile, () => this.#destination.staged))
    const { failure, output } = await this.#deps.commands.check(args, definition, this.#stop.signal)
    const redacted = `the check ${failure}, so the file was not replaced`
    return failure === ''
      ? undefined
      : { message: { text: `${redacted}\n${output}`.trim(), redacted, reads }, isTransient: false }
  }

  async #commit(): Promise<void> {
    const { disk } = this.#deps
    this.#version++
    await disk.add(() => this.#destination.commit())
    this.#status.written()
    this.#requestCommand()
    await disk.add(() => this.#destination.flush())
  }

  #requestCommand(): void {
    const version = this.#version
    if (this.declared.definition.command.length > 0) this.#status.commandRequested()
    this.#reportWrite(result => {
      const isSettled = result.failure === '' && version === this.#version
      try {
        // Synchronous, so that it cannot remove the marker of the next write.
        if (isSettled) fs.unlinkSync(this.#destination.marker)
      } catch {
        // A marker that stays only repeats the command after a restart.
      }
      this.#status.commandRan(result, isSettled)
    })
  }
}
