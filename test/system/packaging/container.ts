// @requires root ip pgrep tar unshare
import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { run, type RunResult } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

/** An image's runtime configuration, and the directory of its files. */
export interface Image {
  readonly User: string
  readonly Env: readonly string[]
  readonly Entrypoint: readonly string[]
  readonly Cmd: readonly string[]
  readonly Healthcheck: { readonly Test: readonly string[] }
  readonly root: string
}

export interface ContainerOptions {
  /** The file of a network namespace to join. By default it has only a loopback interface. */
  readonly network?: string
  /** Host directories, by their path in the container. */
  readonly mounts?: Readonly<Record<string, string>>
}

export interface Container {
  /** The host PID of the container's process 1. */
  readonly firstProcess: () => Promise<string>
  /** Like `docker exec`. */
  readonly exec: (...command: readonly string[]) => Promise<RunResult>
  /** Like `docker kill`. */
  readonly kill: (signal: NodeJS.Signals) => Promise<void>
  /** Like `docker wait`. */
  readonly exitCode: () => Promise<number | null>
  readonly output: () => string
}

async function must(program: string, ...args: readonly string[]): Promise<void> {
  const { code, err } = await run(program, args)
  if (code !== 0) throw new Error(`${program} ${args.join(' ')}: ${err}`)
}

export async function unpackImage(t: Test, file: string): Promise<Image> {
  const image = temporaryDirectory(t)
  const root = temporaryDirectory(t)
  await must('tar', '-xzf', file, '-C', image)
  const read = (name: string): unknown => JSON.parse(fs.readFileSync(path.join(image, name), 'utf8'))
  const [manifest] = read('manifest.json') as [{ Config: string; Layers: readonly string[] }]
  for (const layer of manifest.Layers) await must('tar', '-xf', path.join(image, layer), '-C', root)
  fs.chmodSync(root, 0o755)
  return { ...(read(manifest.Config) as { config: Omit<Image, 'root'> }).config, root }
}

/** An empty directory that belongs to the image's user. */
export function createVolume(t: Test): string {
  const directory = temporaryDirectory(t)
  fs.chownSync(directory, 990, 990)
  return directory
}

/** Runs a command as an engine would: as process 1 and the image's user, seeing only the image's files. */
export function startContainer(
  t: Test,
  { root, User, Env }: Image,
  command: readonly string[],
  { network, mounts }: ContainerOptions = {},
): Container {
  const binds = Object.entries({ '/dev': '/dev', '/var/lib/muster': createVolume(t), ...mounts })
  const script = [
    'ip link set lo up',
    `mount --mkdir -t proc proc ${root}/proc`,
    ...binds.map(([target, source]) => `mount --mkdir --bind ${source} ${root}${target}`),
    'exec "$@"',
  ].join(' && ')
  const inImage = ['env', '-i', ...Env, '/usr/sbin/chroot', `--userspec=${User}`, root]
  const [program, ...net] = network === undefined ? ['unshare', '--net'] : ['nsenter', `--net=${network}`, 'unshare']
  const args = [...net, '--fork', '--pid', '--mount', 'sh', '-c', script, 'sh', ...inImage, ...command]
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text: Buffer) => (output += text.toString()))
  let isClosed = false
  const closed = new Promise(resolve => child.once('close', resolve)).then(() => (isClosed = true))
  t.teardown(async () => {
    // A process that has changed its user does not exit with its parent.
    if (!isClosed) await run('pkill', ['-KILL', '--parent', String(child.pid)])
    await closed
  })
  const firstProcess = (): Promise<string> =>
    until('the container runs its command', async () => {
      if (isClosed) throw new Error(`it has exited:\n${output}`)
      const pid = (await run('pgrep', ['--parent', String(child.pid)])).out.trim()
      const executable = fs.readlinkSync(`/proc/${pid}/exe`)
      return executable.startsWith(root) && pid
    })
  return {
    firstProcess,
    exec: async (...words) => run('nsenter', ['-t', await firstProcess(), '-p', '-n', '-m', ...inImage, ...words]),
    kill: async signal => {
      process.kill(Number(await firstProcess()), signal)
    },
    exitCode: async () => {
      await until('the container has exited', () => isClosed)
      return child.exitCode
    },
    output: () => output,
  }
}
