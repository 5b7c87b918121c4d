// @requires etcd
import { spawn, type ChildProcess } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { isLoopback } from '../../src/lib/net/listen.js'
import { hostPort } from '../../src/lib/net/host-port.js'
import { withoutNodeOptions, program, writeConf } from './agent-process.js'
import { digAt, type DigResult } from './dig.js'
import { isListening } from './listening.js'
import type { AgentHost } from './agent-host.js'
import { killAll, processesOf } from './processes.js'
import { run, type RunResult } from './run.js'
import { until } from './until.js'

export interface ClusterAgentOptions {
  readonly name: string
  readonly host: AgentHost
  /** Contains the agent's `conf`, `data` and `log`. */
  readonly directory: string
  /** Overrides the data directory. */
  readonly dataDir?: string | undefined
  /** `unconfigured` passes no `-server` flag. */
  readonly role: 'server' | 'client' | 'unconfigured'
  /** Passes neither a name nor an address, so that the agent chooses them, as it does in the packages. */
  readonly isPackaged?: boolean
  /** `bootstrap_expect` of a server. */
  readonly expect?: number
  readonly flags?: readonly string[]
  /** Files of the conf directory. Strings are written unchanged, and other values as JSON. */
  readonly conf?: Readonly<Record<string, unknown>>
  /** Runs another program instead of the built one: Consul, or an earlier release. */
  readonly command?: readonly [string, ...string[]] | undefined
  /** Flags for Node.js itself. */
  readonly nodeFlags?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
}

/** An agent on the default ports of its own address. It can be stopped, killed, paused and restarted. */
export class ClusterAgent {
  readonly #options: ClusterAgentOptions
  readonly name: string
  readonly conf: string
  readonly dataDir: string
  /** Can be changed while the agent is stopped, to restart it at another address. */
  host: AgentHost
  /** Extra flags. Like `expect` and `command`, they can be changed while the agent is stopped. */
  flags: readonly string[]
  expect: number | undefined
  command: ClusterAgentOptions['command']
  #child: ChildProcess | undefined
  readonly #log: string

  constructor(options: ClusterAgentOptions) {
    this.#options = options

    this.name = options.name
    this.host = options.host
    this.flags = options.flags ?? []
    this.expect = options.expect
    this.command = options.command
    this.conf = path.join(options.directory, 'conf')
    this.dataDir = options.dataDir ?? path.join(options.directory, 'data')
    this.#log = path.join(options.directory, 'log')
    fs.mkdirSync(this.conf, { recursive: true })
    for (const [name, content] of Object.entries(options.conf ?? {})) this.write(name, content)
  }

  get address(): string {
    return this.host.address
  }
  /** The base URL of the HTTP API. */
  get url(): string {
    return `http://${hostPort(this.address, 8500)}`
  }
  get pid(): number | undefined {
    return this.running ? this.#child?.pid : undefined
  }
  get running(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null
  }
  /** Its stdout and stderr, across all restarts. */
  get output(): string {
    return fs.existsSync(this.#log) ? fs.readFileSync(this.#log, 'utf8') : ''
  }
  /** The PIDs of its etcd: one on a server of a multi-server cluster, otherwise none. */
  get etcd(): readonly number[] {
    return this.#options.role === 'client' ? [] : processesOf([this.dataDir], 'etcd')
  }

  /** Writes a file into the conf directory atomically. */
  write(name: string, content: unknown): void {
    writeConf(path.join(this.conf, name), content)
  }

  /** Starts the agent and resolves once its HTTP API responds. Rejects with its output if it exits first. */
  async start(): Promise<this> {
    const role =
      this.#options.role === 'unconfigured'
        ? []
        : [
            `-server=${this.#options.role === 'server'}`,
            ...(this.expect === undefined ? [] : [`-bootstrap-expect=${this.expect}`]),
          ]
    const identity = [`-node=${this.name}`, `-bind=${this.address}`, `-client=${this.address}`]
    const words = [
      'agent',
      ...(this.#options.isPackaged === true ? [] : identity),
      '-data-dir',
      this.dataDir,
      '-config-dir',
      this.conf,
      ...role,
      ...this.flags,
    ]
    const log = fs.openSync(this.#log, 'a')
    const [executable, ...args] = this.command ?? [process.execPath, ...(this.#options.nodeFlags ?? []), program]
    const child = spawn(...this.host.command(...withoutNodeOptions(executable, [...args, ...words])), {
      stdio: ['ignore', log, log],
      // A test reaches an agent in another network namespace through its HTTP port, with or without ACLs.
      env: { ...process.env, ...(!isLoopback(this.address) && { MUSTER_INSECURE: '1' }), ...this.#options.env },
    })
    fs.closeSync(log)
    this.#child = child
    const exited = (): boolean => !this.running
    await until(`${this.name} listens`, async () => exited() || (await isListening(this.address, 8500)))
    await until(`${this.name} responds`, async () => {
      if (exited()) return true
      // With ACLs, a server that has no catalog waits several seconds for a leader before it responds.
      return await fetch(`${this.url}/v1/agent/self`, { signal: AbortSignal.timeout(15_000) }).then(
        () => true,
        () => false,
      )
    })
    if (!this.running) throw new Error(`${this.name} exited with ${child.exitCode}:\n${this.output}`)
    return this
  }

  /**
   * Sends a signal and resolves with the exit code, which is null if the signal killed the agent. Its etcd may continue
   * to run.
   */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    const child = this.#child
    if (child === undefined || !this.running) return child?.exitCode ?? null
    const exited = new Promise<number | null>(resolve => child.once('exit', resolve))
    // A paused process handles the signal only after SIGCONT.
    child.kill(signal)
    child.kill('SIGCONT')
    return exited
  }

  /** Kills the agent and its etcd at once, as a power failure would. */
  async crash(): Promise<void> {
    const exited = this.stop('SIGKILL')
    killAll(this.etcd)
    await exited
    killAll(this.etcd)
  }

  /** Suspends the agent and its etcd until `resume`. */
  pause(): void {
    this.#signal('SIGSTOP')
  }
  /** Suspends the agent, but not its etcd. */
  pauseAgent(): void {
    this.#child?.kill('SIGSTOP')
  }
  resume(): void {
    this.#signal('SIGCONT')
  }

  /** Requests an uncompressed response, which saves CPU on both sides. */
  api(target: string, init: RequestInit = {}): Promise<Response> {
    const headers = new Headers(init.headers)
    headers.set('accept-encoding', 'identity')
    return fetch(`${this.url}${target}`, { signal: AbortSignal.timeout(60_000), ...init, headers })
  }

  /** Returns the JSON response to a GET. Rejects with the status and body unless the status is 200. */
  async get<T>(target: string): Promise<T> {
    const response = await this.api(target)
    if (response.status !== 200)
      throw new Error(`GET ${target} of ${this.name}: ${response.status} ${await response.text()}`)
    return (await response.json()) as T
  }

  /**
   * Sends a PUT and returns the response body. A string is sent unchanged, other values as JSON. Rejects unless the
   * status is 200.
   */
  async put(target: string, body?: unknown): Promise<string> {
    const response = await this.api(target, {
      method: 'PUT',
      ...(body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) }),
    })
    const text = await response.text()
    if (response.status !== 200) throw new Error(`PUT ${target} of ${this.name}: ${response.status} ${text}`)
    return text
  }

  /** Runs a muster command against this agent. */
  cli(...args: readonly string[]): Promise<RunResult> {
    return run(...withoutNodeOptions(process.execPath, [program, ...args]), {
      env: { MUSTER_HTTP_ADDR: '', CONSUL_HTTP_ADDR: hostPort(this.address, 8500) },
    })
  }

  dig(...args: readonly string[]): Promise<DigResult> {
    return digAt(this.address, 8600, ...args)
  }

  #signal(signal: NodeJS.Signals): void {
    killAll([...(this.pid === undefined ? [] : [this.pid]), ...this.etcd], signal)
  }
}
