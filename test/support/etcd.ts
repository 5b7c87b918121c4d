// @requires etcd
import { spawn, type ChildProcess } from 'node:child_process'
import http from 'node:http'
import path from 'node:path'
import type { Test } from 'tap'
import { stopTimeoutMs } from '../../src/store/etcd/supervisor/state-machine/timing.js'
import { loopbackHost, type AgentHost } from './agent-host.js'
import { temporaryDirectory } from './temporary-directory.js'
import { until } from './until.js'

export interface EtcdOptions {
  readonly name?: string
  /**
   * `name=peerUrl` of all members, including this one. They bootstrap a cluster together, or with `existing`, this one
   * joins them. Default: only this member.
   */
  readonly members?: readonly string[]
  readonly existing?: boolean
  /** A loopback address on which ports 2379 and 2380 are free. */
  readonly address?: string
  /** The host to run on, instead of `address`. */
  readonly host?: AgentHost
  /** More flags, such as `--max-txn-ops=10000`. */
  readonly args?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  /** If false, resolves as soon as the process has started, for an etcd that waits for other members. */
  readonly ready?: boolean
}

/** A bare etcd. Clients reach it over TCP and over a unix socket. */
export interface TestEtcd {
  readonly name: string
  readonly directory: string
  /** `http://127.x.y.z:2379` */
  readonly endpoint: string
  /** `unix:///...` */
  readonly socket: string
  readonly peerUrl: string
  readonly child: ChildProcess
  /** Its log since it started. */
  output(): string
  /** Resolves when it serves clients. With several members, that requires a quorum. */
  ready(): Promise<void>
  /** Stops it and waits for the exit. Its data is retained. */
  stop(signal?: NodeJS.Signals): Promise<void>
  /** Starts it again on its data and addresses, after `stop`. */
  restart(): Promise<TestEtcd>
}

/**
 * Starts etcd in a temporary directory on its own loopback address. The teardown kills it and removes the directory.
 */
export async function startEtcd(t: Test, options: EtcdOptions = {}): Promise<TestEtcd> {
  const directory = temporaryDirectory(t)
  const running = new Set<ChildProcess>()
  t.teardown(() => Promise.all([...running].map(child => stopProcess(child, 'SIGKILL'))))
  const address = options.address ?? (options.host ?? (await loopbackHost())).address
  return launch(directory, { ...options, address }, running)
}

/** Bootstraps a cluster, and resolves when all members serve clients. */
export async function startEtcdCluster(
  t: Test,
  size: number,
  options: Pick<EtcdOptions, 'args' | 'env'> & { readonly hosts?: readonly AgentHost[] } = {},
): Promise<readonly TestEtcd[]> {
  const hosts = [...(options.hosts ?? [])]
  while (hosts.length < size) hosts.push(await loopbackHost())
  const members = hosts.map(({ address }, at) => `m${at + 1}=http://${address}:2380`)
  const started = await Promise.all(
    hosts.map((host, at) => startEtcd(t, { ...options, name: `m${at + 1}`, host, members, ready: false })),
  )
  await Promise.all(started.map(etcd => etcd.ready()))
  return started
}

async function launch(
  directory: string,
  options: EtcdOptions & { readonly address: string },
  running: Set<ChildProcess>,
): Promise<TestEtcd> {
  const { name = 'm1', address } = options
  const endpoint = `http://${address}:2379`
  const peerUrl = `http://${address}:2380`
  const args = [
    `--name=${name}`,
    '--data-dir=data',
    '--logger=zap',
    '--log-outputs=stderr',
    '--pre-vote',
    // The socket is in the working directory, because etcd accepts no path here.
    `--listen-client-urls=${endpoint},unix://client:0`,
    `--advertise-client-urls=${endpoint}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=${(options.members ?? [`${name}=${peerUrl}`]).join(',')}`,
    `--initial-cluster-state=${options.existing === true ? 'existing' : 'new'}`,
    ...(options.args ?? []),
  ]
  const [program, commandArgs] = options.host?.command('etcd', args) ?? ['etcd', args]
  const child = spawn(program, commandArgs, {
    cwd: directory,
    stdio: ['ignore', 'ignore', 'pipe'],
    env: { ...process.env, ...options.env },
  })
  running.add(child)
  let output = ''
  child.stderr.on('data', (chunk: Buffer) => {
    output = (output + chunk.toString()).slice(-1_000_000)
  })
  child.once('exit', () => {
    running.delete(child)
  })
  await new Promise((resolve, reject) => {
    child.once('spawn', resolve)
    child.once('error', reject)
  })
  const etcd: TestEtcd = {
    name,
    directory,
    endpoint,
    socket: `unix://${path.join(directory, 'client:0')}`,
    peerUrl,
    child,
    output: () => output,
    ready: async () => {
      const hasExited = (): boolean => child.exitCode !== null || child.signalCode !== null
      await until(`etcd ${name} responds`, async () => hasExited() || (await healthy(path.join(directory, 'client:0'))))
      if (hasExited()) throw new Error(`etcd ${name} has exited:\n${output}`)
    },
    stop: signal => stopProcess(child, signal ?? 'SIGTERM'),
    restart: () => launch(directory, options, running),
  }
  if (options.ready !== false) await etcd.ready()
  return etcd
}

/** Whether etcd serves clients. `/version` also works with authentication enabled. */
function healthy(socketPath: string): Promise<boolean> {
  return new Promise(resolve => {
    const request = http.get({ socketPath, path: '/version', timeout: 1000 }, response => {
      response.resume()
      resolve(response.statusCode === 200)
    })
    request.once('timeout', () => {
      request.destroy()
    })
    request.once('error', () => {
      resolve(false)
    })
  })
}

function stopProcess(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return Promise.resolve()
  return new Promise(resolve => {
    // As the agent does: etcd 3.5.30 waits 7 seconds for open watches.
    const killTimer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs)
    child.once('exit', () => {
      clearTimeout(killTimer)
      resolve()
    })
    child.kill(signal)
  })
}
