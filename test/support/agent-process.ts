import { spawn, type ChildProcess } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import type { Test } from 'tap'
import { removeDirectory } from './temporary-directory.js'

/** The built program, so that system tests run what users run. MUSTER_PROGRAM selects another build. */
export const program = path.resolve(process.env.MUSTER_PROGRAM ?? 'dist/muster.js')

/**
 * Wraps a command so that it does not load the test runner's hooks. `env` execs the program, so the PID is the
 * program's. Windows has no such wrapper; there, `npx tap` passes its hooks on, and `npm test` has none.
 */
export const withoutNodeOptions = (command: string, args: readonly string[]): [string, string[]] =>
  process.platform === 'win32' ? [command, [...args]] : ['/usr/bin/env', ['-u', 'NODE_OPTIONS', command, ...args]]

/** A muster agent in a child process, on free ports of 127.0.0.1. */
export interface AgentProcess {
  readonly child: ChildProcess
  readonly http: number
  readonly dns: number
  readonly directory: string
  readonly conf: string
  readonly dataDir: string
  /** Its stdout and stderr so far. */
  output(): string
  /** Sends a signal and resolves with the exit code, which is null if the signal killed the process. */
  stop(signal?: NodeJS.Signals): Promise<number | null>
  /** Starts it again after `stop`, on the same directories, and on the same ports if they are still free. */
  restart(): Promise<AgentProcess>
  api(path: string, init?: RequestInit): Promise<Response>
}

export interface AgentOptions {
  /** Files of the conf directory. Strings are written unchanged, and other values as JSON. */
  readonly conf?: Readonly<Record<string, unknown>>
  readonly flags?: readonly string[]
  readonly dev?: boolean
  readonly env?: Readonly<Record<string, string>>
  /** Passes a relative config directory, so that the agent reports paths such as `conf/web.json`. */
  readonly shortPaths?: boolean
}

/** Starts an agent in temporary directories. The teardown stops it and removes them. */
export async function startAgent(t: Test, options: AgentOptions = {}): Promise<AgentProcess> {
  const directory = fs.realpathSync.native(fs.mkdtempSync(path.join(os.tmpdir(), 'muster-agent-')))
  const conf = path.join(directory, 'conf')
  fs.mkdirSync(conf)
  for (const [name, content] of Object.entries(options.conf ?? {})) writeConf(path.join(conf, name), content)
  const running = new Set<ChildProcess>()
  t.teardown(async () => {
    await Promise.all([...running].map(child => stopProcess(child, 'SIGKILL')))
    removeDirectory(directory)
  })
  return launch({ directory, conf, options, running, http: 0, dns: 0 })
}

/** Writes a file atomically, as editors do: to a temporary file, followed by a rename. */
export function writeConf(file: string, content: unknown): void {
  const temporary = path.join(path.dirname(file), `.${path.basename(file)}.tmp`)
  fs.writeFileSync(temporary, typeof content === 'string' ? content : JSON.stringify(content, null, 2))
  fs.renameSync(temporary, file)
}

interface LaunchOptions {
  readonly directory: string
  readonly conf: string
  readonly options: AgentOptions
  readonly running: Set<ChildProcess>
  readonly http: number
  readonly dns: number
}

async function launch(plan: LaunchOptions): Promise<AgentProcess> {
  const { directory, conf, options, running } = plan
  const dataDir = path.join(directory, 'data')
  const mode = options.dev === true ? ['-dev'] : ['-data-dir', dataDir]
  const child = spawn(
    ...withoutNodeOptions(process.execPath, [
      program,
      'agent',
      ...mode,
      '-config-dir',
      options.shortPaths === true ? path.basename(conf) : conf,
      '-node=n1',
      '-bind=127.0.0.1',
      `-http-port=${plan.http}`,
      `-dns-port=${plan.dns}`,
      ...(options.flags ?? []),
    ]),
    { stdio: ['ignore', 'pipe', 'pipe'], cwd: directory, env: { ...process.env, ...options.env } },
  )
  running.add(child)
  child.once('exit', () => {
    running.delete(child)
  })
  let output = ''
  child.stderr.on('data', (chunk: Buffer) => {
    output += chunk.toString()
  })
  const bound = await new Promise<{ http: number; dns: number }>((resolve, reject) => {
    child.once('error', reject)
    child.once('exit', code => {
      reject(new Error(`the agent exited with ${code}:\n${output}`))
    })
    child.stdout.on('data', (chunk: Buffer) => {
      output += chunk.toString()
      const ports = /HTTP: (\d+),.*DNS: (\d+)\)[^]*Log data/.exec(output)
      if (ports !== null) resolve({ http: Number(ports[1]), dns: Number(ports[2]) })
    })
  })
  return {
    child,
    ...bound,
    directory,
    conf,
    dataDir,
    output: () => output,
    stop: signal => stopProcess(child, signal ?? 'SIGTERM'),
    restart: () => relaunch({ ...plan, ...bound }),
    api: (url, init) => fetch(`http://127.0.0.1:${bound.http}${url}`, init),
  }
}

/** While the agent was down, the kernel may have given one of its ports to another test. It then gets a new one. */
async function relaunch(plan: LaunchOptions): Promise<AgentProcess> {
  try {
    return await launch(plan)
  } catch (error) {
    const [, port] = /EADDRINUSE\D*127\.0\.0\.1:(\d+)(?![^]*EADDRINUSE)/.exec(String(error)) ?? []
    const taken = (['http', 'dns'] as const).find(key => plan[key] === Number(port))
    if (taken === undefined) throw error
    return relaunch({ ...plan, [taken]: 0 })
  }
}

function stopProcess(child: ChildProcess, signal: NodeJS.Signals): Promise<number | null> {
  if (child.exitCode !== null || child.signalCode !== null) return Promise.resolve(child.exitCode)
  return new Promise(resolve => {
    child.once('exit', code => {
      resolve(code)
    })
    child.kill(signal)
  })
}
