// Runs the installed git. Names of objects travel through its standard input, so that none can become an option.
import { once } from 'node:events'
import { readAtMost } from '../../lib/data/read-at-most.js'
import { MusterError } from '../../lib/errors.js'
import { spawn, type ChildProcess } from '../../lib/process/spawn.js'
import { withoutRequestSecrets } from '../../lib/text/request-secrets.js'

export interface GitObject {
  readonly id: string
  readonly content: Buffer
}

/** Where git runs. */
export interface Place {
  readonly cwd: string
  readonly env: NodeJS.ProcessEnv
}

export class Git {
  readonly #io: Place
  readonly #signal: AbortSignal
  #reader: ObjectReader | undefined

  constructor(io: Place, signal: AbortSignal) {
    this.#io = io
    this.#signal = signal
  }

  /** Resolves with the output. @throws MusterError DEPLOY_GIT */
  async run(args: readonly string[], input = ''): Promise<string> {
    this.#signal.throwIfAborted()
    const child = this.#start(args, 'pipe')
    const stop = (): void => {
      // The programs that git has started may hold its output open.
      for (const stream of [child.stdout, child.stderr]) stream?.destroy()
      child.kill()
    }
    this.#signal.addEventListener('abort', stop)
    try {
      child.stdin?.end(input)
      const read = async (stream: ChildProcess['stdout']) =>
        stream ? (await readAtMost(stream, Infinity)).toString() : ''
      const [out, err] = await Promise.all([read(child.stdout), read(child.stderr), once(child, 'close')])
      if (child.exitCode === 0) return out
      throw new MusterError('DEPLOY_GIT', `git ${args[0]} failed: ${withoutRequestSecrets(err.trim())}`)
    } finally {
      this.#signal.removeEventListener('abort', stop)
    }
  }

  /** Resolves with undefined if the name is unknown or ambiguous. Only one read may be in flight. */
  async read(name: string): Promise<GitObject | undefined> {
    this.#signal.throwIfAborted()
    if (/[\r\n\0]/.test(name)) return undefined
    this.#reader ??= new ObjectReader(this.#start(['cat-file', '--batch'], 'ignore'))
    return this.#reader.read(name)
  }

  /** A later read starts git again, and so sees what a fetch has changed. */
  close(): void {
    this.#reader?.close()
    this.#reader = undefined
  }

  #start(args: readonly string[], stderr: 'pipe' | 'ignore'): ChildProcess {
    const { cwd, env } = this.#io
    const child = spawn('git', args, { cwd, env: { ...env, GIT_OPTIONAL_LOCKS: '0' }, stdio: ['pipe', 'pipe', stderr] })
    // The exit code, or the end of the output, reports the failure.
    child.stdin?.on('error', () => undefined)
    return child
  }
}

/** Reads many objects from one process, because 500 hosts can have 500 bases. */
class ObjectReader {
  readonly #child: ChildProcess
  readonly #chunks: AsyncIterator<Buffer, undefined> | undefined
  #buffer: Buffer = Buffer.alloc(0)

  constructor(child: ChildProcess) {
    this.#child = child.on('error', () => child.stdout?.destroy())
    this.#chunks = child.stdout?.[Symbol.asyncIterator]()
  }

  async read(name: string): Promise<GitObject | undefined> {
    this.#child.stdin?.write(`${name}\n`)
    while (!this.#buffer.includes('\n')) await this.#fill(this.#buffer.length + 1)
    const header = await this.#take(this.#buffer.indexOf('\n') + 1)
    const [, id, size] = /^([\da-f]{40,64}) \w+ (\d+)\n$/.exec(header.toString()) ?? []
    if (id === undefined) return undefined
    return { id, content: (await this.#take(Number(size) + 1)).subarray(0, -1) }
  }

  close(): void {
    this.#child.stdout?.destroy()
    this.#child.kill()
  }

  async #take(length: number): Promise<Buffer> {
    if (this.#buffer.length < length) await this.#fill(length)
    const taken = this.#buffer.subarray(0, length)
    this.#buffer = this.#buffer.subarray(length)
    return taken
  }

  async #fill(length: number): Promise<void> {
    const parts = [this.#buffer]
    for (let total = this.#buffer.length; total < length;) {
      const chunk = (await this.#chunks?.next())?.value
      if (chunk === undefined)
        throw new MusterError('DEPLOY_GIT', 'git cat-file has stopped', { hint: '"git fsck" checks the repository' })
      parts.push(chunk)
      total += chunk.length
    }
    this.#buffer = Buffer.concat(parts)
  }
}
