// Connects a deployment to the terminal and the agent: signals, output and the exit code.
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { DeploymentRecord, planRollback, runDeployment, type DeployDeps } from '../../deploy/index.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { errorCode, errorMessage, MusterError } from '../../lib/errors.js'
import { printableLines } from '../../lib/text/printable.js'
import { trapStopSignals } from '../lock/stop-signals.js'
import { errorLines } from '../output/error-lines.js'
import { printJson, wantsJson } from '../output/format.js'
import type { Io } from '../output/io.js'
import { painter } from '../output/style.js'
import { ApiCluster } from './api-cluster.js'
import type { Invocation } from './invocation.js'
import { DeployLock } from './lock.js'
import { Printer } from './printer.js'
import { rollbackCommand } from './rollback-command.js'
import { hostLines, nextStep, passedLine, summaryJson, type Result } from './summary.js'

const exitCodes: Readonly<Record<Result['outcome'], number>> = {
  'passed': 0,
  'planned': 0,
  'rejected': 1,
  'interrupted': 1,
  'error': 1,
  'drift': 2,
  'would-lose-names': 2,
  'failed': 2,
  'needs-restart': 2,
}

/** How long the flags of a rollback may take to work out, in ms. */
const rollbackMs = { afterInterrupt: 5000, otherwise: 300_000 }

/** Resolves with the exit code. */
export async function deploy({ request, flags, client, io }: Invocation): Promise<number> {
  const isJson = wantsJson(flags)
  if (!request.isDryRun) io.detachOutput?.()
  const stop = closingController()
  const secondStop = new AbortController()
  const restoreSignals = trapStopSignals(() => {
    if (stop.signal.aborted) secondStop.abort()
    else stop.abort(new MusterError('DEPLOY_INTERRUPTED', 'Interrupted'))
  })
  const directory = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'muster-deploy-')))
  try {
    const record = new DeploymentRecord()
    const printer = new Printer(io, isJson, record)
    const deps: DeployDeps = {
      request,
      cluster: options => new ApiCluster({ ...options, client, io }),
      acquireLock: commit => DeployLock.acquire({ client, commit, stop, report: printer.note }),
      reporter: printer,
      directory,
      signal: stop.signal,
    }
    const result = await resultOf(deps, record, io)
    if (result.outcome === 'passed') printer.print(passedLine(record, printer.paint))
    let rollback: string | undefined
    if (result.outcome !== 'passed' && record.hasCopied) {
      printer.print(hostLines(record, printer.paint))
      const isStopped = stop.signal.aborted
      const planned = await withTimeout(
        isStopped ? secondStop.signal : stop.signal,
        isStopped ? rollbackMs.afterInterrupt : rollbackMs.otherwise,
        signal => planRollback({ ...deps, signal }, record),
      )
      rollback = planned && rollbackCommand(planned, flags, record)
      printer.print(advice(record, rollback, flags.values.has('token')))
    }
    if (isJson) printJson(io, summaryJson(record, { ...result, rollback }))
    return exitCodes[result.outcome]
  } finally {
    await fs.promises.rm(directory, { recursive: true, force: true })
    restoreSignals()
  }
}

async function resultOf(deps: DeployDeps, record: DeploymentRecord, io: Io): Promise<Result> {
  try {
    return { outcome: await runDeployment(deps, record) }
  } catch (error) {
    if (deps.signal.aborted) {
      const reason = errorMessage(deps.signal.reason)
      io.err(`${reason}, so the deployment has stopped.\n`)
      return { outcome: 'interrupted', error: reason }
    }
    if (errorCode(error) === undefined) throw error
    io.err(errorLines(painter(io.errColor)('red', 'Error'), error))
    return { outcome: 'error', error: errorMessage(error) }
  }
}

function advice(record: DeploymentRecord, rollback: string | undefined, hasToken: boolean): string {
  const start = `\nNothing is rolled back. ${nextStep(record)}`
  if (rollback === undefined) return `${start}.\n`
  return `${start}, or roll back${hasToken ? ', with your -token' : ''}:\n  ${printableLines(rollback)}\n`
}
