import { Socket } from 'node:net'
import type { EndSignal } from '../async/end-signal.js'
import type { SecretMask } from '../text/secret-values.js'
import { spawn, type ChildProcess } from './spawn.js'
import { TailBuffer } from './tail-buffer.js'
import { withDeadline } from '../async/with-deadline.js'

/** How a child process exited, and the tail of its combined stdout and stderr. */
export interface ProcessEnd {
  readonly output: TailBuffer
  readonly how:
    | { readonly type: 'exit'; readonly code: number }
    | { readonly type: 'signal'; readonly signal: string }
    | { readonly type: 'no-start'; readonly error: Error }
    | { readonly type: 'timeout' | 'aborted' }
}

export interface ProcessLimits {
  readonly signal: EndSignal
  /** Milliseconds. */
  readonly timeout: number
  /** Bytes. */
  readonly outputMaxSize: number
  /** Masked in the output. */
  readonly secrets?: SecretMask | undefined
  /** Standard input; none if omitted. */
  readonly input?: string
  /** Defaults to this process's environment. */
  readonly env?: NodeJS.ProcessEnv
  /** Finish when the process exits, and let its background children live even if they hold its output pipes. */
  readonly leavesChildren?: boolean
}

/** With `leavesChildren`, how long after the exit output is still awaited, in milliseconds. */
const drainMs = 100

/**
 * Runs an executable without a shell, in its own process group. On timeout or abort, sends SIGKILL to the whole group
 * and resolves once the process has exited. A process counts as running until its output pipes close, so a background
 * child that holds them keeps it running.
 */
export async function runProcess(args: readonly string[], limits: ProcessLimits): Promise<ProcessEnd> {
  const { input, env = process.env } = limits
  const output = new TailBuffer(limits.outputMaxSize, limits.secrets)
  let child: ChildProcess
  try {
    child = spawn(args[0] ?? '', args.slice(1), {
      detached: true,
      stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
      env,
    })
  } catch (error) {
    return { output, how: { type: 'no-start', error: error instanceof Error ? error : new Error(String(error)) } }
  }
  const exited = new Promise<void>(resolve => {
    child.once('exit', () => {
      resolve()
    })
    child.once('error', () => {
      resolve()
    })
  })
  const keep = (chunk: Buffer): void => {
    output.push(chunk)
  }
  child.stdout?.on('data', keep)
  child.stderr?.on('data', keep)
  // The process may exit without reading its input.
  child.stdin?.on('error', () => undefined)
  child.stdin?.end(input)
  let drain: NodeJS.Timeout | undefined
  const ended = await withDeadline<ProcessEnd['how']>(limits.signal, limits.timeout, done => {
    child.once('error', error => {
      if (child.pid === undefined) done({ type: 'no-start', error })
    })
    const end = (code: number | null, signal: string | null): void => {
      done(code === null ? { type: 'signal', signal: signal ?? 'unknown' } : { type: 'exit', code })
    }
    child.once('close', end)
    if (limits.leavesChildren === true)
      child.once('exit', (code, signal) => {
        for (const pipe of [child.stdout, child.stderr]) if (pipe instanceof Socket) pipe.unref()
        drain = setTimeout(end, drainMs, code, signal)
      })
    return () => {
      clearTimeout(drain)
    }
  })
  if (typeof ended !== 'string') return { output, how: ended }
  killGroup(child)
  await exited
  // A grandchild that left the group may hold the pipes open forever.
  child.stdout?.destroy()
  child.stderr?.destroy()
  return { output, how: { type: ended } }
}

function killGroup(child: ChildProcess): void {
  if (child.pid === undefined) return
  try {
    process.kill(-child.pid, 'SIGKILL')
  } catch {
    // The process group has already exited.
    child.kill('SIGKILL')
  }
}
