import type { Clock } from '../../lib/async/clock.js'
import { deferred } from '../../lib/async/deferred.js'
import { pause } from '../../lib/async/pause.js'
import { retryDelay, type RetryDelays } from '../../lib/async/retry-delay.js'
import { errorCode, errorMessage, MusterError } from '../../lib/errors.js'
import { maxStringBytes } from '../../lib/go-template/index.js'
import type { SecretMask } from '../../lib/text/secret-values.js'
import { liveQuery, type WatchSource } from '../watch/index.js'
import { readBytes, type TemplateFilePoller } from './file-poller.js'
import type { TemplateQuery } from './queries/query.js'

export interface TemplateApiResponse {
  readonly status: number
  readonly index: string
  readonly body: string
  /** `X-Muster-Hint`. With an empty result, it means that the token can read nothing of that kind. */
  readonly hint?: string | undefined
  /** `X-Consul-Results-Filtered-By-ACLs` */
  readonly isFiltered?: boolean
}

/** GETs a path with a token; '' is the default token. Rejects if there is no response or `signal` aborts. */
export type TemplateApi = (path: string, token: string, signal: AbortSignal) => Promise<TemplateApiResponse>

export interface RetryPolicy extends RetryDelays {
  /** After this many retries a failure no longer counts as transient. The query is still retried. */
  readonly attempts: number
}

export const defaultRetry: RetryPolicy = { min: 250, max: 5000, attempts: 12 }

export interface QueryFailure {
  /** Contains no data, unlike `detail`. */
  readonly reason: string
  readonly detail: string
  readonly isTransient: boolean
}

export interface TemplateQueryResult {
  readonly value: unknown
  /** Whether ACLs hid some entries. */
  readonly isFiltered: boolean
}

/** The current state of a query. It keeps its last result while it fails. */
export class Input {
  result: TemplateQueryResult | undefined
  failure: QueryFailure | undefined
  readonly listeners = new Set<() => void>()
  readonly #watch: (input: Input, signal: AbortSignal) => void
  #stop = new AbortController()
  #loaded = deferred()
  #isLoading = true

  /** @param watch updates the input until `signal` aborts */
  constructor(watch: (input: Input, signal: AbortSignal) => void) {
    this.#watch = watch
    watch(this, this.#stop.signal)
  }

  get isLoading(): boolean {
    return this.#isLoading
  }

  /** Resolves at the first result or failure, which listeners are not notified of, or once the input is stopped. */
  get loaded(): Promise<void> {
    return this.#loaded.promise
  }

  update(result: Input['result'], failure: QueryFailure | undefined): void {
    const isSame =
      result === this.result
      && failure?.reason === this.failure?.reason
      && failure?.isTransient === this.failure?.isTransient
    const { isLoading } = this
    this.result = result
    this.failure = failure
    this.#isLoading = false
    if (isLoading) this.#loaded.resolve()
    else if (!isSame) for (const listener of this.listeners) listener()
  }

  /** Starts the query again. It counts as loading, so that nothing is rendered from the old result unless it fails. */
  restart(): void {
    this.#stop.abort()
    this.#stop = new AbortController()
    if (!this.#isLoading) this.#loaded = deferred()
    this.#isLoading = true
    this.#watch(this, this.#stop.signal)
  }

  close(): void {
    this.#stop.abort()
    this.#loaded.resolve()
  }
}

const emptyResult = /^\s*(?:\[\]|\{\}|null)?\s*$|^\s*\{\s*"Service":[^[]*"Nodes":\s*(?:\[\]|null)/

/** Runs each distinct query once for all templates that use it with the same token. */
export class Inputs {
  readonly #api: TemplateApi
  readonly #files: TemplateFilePoller
  readonly #clock: Clock
  #retry: RetryPolicy
  readonly #secrets: SecretMask
  readonly #inputs = new Map<string, Input>()

  constructor(api: TemplateApi, files: TemplateFilePoller, clock: Clock, retry: RetryPolicy, secrets: SecretMask) {
    this.#api = api
    this.#files = files
    this.#clock = clock
    this.#retry = retry
    this.#secrets = secrets
  }

  get size(): number {
    return this.#inputs.size
  }

  /** Starts the query unless it is running. It runs until the last subscriber has called `release`. */
  subscribe(
    query: TemplateQuery,
    token: string,
    onChange: () => void,
  ): { readonly input: Input; readonly release: () => void } {
    const key = query.kind === 'file' ? query.path : `${token}\0${query.path}`
    const input = this.#inputs.get(key) ?? this.#start(key, query, token)
    input.listeners.add(onChange)
    const release = (): void => {
      if (!input.listeners.delete(onChange) || input.listeners.size > 0) return
      this.#inputs.delete(key)
      input.close()
    }
    return { input, release }
  }

  /** Starts every query again. Subscribers are not notified of the first results. */
  restart(retry = this.#retry): void {
    this.#retry = retry
    for (const input of this.#inputs.values()) input.restart()
  }

  #start(key: string, query: TemplateQuery, token: string): Input {
    const started = new Input((input, signal) => {
      if (query.kind === 'file') this.#watchFile(query, input, signal)
      else void this.#watchApi(query, token, input, signal)
    })
    this.#inputs.set(key, started)
    return started
  }

  #watchFile({ path, parse }: TemplateQuery, input: Input, signal: AbortSignal): void {
    const read = (): void => {
      try {
        input.update({ value: parse(readBytes(path, maxStringBytes)), isFiltered: false }, undefined)
      } catch (error) {
        const reason =
          error instanceof MusterError ? 'not a regular file, or too large' : (errorCode(error) ?? 'invalid path')
        input.update(input.result, { reason, detail: '', isTransient: false })
      }
    }
    this.#files.watch(path, read, signal)
    read()
  }

  async #watchApi(
    { path, parse, pollInterval }: TemplateQuery,
    token: string,
    input: Input,
    stop: AbortSignal,
  ): Promise<void> {
    let value: unknown
    let body: string | undefined
    // Counts changes of the body. As the query's result, it saves a second, escaped copy of the body.
    let version = 0
    let index = ''
    let isFiltered = false
    let mustReread = false
    const source: WatchSource = {
      get: async (target, signal) => {
        if (mustReread) await pause(this.#clock, this.#retry.min, signal)
        const response = validated(await this.#api(target, token, signal), this.#secrets)
        signal.throwIfAborted()
        const latest = response.status === 404 ? '' : response.body
        if (latest !== body) {
          value = parse(latest)
          body = latest
          version++
        }
        isFiltered = response.isFiltered === true
        // New permissions end a wait on a client agent, but show only in a request that does not block.
        mustReread = isFiltered && response.index === index && target !== path && pollInterval === undefined
        index = response.index
        return mustReread ? { ...response, index: '' } : response
      },
    }
    const live = liveQuery(
      { path, read: text => text, pick: () => version },
      {
        source,
        clock: this.#clock,
        retryDelay: failures => retryDelay(this.#retry, failures),
        ...(pollInterval !== undefined && { pollInterval }),
        onError: (error, failures) => {
          input.update(input.result, failureOf(error, failures <= this.#retry.attempts))
        },
        onResponse: () => {
          // A changed result is delivered below.
          const { result } = input
          if (stop.aborted || input.isLoading || result === undefined || result.value !== value) return
          input.update(result.isFiltered === isFiltered ? result : { value, isFiltered }, undefined)
        },
      },
    )
    for await (const _ of live.results(stop)) if (!stop.aborted) input.update({ value, isFiltered }, undefined)
  }
}

/**
 * ACLs remove entries from a result silently. If that leaves nothing, the token is probably the wrong one, and the
 * result must not empty a file.
 */
function validated(response: TemplateApiResponse, secrets: SecretMask): TemplateApiResponse {
  const { status, body, hint = '', isFiltered = false } = response
  if (status !== 200 && status !== 404) {
    const reason =
      status !== 403 ? `status ${status}` : body.includes('ACL not found') ? 'ACL not found' : 'permission denied'
    throw new MusterError('TEMPLATE_QUERY', reason, {
      status,
      hint: `${secrets.mask(body, 0, 500).trim()} ${hint}`.trim(),
    })
  }
  if ((isFiltered || hint !== '') && emptyResult.test(body))
    throw new MusterError('TEMPLATE_QUERY', 'ACLs hide the whole result from the token', { status: 403, hint })
  return response
}

function failureOf(error: unknown, hasAttempts: boolean): QueryFailure {
  // A parser's message quotes the response.
  if (error instanceof SyntaxError) return { reason: 'the response is not JSON', detail: '', isTransient: hasAttempts }
  const { status = 500, hint = '' } = error instanceof MusterError ? error : {}
  return { reason: errorMessage(error), detail: hint, isTransient: hasAttempts && (status >= 500 || status === 429) }
}
