import { posix } from 'node:path'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { boolFlag, flagIsSet, flagValue, intFlag, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { timerDelay } from '../../lib/async/clock.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { failureOf, startChild } from '../../lib/process/child.js'
import { meansEndedSession } from '../../model/api/error-texts.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { flagIsOn, flagDuration } from '../input/flag-values.js'
import type { Io } from '../output/io.js'
import { withLockRules } from './denial.js'
import { guardChild } from './guard-child.js'
import { untilLost } from './monitor.js'
import { Mutex } from './mutex.js'
import { Semaphore } from './semaphore.js'
import { createSession, type LockSession } from './session.js'
import { startDeadline, unconfirmed } from './start-deadline.js'
import { trapStopSignals } from './stop-signals.js'
import { killGraceMs, responseTimeout, type DistributedLock } from './types.js'

/** Minimum timeout in milliseconds. A shorter timeout means "try once", which still takes several requests. */
const minTimeout = 1000

export const command: CliCommand = {
  usage: 'lock [options] PREFIX PROGRAM...',
  description:
    'Runs a program while holding a lock at PREFIX/.lock in the KV store, so that only one machine (or -n machines) runs it at a time. If the lock is lost, or the servers have not confirmed it for 9 s, the program receives SIGTERM, so that it has stopped before another can start. Signals sent to the command are forwarded to the program. If it has not exited 5 s after SIGTERM, SIGINT or SIGQUIT, it and its child processes receive SIGKILL and the lock is released. The locks are compatible with those of the Consul tools.',
  examples: [
    ['muster lock jobs/nightly ./backup.sh', 'one backup at a time'],
    ['muster lock -n=3 -timeout=10s jobs/report ./report.sh', 'up to three; give up after 10 s'],
    ['muster lock -shell=false app/leader /usr/bin/app -serve', 'run a program without a shell'],
  ],
  exits: [
    [0, 'the program succeeded, or the command was asked to stop it'],
    [1, 'the lock could not be acquired or was lost'],
    [2, 'the program failed'],
  ],
  flags: [
    intFlag('n', 'maximum number of lock holders (default 1)'),
    stringFlag('name', 'NAME', 'name of the session (default: derived from the command and prefix)'),
    stringFlag('timeout', 'DURATION', 'how long to wait for the lock, at least a second (default 0: no timeout)', {
      aliases: ['try'],
    }),
    intFlag(
      'monitor-retry',
      'number of retries when monitoring the lock fails (default: no limit, or 3 with -deadline=false)',
    ),
    boolFlag(
      'deadline',
      'stop the program when the lock is unconfirmed for 9 s; with false, two can run at once (default true)',
    ),
    boolFlag('pass-stdin', 'let the program read standard input'),
    boolFlag('child-exit-code', 'exit with 2 when the program fails (default true)'),
    boolFlag('shell', 'run the program in a shell (default true)'),
    boolFlag('verbose', 'print progress messages'),
    ...clientFlags,
    ...serverFlags,
  ],
  runsProgram: true,
  async run(flags, io) {
    const [path, ...argv] = flags.positional
    if (path === undefined || argv.join('').trim() === '')
      throw new MusterError('USAGE', 'Key prefix and child command must be specified')
    if (argv[0]?.startsWith('-') === true)
      throw new MusterError('USAGE', `options go before the prefix: ${argv[0].replace(/=.*/s, '')} is not a program`)
    const prefix = cleanPrefix(path)
    const limit = Number(flagValue(flags, 'n') ?? '1')
    if (limit < 1) throw new MusterError('USAGE', `Lock holder limit must be positive, found -n=${limit}`)
    // A mutex may use the root of the KV store. A semaphore may not, since every key would look like one of its
    // contender keys.
    if (prefix === '' && limit > 1) throw new MusterError('USAGE', 'The key prefix must not be empty with -n')
    const retries = Number(flagValue(flags, 'monitor-retry') ?? (flagIsOn(flags, 'deadline') ? Infinity : 3))
    if (retries < 0) throw new MusterError('USAGE', `Number for 'monitor-retry' must be >= 0, found ${retries}`)
    io.detachOutput?.()
    const client = await ApiClient.connect(flags, io)
    const nameFlag = flagValue(flags, 'name') ?? ''
    const name = nameFlag === '' ? `Consul lock for '${argv.join(' ')}' at '${prefix}'` : nameFlag
    const waiting = waitSignal(flags)
    let session: LockSession | undefined
    try {
      session = await createSession(client, name, limit === 1 ? 'release' : 'delete', waiting.signal)
      const lock =
        limit === 1 ? new Mutex(client, prefix, session.id) : new Semaphore(client, prefix, session.id, limit)
      return await runHolding(lock, session, argv, { flags, io, waiting, limit, prefix, retries })
    } catch (error) {
      if (session !== undefined || !waiting.signal.aborted) throw await withLockRules(error, client, prefix, limit)
      return reportNotAcquired(io)
    } finally {
      await session?.close().catch((error: unknown) => {
        io.err(`failed to destroy the session, which will expire: ${errorMessage(error)}\n`)
      })
      waiting.release()
    }
  },
}

/** Normalizes the prefix as Consul's tools do, so that both use the same keys: `a//b/` and `a/x/../b` become `a/b`. */
const cleanPrefix = (prefix: string): string => posix.normalize(`/${prefix}`).replace(/^\/+|\/+$/g, '')

interface LockWait {
  /** Aborted on timeout or on a termination signal. */
  readonly signal: AbortSignal
  /** Call it once the lock is held. */
  cancelTimeout(): void
  /** Restores default signal handling when the command finishes. */
  release(): void
}

/**
 * Starts the timeout and traps termination signals until `release`, so that they cannot kill the process while it holds
 * the lock. While the child runs they are forwarded to it, and it decides what SIGHUP means.
 */
function waitSignal(flags: ParsedFlags): LockWait {
  const timeout = flagDuration(flags, 'timeout', { hint: 'write e.g. 10s' })
  if (timeout !== undefined && timeout < 0)
    throw new MusterError('USAGE', `Timeout must be positive, found ${flagValue(flags, 'timeout')}`, {
      hint: 'write e.g. 10s, or 0 for no timeout',
    })
  const stopped = new AbortController()
  const stop = (): void => {
    stopped.abort()
  }
  const restoreSignals = trapStopSignals(stop)
  const timer =
    timeout === undefined || timeout === 0 ? undefined : setTimeout(stop, timerDelay(Math.max(timeout, minTimeout)))
  const cancelTimeout = (): void => {
    clearTimeout(timer)
  }
  const release = (): void => {
    cancelTimeout()
    restoreSignals()
  }
  return { signal: stopped.signal, cancelTimeout, release }
}

function reportNotAcquired(io: Io, session?: LockSession): number {
  io.err(
    session?.lost.aborted === true
      ? 'The session ended during lock acquisition: it expired or was destroyed, its node failed, or a snapshot was restored. Run the command again.\n'
      : 'Shutdown triggered or timeout during lock acquisition\n',
  )
  return 1
}

interface LockRunOptions {
  readonly flags: ParsedFlags
  readonly io: Io
  readonly waiting: LockWait
  readonly limit: number
  readonly prefix: string
  /** Number of retries when monitoring the lock fails. */
  readonly retries: number
}

async function runHolding(
  lock: DistributedLock,
  session: LockSession,
  argv: readonly string[],
  { flags, io, waiting, limit, prefix, retries }: LockRunOptions,
): Promise<number> {
  const logVerbose = (text: string): void => {
    if (flagIsSet(flags, 'verbose')) io.out(`${text}\n`)
  }
  logVerbose(
    limit === 1 ? `Setting up lock at path: ${lock.key}` : `Setting up semaphore (limit ${limit}) at prefix: ${prefix}`,
  )
  logVerbose('Attempting lock acquisition')
  const cancelled = AbortSignal.any([waiting.signal, session.lost])
  const isAcquired = await tryAcquire(lock, session, cancelled)
  waiting.cancelTimeout()
  const hasDeadline = isAcquired && !cancelled.aborted && flagIsOn(flags, 'deadline')
  const deadline = hasDeadline ? await startDeadline(lock, session) : undefined
  // The lock may be acquired just after a termination signal. Do not start the child, since it would miss that signal.
  if (!isAcquired || cancelled.aborted) {
    deadline?.close()
    if (isAcquired) await lock.release()
    await cleanUp(lock, logVerbose)
    return reportNotAcquired(io, session)
  }
  const finished = new AbortController()
  const ended = [finished.signal, session.lost, ...(deadline === undefined ? [] : [deadline.expired])]
  const lost = untilLost(lock, retries, AbortSignal.any(ended))
  logVerbose('Starting handler')
  const options = {
    shell: flagIsOn(flags, 'shell'),
    grace: killGraceMs,
    endsGroup: true,
    endsWithParent: true,
    inheritInput: flagIsSet(flags, 'pass-stdin'),
    env: { ...io.env, CONSUL_LOCK_HELD: 'true' },
  }
  const { child, fatalSignal } = guardChild(() => startChild(argv, options), io)
  const first = await Promise.race([child.exited, lost.then(() => 'lost' as const), fatalSignal])
  deadline?.close()
  if (first === 'lost') {
    if (deadline?.expired.aborted === true) io.err(`${unconfirmed}\n`)
    io.err('Lock lost, killing child\n')
    await child.stop()
    return 1
  }
  if (typeof first === 'string') {
    io.err(`Received ${first}, killing child\n`)
    await child.stop()
  }
  finished.abort()
  const failure = failureOf(await child.exited)
  if (failure !== undefined) io.err(`Error running handler: ${failure}\n`)
  logVerbose('Child terminated, releasing lock')
  await lock.release()
  await cleanUp(lock, logVerbose)
  if (typeof first === 'string') return 1
  // A child that was signaled to stop does not count as failed, whatever its exit status.
  return failure !== undefined && !child.wasTerminated() && flagIsOn(flags, 'child-exit-code') ? 2 : 0
}

async function tryAcquire(lock: DistributedLock, { renew }: LockSession, signal: AbortSignal): Promise<boolean> {
  try {
    return await lock.acquire(signal)
  } catch (error) {
    // A write can find that the session has ended before the next renewal does. That renewal aborts the signal.
    if (meansEndedSession(errorMessage(error))) await withTimeout(signal, responseTimeout, renew).catch(() => false)
    if (signal.aborted) return false
    throw error
  }
}

async function cleanUp(lock: DistributedLock, logVerbose: (text: string) => void): Promise<void> {
  logVerbose((await lock.cleanup()) ? 'Cleanup succeeded' : 'Cleanup aborted, lock in use')
}
