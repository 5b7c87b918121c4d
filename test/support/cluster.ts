import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import type { Test } from 'tap'
import { tryReadFile } from '../../src/lib/fs/try-read-file.js'
import { ClusterAgent, type ClusterAgentOptions } from './cluster-agent.js'
import { loopbackHost, type AgentHost } from './agent-host.js'
import { failureLogsDirectory } from './failure-logs.js'
import { isRunning, killAll, processesOf } from './processes.js'
import { removeDirectory } from './temporary-directory.js'
import { until } from './until.js'

/** An entry of `/v1/agent/members`. */
export interface MemberEntry {
  readonly Name: string
  readonly Addr: string
  readonly Status: number
  readonly Tags: Readonly<Record<string, string>>
}

/** The API's numeric member statuses. */
export const memberStatus = { alive: 1, leaving: 2, left: 3, failed: 4 } as const

export interface ClusterOptions {
  readonly servers: number
  readonly clients?: number
  /** Hosts for the agents, servers first. Default: loopback addresses. */
  readonly hosts?: readonly AgentHost[]
  /** `bootstrap_expect` of the servers. Default: the number of servers. */
  readonly expect?: number
  readonly flags?: readonly string[]
  /** Files of every agent's conf directory. */
  readonly conf?: Readonly<Record<string, unknown>>
  /** Overrides the data directories of the servers. */
  readonly dataDirs?: readonly (string | undefined)[]
  /** A prefix for the agent names `s1`, `s2`, `c1` and so on. */
  readonly prefix?: string
  readonly command?: ClusterAgentOptions['command']
}

/** The agents of one test cluster. */
export class Cluster {
  readonly servers: ClusterAgent[] = []
  readonly clients: ClusterAgent[] = []
  readonly #directory: string

  constructor() {
    removeStale()
    this.#directory = fs.mkdtempSync(path.join(os.tmpdir(), `muster-cluster-${process.pid}-`))
    fs.writeFileSync(path.join(this.#directory, 'pid-namespace'), pidNamespace())
  }

  get agents(): readonly ClusterAgent[] {
    return [...this.servers, ...this.clients]
  }

  /** Creates an agent without starting it. */
  async add(
    options: Omit<ClusterAgentOptions, 'host' | 'directory'> & { readonly host?: AgentHost | undefined },
  ): Promise<ClusterAgent> {
    const directory = path.join(this.#directory, `${options.name}-${this.agents.length}`)
    const agent = new ClusterAgent({ ...options, host: options.host ?? (await loopbackHost()), directory })
    if (options.role === 'server') this.servers.push(agent)
    else this.clients.push(agent)
    return agent
  }

  /** Waits until a running server reports a leader that is running and in `among`, and returns that leader. */
  async leader(among: readonly ClusterAgent[] = this.servers, ms?: number): Promise<ClusterAgent> {
    return until(
      'there is a leader',
      async () => {
        for (const server of among.filter(one => one.running)) {
          const leaderAddress = await server.api('/v1/status/leader', { signal: AbortSignal.timeout(1000) }).then(
            response => response.json(),
            () => '',
          )
          const address = typeof leaderAddress === 'string' ? leaderAddress.replaceAll(/^\[|\]?:\d+$/g, '') : ''
          const leader = among.find(one => one.address === address && one.running)
          if (leader !== undefined) return leader
        }
        return undefined
      },
      ms,
    )
  }

  /** Waits until each of `agents` lists exactly these members with these statuses. */
  async waitForMembers(
    expected: Readonly<Record<string, keyof typeof memberStatus>>,
    agents: readonly ClusterAgent[] = this.agents,
  ): Promise<void> {
    const expectedJson = JSON.stringify(
      Object.entries(expected)
        .map(([name, status]) => `${name} ${memberStatus[status]}`)
        .sort(),
    )
    for (const agent of agents) {
      let last = ''
      await until(`${agent.name} lists ${expectedJson}`, async () => {
        const members = await agent.get<MemberEntry[]>('/v1/agent/members')
        last = JSON.stringify(members.map(member => `${member.Name} ${member.Status}`).sort())
        return last === expectedJson
      }).catch((error: unknown) => {
        throw new Error(`${error instanceof Error ? error.message : String(error)}, it lists ${last}`)
      })
    }
  }

  /** For a failed test: saves the agents' logs, and returns where they are and the last lines of each. */
  saveLogs(lines = 40): string {
    const directory = failureLogsDirectory('cluster')
    for (const [at, { output }] of this.agents.entries()) fs.writeFileSync(path.join(directory, `${at}.log`), output)
    const tails = this.agents.map(
      agent =>
        `--- ${agent.name} (${agent.address}, ${agent.running ? 'running' : 'not running'})\n${agent.output.split('\n').slice(-lines).join('\n')}`,
    )
    return [...tails, `The whole logs are in ${directory}, numbered from 0 in this order.`].join('\n')
  }

  async close(): Promise<void> {
    await Promise.all(this.agents.map(agent => agent.stop('SIGKILL')))
    killAll(processesOf([this.#directory, ...this.agents.map(agent => agent.dataDir)]))
    unmountBelow(this.#directory)
    removeDirectory(this.#directory)
  }
}

/** Creates an empty cluster. The teardown kills its agents, and prints their logs if the test failed. */
export function newCluster(t: Test): Cluster {
  const cluster = new Cluster()
  t.teardown(async () => {
    if (!t.passing()) t.comment(cluster.saveLogs())
    await cluster.close()
  })
  return cluster
}

/** Starts servers and client agents with `retry-join`, and waits until all are members. */
export async function startCluster(t: Test, options: ClusterOptions): Promise<Cluster> {
  const cluster = newCluster(t)
  await populate(cluster, options)
  return cluster
}

/** Fills an empty cluster with agents and waits until all are members. */
export async function populate(cluster: Cluster, options: ClusterOptions): Promise<void> {
  const { prefix = '', hosts = [], expect = options.servers } = options
  const agents: ClusterAgent[] = []
  for (let number = 1; number <= options.servers + (options.clients ?? 0); number++) {
    const server = number <= options.servers
    agents.push(
      await cluster.add({
        name: `${prefix}${server ? `s${number}` : `c${number - options.servers}`}`,
        host: hosts[number - 1],
        ...(server ? { role: 'server', expect } : { role: 'client' }),
        dataDir: options.dataDirs?.[number - 1],
        command: options.command,
        ...(options.conf === undefined ? {} : { conf: options.conf }),
      }),
    )
  }
  const join = agents.slice(0, options.servers).map(server => `-retry-join=${server.address}`)
  for (const agent of agents) agent.flags = [...join, '-retry-interval=1s', ...(options.flags ?? [])]
  await Promise.all(agents.map(agent => agent.start()))
  await cluster.leader()
  await cluster.waitForMembers(Object.fromEntries(agents.map(agent => [agent.name, 'alive' as const])), agents)
  // A new server starts as a learner, and is listed as a peer only once it is a voter.
  for (const server of cluster.servers)
    await until(
      `${server.name} knows all voters`,
      async () => (await server.get<string[]>('/v1/status/peers')).length === options.servers,
    )
}

function unmountBelow(directory: string): void {
  for (const line of fs.readFileSync('/proc/self/mounts', 'utf8').split('\n')) {
    const [, mountPoint = ''] = line.split(' ')
    if (mountPoint.startsWith(`${directory}/`)) spawnSync('umount', ['-l', mountPoint])
  }
}

/** Kills the processes and removes the directories that this user's killed test runs left behind. */
function removeStale(): void {
  for (const name of fs.readdirSync(os.tmpdir())) {
    const pid = Number(/^muster-cluster-(\d+)-/.exec(name)?.[1] ?? process.pid)
    if (isRunning(pid)) continue
    const directory = path.join(os.tmpdir(), name)
    if (fs.lstatSync(directory, { throwIfNoEntry: false })?.uid !== process.geteuid?.()) continue
    // The PID of a run in another namespace, as in a container that shares /tmp, says nothing here.
    if ((tryReadFile(path.join(directory, 'pid-namespace')) ?? pidNamespace()) !== pidNamespace()) continue
    killAll(processesOf([directory]))
    unmountBelow(directory)
    fs.rmSync(directory, { recursive: true, force: true })
  }
}

const pidNamespace = (): string => fs.readlinkSync('/proc/self/ns/pid')
