import type { TemplateDefinition } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { nextSlice } from '../../lib/async/in-slices.js'
import { deferred } from '../../lib/async/deferred.js'
import { fail, TemplateError, toText, type Pausable } from '../../lib/go-template/index.js'
import { platform } from '../../lib/platform/index.js'
import { unclassified, type DataRead, type GuardedText } from '../../model/consumers/templates.js'
import type { Baseline, QueryResults } from './baseline.js'
import type { Compiled } from './compile.js'
import type { Failovers } from './failovers.js'
import type { RenderContext } from './functions/context.js'
import { createScratch } from './functions/scratch.js'
import type { Input, QueryFailure } from './input.js'
import type { Inputs } from './inputs.js'
import type { TemplateQuery } from './queries/query.js'
import { describeIterations } from './range-elements.js'

/** Distinct queries of one template. */
const maxQueries = 20_000
/** Missing keys, and filtered queries, that are reported for one template. */
const maxReported = 20

export interface RendererDeps {
  readonly inputs: Inputs
  readonly clock: Clock
  readonly env: Readonly<Record<string, string | undefined>>
  readonly connectionEnv?: () => RendererDeps['env']
  readonly nodeName: string | undefined
}

export interface RenderFailure {
  readonly message: GuardedText
  readonly isTransient: boolean
  /** Whether the cause is the template itself, as opposed to a query, the disk or a command. */
  readonly isInTemplate?: true
  /** Whether only queries of other datacenters fail. */
  readonly isRemote?: boolean
  readonly isTokenUnknown?: boolean
}

export interface Rendering {
  /** Undefined unless all data was there. A query that fails after it had a result gives output and a failure. */
  readonly output: Buffer | undefined
  readonly failure: RenderFailure | undefined
  readonly waitingFor: readonly GuardedText[]
  readonly reads: readonly DataRead[]
  readonly results: QueryResults
  /** The queries whose results ACLs have filtered. */
  readonly filtered: readonly GuardedText[]
  /** Whether `serveCritical` has returned an unhealthy instance. */
  readonly servesCritical: boolean
  /** Set if the output must not replace a file, because ACLs now hide entries that the baseline has. */
  readonly hidden: GuardedText | undefined
}

export const unguarded = (text: string): GuardedText => ({ text, redacted: text, reads: [] })

export const withSuffix = ({ text, redacted, reads }: GuardedText, suffix: string): GuardedText => ({
  text: text + suffix,
  redacted: redacted + suffix,
  reads,
})

/** @param reads what a reader of the message must be allowed to see, if it is to name the elements of ranges */
export function templateFailure(error: TemplateError, reads?: readonly DataRead[]): RenderFailure {
  const { text, redacted } = describeIterations(error.iterations)
  const message =
    reads === undefined || text === redacted
      ? unguarded(error.text + redacted)
      : { text: error.text + text, redacted: error.text + redacted, reads }
  return { message, isTransient: false, isInTemplate: true }
}

const nothingRead = {
  waitingFor: [],
  reads: [],
  results: new Map(),
  filtered: [],
  servesCritical: false,
  hidden: undefined,
}

/** Renders one template, and stays subscribed to the queries that it used last. */
export class Renderer {
  readonly #definition: TemplateDefinition
  readonly #deps: RendererDeps
  readonly #onChange: () => void
  readonly #subscriptions = new Map<string, ReturnType<Inputs['subscribe']>>()
  #isClosed = false
  #stopWaiting: (() => void) | undefined

  /** @param onChange called when a query of the last rendering changes */
  constructor(definition: TemplateDefinition, deps: RendererDeps, onChange: () => void) {
    this.#definition = definition
    this.#deps = deps
    this.#onChange = onChange
  }

  /**
   * Executes the template until no query is still loading. Resolves to undefined once closed. Calls must not overlap.
   */
  async render(
    { template, bytes }: Compiled,
    baseline?: Baseline,
    failovers?: Failovers,
  ): Promise<Rendering | undefined> {
    for (;;) {
      const pass = new Pass(this.#definition, this.#deps, query => this.#inputOf(query), failovers)
      const result = await this.#execute(
        template.execute({ context: pass, rejectsMissingKeys: this.#definition.errorOnMissingKey }),
      )
      if (result === undefined) return undefined
      const isOverLimit = result instanceof TemplateError && pass.used.size >= maxQueries
      if (pass.loading.length === 0 || isOverLimit) {
        this.#release(key => isOverLimit || !pass.used.has(key))
        return isOverLimit
          ? { ...nothingRead, output: undefined, failure: templateFailure(result) }
          : pass.rendering(result, bytes, baseline)
      }
      const { promise, resolve } = deferred<unknown>()
      this.#stopWaiting = () => {
        resolve(undefined)
      }
      void Promise.all(pass.loading.map(input => input.loaded)).then(resolve)
      if (!this.#isClosed) await promise
      // Queries whose names change in every pass must not accumulate.
      if (this.#subscriptions.size > maxQueries) this.#release(key => !pass.used.has(key))
    }
  }

  close(): void {
    this.#isClosed = true
    this.#release(() => true)
    this.#stopWaiting?.()
  }

  async #execute(steps: Pausable<string>): Promise<string | TemplateError | undefined> {
    try {
      for (;;) {
        await nextSlice('templates')
        if (this.#isClosed) return undefined
        const step = steps.next()
        if (step.done === true) return step.value
      }
    } catch (error) {
      if (error instanceof TemplateError) return error
      throw error
    }
  }

  #inputOf(query: TemplateQuery): Input {
    const key = keyOf(query)
    const { token, destination } = this.#definition
    const subscription =
      this.#subscriptions.get(key)
      ?? this.#deps.inputs.subscribe(query, { token, destination, position: this.#subscriptions.size }, this.#onChange)
    this.#subscriptions.set(key, subscription)
    return subscription.input
  }

  #release(isUnused: (key: string) => boolean): void {
    for (const [key, { release }] of this.#subscriptions) {
      if (!isUnused(key)) continue
      release()
      this.#subscriptions.delete(key)
    }
  }
}

const keyOf = ({ kind, path }: TemplateQuery): string => (kind === 'file' ? `file:${path}` : path)

/** One execution. It sees one result of each query, even if another arrives while it pauses. */
class Pass implements RenderContext {
  readonly now: number
  readonly nodeName: string | undefined
  readonly sandboxPath: string
  readonly used = new Map<string, { readonly query: TemplateQuery } & Pick<Input, 'result' | 'failure'>>()
  readonly loading: Input[] = []
  servesCritical = false
  readonly #deps: RendererDeps
  readonly #inputOf: (query: TemplateQuery) => Input
  readonly #failovers: Failovers | undefined
  readonly #missing = new Map<string, TemplateQuery>()
  #failed: { readonly query: TemplateQuery; readonly failure: QueryFailure } | undefined
  #lacksResult = false
  #readsEnv = false
  #scratch: RenderContext['scratch'] | undefined

  constructor(
    { sandboxPath }: TemplateDefinition,
    deps: RendererDeps,
    inputOf: (query: TemplateQuery) => Input,
    failovers: Failovers | undefined,
  ) {
    this.now = deps.clock.now()
    this.nodeName = deps.nodeName
    this.sandboxPath = sandboxPath
    this.#deps = deps
    this.#inputOf = inputOf
    this.#failovers = failovers
  }

  get scratch(): RenderContext['scratch'] {
    return (this.#scratch ??= createScratch())
  }

  read<Result>(query: TemplateQuery<Result>): Result | undefined {
    const { result, failure } = this.#use(query)
    // A query after a missing key may be built from the empty value that replaces it.
    if (failure !== undefined && this.#missing.size === 0 && !this.#lacksResult) this.#failed = { query, failure }
    this.#lacksResult ||= result === undefined
    return result?.value as Result | undefined
  }

  probe<Result>(query: TemplateQuery<Result>): Result | undefined {
    const { result, failure } = this.#use(query)
    return failure === undefined ? (result?.value as Result | undefined) : undefined
  }

  waitFor(query: TemplateQuery): void {
    if (this.#missing.size < maxReported && !this.#lacksResult) this.#missing.set(query.path, query)
  }

  env(name: string): string | undefined {
    this.#readsEnv = true
    const { env, connectionEnv } = this.#deps
    const key = platform.processes.variableName(name)
    return [connectionEnv?.() ?? {}, env].find(one => Object.hasOwn(one, key))?.[key]
  }

  /** While data is missing, an error is most likely a consequence and is not reported. */
  rendering(result: string | TemplateError, source: string, baseline: Baseline | undefined): Rendering {
    const reads = [...this.used.values()].flatMap(({ query }) => query.reads)
    if (this.#readsEnv) reads.push(unclassified)
    const describe = (
      { kind, argument }: TemplateQuery,
      format = (name: string): string => name,
      detail = '',
    ): GuardedText => {
      const name = argument === '' ? kind : `${kind} ${JSON.stringify(toText(argument))}`
      const isLiteral = argument === '' || source.includes(`"${argument}"`) || source.includes(`\`${argument}\``)
      const text = format(name) + (detail === '' ? '' : ` (${detail})`)
      return { text, reads, redacted: format(isLiteral ? name : `${kind} with a computed name`) }
    }
    const waitingFor = [...this.#missing.values()].map(query => describe(query))
    const results = new Map([...this.used].flatMap(([key, { result }]) => (result ? [[key, result] as const] : [])))
    const filtered = [...this.used.values()].filter(({ result }) => result?.isFiltered === true).slice(0, maxReported)
    const hidden = this.used.get(baseline?.findHidden(results) ?? '')?.query
    const read = {
      waitingFor,
      reads,
      results,
      servesCritical: this.servesCritical,
      filtered: filtered.map(({ query }) => describe(query)),
      hidden: hidden && describe(hidden, name => `ACLs now hide entries of ${name} from the token`),
    }
    const isComplete = !this.#lacksResult && waitingFor.length === 0
    if (isComplete && result instanceof TemplateError)
      return { ...read, output: undefined, failure: templateFailure(result, reads) }
    const failed = this.#failed
    const failure = failed && {
      message: describe(failed.query, name => `cannot read ${name}: ${failed.failure.reason}`, failed.failure.detail),
      isTransient: failed.failure.isTransient,
      isTokenUnknown: failed.failure.isTokenUnknown === true,
      isRemote: [...this.used.values()].every(one => one.failure === undefined || one.failure.isRemote === true),
    }
    const output = isComplete && typeof result === 'string' ? Buffer.from(result, 'latin1') : undefined
    return { ...read, output, failure }
  }

  #use(query: TemplateQuery): Pick<Input, 'result' | 'failure'> {
    const key = keyOf(query)
    const known = this.used.get(key)
    if (known !== undefined) return known
    if (this.used.size >= maxQueries) fail(`the template makes more than ${maxQueries} queries`)
    const input = this.#inputOf(query)
    if (input.isLoading) this.loading.push(input)
    const { result, failure } = this.#failovers?.apply(query, input) ?? input
    const snapshot = { query, result, failure }
    this.used.set(key, snapshot)
    return snapshot
  }
}
