import { spawn, type ChildProcessByStdio } from 'node:child_process'
import type { Socket } from 'node:net'
import type { Readable, Writable } from 'node:stream'
import type { Command } from './find-muster.js'

/**
 * A process that is killed cannot stop its children, but the kernel closes its pipes. This script therefore runs
 * between the test and the agent. When its input closes, it stops the agent and removes the agent's directory.
 */
const supervisor = `
const [directory, cwd, program, ...args] = process.argv.slice(1)
const agent = require('node:child_process').spawn(program, args, { cwd, stdio: ['ignore', 1, 2] })
const stop = () => {
  agent.kill()
  setTimeout(() => agent.kill('SIGKILL'), 5000)
}
process.stdin.on('close', stop).resume()
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, stop)
agent.on('error', error => console.error(error.message))
agent.on('close', () => {
  require('node:fs').rmSync(directory, { recursive: true, force: true })
  process.exit()
})
`

const maxOutputLength = 16 * 1024

export interface ProcessContext {
  readonly cwd: string
  readonly env: NodeJS.ProcessEnv
}

/** An agent that ends with this process, and then removes its temporary directory. */
export class AgentProcess {
  readonly #child: ChildProcessByStdio<Writable, Readable, Readable>
  readonly #exited: Promise<void>
  #hasExited = false
  #output = ''

  constructor(command: Command, directory: string, { cwd, env }: ProcessContext) {
    this.#child = spawn(process.execPath, ['-e', supervisor, directory, cwd, ...command], { env, stdio: 'pipe' })
    const record = (text: string): void => {
      if (this.#output.length < maxOutputLength) this.#output += text
    }
    for (const stream of [this.#child.stdout, this.#child.stderr]) stream.setEncoding('utf8').on('data', record)
    this.#child.on('error', ({ message }) => {
      record(message)
    })
    this.#exited = new Promise(resolve => {
      this.#child.on('close', () => {
        this.#hasExited = true
        resolve()
      })
    })
    // A test that does not stop its agent still exits.
    for (const handle of this.#handles()) handle.unref()
  }

  get hasExited(): boolean {
    return this.#hasExited
  }

  /** The beginning of what the agent has printed. */
  get output(): string {
    return this.#output
  }

  /** Resolves when the agent has exited and its directory is gone. */
  stop(): Promise<void> {
    for (const handle of this.#handles()) handle.ref()
    this.#child.stdin.destroy()
    return this.#exited
  }

  #handles(): readonly Pick<Socket, 'ref' | 'unref'>[] {
    // The pipes of a child process are sockets.
    return [this.#child, this.#child.stdin, this.#child.stdout, this.#child.stderr] as unknown as Socket[]
  }
}
