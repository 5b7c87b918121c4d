// Copies a commit to one machine.
import fs from 'node:fs'
import path from 'node:path'
import { revisionFileName } from '../../config/index.js'
import { writeFiles, type Trees } from '../../deploy/index.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { MusterError } from '../../lib/errors.js'
import { platform } from '../../lib/platform/index.js'
import { TailBuffer } from '../../lib/process/tail-buffer.js'
import { withoutRequestSecrets } from '../../lib/text/request-secrets.js'
import { failureOf, startChild } from '../../lib/process/child.js'
import type { Io } from '../output/io.js'
import type { Checkout } from './checkout.js'
import { isPlainName, type DeployOptions } from './options.js'

/** A copy may take this long, or as long as `-wait` if that is longer. */
const maxCopyMs = 600_000
/** Between SIGTERM and SIGKILL. */
const graceMs = 2000
const maxOutputBytes = 2000

/**
 * `--checksum` finds an edit that retains the size and the time. The delays let a service move to another file without
 * disappearing during a slow copy.
 */
const rsync = ['rsync', '--recursive', '--relative', '--copy-links', '--checksum', '--perms', '--chmod=a+rX,go-w']
const delays = ['--delay-updates', '--delete-delay']

export interface CopyDeps {
  readonly checkout: Checkout
  readonly trees: Trees
  readonly directory: string
  readonly options: DeployOptions
  readonly io: Pick<Io, 'env' | 'cwd'>
  /** Is awaited between the two copies. */
  readonly beforeRevision: (host: string) => Promise<void>
}

export interface CopyFailure {
  readonly reason: string
  /** The end of what the program has printed. */
  readonly output: string
}

/** @throws MusterError DEPLOY_HOSTS if ssh cannot be given the name of a host */
export function assertCopyable(hosts: readonly string[], { copy }: DeployOptions): void {
  const host = copy === undefined ? hosts.find(one => !isPlainName(one)) : undefined
  if (host === undefined) return
  throw new MusterError(
    'DEPLOY_HOSTS',
    `the name of the directory ${JSON.stringify(`hosts/${host}`)} is no host name for ssh`,
    {
      hint: 'give it the name of its node, leave it out with -skip, or copy in another way with -copy',
    },
  )
}

/**
 * Copies twice: first with an empty `REVISION`, and then with the commit ID. So the ID arrives after all other files,
 * in whichever order a program copies them. Resolves with undefined on success.
 * @throws the reason of `signal`, once the programs have exited
 */
export async function copyTo(host: string, deps: CopyDeps, signal: AbortSignal): Promise<CopyFailure | undefined> {
  const { checkout, trees, options } = deps
  const work = await fs.promises.mkdtemp(path.join(deps.directory, 'copy-'))
  const source = path.join(work, 'source')
  const revisionFile = `hosts/${host}/${revisionFileName}`
  const copy = (revision: string, paths: readonly string[]): Promise<CopyFailure | undefined> => {
    fs.writeFileSync(path.join(source, revisionFile), revision)
    fs.chmodSync(path.join(source, revisionFile), 0o644)
    const program =
      options.copy === undefined
        ? { argv: [...rsync, ...paths, `${options.user}@${host}:${options.target}/`], cwd: source }
        : { argv: platform.processes.shell(options.copy), cwd: deps.io.cwd }
    const variables = {
      MUSTER_HOST: host,
      MUSTER_SOURCE: source,
      MUSTER_TARGET: options.target,
      MUSTER_USER: options.user,
    }
    const run = { ...program, env: { ...deps.io.env, ...variables }, log: path.join(work, 'output') }
    return runCopy(run, Math.max(maxCopyMs, options.waitMs), signal)
  }
  try {
    await writeFiles(source, checkout.filesOf(host), ({ id }) => trees.contentOf(id), signal)
    const failure = await copy('', [...delays, 'common', `hosts/${host}`])
    if (failure !== undefined) return failure
    await deps.beforeRevision(host)
    return await copy(`${checkout.commit}\n`, [revisionFile])
  } finally {
    await fs.promises.rm(work, { recursive: true, force: true })
  }
}

interface CopyProgram {
  readonly argv: readonly string[]
  readonly cwd: string
  readonly env: Io['env']
  /** The output goes to this file. A pipe would stay open while ssh shares a connection in the background. */
  readonly log: string
}

async function runCopy(
  { argv, cwd, env, log }: CopyProgram,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<CopyFailure | undefined> {
  signal.throwIfAborted()
  const output = fs.openSync(log, 'w')
  const child = startChild(argv, { shell: false, cwd, env, output, grace: graceMs, supervision: 'group' })
  fs.closeSync(output)
  const exit = await withTimeout(signal, timeoutMs, limited => {
    limited.addEventListener('abort', () => void child.stop())
    return child.exited
  })
  signal.throwIfAborted()
  const reason = child.wasTerminated() ? `it has not ended within ${timeoutMs / 1000} s` : failureOf(exit)
  if (reason === undefined) return undefined
  const tail = new TailBuffer(maxOutputBytes)
  for await (const chunk of fs.createReadStream(log)) tail.push(chunk as Buffer)
  return { reason, output: withoutRequestSecrets(tail.text().replaceAll('\r', '').trim()) }
}
