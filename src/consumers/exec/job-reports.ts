import type { Clock } from '../../lib/async/clock.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { meansEndedSession } from '../../model/api/error-texts.js'
import type { KvEntryJson } from '../../model/api/data.js'
import type { JobLocation } from '../../model/consumers/exec-job.js'
import { sameName } from '../../lib/text/same-name.js'
import { pause } from '../../lib/async/pause.js'

/** In-process access to this agent's HTTP API. Rejects when `signal` is aborted. */
export interface InProcessApi {
  get(path: string, signal: AbortSignal): Promise<InProcessResponse>
  put(path: string, body: Buffer, signal: AbortSignal): Promise<InProcessResponse>
}

interface InProcessResponse {
  readonly status: number
  readonly body: string
}

/** How long servers may be unavailable during a job, and the retry delay. */
const timingMs = { unavailable: 15_000, retry: 500 }
/** Maximum output chunks, limited by the five digits in their keys. */
const maxChunks = 100_000

interface JobReportsDeps {
  readonly api: InProcessApi
  readonly clock: Clock
  readonly location: JobLocation
  readonly node: string
  readonly signal: AbortSignal
}

/**
 * Writes a job's progress to the keys that Consul agents use: `ack`, `out/00000` and `exit` under
 * `<prefix>/<session>/<node>/`. Each key is acquired by the job's session, so it is deleted when the session ends.
 * Methods reject with EXEC_OVER if the session has ended or the servers were unavailable for too long, and with any
 * error if `signal` is aborted.
 */
export class JobReports {
  readonly #deps: JobReportsDeps
  #chunks = 0

  constructor(deps: JobReportsDeps) {
    this.#deps = deps
  }

  /** Returns the value of the job key; undefined if it is missing or not held by the session. */
  async job(): Promise<Buffer | undefined> {
    const { status, body } = await this.#withRetries(() => this.#deps.api.get(this.#path('job'), this.#deps.signal))
    if (status !== 200) return undefined
    const [entry] = JSON.parse(body) as readonly KvEntryJson[]
    return entry?.Session !== undefined && sameName(entry.Session, this.#deps.location.session)
      ? Buffer.from(entry.Value ?? '', 'base64')
      : undefined
  }

  acknowledge(): Promise<void> {
    return this.#write('ack', Buffer.alloc(0))
  }

  /** Writes an output chunk. An empty chunk is a heartbeat. */
  output(chunk: Buffer): Promise<void> {
    const number = this.#chunks++
    if (number >= maxChunks) return Promise.reject(jobOverError('it produced too much output or ran for too long'))
    return this.#write(`out/${String(number).padStart(5, '0')}`, chunk)
  }

  exit(code: number): Promise<void> {
    return this.#write('exit', Buffer.from(String(code)))
  }

  async #write(key: string, value: Buffer): Promise<void> {
    const path = `${this.#path(`${encodeURIComponent(this.#deps.node)}/${key}`)}?acquire=${this.#deps.location.session}`
    const { status, body } = await this.#withRetries(() => this.#deps.api.put(path, value, this.#deps.signal))
    if (status !== 200 || body.trim() !== 'true')
      throw jobOverError(status === 200 ? 'its keys were acquired by another session' : body.trim())
  }

  #path(key: string): string {
    const prefix = this.#deps.location.prefix.split('/').map(encodeURIComponent).join('/')
    return `/v1/kv/${prefix}/${this.#deps.location.session}/${key}`
  }

  /** Retries while the servers are unavailable. */
  async #withRetries(send: () => Promise<InProcessResponse>): Promise<InProcessResponse> {
    const until = this.#deps.clock.monotonic() + timingMs.unavailable
    for (;;) {
      let problem: string
      try {
        const response = await send()
        if (!isRetryable(response)) return response
        problem = response.body.trim()
      } catch (error) {
        this.#deps.signal.throwIfAborted()
        problem = errorMessage(error)
      }
      if (this.#deps.clock.monotonic() >= until) throw jobOverError(`the servers are unavailable: ${problem}`)
      await pause(this.#deps.clock, timingMs.retry)
      this.#deps.signal.throwIfAborted()
    }
  }
}

/** Whether a retry may succeed. An invalid session is permanent. */
const isRetryable = ({ status, body }: InProcessResponse): boolean =>
  (status >= 500 && !meansEndedSession(body)) || status === 429

const jobOverError = (reason: string): MusterError => new MusterError('EXEC_OVER', `the job is over: ${reason}`)
