import PQueue from 'p-queue'
import type { Clock } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { pause } from '../../lib/async/pause.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import { runProcess, type ProcessEnd } from '../../lib/process/process.js'
import type { SecretMask } from '../../lib/text/secret-values.js'
import { formatDuration, milliseconds } from '../../lib/time/duration.js'
import type { DataRead, TemplateStatus } from '../model/templates.js'

/** Bytes retained from the end of a command's output. */
const maxOutputBytes = 4096
/** Checks and commands that run at the same time. */
const maxProcesses = 32
const retryMs = { min: 1000, max: 60_000 }
/** A shared command waits `gather` for a change to reach its other templates, and up to `limit` for their files. */
const roundMs = { gather: 50, limit: 5000 }

export type CommandResult = NonNullable<TemplateStatus['lastCommand']>

/** A template that has a command. */
export interface CommandOwner {
  readonly commandTimeout: number
  /** What its file was rendered from. The command's output may quote the file. */
  reads(): readonly DataRead[]
  /** Resolves when the render in progress, if any, has finished. */
  idle(): Promise<void>
}

interface SharedCommand {
  readonly args: readonly string[]
  readonly owners: Set<CommandOwner>
  /** The owners that need a run, with the callback for its result. */
  readonly pending: Map<CommandOwner, (result: CommandResult) => void>
  /** Ends the wait before a retry. */
  backoff: AbortController | undefined
  loop: Promise<void> | undefined
}

/** Runs checks and commands. Templates with the same command share its runs, which never overlap. */
export class Commands {
  readonly #clock: Clock
  readonly #env: NodeJS.ProcessEnv
  readonly #secrets: SecretMask
  readonly #queue = new PQueue({ concurrency: maxProcesses })
  readonly #shared = new Map<string, SharedCommand>()
  readonly #closing = closingController()

  constructor(clock: Clock, env: NodeJS.ProcessEnv, secrets: SecretMask) {
    this.#clock = clock
    this.#env = env
    this.#secrets = secrets
  }

  /** Runs a program once. `failure` is '' if it succeeded. */
  run(
    args: readonly string[],
    timeout: number,
    signal: AbortSignal,
  ): Promise<{ readonly failure: string; readonly output: string }> {
    return this.#queue.add(async () => {
      if (signal.aborted) return { failure: failureOf({ type: 'aborted' }, timeout), output: '' }
      const limits = { signal, timeout, outputMaxSize: maxOutputBytes, env: this.#env, usesPipes: true }
      const { how, output } = await runProcess(args, { ...limits, secrets: this.#secrets, leavesChildren: 'discard' })
      return { failure: failureOf(how, timeout), output: output.text().trim() }
    })
  }

  /**
   * Registers an owner until `signal` aborts. The returned function requests a run. The command is retried until it
   * succeeds, and `onResult` gets each result.
   */
  register(
    args: readonly string[],
    owner: CommandOwner,
    signal: AbortSignal,
  ): (onResult: (result: CommandResult) => void) => void {
    const key = JSON.stringify(args)
    const command: SharedCommand = this.#shared.get(key) ?? {
      args,
      owners: new Set(),
      pending: new Map(),
      backoff: undefined,
      loop: undefined,
    }
    const forget = (): void => {
      if (command.owners.size === 0 && command.loop === undefined) this.#shared.delete(key)
    }
    this.#shared.set(key, command)
    command.owners.add(owner)
    signal.addEventListener('abort', () => {
      command.owners.delete(owner)
      command.pending.delete(owner)
      if (command.pending.size === 0) command.backoff?.abort()
      forget()
    })
    return onResult => {
      if (signal.aborted) return
      command.pending.set(owner, onResult)
      command.backoff?.abort()
      command.loop ??= this.#runPending(command, forget)
    }
  }

  /** Kills running commands. Close the owners first. */
  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all([...this.#shared.values()].flatMap(({ loop }) => loop ?? []))
  }

  async #runPending(command: SharedCommand, onEnd: () => void): Promise<void> {
    let failures = 0
    do {
      await this.#endOfRound(command.owners)
      if (command.pending.size === 0) break
      const backoff = (command.backoff = new AbortController())
      failures = (await this.#runOnce(command)) ? 0 : failures + 1
      if (failures > 0) await pause(this.#clock, retryDelay(retryMs, failures), backoff.signal)
    } while (command.pending.size > 0)
    command.loop = undefined
    onEnd()
  }

  async #endOfRound(owners: ReadonlySet<CommandOwner>): Promise<void> {
    if (owners.size < 2) return
    await pause(this.#clock, roundMs.gather, this.#closing.signal)
    const waiting = new AbortController()
    await Promise.race([
      Promise.all([...owners].map(owner => owner.idle())),
      pause(this.#clock, roundMs.limit, waiting.signal),
    ])
    waiting.abort()
  }

  async #runOnce({ args, owners, pending }: SharedCommand): Promise<boolean> {
    const batch = [...pending]
    const allReads = (): readonly DataRead[] => [...owners].flatMap(owner => owner.reads())
    const before = allReads()
    const timeout = batch.reduce((longest, [owner]) => Math.max(longest, owner.commandTimeout), 0)
    const { failure, output } = await this.run(args, timeout, this.#closing.signal)
    const reads = [...new Set([...before, ...allReads()])]
    const result = { at: this.#clock.now(), failure, output: { text: output, redacted: '', reads } }
    for (const [owner, onResult] of batch) {
      // A file that was written meanwhile has another callback and needs another run.
      if (failure === '' && pending.get(owner) === onResult) pending.delete(owner)
      if (owners.has(owner)) onResult(result)
    }
    return failure === ''
  }
}

function failureOf(how: ProcessEnd['how'], timeout: number): string {
  switch (how.type) {
    case 'exit':
      return how.code === 0 ? '' : `exited with ${how.code}`
    case 'signal':
      return `was killed by ${how.signal}`
    case 'no-start':
      return `cannot be started: ${how.error.message}`
    case 'timeout':
      return `timed out after ${formatDuration(milliseconds(timeout))}`
    case 'aborted':
      return 'was stopped'
  }
}
