import PQueue from 'p-queue'
import type { Clock } from '../../lib/async/clock.js'
import { errorCode, MusterError } from '../../lib/errors.js'
import { maxStringBytes } from '../../lib/go-template/index.js'
import type { SecretMask } from '../../lib/text/secret-values.js'
import { readBytes, type TemplateFilePoller } from './file-poller.js'
import type { TemplateQuery } from './queries/query.js'
import { yieldIfDue } from '../../lib/async/in-slices.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { Input } from './input.js'
import { watchQuery, type RetryPolicy, type TemplateApiResponse } from './watch-query.js'
import { TurnQueue } from '../../lib/async/turn-queue.js'

/**
 * GETs a path with a token; '' is the default token. Rejects if there is no response or `signal` aborts.
 * @param destination that of the template which first used the query
 */
export type TemplateApi = (
  path: string,
  token: string,
  signal: AbortSignal,
  destination?: string,
) => Promise<TemplateApiResponse>

/** The template that uses a query. */
interface Subscriber {
  readonly token: string
  readonly destination: string
  /** The number of its earlier queries. Low positions are read first, so a large template delays no small one. */
  readonly position: number
}

/**
 * The requests that do not block and run at once, so that the reads of other programs do not queue behind thousands.
 * A request counts for at most `ms`, since its datacenter may be down.
 */
const concurrentReads = { count: 64, ms: 250 }
const stopsPerTurn = 128

export const defaultRetry: RetryPolicy = { min: 250, max: 5000, attempts: 12 }

/** Runs each distinct query once for all templates that use it with the same token. */
export class Inputs {
  readonly #api: TemplateApi
  readonly #files: TemplateFilePoller
  readonly #clock: Clock
  #retry: RetryPolicy
  readonly #secrets: SecretMask
  readonly #inputs = new Map<string, Input>()
  readonly #stops = new TurnQueue(stopsPerTurn)
  readonly #reads = new PQueue({ concurrency: concurrentReads.count })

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
    subscriber: Subscriber,
    onChange: () => void,
  ): { readonly input: Input; readonly release: () => void } {
    const key = query.kind === 'file' ? query.path : `${subscriber.token}\0${query.path}`
    const input = this.#inputs.get(key) ?? this.#start(key, query, subscriber)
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

  #start(key: string, query: TemplateQuery, subscriber: Subscriber): Input {
    const started = new Input((input, signal) => {
      const get = (target: string): Promise<TemplateApiResponse> => {
        const send = () => this.#api(target, subscriber.token, signal, subscriber.destination)
        return target === query.path ? this.#read(send, subscriber, signal) : send()
      }
      if (query.kind === 'file') this.#watchFile(query, input, signal)
      else
        void watchQuery(query, input, signal, { get, retry: this.#retry, secrets: this.#secrets, clock: this.#clock })
    }, this.#stops)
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

  #read(
    send: () => Promise<TemplateApiResponse>,
    { position }: Subscriber,
    signal: AbortSignal,
  ): Promise<TemplateApiResponse> {
    return new Promise((resolve, reject) => {
      const read = async (): Promise<void> => {
        signal.throwIfAborted()
        await waitAtMost(this.#clock, concurrentReads.ms, send().then(resolve, reject))
        // A server responds to its own templates without any I/O.
        await yieldIfDue()
      }
      this.#reads.add(read, { priority: -position }).catch(reject)
    })
  }
}
