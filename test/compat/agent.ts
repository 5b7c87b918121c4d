import { spawn, type ChildProcess } from 'node:child_process'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { withoutNodeOptions, writeConf } from '../support/agent-process.js'
import { run, type RunResult } from '../support/run.js'
import { until } from '../support/until.js'

interface ReleaseAgentOptions {
  /** Consents to unprotected ports with the variable, which earlier releases ignore. */
  readonly isInsecure?: boolean
  readonly name: string
  /** A loopback address of its own, so that the default ports are free. */
  readonly host: string
  /** Holds `conf` and `data`. The agent only sees relative paths. */
  readonly directory: string
  readonly flags?: readonly string[]
  readonly token?: string | undefined
}

/** An agent that can be stopped, and started again with the program of any release. */
export class ReleaseAgent {
  readonly name: string
  readonly host: string
  readonly directory: string
  output = ''
  /** Can be changed while the agent is stopped. They override the name and the addresses. */
  flags: readonly string[]
  /** Flags for Node.js itself. */
  nodeFlags: readonly string[] = []
  readonly #options: ReleaseAgentOptions
  #child: ChildProcess | undefined

  constructor(options: ReleaseAgentOptions) {
    this.#options = options
    this.name = options.name
    this.host = options.host
    this.directory = options.directory
    this.flags = options.flags ?? []
    fs.mkdirSync(path.join(this.directory, 'conf'), { recursive: true })
  }

  get token(): string {
    return this.#options.token ?? ''
  }

  /** Resolves a path in the agent's directory, such as `data/node-id`. */
  path(name: string): string {
    return path.join(this.directory, name)
  }

  writeConf(file: string, content: unknown): void {
    writeConf(path.join(this.directory, 'conf', file), content)
  }

  /** Resolves once `route` responds with 200. Rejects with the agent's output if it exits first. */
  async start(program: string, route = '/v1/agent/ready'): Promise<void> {
    const { name, host, flags } = this
    const args = [`-node=${name}`, `-bind=${host}`, `-client=${host}`, '-config-dir=conf', '-data-dir=data', ...flags]
    const command = withoutNodeOptions(process.execPath, [...this.nodeFlags, program, 'agent', ...args])
    const env = { ...process.env, ...(this.#options.isInsecure === true && { MUSTER_INSECURE: '1' }) }
    const child = spawn(...command, { cwd: this.directory, env })
    this.#child = child
    this.output = ''
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => (this.output += String(chunk)))
    let hasExited = false
    child.once('close', () => (hasExited = true))
    await until(`${name} responds`, async () => hasExited || (await this.request('GET', route)).ok)
    if (child.exitCode !== null) throw new Error(`${name} exited with ${child.exitCode}: ${this.output}`)
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const child = this.#child
    if (child?.exitCode !== null || child.signalCode !== null) return
    child.kill(signal)
    await once(child, 'exit')
  }

  request(method: string, route: string, body?: unknown, token = this.token): Promise<Response> {
    return fetch(`http://${this.host}:8500${route}`, {
      method,
      // The agent restarts, so a pooled connection could be dead.
      headers: { connection: 'close', ...(token !== '' && { 'x-consul-token': token }) },
      body: body === undefined ? null : typeof body === 'string' ? body : JSON.stringify(body),
    })
  }

  /** The JSON of a successful response; undefined for an empty one. */
  async json<Body>(method: string, route: string, body?: unknown): Promise<Body> {
    const response = await this.request(method, route, body)
    const text = await response.text()
    if (!response.ok) throw new Error(`${this.name}: ${method} ${route}: ${response.status} ${text}`)
    return (text === '' ? undefined : JSON.parse(text)) as Body
  }

  /** The ports in the SRV records of a name, sorted; the resolver's error code when there are none. */
  async ports(name: string): Promise<readonly number[] | string> {
    const resolver = new Resolver({ timeout: 2000, tries: 1 })
    resolver.setServers([`${this.host}:8600`])
    try {
      return (await resolver.resolveSrv(name)).map(({ port }) => port).sort((a, b) => a - b)
    } catch (error) {
      return String((error as NodeJS.ErrnoException).code)
    }
  }

  /** Runs a command of any release against this agent. */
  command(program: string, args: readonly string[]): Promise<RunResult> {
    const env = { MUSTER_HTTP_ADDR: `${this.host}:8500`, MUSTER_HTTP_TOKEN: this.token }
    return run(...withoutNodeOptions(process.execPath, [program, ...args]), { cwd: this.directory, env })
  }
}
