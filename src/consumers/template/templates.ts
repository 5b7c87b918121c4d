import { isDeepStrictEqual } from 'node:util'
import PQueue from 'p-queue'
import type { DeclaredTemplate, Diagnostic, LastGoodStore } from '../../config/index.js'
import { nextSlice } from '../../lib/async/in-slices.js'
import { TemplateError } from '../../lib/go-template/index.js'
import { noSecrets } from '../../lib/text/secret-values.js'
import type { TemplatePreview, TemplateStatus } from '../../model/consumers/templates.js'
import { Baseline, type RecordStore } from './baseline.js'
import { Commands, type CommandsDeps } from './commands.js'
import { compileTemplate, templateDiagnostics } from './compile.js'
import { Failovers } from './failovers.js'
import { TemplateFilePoller } from './file-poller.js'
import { LastGoodSources } from './last-good-sources.js'
import { defaultRetry, Inputs, type TemplateApi } from './inputs.js'
import type { RetryPolicy } from './watch-query.js'
import { previewTemplate } from './preview.js'
import { Rounds } from './rounds.js'
import { TemplateJob, type JobDeps, type OutputRecords } from './template-job.js'

export interface TemplatesOptions
  extends
    CommandsDeps,
    Omit<JobDeps, 'inputs' | 'commands' | 'rounds' | 'sources' | 'goodSources' | 'disk' | keyof CommandsDeps> {
  readonly api: TemplateApi
  /** Called once the commands of a change have run, with the monotonic time of its last write. */
  readonly onChanged?: (writtenAt: number) => void
  readonly retry?: RetryPolicy
  /** Persists the last valid version of each source, for a restart while it is broken. */
  readonly lastGood?: LastGoodStore
  /** Persists what each template could read, for a restart after its token has lost a permission. */
  readonly baselines?: RecordStore
  /** Persists the instances that failovers have found, for a restart while their datacenter is down. */
  readonly failovers?: RecordStore
  /** Whether a change to a source file takes effect without {@link Templates.reload}. */
  readonly watchesSources: boolean
}

/** The running templates of an agent or of `muster template`, by destination. */
export class Templates {
  readonly #deps: JobDeps
  readonly #baselines: RecordStore | undefined
  readonly #failovers: RecordStore | undefined
  readonly #jobs = new Map<string, TemplateJob>()
  /** Jobs that were replaced or removed and may still be writing. */
  readonly #stopping = new Map<string, Promise<void>>()

  constructor(options: TemplatesOptions) {
    const { api, clock, retry = defaultRetry, secrets = noSecrets, watchesSources } = options
    const files = new TemplateFilePoller(clock)
    const commands = new Commands(options)
    this.#baselines = options.baselines
    this.#failovers = options.failovers
    this.#deps = {
      ...options,
      inputs: new Inputs(api, files, clock, retry, secrets),
      commands,
      rounds: new Rounds(clock, commands, options.onChanged),
      sources: watchesSources ? files : undefined,
      goodSources: new LastGoodSources(options.lastGood),
      disk: new PQueue({ concurrency: 8 }),
    }
  }

  /** Number of distinct queries that are running. */
  get queries(): number {
    return this.#deps.inputs.size
  }

  get isPending(): boolean {
    return [...this.#jobs.values()].some(job => job.isPending)
  }

  /** For how many milliseconds a change of data has waited for a render or a command. Undefined without templates. */
  get lagMs(): number | undefined {
    if (this.#jobs.size === 0) return undefined
    const now = this.#deps.clock.monotonic()
    return [...this.#jobs.values()].reduce((lag, job) => Math.max(lag, now - job.behindSince), 0)
  }

  statuses(): readonly TemplateStatus[] {
    return [...this.#jobs.values()].map(job => job.status)
  }

  statusOf(destination: string): TemplateStatus | undefined {
    return this.#jobs.get(destination)?.status
  }

  /** Starts new and changed templates, stops removed ones and leaves the rest alone. */
  update(desired: ReadonlyMap<string, DeclaredTemplate>): void {
    const previous = new Map(this.#jobs)
    for (const [destination, job] of this.#jobs) {
      const declared = desired.get(destination)
      if (declared !== undefined && isSame(declared, job.declared)) job.declared = declared
      else this.#stop(destination, job)
    }
    this.#deps.goodSources.retainOnly([...desired.values()].map(({ definition }) => definition))
    for (const [position, [destination, declared]] of [...desired].entries()) {
      const records = previous.get(destination) ?? this.#loadRecords(destination)
      const job =
        this.#jobs.get(destination) ?? new TemplateJob(declared, this.#deps, records, this.#stopping.get(destination))
      job.position = position
      this.#jobs.set(destination, job)
    }
  }

  /** Starts the running queries again, so that they use the current address and tokens. */
  restartQueries(): void {
    this.#deps.inputs.restart()
    for (const job of this.#jobs.values()) job.schedule()
  }

  /**
   * Handles a reload that an operator requested: reads the sources and all data again, restores the destinations, and
   * accepts results that ACLs have shortened.
   */
  reload(retry?: RetryPolicy): void {
    this.#deps.inputs.restart(retry)
    this.readSources()
    for (const job of this.#jobs.values()) job.acceptFiltered()
  }

  readSources(): void {
    for (const job of this.#jobs.values()) job.readSource()
  }

  /** Validates the wanted templates, and renders those that a reload would change. */
  async plan(
    desired: ReadonlyMap<string, DeclaredTemplate>,
  ): Promise<{ readonly previews: readonly TemplatePreview[]; readonly diagnostics: readonly Diagnostic[] }> {
    const previews: Promise<TemplatePreview>[] = []
    const diagnostics: Diagnostic[] = []
    for (const [destination, declared] of desired) {
      await nextSlice('templates')
      const job = this.#jobs.get(destination)
      const compiled = compileTemplate(declared)
      if (compiled instanceof TemplateError) diagnostics.push(...templateDiagnostics(declared))
      else if (job?.sourceBytes !== compiled.bytes || !isSame(declared, job.declared) || job.isBlocked)
        previews.push(
          previewTemplate(
            declared,
            compiled,
            this.#deps,
            job?.isBlocked === true ? undefined : job?.baseline,
            job?.failovers,
          ),
        )
    }
    return { previews: await Promise.all(previews), diagnostics }
  }

  /** Stops all templates and kills their commands, which stay pending for the next start. */
  async close(): Promise<void> {
    for (const [destination, job] of this.#jobs) this.#stop(destination, job)
    await Promise.all([...this.#stopping.values(), this.#deps.rounds.close()])
  }

  #loadRecords(destination: string): OutputRecords {
    return {
      baseline: new Baseline(destination, this.#baselines),
      failovers: new Failovers(destination, this.#failovers),
    }
  }

  #stop(destination: string, job: TemplateJob): void {
    this.#jobs.delete(destination)
    const stopped = job.close().then(() => {
      if (this.#stopping.get(destination) === stopped) this.#stopping.delete(destination)
    })
    this.#stopping.set(destination, stopped)
  }
}

const isSame = (a: DeclaredTemplate, b: DeclaredTemplate): boolean => isDeepStrictEqual(a.definition, b.definition)
