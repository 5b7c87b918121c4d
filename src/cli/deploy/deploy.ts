// The steps of `muster deploy` around its stages: validation, the lock, interrupts and the summary.
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { selectHosts } from '../../deploy/index.js'
import { commandClock } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { pause } from '../../lib/async/pause.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { errorCode, errorMessage, MusterError } from '../../lib/errors.js'
import { printableLines } from '../../lib/text/printable.js'
import { shortCommit } from '../../model/revision.js'
import { trapStopSignals } from '../lock/stop-signals.js'
import { errorLines } from '../output/error-lines.js'
import { printJson } from '../output/format.js'
import { painter, severityPainter } from '../output/style.js'
import { hasUncommittedChanges, withCommit, type OpenCommit } from './comparison.js'
import type { Context, Invocation } from './context.js'
import { assertCopyable } from './copy.js'
import { DeployLock, type LockDeps } from './lock.js'
import { assertInstalled } from './programs.js'
import { Progress } from './progress.js'
import { rollbackCommand } from './rollback.js'
import { maxPatienceMs, Rollout, type Outcome } from './rollout.js'
import { hostLines, nextStep, passedLine, summaryJson, type Result } from './summary.js'

const exitCodes: Readonly<Record<Result['outcome'], number>> = {
  'passed': 0,
  'planned': 0,
  'rejected': 1,
  'interrupted': 1,
  'error': 1,
  'would-lose-names': 2,
  'failed': 2,
}

/** How long the flags of a rollback may take to work out, in ms. */
const rollbackMs = { afterInterrupt: 5000, otherwise: 300_000 }
const lockRetryMs = 1000

/** Resolves with the exit code. */
export async function deploy(invocation: Invocation): Promise<number> {
  const { options, io } = invocation
  if (!options.isDryRun) io.detachOutput?.()
  const stop = closingController()
  const secondStop = new AbortController()
  const restoreSignals = trapStopSignals(() => {
    if (stop.signal.aborted) secondStop.abort()
    else stop.abort(new MusterError('DEPLOY_INTERRUPTED', 'Interrupted'))
  })
  const directory = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'muster-deploy-')))
  try {
    const context = { ...invocation, directory }
    const progress = new Progress(io, options.isJson)
    const result = await resultOf(context, progress, stop)
    if (result.outcome === 'passed') progress.print(passedLine(progress))
    const isHalfway = result.outcome !== 'passed' && progress.hasCopied
    const [signal, limitMs] = stop.signal.aborted
      ? [secondStop.signal, rollbackMs.afterInterrupt]
      : [stop.signal, rollbackMs.otherwise]
    const rollback = isHalfway
      ? await withTimeout(signal, limitMs, limited => printRollback(context, progress, limited))
      : undefined
    if (options.isJson) printJson(io, summaryJson(progress, { ...result, rollback }))
    return exitCodes[result.outcome]
  } finally {
    await fs.promises.rm(directory, { recursive: true, force: true })
    restoreSignals()
  }
}

async function resultOf(context: Context, progress: Progress, stop: AbortController): Promise<Result> {
  const { options, io } = context
  try {
    assertInstalled(options, io.env)
    return {
      outcome: await withCommit(options.commit ?? 'HEAD', context, stop.signal, commit =>
        run(commit, context, progress, stop),
      ),
    }
  } catch (error) {
    if (stop.signal.aborted) {
      const reason = errorMessage(stop.signal.reason)
      io.err(`${reason}, so the deployment has stopped.\n`)
      return { outcome: 'interrupted', error: reason }
    }
    if (errorCode(error) === undefined) throw error
    io.err(errorLines(painter(io.errColor)('red', 'Error'), error))
    return { outcome: 'error', error: errorMessage(error) }
  }
}

async function run(commit: OpenCommit, context: Context, progress: Progress, stop: AbortController): Promise<Outcome> {
  const { options, client, io } = context
  const { checkout, git } = commit
  progress.commit = checkout.commit
  const selection = selectHosts(checkout.hosts, options)
  for (const host of checkout.hosts) progress.states.set(host, selection.skipped.includes(host) ? 'skipped' : 'pending')
  assertCopyable(
    checkout.hosts.filter(host => !selection.skipped.includes(host)),
    options,
  )
  if (options.commit === undefined && (await hasUncommittedChanges(git)))
    progress.object({
      severity: 'warning',
      message: 'common or hosts has changes that are not committed; only the commit is deployed',
    })
  const diagnostics = await checkout.validate(severityPainter(io.errColor))
  if (diagnostics !== undefined) {
    io.err(diagnostics)
    throw new MusterError(
      'DEPLOY_INVALID',
      `the commit ${shortCommit(checkout.commit)} is invalid, so no host gets it`,
      {
        hint: 'correct the files and commit them; a warning counts too, as with "muster validate -strict"',
      },
    )
  }
  const rollout = new Rollout({ ...context, commit, selection, progress, signal: stop.signal })
  if (options.isDryRun) return rollout.run(undefined)
  const lockDeps = { client, commit: checkout.commit, stop, report: progress.note }
  let lock = await DeployLock.acquire(lockDeps)
  if (lock instanceof MusterError) {
    if (selection.first.length === 0)
      throw unwritableLock(
        lock,
        `${lock.hint ?? 'run "muster status"'}; if this commit is the repair, name the hosts that need it with -first`,
      )
    progress.object({
      severity: 'warning',
      message: `the lock cannot be written (${lock.message}), so only the hosts of -first get the commit`,
    })
    const stopped = await rollout.repair()
    if (stopped !== undefined) return stopped
    lock = await lockAfterRepair(lockDeps, Math.min(options.waitMs, maxPatienceMs))
  }
  try {
    return await rollout.run(lock)
  } finally {
    await lock.release()
  }
}

async function lockAfterRepair(deps: LockDeps, waitMs: number): Promise<DeployLock> {
  const deadline = commandClock.monotonic() + waitMs
  deps.report('Waiting: the cluster must recover before the lock can be written')
  for (;;) {
    const lock = await DeployLock.acquire(deps)
    if (lock instanceof DeployLock) return lock
    if (commandClock.monotonic() >= deadline)
      throw unwritableLock(
        lock,
        'the hosts of -first have the commit; restart their agents if they need it, and run the command again',
      )
    await pause(commandClock, lockRetryMs, deps.stop.signal)
  }
}

const unwritableLock = (cause: MusterError, hint: string): MusterError =>
  new MusterError('DEPLOY_NO_LOCK', `the lock cannot be written: ${cause.message}`, { hint, cause })

async function printRollback(context: Context, progress: Progress, signal: AbortSignal): Promise<string | undefined> {
  progress.print(hostLines(progress))
  const rollback = await rollbackCommand(context, progress, signal)
  const token = context.flags.values.has('token') ? ', with your -token' : ''
  const advice = `\nNothing is rolled back. ${nextStep(progress)}`
  progress.print(
    rollback === undefined ? `${advice}.\n` : `${advice}, or roll back${token}:\n  ${printableLines(rollback)}\n`,
  )
  return rollback
}
