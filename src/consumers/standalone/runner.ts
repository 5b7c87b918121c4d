import type { TemplateStatus } from '../../model/consumers/templates.js'
import { commandEnv, Templates } from '../template/index.js'
import { commandClock } from '../../lib/async/clock.js'
import { deferred } from '../../lib/async/deferred.js'
import { untilAborted } from '../../lib/async/light-signal.js'
import { nextTurn } from '../../lib/async/next-turn.js'
import { errorMessage } from '../../lib/errors.js'
import { ServiceManager } from '../../lib/process/service-manager.js'
import { assertSupported, platform, type ControlRequest } from '../../lib/platform/index.js'
import { baselineFile, baselineFiles, failoverFiles } from './record-files.js'
import { ConnectionPool } from './connection-pool.js'
import type { ProcessFiles } from './process-files.js'
import { forwardedSignals, Supervisor } from './supervisor.js'
import type { RunSettings, AgentConnection } from './types.js'

const { stopSignals } = platform.processes

interface RunnerDeps {
  readonly env: NodeJS.ProcessEnv
  /** Aborted on the first signal that stops the process. */
  readonly interrupted: () => AbortSignal
  /** Gets the output of a dry run. */
  readonly print: (destination: string, output: Buffer) => void
  readonly files: ProcessFiles
  /** Reads the configuration again. Throws if it is invalid. */
  readonly reread: (previous: RunSettings) => Promise<{ settings: RunSettings; connection: AgentConnection }>
}

/** Whether the template has been rendered, or cannot be, and its command has been tried. */
const isFinished = ({ state, isTransient, isCommandPending, lastCommand, lastRender }: TemplateStatus): boolean =>
  (lastRender !== undefined || (state === 'failed' && !isTransient))
  && (!isCommandPending || (lastCommand?.failure ?? '') !== '')

/** One run of `muster template`: its templates, its child process and its signals. */
export class TemplateCommandRunner {
  readonly #deps: RunnerDeps
  readonly #once: boolean
  readonly #env: NodeJS.ProcessEnv
  readonly #pool: ConnectionPool
  readonly #templates: Templates
  readonly #supervisor: Supervisor
  readonly #serviceManager: ServiceManager
  readonly #exit = deferred<number>()
  #settings: RunSettings
  #connection: AgentConnection
  #usesAcls = false
  /** The templates that must finish before the child starts and readiness is reported; undefined once all have. */
  #unfinished: Set<string> | undefined
  #signals: readonly NodeJS.Signals[] = []
  #reloading = Promise.resolve()
  #hasReloadFailed = false
  #isStopping = false

  constructor(settings: RunSettings, connection: AgentConnection, deps: RunnerDeps) {
    const { files } = deps
    const { once, dry } = settings
    const { log } = files
    const definitions = [...settings.templates.values()].map(({ definition }) => definition)
    if (once && !dry && definitions.some(({ command, commandTimeout }) => command.length > 0 && commandTimeout === 0))
      assertSupported(
        'background-command',
        'a command_timeout of 0 with -once',
        'set a timeout: the command would end when muster exits',
      )
    this.#deps = deps
    this.#once = once
    this.#env = Object.fromEntries(
      Object.entries(deps.env).map(([name, value]) => [platform.processes.variableName(name), value]),
    )
    this.#settings = settings
    this.#connection = connection
    this.#serviceManager = new ServiceManager(this.#env, commandClock)
    this.#supervisor = new Supervisor(commandClock, log)
    this.#pool = new ConnectionPool(async (...request) => {
      const response = await this.#connection.get(...request)
      this.#usesAcls ||= response.usesAcls
      return response
    }, commandClock)
    this.#templates = new Templates({
      api: this.#pool.get,
      clock: commandClock,
      log,
      logsData: true,
      echoes: true,
      nodeName: undefined,
      once,
      watchesSources: !once,
      retry: settings.retry,
      print: dry ? deps.print : undefined,
      env: this.#env,
      connectionEnv: () => this.#connection.env,
      baselines: baselineFiles(() => this.#usesAcls, log),
      failovers: failoverFiles(log),
      howToAccept: destination => {
        const { reload } = this.#settings.signals
        return once || reload === 'none' ? `delete ${baselineFile(destination)}` : `send ${reload}`
      },
      onEvent: (event, destination) => {
        if (event === 'status') this.#onStatus(destination)
      },
      onChanged: writtenAt => {
        if (!once) this.#supervisor.changed(writtenAt)
      },
    })
  }

  /** Resolves with the exit code. */
  async run(): Promise<number> {
    this.#serviceManager.showProblems(this.#deps.files.log, () => this.#problems())
    platform.processes.receiveRequests(this.#onRequest, error => {
      this.#deps.files.log.warn('cannot receive reload and stop requests', { error: errorMessage(error) })
    })
    this.#apply()
    // Wait one event loop turn, so that the listener that knows the actual signal runs first.
    void untilAborted(this.#deps.interrupted())
      .then(nextTurn)
      .then(() => {
        this.#onSignal('SIGINT')
      })
    void this.#supervisor.exited.then(this.#exit.resolve)
    // A template without queries has nothing else that keeps the process alive.
    const keepAlive = setInterval(() => undefined, 3_600_000)
    const code = await this.#exit.promise
    this.#isStopping = true
    await this.#supervisor.stop('SIGINT')
    this.#listenTo([])
    this.#serviceManager.close()
    await this.#closeTemplates()
    clearInterval(keepAlive)
    return code
  }

  /** The problem codes that an agent would report in this state. */
  #problems(): string {
    const states = this.#templates.statuses().map(({ state }) => state)
    const codes = (['failed', 'waiting'] as const)
      .filter(state => states.includes(state))
      .map(state => `template-${state}`)
    return [...codes, ...(this.#hasReloadFailed ? ['config-error'] : [])].join(', ')
  }

  #closeTemplates(): Promise<void> {
    this.#pool.close()
    return this.#templates.close()
  }

  #apply(): void {
    const { templates, signals, exec } = this.#settings
    const controlSignals = [signals.kill, this.#once ? 'none' : signals.reload].filter(signal => signal !== 'none')
    this.#listenTo([...controlSignals, ...stopSignals, ...(exec === undefined ? [] : forwardedSignals)])
    this.#unfinished = new Set(templates.keys())
    this.#templates.update(templates)
    for (const destination of templates.keys()) this.#onStatus(destination)
    this.#continueIfFinished()
  }

  #listenTo(signals: readonly NodeJS.Signals[]): void {
    const previous = this.#signals
    this.#signals = [...new Set(signals)]
    for (const signal of this.#signals) if (!previous.includes(signal)) process.on(signal, this.#onSignal)
    for (const signal of previous) if (!signals.includes(signal)) process.off(signal, this.#onSignal)
  }

  readonly #onSignal = (signal: NodeJS.Signals): void => {
    const { reload, kill } = this.#settings.signals
    if (signal === reload && !this.#once) {
      this.#requestReload()
    } else if (![kill, 'SIGTERM', ...stopSignals].includes(signal)) {
      this.#supervisor.forward(signal)
    } else if (!this.#isStopping) {
      this.#isStopping = true
      // consul-template sends SIGINT on its kill signal, and forwards any other.
      void this.#supervisor.stop(signal === kill ? 'SIGINT' : signal).then(code => {
        this.#exit.resolve(code ?? (this.#once ? 1 : 0))
      })
    }
  }

  #requestReload(): void {
    this.#reloading = this.#reloading.then(() => this.#reload())
  }

  readonly #onRequest = (request: ControlRequest): void => {
    if (request === 'stop') this.#onSignal('SIGTERM')
    else if (!this.#once) this.#requestReload()
  }

  async #reload(): Promise<void> {
    const { files, reread } = this.#deps
    try {
      const { settings, connection } = await reread(this.#settings)
      if (this.#isStopping) return
      files.update(settings.log, settings.pidFile)
      this.#settings = settings
      this.#connection = connection
      this.#templates.reload(settings.retry)
      this.#apply()
      this.#hasReloadFailed = false
      files.log.info('configuration reloaded')
    } catch (error) {
      this.#hasReloadFailed = true
      files.log.error('reload failed; the running templates stay', { error: errorMessage(error) })
    }
  }

  #onStatus(destination: string): void {
    const status = this.#templates.statusOf(destination)
    if (status === undefined) return
    if (status.isInvalid && this.#settings.templates.get(destination)?.definition.errorFatal === true)
      this.#exit.resolve(1)
    else if (isFinished(status) && (this.#once || status.lastRender !== undefined)) {
      this.#unfinished?.delete(destination)
      this.#continueIfFinished()
    }
  }

  #continueIfFinished(): void {
    if (this.#unfinished?.size !== 0) return
    this.#unfinished = undefined
    const { exec } = this.#settings
    const hasFailed = this.#templates.statuses().some(({ state }) => state !== 'ok')
    if (this.#once && (exec === undefined || hasFailed)) {
      this.#exit.resolve(hasFailed ? 1 : 0)
      return
    }
    if (this.#once) void this.#closeTemplates()
    this.#supervisor.update(exec && { exec, env: commandEnv(this.#env, this.#connection.env, exec.env) })
    this.#serviceManager.started()
  }
}
