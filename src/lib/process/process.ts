import type { Readable } from 'node:stream'
import type { AbortSignalLike } from '../async/light-signal.js'
import { errorCode } from '../errors.js'
import type { SecretMask } from '../text/secret-values.js'
import type { ChildExit } from './child.js'
import { openInput, openOutput, relay, socketOutput, untilClosed, type LaterOutput } from './pipes.js'
import { scriptDefect } from './script-defect.js'
import { killTree, spawn, type ChildProcess } from './spawn.js'
import { TailBuffer } from './tail-buffer.js'
import { withDeadline } from '../async/with-deadline.js'
import { writeStandard } from './standard-streams.js'

/** How a child process exited, and the tail of its combined stdout and stderr. */
export interface ProcessResult {
  readonly output: TailBuffer
  readonly outcome: ChildExit | { readonly type: 'timeout' | 'aborted' }
}

export interface ProcessLimits {
  readonly signal: AbortSignalLike
  /** Milliseconds. */
  readonly timeout: number
  /** Bytes. */
  readonly outputMaxSize: number
  /** Receives stderr, so that the output is only stdout. */
  readonly errors?: TailBuffer
  /** Masked in the output. */
  readonly secrets?: SecretMask | undefined
  /** Standard input; none if omitted. */
  readonly input?: string
  /** Defaults to this process's environment. */
  readonly env?: NodeJS.ProcessEnv
  /** For a user's command, which may open `/dev/stdin`, `/dev/stdout` or `/dev/stderr`. */
  readonly usesPipes?: boolean
  /**
   * Finish when the process exits, and let its background children live, also after this process has exited. With
   * 'stderr', all output is copied there.
   */
  readonly leavesChildren?: LaterOutput
  /** With `leavesChildren`: at the timeout, leave the process itself running too. */
  readonly outlivesTimeout?: boolean
}

/** With `leavesChildren`, how long after the exit output is still awaited, in milliseconds. */
const drainMs = 100

/**
 * Runs an executable without a shell, in its own process group. On timeout or abort, sends SIGKILL to the whole group
 * and resolves once the process has exited. A process counts as running until its output pipes close, so a background
 * child that holds them keeps it running.
 */
export async function runProcess(args: readonly string[], limits: ProcessLimits): Promise<ProcessResult> {
  const { input, env = process.env, leavesChildren, errors } = limits
  const output = new TailBuffer(limits.outputMaxSize, limits.secrets)
  const stdin = input === undefined ? undefined : await openInput(input)
  const stdout = limits.usesPipes === true ? await openOutput() : socketOutput
  const stderr = limits.usesPipes === true && errors !== undefined ? await openOutput() : stdout
  let child: ChildProcess | undefined
  let streams: readonly Readable[]
  try {
    if (limits.signal.aborted) return { output, outcome: { type: 'aborted' } }
    const stdio = [stdin?.stdio ?? 'ignore', stdout.stdio, stderr.stdio] as const
    child = spawn(args[0] ?? '', args.slice(1), { detached: true, stdio, env })
  } catch (error) {
    return { output, outcome: { type: 'no-start', error: error instanceof Error ? error : new Error(String(error)) } }
  } finally {
    stdin?.attach(child)
    streams = [...new Set([stdout, stderr])].flatMap(one => one.attach(child))
  }
  const exited = new Promise(resolve => child.once('exit', resolve).once('error', resolve))
  const retain = (chunk: Buffer): void => {
    output.push(chunk)
    if (leavesChildren === 'stderr') writeStandard('stderr', chunk)
  }
  streams[0]?.on('data', retain)
  streams[1]?.on('data', errors?.push.bind(errors) ?? retain)
  const ended = await waitForOutcome(child, streams, limits)
  const outcome = typeof ended === 'string' ? { type: ended } : ended
  if (typeof ended === 'string' && limits.outlivesTimeout !== true) {
    killTree(child)
    await exited
    // A grandchild that left the group may hold the pipes open forever.
    for (const stream of streams) stream.destroy()
  } else if (leavesChildren !== undefined && outcome.type !== 'no-start') {
    child.unref()
    for (const stream of streams) if (stream.readable) relay(stream.off('data', retain), leavesChildren)
  }
  // The system reports a missing interpreter as if the script itself were missing.
  const isMissing = outcome.type === 'no-start' && errorCode(outcome.error) === 'ENOENT'
  const defect = isMissing ? await scriptDefect(args[0] ?? '', env) : undefined
  return { output, outcome: defect === undefined ? outcome : { type: 'no-start', error: new Error(defect) } }
}

function waitForOutcome(child: ChildProcess, streams: readonly Readable[], limits: ProcessLimits) {
  return withDeadline<ProcessResult['outcome']>(limits.signal, limits.timeout, done => {
    let drain: NodeJS.Timeout | undefined
    const end = (): void => {
      const { exitCode: code, signalCode: signal } = child
      done(code === null ? { type: 'signal', signal: signal ?? 'unknown' } : { type: 'exit', code })
    }
    const onExit = (): void => {
      drain = setTimeout(end, drainMs)
    }
    child.once('error', error => {
      if (child.pid === undefined) done({ type: 'no-start', error })
    })
    void untilClosed(child, streams).then(end)
    if (limits.leavesChildren !== undefined) child.once('exit', onExit)
    return () => {
      child.off('exit', onExit)
      clearTimeout(drain)
    }
  })
}
