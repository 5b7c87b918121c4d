import type { TemplateDefinition } from '../../config/index.js'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { pause } from '../../lib/async/pause.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import type { DataRead, TemplateStatus } from '../../model/consumers/templates.js'
import type { Commands } from './commands.js'

const retryMs = { min: 1000, max: 60_000 }
/** A round waits `spread` for a change to reach the other templates, and up to `render` for their output. */
const roundMs = { spread: 50, render: 5000 }
/** Renders of one template that a round waits for, so that constant changes cannot hold it back. */
const awaitedRenders = 3

export type CommandResult = NonNullable<TemplateStatus['lastCommand']>

/** A running template. */
export interface RoundMember {
  readonly definition: TemplateDefinition
  /** Its position among the declared templates. */
  position(): number
  /** What its file was rendered from. The command's output may quote the file. */
  reads(): readonly DataRead[]
  /** The render in progress, including its write. */
  rendering(): Promise<unknown> | undefined
  /** The check and write in progress, unless the previous ones failed. */
  writing(): Promise<unknown> | undefined
}

/** The members that need a run of a command, with the callback for its result. */
type Requests = Map<RoundMember, (result: CommandResult) => void>

interface SharedCommand {
  readonly key: string
  readonly members: Set<RoundMember>
  /** The requests of the last run, if it failed. */
  failed: Requests
  failures: number
  hasTimedOut: boolean
  retry: Timer | undefined
  /** Whether a round that has started is still to finish it. */
  isActive: boolean
}

interface Round {
  readonly commands: Map<SharedCommand, Requests>
  /** The monotonic time of its last write; 0 if it only repeats commands. */
  writtenAt: number
}

/**
 * Groups the writes of one change into a round, and then runs their commands one after another in the declared order.
 * Templates with the same command share its runs, which never overlap. Rounds without a common command run in parallel.
 */
export class Rounds {
  readonly #clock: Clock
  readonly #commands: Pick<Commands, 'command'>
  readonly #onEnd: ((writtenAt: number) => void) | undefined
  readonly #members = new Set<RoundMember>()
  readonly #shared = new Map<string, SharedCommand>()
  readonly #closing = closingController()
  #collecting: Round | undefined
  /** No two of them have a common command. */
  readonly #waiting = new Set<Round>()
  readonly #running = new Set<Promise<void>>()

  /** @param onEnd called after the commands of a round that wrote a file, with the time of its last write */
  constructor(clock: Clock, commands: Pick<Commands, 'command'>, onEnd?: (writtenAt: number) => void) {
    this.#clock = clock
    this.#commands = commands
    this.#onEnd = onEnd
  }

  /**
   * Registers a member until `signal` aborts. The returned function reports a write. The member's command, if any, is
   * retried until it succeeds, and `onResult` gets each result.
   */
  register(member: RoundMember, signal: AbortSignal): (onResult: (result: CommandResult) => void) => void {
    const command = member.definition.command.length === 0 ? undefined : this.#sharedFor(member.definition)
    this.#members.add(member)
    command?.members.add(member)
    signal.addEventListener('abort', () => {
      this.#members.delete(member)
      if (command === undefined) return
      command.members.delete(member)
      command.failed.delete(member)
      if (command.failed.size === 0) command.retry?.cancel()
      this.#forgetIfUnused(command)
    })
    return onResult => {
      if (signal.aborted) return
      if (this.#collecting === undefined) void this.#collect((this.#collecting = { commands: new Map(), writtenAt: 0 }))
      const round = this.#collecting
      round.writtenAt = this.#clock.monotonic()
      if (command === undefined) return
      command.retry?.cancel()
      round.commands.set(command, (round.commands.get(command) ?? noRequests()).set(member, onResult))
    }
  }

  /** Kills running commands. Close the members first. */
  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all(this.#running)
  }

  #sharedFor({ command, commandEnv, commandTimeout }: TemplateDefinition): SharedCommand {
    const key = JSON.stringify([command, commandEnv, commandTimeout === 0])
    const shared = this.#shared.get(key) ?? {
      key,
      members: new Set<RoundMember>(),
      failed: noRequests(),
      failures: 0,
      hasTimedOut: false,
      retry: undefined,
      isActive: false,
    }
    this.#shared.set(key, shared)
    return shared
  }

  #forgetIfUnused(command: SharedCommand): void {
    if (command.members.size === 0 && !command.isActive && this.#shared.get(command.key) === command)
      this.#shared.delete(command.key)
  }

  async #collect(round: Round): Promise<void> {
    const clock = this.#clock
    const all = (work: 'rendering' | 'writing') =>
      Promise.all([...this.#members].map(one => one[work]()).filter(promise => promise !== undefined))
    if (this.#members.size > 1) {
      await pause(clock, roundMs.spread, this.#closing.signal)
      const end = clock.monotonic() + roundMs.render
      for (let i = 0; i < awaitedRenders; i++) await waitAtMost(clock, end - clock.monotonic(), all('rendering'))
    }
    // A slow check is limited by its own timeout.
    await all('writing')
    this.#collecting = undefined
    this.#enqueue(round)
  }

  #enqueue(round: Round): void {
    for (const earlier of this.#waiting) {
      if (![...earlier.commands.keys()].some(command => round.commands.has(command))) continue
      this.#waiting.delete(earlier)
      round.writtenAt = Math.max(round.writtenAt, earlier.writtenAt)
      for (const [command, requests] of earlier.commands)
        round.commands.set(command, new Map([...requests, ...(round.commands.get(command) ?? [])]))
    }
    this.#waiting.add(round)
    this.#startWaiting()
  }

  #startWaiting(): void {
    for (const round of this.#waiting) {
      const { commands } = round
      // A command that has hung gets a round of its own, so that it delays the others only once.
      for (const [command, requests] of commands) {
        if (!command.hasTimedOut || commands.size === 1) continue
        commands.delete(command)
        this.#waiting.add({ commands: new Map([[command, requests]]), writtenAt: 0 })
      }
      if ([...commands.keys()].some(({ isActive }) => isActive)) continue
      this.#waiting.delete(round)
      const running = this.#run(round).finally(() => this.#running.delete(running))
      this.#running.add(running)
    }
  }

  async #run({ commands, writtenAt }: Round): Promise<void> {
    const steps = [...commands].map(([command, roundRequests]) => {
      const requests = new Map([...command.failed, ...roundRequests])
      const position = [...requests.keys()].reduce((first, member) => Math.min(first, member.position()), Infinity)
      command.isActive = true
      command.retry?.cancel()
      return { command, requests, position }
    })
    for (const { command, requests } of steps.sort((a, b) => a.position - b.position)) {
      await this.#runOnce(command, requests)
      command.isActive = false
      this.#forgetIfUnused(command)
      this.#startWaiting()
    }
    if (writtenAt > 0 && !this.#closing.signal.aborted) this.#onEnd?.(writtenAt)
  }

  async #runOnce(command: SharedCommand, requests: Requests): Promise<void> {
    const { members } = command
    const current = () => [...requests].filter(([member]) => members.has(member))
    const [longest] = current()
      .map(([{ definition }]) => definition)
      .sort((a, b) => b.commandTimeout - a.commandTimeout)
    if (longest === undefined) return
    const allReads = (): readonly DataRead[] => [...members].flatMap(member => member.reads())
    const before = allReads()
    const { failure, output, hasTimedOut } = await this.#commands.command(
      longest.command,
      longest,
      this.#closing.signal,
    )
    const reads = [...new Set([...before, ...allReads()])]
    command.hasTimedOut = hasTimedOut
    command.failures = failure === '' ? 0 : command.failures + 1
    command.failed = new Map(failure === '' ? [] : current())
    if (command.failed.size > 0)
      command.retry = this.#clock.after(retryDelay(retryMs, command.failures), () => {
        this.#enqueue({ commands: new Map([[command, noRequests()]]), writtenAt: 0 })
      })
    const result = { at: this.#clock.now(), failure, output: { text: output, redacted: '', reads } }
    for (const [, onResult] of current()) onResult(result)
  }
}

const noRequests = (): Requests => new Map()
