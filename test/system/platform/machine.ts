import { spawn, type ChildProcess } from 'node:child_process'
import { Resolver } from 'node:dns/promises'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import type { Test } from 'tap'
import { until } from '../../support/until.js'

/** How to run muster on an operating system. Paths are those of the test process. */
export interface System {
  readonly name: 'Linux' | 'macOS' | 'Windows'
  readonly node: string
  readonly program: string
  /** The command that runs Windows programs, on Linux. */
  readonly emulator?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
}

export interface Running {
  readonly child: ChildProcess
  /** Its stdout and stderr so far. */
  readonly output: () => string
  readonly exited: Promise<number | null>
}

export interface RunningAgent extends Running {
  api(path: string, init?: RequestInit): Promise<Response>
  /** Runs a command against this agent. */
  cli(...args: string[]): Promise<{ readonly code: number | null; readonly out: string }>
  /** The ports of a service's SRV records. */
  ports(service: string): Promise<number[]>
  /** Waits until a check's output matches, and returns its status. */
  status(id: string, output: RegExp): Promise<string>
  readonly address: string
}

/** A working directory whose name has a space, and the processes that run in it. */
export class Machine {
  readonly system: System
  readonly #root = fs.realpathSync.native(fs.mkdtempSync(path.join(os.tmpdir(), 'muster test ')))
  readonly #started: Running[] = []

  constructor(t: Test, system: System) {
    this.system = system
    t.teardown(async () => {
      for (const { child } of this.#started) child.kill('SIGKILL')
      await Promise.all(this.#started.map(({ exited }) => exited))
      if (!t.passing()) for (const one of this.#started) t.comment(one.output().replaceAll('\r', ''))
      fs.rmSync(this.#root, { recursive: true, force: true, maxRetries: 10 })
    })
  }

  /** The absolute path of a file as the system's programs write it. */
  path(name: string): string {
    const file = path.resolve(this.#root, name)
    return this.system.emulator === undefined ? file : `Z:${file.replaceAll('/', '\\')}`
  }

  /** The path of a file for the test process. */
  localPath(name: string): string {
    return path.join(this.#root, name)
  }

  /** Writes a string unchanged, and any other value as JSON. Returns its {@link path}. */
  write(name: string, content: unknown): string {
    fs.mkdirSync(path.dirname(this.localPath(name)), { recursive: true })
    const text = typeof content === 'string' ? content : JSON.stringify(content)
    fs.writeFileSync(this.localPath(name), text, { mode: 0o600 })
    return this.path(name)
  }

  /** Returns '' for a missing file. */
  read(name: string): string {
    return fs.existsSync(this.localPath(name)) ? fs.readFileSync(this.localPath(name), 'utf8') : ''
  }

  /** Writes a Node.js script, and returns the program and arguments that run it. */
  script(name: string, source: string): string[] {
    return [this.path(this.system.node), this.write(`scripts/${name}.cjs`, source)]
  }

  /** Starts muster. */
  start(args: readonly string[], env?: Readonly<Record<string, string>>): Running {
    return this.startProgram([this.system.node, this.path(this.system.program), ...args], env)
  }

  /** The output goes to a file, because Node.js under Wine cannot write to a pipe of Linux. */
  startProgram(argv: readonly string[], env: Readonly<Record<string, string>> = {}): Running {
    const log = `output-${this.#started.length}.txt`
    const output = fs.openSync(this.localPath(log), 'a')
    const [command = '', ...words] = [this.system.emulator ?? [], argv].flat()
    const child = spawn(command, words, {
      cwd: this.#root,
      env: { ...process.env, NODE_OPTIONS: '', ...this.system.env, ...env },
      stdio: ['ignore', output, output],
    })
    fs.closeSync(output)
    const exited = new Promise<number | null>((resolve, reject) => child.once('exit', resolve).once('error', reject))
    const running = { child, exited, output: () => this.read(log) }
    this.#started.push(running)
    return running
  }

  async run(args: readonly string[], env?: Readonly<Record<string, string>>) {
    const running = this.start(args, env)
    return { code: await running.exited, out: running.output() }
  }

  /** The arguments of an agent on the directories `conf` and `data`, and on free ports. */
  agentArgs(...flags: string[]): string[] {
    const directories = [`-config-dir=${this.path('conf')}`, `-data-dir=${this.path('data')}`]
    return ['agent', ...directories, '-node=laptop', '-bind=127.0.0.1', '-http-port=0', '-dns-port=0', ...flags]
  }

  /** @param token is sent with every request and command */
  async startAgent(flags: readonly string[] = [], token = ''): Promise<RunningAgent> {
    fs.mkdirSync(this.localPath('conf'), { recursive: true })
    const running = this.start(this.agentArgs(...flags))
    const banner = (): RegExpExecArray | null => /HTTP: (\d+),.*DNS: (\d+)\)[^]*Log data/.exec(running.output())
    await until('the agent has started', () => banner() !== null || running.child.exitCode !== null)
    const [, http, dns] = banner() ?? []
    if (http === undefined) throw new Error(`the agent exited:\n${running.output()}`)
    const address = `127.0.0.1:${http}`
    const resolver = new Resolver({ timeout: 2000, tries: 1 })
    resolver.setServers([`127.0.0.1:${dns}`])
    const api: RunningAgent['api'] = (url, init) =>
      fetch(`http://${address}${url}`, { ...init, headers: { 'X-Consul-Token': token } })
    const checkOf = async (id: string) =>
      ((await (await api('/v1/agent/checks')).json()) as Record<string, { Status: string; Output: string }>)[id]
    return {
      ...running,
      address,
      api,
      cli: (...args) => this.run(args, { CONSUL_HTTP_ADDR: address, CONSUL_HTTP_TOKEN: token }),
      ports: async service => (await resolver.resolveSrv(`${service}.service.consul`)).map(({ port }) => port),
      status: (id, output) =>
        until(`the output of ${id} matches ${output}`, async () => {
          const check = await checkOf(id)
          if (check !== undefined && output.test(check.Output)) return check.Status
          throw new Error(JSON.stringify(check))
        }),
    }
  }
}
