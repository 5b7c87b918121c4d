import PQueue from 'p-queue'
import type { TemplateDefinition } from '../../config/index.js'
import { runProcess, type ProcessResult, type ProcessLimits } from '../../lib/process/process.js'
import type { SecretMask } from '../../lib/text/secret-values.js'
import { formatDuration, milliseconds } from '../../lib/time/duration.js'
import { commandEnv } from './command-env.js'

/** Bytes retained from the end of a command's output. */
const maxOutputBytes = 4096
/** Checks and commands that run at the same time. */
const maxProcesses = 32
/** With a timeout of 0, a command runs on unobserved after `background`, and a check is killed after `check`. */
const zeroTimeoutMs = { background: 1000, check: 30_000 }

export interface CommandsDeps {
  readonly env: NodeJS.ProcessEnv
  /** Returns the variables that name the agent, such as CONSUL_HTTP_ADDR. */
  readonly connectionEnv?: () => NodeJS.ProcessEnv
  /** Masked in what is shortened for the status. */
  readonly secrets?: SecretMask
  /** Whether the output of commands is copied to stderr. */
  readonly echoes?: boolean
}

export interface RunResult {
  /** '' if it succeeded. */
  readonly failure: string
  readonly output: string
  readonly hasTimedOut: boolean
}

type CommandSettings = Pick<TemplateDefinition, 'commandEnv' | 'commandTimeout'>

/** Runs the checks and commands of templates. */
export class Commands {
  readonly #deps: CommandsDeps
  readonly #queue = new PQueue({ concurrency: maxProcesses })

  constructor(deps: CommandsDeps) {
    this.#deps = deps
  }

  check(args: readonly string[], settings: CommandSettings, signal: AbortSignal): Promise<RunResult> {
    const timeout = settings.commandTimeout || zeroTimeoutMs.check
    return this.#run(args, settings, { signal, timeout, leavesChildren: 'discard' })
  }

  command(args: readonly string[], settings: CommandSettings, signal: AbortSignal): Promise<RunResult> {
    return this.#run(args, settings, {
      signal,
      timeout: settings.commandTimeout || zeroTimeoutMs.background,
      outlivesTimeout: settings.commandTimeout === 0,
      leavesChildren: this.#deps.echoes === true ? 'stderr' : 'discard',
    })
  }

  #run(
    args: readonly string[],
    settings: CommandSettings,
    limits: Omit<ProcessLimits, 'outputMaxSize'>,
  ): Promise<RunResult> {
    return this.#queue.add(async () => {
      const { secrets, connectionEnv } = this.#deps
      const env = commandEnv(this.#deps.env, connectionEnv?.() ?? {}, settings.commandEnv)
      const all = { ...limits, env, secrets, outputMaxSize: maxOutputBytes, usesPipes: true }
      const { outcome, output } = await runProcess(args, all)
      const isIgnored = limits.outlivesTimeout === true && outcome.type !== 'no-start' && outcome.type !== 'aborted'
      return {
        failure: isIgnored ? '' : failureOf(outcome, limits.timeout),
        output: output.text().trim(),
        hasTimedOut: !isIgnored && outcome.type === 'timeout',
      }
    })
  }
}

function failureOf(outcome: ProcessResult['outcome'], timeout: number): string {
  switch (outcome.type) {
    case 'exit':
      return outcome.code === 0 ? '' : `exited with ${outcome.code}`
    case 'signal':
      return `was killed by ${outcome.signal}`
    case 'no-start':
      return `cannot be started: ${outcome.error.message}`
    case 'timeout':
      return `timed out after ${formatDuration(milliseconds(timeout))}`
    case 'aborted':
      return 'was stopped'
  }
}
