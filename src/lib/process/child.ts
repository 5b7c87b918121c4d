import type { ChildStream } from './pipes.js'
import { spawn, type ChildProcess } from './spawn.js'
import { platform } from '../platform/index.js'
import { ChildSignals } from './child-signals.js'
import { startWatchdog } from './child-watchdog.js'

export type ChildExit =
  | { readonly type: 'exit'; readonly code: number }
  | { readonly type: 'signal'; readonly signal: string }
  | { readonly type: 'no-start'; readonly error: Error }

export interface Child {
  /** Resolves when the child exits. After a termination signal, also waits for the rest of its process group. */
  readonly exited: Promise<ChildExit>
  /** Whether a termination signal was sent to the child. */
  readonly wasTerminated: () => boolean
  /** Sends a termination signal (default SIGTERM; 0 for none), and SIGKILL after the grace period. */
  stop(signal?: NodeJS.Signals | 0): Promise<void>
  /** Sends a signal without starting the grace period. */
  signal(signal: NodeJS.Signals): void
}

export interface ChildOptions {
  /**
   * If true, runs `argv` as a command line in $SHELL or the platform's shell. If false, it is an executable and its
   * arguments.
   */
  readonly shell: boolean
  readonly env: Readonly<Record<string, string | undefined>>
  /**
   * Data for the child's stdin. With `inheritInput`, the child reads the command's stdin instead. Default: no input.
   */
  readonly input?: ChildStream<void>
  readonly inheritInput?: boolean
  /** A file descriptor that receives stdout and stderr. By default, the child inherits both. */
  readonly output?: number
  readonly cwd?: string
  /** Milliseconds between a termination signal and SIGKILL for the child and its process group. */
  readonly grace?: number
  /**
   * The caller decides which signals to send, and they go to the child's process or to its group. The descendants of a
   * child that handles its termination are left to it.
   */
  readonly supervision?: 'process' | 'group'
  /** If a signal ends the child, as SIGPIPE may end a shell, the rest of its process group is terminated too. */
  readonly endsGroup?: boolean
  /** Kills the child and its session if this process exits first for any reason, or if a signal ends the child. */
  readonly endsWithParent?: boolean
}

/** Default grace period in milliseconds, the same as in Consul's CLI. */
const defaultGrace = 5000

/**
 * Starts a child process, and forwards signals to it and its descendants. The child runs in its own process group
 * unless it reads from a terminal, which only the foreground group may do. Processes that ignore a termination signal
 * are killed after the grace period.
 */
export function startChild(argv: readonly string[], options: ChildOptions): Child {
  const { shell, env, input, inheritInput = false, output, cwd } = options
  const { grace = defaultGrace, supervision, endsGroup = false } = options
  const [program = '', ...rest] = shell ? platform.processes.shell(argv.join(' '), env.SHELL) : argv
  const grouped = !(inheritInput && process.stdin.isTTY)
  const watchdog = options.endsWithParent === true ? startWatchdog() : undefined
  const start = (): ChildProcess =>
    spawn(program, rest, {
      detached: grouped,
      env: { ...env },
      stdio: [inheritInput ? 'inherit' : (input?.stdio ?? 'ignore'), output ?? 'inherit', output ?? 'inherit'],
      ...(cwd !== undefined && { cwd }),
    })
  const reachesGroup = grouped && supervision !== 'process'
  const signals = new ChildSignals(start, { grouped, reachesGroup, forwards: supervision === undefined, grace })
  const { child } = signals
  if (child.pid !== undefined) watchdog?.watch(grouped ? -child.pid : child.pid)
  input?.attach(child)
  const exited = new Promise<ChildExit>(resolve => {
    child.once('error', error => {
      if (child.pid === undefined) resolve({ type: 'no-start', error })
    })
    child.once('exit', (code, signal) => {
      resolve(exitOf(code, signals.endedBy ?? signal))
    })
  })
    .then(async exit => {
      if (endsGroup && reachesGroup && exit.type === 'signal') signals.terminateOrphans()
      // A shell exits at once on the signal, but its children may still run.
      if (reachesGroup && (supervision === undefined || exit.type === 'signal')) await signals.waitForGroup()
      if (grouped && (signals.wasTerminated || exit.type === 'signal')) await watchdog?.kill()
      return exit
    })
    .finally(() => {
      signals.close()
      watchdog?.close()
    })
  return {
    exited,
    wasTerminated: () => signals.wasTerminated,
    stop: async (signal = 'SIGTERM') => {
      signals.send(signal, true)
      await exited
    },
    signal: signal => {
      signals.send(signal, false)
    },
  }
}

/** STATUS_CONTROL_C_EXIT: a process on Windows did not handle Ctrl-C. */
const ctrlCExitCode = 0xc000013a

function exitOf(code: number | null, signal: NodeJS.Signals | null): ChildExit {
  if (code === ctrlCExitCode) return { type: 'signal', signal: 'SIGINT' }
  return code === null || signal !== null ? { type: 'signal', signal: signal ?? 'unknown' } : { type: 'exit', code }
}

/** Describes a failed exit in Go's wording. Returns undefined on success. */
export function failureOf(exit: ChildExit): string | undefined {
  if (exit.type === 'no-start') return exit.error.message
  if (exit.type === 'signal') return `signal: ${exit.signal}`
  return exit.code === 0 ? undefined : `exit status ${exit.code}`
}
