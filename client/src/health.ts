import { AgentError, reasonOf } from './agent-error.js'
import { pathPart, type Agent } from './agent.js'
import { pause } from './pause.js'
import { onAbort } from './on-abort.js'
import type { Warn } from './retries.js'

/** Checks the application's health. It fails if it throws, or returns `false` or a `Response` that is not `ok`. */
export type Health = () => unknown

/** The body of `PUT /v1/agent/check/update/ID`. */
export interface HealthReport {
  readonly Status: 'passing' | 'critical'
  readonly Output: string
}

const passing: HealthReport = { Status: 'passing', Output: '' }
/** A short interval must not make a slow `health` count as hung. */
const minTimeoutSeconds = 5
/** Agents store 4 KiB of output by default, and reject a very large request. */
const maxOutputLength = 4096

/** Calls the application's `health` for one TTL check. */
export class HealthProbe {
  readonly checkId: string
  readonly #health: Health | undefined
  readonly #timeoutSeconds: number
  readonly #warn: Warn
  #isHanging = false

  /** @throws TypeError if `health` is not a function */
  constructor(checkId: string, health: Health | undefined, warn: Warn, intervalSeconds = 0) {
    if (health !== undefined && typeof health !== 'function') throw new TypeError('"health" must be a function')
    this.checkId = checkId
    this.#health = health
    this.#timeoutSeconds = Math.max(minTimeoutSeconds, intervalSeconds)
    this.#warn = warn
  }

  /** Returns undefined if there is nothing to report, because `health` hangs or the signal has aborted. */
  async run(signal?: AbortSignal): Promise<HealthReport | undefined> {
    if (this.#health === undefined) return passing
    const waiting = new AbortController()
    const stopListening = onAbort(signal, () => {
      waiting.abort()
    })
    const timeout = pause(this.#timeoutSeconds * 1000, waiting.signal).then(() => undefined)
    const report = await Promise.race([reportOf(this.#health), timeout])
    waiting.abort()
    stopListening()
    if (signal?.aborted === true) return undefined
    if (report === undefined && !this.#isHanging)
      this.#warn(
        new AgentError(
          `"health" has not returned within ${this.#timeoutSeconds} s, so ${this.checkId} gets no heartbeat`,
        ),
      )
    this.#isHanging = report === undefined
    return report
  }
}

async function reportOf(health: Health): Promise<HealthReport> {
  try {
    const result = await health()
    if (result === false) return { Status: 'critical', Output: '"health" returned false' }
    if (!isResponse(result)) return passing
    // An unread body would hold its connection.
    if (result.body instanceof ReadableStream) result.body.cancel().catch(() => undefined)
    return result.ok ? passing : { Status: 'critical', Output: `"health" returned status ${result.status}` }
  } catch (error) {
    return { Status: 'critical', Output: reasonOf(error).slice(0, maxOutputLength) }
  }
}

/** Avoids `instanceof`, because undici has a `Response` of its own. */
const isResponse = (value: unknown): value is Response => Object.prototype.toString.call(value) === '[object Response]'

/**
 * Resolves with the TTL of the check in seconds, if the agent tells it.
 * @throws AgentError
 */
export async function sendReport(
  agent: Agent,
  checkId: string,
  report: HealthReport,
  signal?: AbortSignal,
): Promise<number | undefined> {
  const id = pathPart(checkId).replaceAll('%3A', ':')
  const request = { method: 'PUT', signal, isRepeatable: true } as const
  // `fail` would put the output into the URL, which is limited in size and may be logged.
  const { headers } = await (report.Status === 'passing'
    ? agent.request(`agent/check/pass/${id}`, request)
    : agent.request(`agent/check/update/${id}`, { ...request, body: JSON.stringify(report) }))
  return Number(headers['x-muster-ttl']) || undefined
}

/** For an unknown check, muster and Consul 1.10 return 500, and later versions of Consul return 404. */
export const isUnknownCheck = ({ status }: AgentError): boolean => status === 404 || status === 500
