import type { DeclaredTemplate } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { GuardedText, TemplateStatus } from '../../model/consumers/templates.js'
import { RunRecord } from '../../model/run-record.js'
import { Backlog } from './backlog.js'
import type { CommandResult } from './rounds.js'
import { originOf } from './compile.js'
import { commandHint } from './privilege-hint.js'
import type { RenderFailure, Rendering } from './renderer.js'

export interface StatusDeps {
  readonly clock: Clock
  readonly log: Logger
  /** Whether the log may contain template data. An agent's may not, since `agent:read` is enough to stream it. */
  readonly logsData?: boolean
  readonly onEvent: (event: 'write' | 'error' | 'status', destination: string) => void
}

/** Records what happens to one template, and logs each change. */
export class JobStatus {
  readonly backlog = new Backlog()
  readonly #destination: string
  readonly #deps: StatusDeps
  readonly #remoteRuns = new RunRecord()
  #failure: RenderFailure | undefined
  #waitingFor: readonly GuardedText[] = []
  #filtered: readonly GuardedText[] = []
  #servesCritical = false
  #lastRender: number | undefined
  #lastWrite: number | undefined
  #lastError: TemplateStatus['lastError']
  #lastCommand: CommandResult | undefined
  #isCommandPending = false

  constructor(destination: string, deps: StatusDeps) {
    this.#destination = destination
    this.#deps = deps
  }

  get hasRendered(): boolean {
    return this.#lastRender !== undefined
  }

  snapshot(declared: DeclaredTemplate): TemplateStatus {
    const hasCommandFailed = (this.#lastCommand?.failure ?? '') !== ''
    const hasFailed = this.#failure !== undefined || hasCommandFailed
    return {
      destination: this.#destination,
      source: declared.definition.source,
      origin: originOf(declared),
      state: hasFailed ? 'failed' : this.#waitingFor.length > 0 ? 'waiting' : this.hasRendered ? 'ok' : 'loading',
      isTransient: this.#failure?.isTransient === true,
      isInvalid: this.#failure?.isInTemplate === true,
      isTokenUnknown: this.#failure?.isTokenUnknown === true,
      isFailureRemote: this.#remoteRuns.failingSince !== undefined && !hasCommandFailed,
      remoteRuns: this.#remoteRuns,
      lastRender: this.#lastRender,
      lastWrite: this.#lastWrite,
      lastError: this.#lastError,
      waitingFor: this.#waitingFor,
      filtered: this.#filtered,
      servesCritical: this.#servesCritical,
      isCommandPending: this.#isCommandPending,
      lastCommand: this.#lastCommand,
    }
  }

  /** @param isCurrent whether the destination now holds the output */
  rendered(isCurrent: boolean, failure: RenderFailure | undefined, rendering?: Rendering): void {
    const { waitingFor = [], filtered = [] } = rendering ?? {}
    const { log, clock, onEvent } = this.#deps
    const destination = this.#destination
    if (isCurrent) {
      const servesCritical = rendering?.servesCritical === true
      if (servesCritical && !this.#servesCritical)
        log.warn('template has unhealthy instances, because serveCritical found too few healthy ones', { destination })
      this.#servesCritical = servesCritical
      this.#lastRender = clock.now()
    }
    if (failure !== undefined) this.#error(failure.message, this.#failure?.message)
    else if (this.#failure !== undefined) log.info('template recovered', { destination })
    const missing = waitingFor.map(one => this.#loggable(one)).join(', ')
    if (missing !== '' && missing !== this.#waitingFor.map(one => this.#loggable(one)).join(', '))
      log.warn('template is waiting for data that does not exist', { destination, missing })
    this.#remoteRuns.add(clock.monotonic(), isCurrent && failure?.isRemote === true ? 'critical' : 'passing')
    this.#failure = failure
    this.#waitingFor = waitingFor
    this.#filtered = filtered
    this.backlog.renderEnded(this.#isCommandPending)
    onEvent('status', destination)
  }

  written(): void {
    this.#lastWrite = this.#deps.clock.now()
    this.#deps.log.info('template rendered', { destination: this.#destination })
    this.#deps.onEvent('write', this.#destination)
  }

  commandRequested(): void {
    this.#isCommandPending = true
  }

  /** @param isSettled whether the command succeeded for the current file */
  commandRan(result: CommandResult, isSettled: boolean): void {
    const { log, onEvent } = this.#deps
    const messageOf = ({ failure, output }: CommandResult): GuardedText => {
      const redacted = `the command ${failure}${commandHint(output.text)}`
      return { text: `${redacted}\n${output.text}`.trim(), redacted, reads: output.reads }
    }
    const output = this.#loggable(result.output)
    if (result.failure !== '')
      this.#error(messageOf(result), this.#lastCommand && messageOf(this.#lastCommand), result.at)
    else log.info('template command succeeded', { destination: this.#destination, ...(output !== '' && { output }) })
    this.#lastCommand = result
    this.#isCommandPending = !isSettled
    this.backlog.commandEnded()
    onEvent('status', this.#destination)
  }

  #loggable({ text, redacted }: GuardedText): string {
    return this.#deps.logsData === true ? text : redacted
  }

  /** Logs an error unless it repeats the previous one. */
  #error(message: GuardedText, previous: GuardedText | undefined, at = this.#deps.clock.now()): void {
    const { log, onEvent } = this.#deps
    this.#lastError = { at, message }
    if (message.redacted !== previous?.redacted)
      log.error('template failed', { destination: this.#destination, error: this.#loggable(message) })
    onEvent('error', this.#destination)
  }
}
