// @requires unshare curl
import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import type { Host } from '../../support/net.js'
import { run } from '../../support/run.js'
import { until } from '../../support/until.js'
import { LockCandidate } from './lock-candidate.js'
import { Observer, type Lookup } from './observer.js'
import type { Transcript } from './transcript.js'

const enterMachine = `cd "$0" && cat hostname > /proc/sys/kernel/hostname \\
  && mount --bind boot-id /proc/sys/kernel/random/boot_id && export HOME="$0/home" PATH="$0/bin:$PATH" && exec "$@"`

/** Makes the agent log the size of its live heap when it gets SIGWINCH. A V8 flag at the start would slow it down. */
const heapFlag = `--import=data:text/javascript,process.on('SIGWINCH', () => {
  process.getBuiltinModule('v8').setFlagsFromString('--expose-gc');
  process.getBuiltinModule('vm').runInNewContext('gc()');
  console.log('heap', process.memoryUsage().heapUsed) })`

export interface CommandOptions {
  readonly token?: string
  /** For commands whose purpose is to print a secret. */
  readonly printsSecret?: boolean
}

export interface CommandResult {
  readonly code: number | null
  readonly out: string
  /** Both output streams. */
  readonly text: string
}

/** A host with its own name, boot ID and disk, on which an agent and an application run. */
export class Machine {
  readonly agent: ClusterAgent
  readonly directory: string
  /** The token of its application. */
  readonly token: string
  /** The secrets that its agent may know. */
  readonly secrets = new Set<string>()
  /** The application, which runs from the boot until the machine is shut down. */
  observer: Observer | undefined
  /** The application's lookups that have not been checked yet, including those from before a reboot. */
  readonly lookups: Lookup[] = []
  readonly lock: LockCandidate
  #host: Host
  #lastCommandAt = 0
  readonly #transcript: Transcript

  constructor(agent: ClusterAgent, host: Host, token: string, transcript: Transcript) {
    this.agent = agent
    this.directory = path.dirname(agent.conf)
    this.token = token
    this.secrets.add(token)
    this.lock = new LockCandidate(agent, token)
    this.#transcript = transcript
    this.host = this.#host = host
    for (const name of ['bin', 'home']) fs.mkdirSync(this.path(name))
    fs.writeFileSync(this.path('hostname'), 'localhost')
    fs.writeFileSync(this.path('boot-id'), '')
  }

  get host(): Host {
    return this.#host
  }

  set host(host: Host) {
    this.#host = host
    const wrapper = ['--uts', '--mount', 'sh', '-c', enterMachine, this.directory]
    this.agent.host = {
      address: host.address,
      command: (program, args) => host.command('unshare', [...wrapper, program, ...args]),
    }
  }

  path(file: string): string {
    return path.join(this.directory, file)
  }

  read(file: string): string {
    return fs.readFileSync(this.path(file), 'utf8')
  }

  /** Takes effect for the agent at its next start. */
  installProgram(program: string): void {
    this.#note(`# install ${program}`)
    this.agent.command = [process.execPath, heapFlag, program]
    const script = `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`
    fs.writeFileSync(this.path('bin/muster'), script, { mode: 0o755 })
  }

  /** Runs a shell command as root, in the directory that contains `conf` and `data`. */
  async attempt(command: string, { token = '', printsSecret = false }: CommandOptions = {}): Promise<CommandResult> {
    this.#note(command)
    const env = { MUSTER_HTTP_TOKEN: token, NODE_OPTIONS: '', XDG_CONFIG_HOME: '' }
    const { code, out, err } = await run(...this.agent.host.command('sh', ['-ec', command]), { env, timeout: 150_000 })
    this.#lastCommandAt = performance.now()
    this.#transcript.addOutput(command, printsSecret ? err : out + err)
    return { code, out: out.trim(), text: (out + err).trim() }
  }

  /** Like `attempt`, but rejects unless the command succeeds. Resolves with its standard output. */
  async sh(command: string, options?: CommandOptions): Promise<string> {
    const { code, out, text } = await this.attempt(command, options)
    if (code !== 0) throw new Error(`"${command}" on ${this.agent.name} exited with ${code}: ${text}`)
    return out
  }

  /** Overwrites a file in place. Values other than strings are written as JSON. */
  write(file: string, content: unknown): Promise<string> {
    return this.sh(`printf %s '${typeof content === 'string' ? content : JSON.stringify(content)}' > ${file}`)
  }

  /**
   * Makes an edit a change of its own. The agent treats edits within three seconds as one change, and holds back the
   * removals of a change that makes a file invalid.
   */
  async separately(edit: () => Promise<unknown>): Promise<void> {
    const pause = async (): Promise<void> => {
      this.#note('sleep 4')
      await sleep(Math.max(0, this.#lastCommandAt + 4000 - performance.now()))
    }
    await pause()
    await edit()
    await pause()
  }

  /** Sends a PUT, by default with the application's token. */
  put(target: string, body: unknown = {}, options?: CommandOptions): Promise<string> {
    const curl = `curl -sS --noproxy '*' --fail-with-body -X PUT -H "X-Consul-Token: $MUSTER_HTTP_TOKEN"`
    return this.sh(`${curl} '127.0.0.1:8500${target}' -d '${JSON.stringify(body)}'`, { token: this.token, ...options })
  }

  async start(): Promise<void> {
    this.#note('systemctl start muster')
    await this.agent.start()
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.#note(`systemctl kill --kill-whom=main -s ${signal} muster`)
    await this.agent.stop(signal)
  }

  async restart(): Promise<void> {
    await this.stop('SIGUSR2')
    await this.start()
  }

  async boot(): Promise<void> {
    this.#note(`# power on, at ${this.host.address}`)
    fs.writeFileSync(this.path('boot-id'), `${randomUUID()}\n`)
    await run(...this.host.command('ip', ['link', 'set', 'eth0', 'up']))
    await this.start()
    this.observer = new Observer(this.agent, this.token, this.lookups)
    this.lock.boot()
  }

  /** The link goes down first, so that the other machines see silence instead of closed connections. */
  async cutPower(): Promise<void> {
    this.#note('# power off')
    await run(...this.host.command('ip', ['link', 'set', 'eth0', 'down']))
    await Promise.all([this.agent.crash(), this.lock.cutPower(), this.observer?.stop()])
    this.observer = undefined
  }

  async shutDown(): Promise<void> {
    await this.stop()
    await this.cutPower()
  }

  /** In bytes, after a garbage collection. */
  async liveHeap(): Promise<number> {
    const { pid, output } = this.agent
    if (pid === undefined) throw new Error(`the agent of ${this.agent.name} does not run`)
    process.kill(pid, 'SIGWINCH')
    return until('the heap is logged', () => Number(/^heap (\d+)/m.exec(this.agent.output.slice(output.length))?.[1]))
  }

  #note(command: string): void {
    this.#transcript.add(`${this.agent.name}$ ${command}`)
  }
}
