// Runs the installed git. Names of objects travel through its standard input, or follow `--end-of-options`.
import { once } from 'node:events'
import { readAtMost } from '../../lib/data/read-at-most.js'
import { MusterError } from '../../lib/errors.js'
import { spawn, type ChildProcess } from '../../lib/process/spawn.js'
import { TailBuffer } from '../../lib/process/tail-buffer.js'
import { withoutRequestSecrets } from '../../lib/text/request-secrets.js'

const maxErrorBytes = 2000

export interface GitObject {
  readonly id: string
  readonly content: Buffer
}

export interface GitResult {
  readonly code: number | null
  readonly out: string
  readonly err: string
}

/** Where git runs. */
export interface GitContext {
  readonly cwd: string
  readonly env: NodeJS.ProcessEnv
}

export class Git {
  readonly #io: GitContext
  readonly #signal: AbortSignal
  #reader: ObjectReader | undefined

  constructor(io: GitContext, signal: AbortSignal) {
    this.#io = io
    this.#signal = signal
  }

  /** Resolves with the output. @throws MusterError DEPLOY_GIT, with git's own reason */
  async run(args: readonly string[], input = '', variables: GitContext['env'] = {}): Promise<string> {
    const { code, out, err } = await this.attempt(args, input, variables)
    if (code === 0) return out
    throw new MusterError('DEPLOY_GIT', `git ${args[0]} failed: ${err}`)
  }

  /** Like {@link run}, and resolves whatever the exit code is. */
  async attempt(args: readonly string[], input = '', variables: GitContext['env'] = {}): Promise<GitResult> {
    this.#signal.throwIfAborted()
    const child = this.#start(args, variables)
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
      this.#signal.throwIfAborted()
      return { code: child.exitCode, out, err: withoutRequestSecrets(err.trim()) }
    } finally {
      this.#signal.removeEventListener('abort', stop)
    }
  }

  /** Resolves with undefined if the name is unknown or ambiguous. Only one read may be in flight. */
  async read(name: string): Promise<GitObject | undefined> {
    this.#signal.throwIfAborted()
    if (/[\r\n\0]/.test(name)) return undefined
    this.#reader ??= new ObjectReader(this.#start(['cat-file', '--batch']))
    return this.#reader.read(name)
  }

  /** A later read starts git again, and so sees what a fetch has changed. */
  close(): void {
    this.#reader?.close()
    this.#reader = undefined
  }

  #start(args: readonly string[], variables: GitContext['env'] = {}): ChildProcess {
    const { cwd, env } = this.#io
    const child = spawn('git', args, {
      cwd,
      env: { ...env, GIT_OPTIONAL_LOCKS: '0', ...variables },
      stdio: ['pipe', 'pipe', 'pipe'],
    })
    // The exit code, or the end of the output, reports the failure.
    child.stdin?.on('error', () => undefined)
    return child
  }
}

/** Reads many objects from one process, because 500 hosts can have 500 bases. */
class ObjectReader {
  readonly #child: ChildProcess
  readonly #chunks: AsyncIterator<Buffer, undefined> | undefined
  readonly #errors = new TailBuffer(maxErrorBytes)
  readonly #closed: Promise<unknown>
  #buffer: Buffer = Buffer.alloc(0)

  constructor(child: ChildProcess) {
    this.#child = child.on('error', () => child.stdout?.destroy())
    this.#chunks = child.stdout?.[Symbol.asyncIterator]()
    this.#closed = once(child, 'close').catch(() => undefined)
    child.stderr?.on('data', (chunk: Buffer) => {
      this.#errors.push(chunk)
    })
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
    this.#child.stderr?.destroy()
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
      if (chunk === undefined) {
        await this.#closed
        throw new MusterError('DEPLOY_GIT', `git cat-file failed: ${withoutRequestSecrets(this.#errors.text().trim())}`)
      }
      parts.push(chunk)
      total += chunk.length
    }
    this.#buffer = Buffer.concat(parts)
  }
}
