import { commandClock, systemClock } from '../../lib/async/clock.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { fileOfError, isDiskFailure, writeRemedy } from '../../lib/fs/failed-writes.js'
import { flagIsSet, type ParsedFlags } from '../../lib/process/flags.js'
import { pause } from '../../lib/async/pause.js'
import { report, unusableValue, type Settings } from '../../config/index.js'
import { createLogHub, type Logger, type LogHub } from '../../lib/telemetry/index.js'
import { banner } from './banner.js'
import { assertKeyUsable } from '../startup/keyring-file.js'
import { startDaemon, type Daemon } from '../daemon.js'
import { revertToSingleServer, isClusterOnlyError } from '../roles/revert-to-single-server.js'
import { MoveFailures } from '../roles/move-failures.js'
import { warnIfDataDirShared } from '../startup/data-dir.js'
import { EarlyLog } from './early-log.js'
import { BufferedOutput } from './buffered-output.js'
import { writePidFile } from './pid-file.js'
import { ConfigRejectedError, readStartConfig, type StartConfig } from '../startup/read-config.js'
import { Lifecycle, withRestarts } from './lifecycle.js'
import { ServiceManager } from '../../lib/process/service-manager.js'
import { sandboxHint } from '../../lib/process/systemd-sandbox.js'
import { ignoreOutputErrors } from '../../lib/process/standard-streams.js'
import type { ProcessDeps } from '../roles/role.js'

/** Where the agent writes before its log is open. */
export interface DaemonIo {
  out(text: string): void
  err(text: string): void
  readonly color: boolean
}

/**
 * Runs an agent until it is stopped and resolves with the exit code: 0 after a graceful leave or `muster stop`, 1 after
 * any other stop (as in Consul) or a failed start.
 */
export async function runAgent(flags: ParsedFlags, io: DaemonIo): Promise<number> {
  ignoreOutputErrors()
  if (flagIsSet(flags, 'dry-run')) return dryRun(flags, io)
  const manager = new ServiceManager(process.env, systemClock)
  const moveFailures = new MoveFailures(systemClock)
  const history = { hasChangedAddress: false }
  try {
    return await withRestarts(() => runOnce(flags, io, { manager, moveFailures, history }))
  } finally {
    manager.close()
  }
}

/** Safe beside a running agent, so that a package can find out whether to restart it. */
async function dryRun(flags: ParsedFlags, io: DaemonIo): Promise<number> {
  const config = tryReadConfig(flags, new EarlyLog(), io)
  if (config === undefined) return 1
  await config.persistence.discard()
  // An agent starts with such a value if it has stored it, but then applies no edit of its file.
  const diagnostics = config.initial.load.diagnostics.filter(({ code }) => code === unusableValue)
  if (diagnostics.length > 0)
    io.err(report('text', { diagnostics, files: config.initial.load.files.map(file => file.path) }))
  try {
    assertKeyUsable(config.settings)
    return diagnostics.length > 0 ? 1 : 0
  } catch (error) {
    printError(error, io)
    return 1
  }
}

/** State that survives an in-process restart. */
interface ProcessState extends Pick<ProcessDeps, 'history' | 'moveFailures'> {
  readonly manager: ServiceManager
}

/** Runs the agent once. Resolves with the exit code, or 'restart' if the agent must restart. */
async function runOnce(flags: ParsedFlags, io: DaemonIo, shared: ProcessState): Promise<number | 'restart'> {
  const { manager, moveFailures, history } = shared
  const earlyLog = new EarlyLog()
  const lifecycle = new Lifecycle(earlyLog.child('agent'))
  const config = tryReadConfig(flags, earlyLog, io)
  if (config === undefined) {
    lifecycle.close()
    return 1
  }
  const { settings } = config
  const output = new BufferedOutput(process.stdout)
  const logs = tryOpenLog(config, output, io)
  if (logs === undefined) {
    lifecycle.close()
    return 1
  }
  earlyLog.flushTo(logs.root)
  let removePidFile: (() => void) | undefined
  let started = false
  try {
    if (settings.pidFile !== '') removePidFile = writePidFile(settings.pidFile)
    warnIfScriptChecksExposed(settings, logs)
    warnIfDataDirShared(settings.dataDir, logs.root.child('agent'))
    const daemon = await startDaemon({
      config,
      logs,
      moveFailures,
      history,
      isService: manager.isPresent,
      clock: systemClock,
      random: Math.random,
      ...controlsOf(lifecycle, io),
    })
    started = true
    // A start that fails because an agent is running must not delete that agent's log.
    logs.pruneFiles()
    lifecycle.markRunning(daemon)
    if (!settings.log.json) io.out(bannerOf(daemon, config))
    output.release()
    announceStart(daemon, manager, logs.root.child('agent'))
    return await untilStopped(daemon, logs, lifecycle)
  } catch (error) {
    output.release()
    if (isClusterOnlyError(error) && revertToSingleServer({ config, logs, moveFailures }, error)) return 'restart'
    printError(error, io)
    return 1
  } finally {
    lifecycle.close()
    removePidFile?.()
    await (started ? config.persistence.close() : config.persistence.discard())
    await logs.close()
  }
}

const controlsOf = (
  lifecycle: Lifecycle,
  io: DaemonIo,
): Pick<ProcessDeps, 'stop' | 'stopOnCommand' | 'restart' | 'restartAtNewAddress' | 'onFatal'> => ({
  stop: () => {
    lifecycle.requestStop('left')
  },
  stopOnCommand: lifecycle.stopOnCommand.bind(lifecycle),
  restart: () => {
    lifecycle.requestStop('restart')
  },
  restartAtNewAddress: () => void lifecycle.restartAtNewAddress(),
  onFatal: error => {
    printError(error, io)
    lifecycle.requestStop('aborted')
  },
})

function announceStart(daemon: Daemon, manager: ServiceManager, log: Logger): void {
  log.info('muster agent running!')
  manager.showProblems(log, () => daemon.problems.summary())
  manager.started()
}

function tryReadConfig(flags: ParsedFlags, earlyLog: EarlyLog, io: DaemonIo): StartConfig | undefined {
  try {
    return readStartConfig(flags, systemClock, earlyLog.child('config'))
  } catch (error) {
    if (!(error instanceof ConfigRejectedError)) {
      if (error instanceof MusterError && error.code === 'USAGE') throw error
      printError(error, io)
      return undefined
    }
    const { diagnostics, files } = error.load
    io.err(report('text', { diagnostics, files: files.map(file => file.path) }))
    io.err(`==> ${error.message}: ${error.hint ?? ''}\n`)
    return undefined
  }
}

function tryOpenLog(config: StartConfig, stream: BufferedOutput, io: DaemonIo): LogHub | undefined {
  try {
    return openLog(config, stream, io)
  } catch (error) {
    void config.persistence.discard()
    printError(error, io)
    return undefined
  }
}

function printError(error: unknown, io: DaemonIo): void {
  const { message, hint: ownHint } = describeError(error)
  io.err(`==> ${message}\n`)
  for (const hint of [ownHint, sandboxHint(error)]) if (hint !== undefined) io.err(`    ${hint}\n`)
}

/** The system error of a write names neither its file nor a remedy. */
function describeError(error: unknown): { readonly message: string; readonly hint: string | undefined } {
  const message = errorMessage(error)
  if (error instanceof MusterError) return { message, hint: error.hint }
  const file = fileOfError(error)
  if (file === undefined && !isDiskFailure(error)) return { message, hint: undefined }
  return {
    message: `cannot write ${file ?? 'to the data directory'}: ${message}`,
    hint: `${writeRemedy(error)}; the agent cannot run without this write`,
  }
}

function openLog({ settings, initial }: StartConfig, stream: BufferedOutput, io: DaemonIo): LogHub {
  const { level, json, file, rotateBytes, rotateDuration, rotateMaxFiles } = settings.log
  return createLogHub({
    level,
    json,
    stream,
    colors: io.color && !json,
    secrets: initial.load.secrets,
    clock: systemClock,
    ...(file !== '' && { file: { path: file, rotateBytes, rotateDuration, rotateMaxFiles } }),
  })
}

function warnIfScriptChecksExposed(settings: Settings, logs: LogHub): void {
  if (!settings.enableScriptChecks || settings.http.allowWriteHttpFrom.length > 0) return
  logs.root
    .child('agent')
    .warn(
      'anyone who can reach the HTTP port can run commands on this machine: enable_script_checks is on and allow_write_http_from is not set',
      {
        remedy: 'use enable_local_script_checks, which allows scripts in files only',
      },
    )
}

const bannerOf = ({ agent, nodeId, http, dns, cluster }: Daemon, { settings }: StartConfig): string =>
  banner({
    settings,
    nodeId,
    http: http.addresses,
    dns: dns.addresses,
    cluster,
    configPaths: agent.configPaths,
    files: agent.files,
    declared: agent.declared,
    exampleService: exampleService(agent),
    startupMs: performance.now(),
  })

/** Returns a declared service that has no critical check, or `consul`. */
function exampleService(agent: Daemon['agent']): string {
  const healthy = [...agent.declared.services.values()].find(({ definition }) =>
    agent.health.checksOfService(definition.id).every(({ status }) => status !== 'critical'),
  )
  return healthy?.definition.name ?? 'consul'
}

async function untilStopped(daemon: Daemon, logs: LogHub, lifecycle: Lifecycle): Promise<number | 'restart'> {
  const log = logs.root.child('agent')
  const reason = await lifecycle.stopRequested
  if (reason === 'restart') {
    await daemon.close()
    // The next run would know nothing of a request to stop that arrived meanwhile.
    if (!lifecycle.isStopping) return reason
    return lifecycle.isStoppedOnCommand ? 0 : 1
  }
  if (reason === 'left') await drain(daemon.agent.settings.leaveDrainTime, log, lifecycle.forced.signal)
  await daemon.close()
  log.info('stopped')
  // Any program can send a signal, so a supervised agent exits with 1. The service manager then restarts the agent,
  // unless it has sent the signal itself.
  if (lifecycle.isStoppedBySignal && process.env.MUSTER_SUPERVISED === '1') return 1
  return (reason === 'left' || lifecycle.isStoppedOnCommand) && !lifecycle.forced.signal.aborted ? 0 : 1
}

/** Keeps serving for a while after this node has left, so that clients that still query it get responses. */
async function drain(ms: number, log: Logger, forced: AbortSignal): Promise<void> {
  if (ms <= 0 || forced.aborted) return
  log.info('left the cluster; draining requests', { seconds: ms / 1000 })
  await pause(commandClock, ms, forced)
}
