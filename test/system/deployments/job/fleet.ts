// @requires coreutils
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Test } from 'tap'
import type { ClusterAgent } from '../../../support/cluster-agent.js'
import { memberStatus, newCluster, type Cluster, type MemberEntry } from '../../../support/cluster.js'
import { commandLine } from '../../../support/command-line.js'
import { loopbackAddress } from '../../../support/loopback-address.js'
import { temporaryDirectory } from '../../../support/temporary-directory.js'
import { until } from '../../../support/until.js'
import { Application } from './applications.js'
import { readFiles, type Files } from './disks.js'
import { deployDirectory, startSettingsIn, type Addresses } from './files.js'
import { initialConditions, keyOf, type Conditions, type Instance } from './health.js'
import {
  externalNode,
  hosts,
  localService,
  permanentHosts,
  portsOf,
  server,
  serviceNames,
  stablePort,
  type Host,
  type NodeName,
} from './repository.js'

export const managementToken = '10000000-0000-4000-8000-000000000001'
/** For DNS, templates and watches. It cannot read agents, so it is of no use to the job. */
const defaultToken = '10000000-0000-4000-8000-000000000002'
const headers = { 'X-Consul-Token': managementToken }

/** A server and up to three client agents with ACLs, and the applications on their machines. */
export class Fleet {
  /** Holds a directory for each host, which is the root directory of its machine. */
  readonly directory: string
  readonly addresses: Addresses
  /** The instances whose applications report to their TTL checks. */
  reporting: readonly Instance[] = []
  readonly #cluster: Cluster
  readonly #applications = new Map<string, Application>()
  readonly #hostAddresses = new Map<Host, string>()
  /** What each agent has started with. */
  readonly #startSettings = new Map<Host, string | undefined>()
  #conditions = initialConditions

  private constructor(t: Test, addresses: Addresses) {
    this.directory = temporaryDirectory(t)
    this.addresses = addresses
    this.#cluster = newCluster(t)
  }

  static async start(t: Test): Promise<Fleet> {
    const fleet = new Fleet(t, { external: await loopbackAddress(), stable: await loopbackAddress() })
    const stopped = new AbortController()
    const reports = fleet.#report(stopped.signal)
    t.teardown(async () => {
      stopped.abort()
      await Promise.all([reports, ...[...fleet.#applications.values()].map(one => one.stop())])
    })
    for (const host of hosts) fleet.#hostAddresses.set(host, await loopbackAddress())
    await fleet.#startAgents()
    await fleet.#startApplications()
    return fleet
  }

  agent(host: Host): ClusterAgent {
    const agent = this.#cluster.agents.findLast(({ name }) => name === host)
    if (agent === undefined) throw new Error(`${host} has no agent`)
    return agent
  }

  addressOf(node: NodeName): string {
    return node === externalNode ? this.addresses.external : (this.#hostAddresses.get(node) ?? '')
  }

  /** The directory that a deployment fills. */
  targetOn(host: Host): string {
    return path.join(this.directory, host, deployDirectory)
  }

  filesOn(host: Host): Files {
    return readFiles(this.targetOn(host))
  }

  /** The content of the host's REVISION file, if it has one. */
  revisionOn(host: Host): string | undefined {
    const file = path.join(this.targetOn(host), 'hosts', host, 'REVISION')
    return fs.existsSync(file) ? fs.readFileSync(file, 'utf8').trim() : undefined
  }

  /** Whether the host's agent would need a restart to run these files. */
  needsRestart(host: Host, files = this.filesOn(host)): boolean {
    return startSettingsIn(files) !== this.#startSettings.get(host)
  }

  /** Installs, stops, starts, drains and promotes what differs from the current conditions. */
  async apply(conditions: Conditions): Promise<void> {
    const { drained, absent } = this.#conditions
    this.#conditions = conditions
    for (const host of absent.filter(one => !conditions.absent.includes(one))) await this.#install(host)
    for (const node of [...hosts, externalNode] as const) {
      this.#flag(node, 'primary', node === conditions.primary)
      for (const service of serviceNames) {
        const application = this.#applications.get(keyOf(service, node))
        if (application === undefined) continue
        const isUp = !conditions.down.includes(keyOf(service, node))
        application.isPrimary = node === conditions.primary
        this.#flag(node, `up/${service}`, isUp)
        await (isUp ? application.start() : application.stop())
      }
    }
    for (const key of conditions.drained) if (!drained.includes(key)) await this.#maintain(key, '-enable')
    const onPresentHosts = drained.filter(key => !conditions.absent.some(host => key.endsWith(host)))
    for (const key of onPresentHosts) if (!conditions.drained.includes(key)) await this.#maintain(key, '-disable')
  }

  /** Restarts an agent as `systemctl restart` does. */
  async restart(host: Host): Promise<void> {
    await this.agent(host).stop('SIGUSR2')
    this.#startSettings.set(host, startSettingsIn(this.filesOn(host)))
    await this.agent(host).start()
  }

  ready(host: Host): Promise<void> {
    return this.#command(host, 'ready', '-wait=2m')
  }

  /** Destroys a machine. After SIGTERM its agent has left, and after SIGKILL it fails. */
  async destroy(host: Host, signal: NodeJS.Signals): Promise<void> {
    await this.agent(host).stop(signal)
    this.#startSettings.delete(host)
    fs.rmSync(path.join(this.directory, host), { recursive: true })
  }

  async #command(host: Host, name: string, ...args: readonly string[]): Promise<void> {
    const { code, out, err } = await commandLine([
      name,
      `-http-addr=${this.agent(host).url}`,
      `-token=${managementToken}`,
      ...args,
    ])
    if (code !== 0) throw new Error(`muster ${name} ${args.join(' ')} on ${host} exited with ${code}: ${out}${err}`)
  }

  #maintain(key: string, flag: string): Promise<void> {
    const [host, service] = key.split('@').reverse()
    return this.#command(host as Host, 'maint', flag, ...(service === undefined ? [] : [`-service=${service}`]))
  }

  /** Scripts learn the state of an application from a file. */
  #flag(node: NodeName, name: string, isSet: boolean): void {
    if (node === externalNode || this.#conditions.absent.includes(node)) return
    const file = path.join(this.directory, node, name)
    if (isSet) fs.writeFileSync(file, '')
    else fs.rmSync(file, { force: true })
  }

  async #addAgent(host: Host): Promise<ClusterAgent> {
    const root = path.join(this.directory, host)
    // One machine was prepared by hand. The others have only what the package creates.
    const configDirs =
      host === 'client1' ? ['common', `hosts/${host}`].map(name => path.join(this.targetOn(host), name)) : []
    const packaged = ['common', 'hosts'].map(name => path.join(this.targetOn(host), name))
    for (const directory of [...packaged, ...configDirs, path.join(root, 'up')])
      fs.mkdirSync(directory, { recursive: true })
    const tokens = {
      default: defaultToken,
      agent: managementToken,
      config_file_service_registration: managementToken,
      ...(host === server && { initial_management: managementToken }),
    }
    return this.#cluster.add({
      name: host,
      ...(host === server ? { role: 'server', expect: 1 } : { role: 'client' }),
      host: { address: this.addressOf(host), command: (program, args) => ['env', ['-C', root, program, ...args]] },
      flags: [`-deploy-dir=${this.targetOn(host)}`, ...configDirs.map(directory => `-config-dir=${directory}`)],
      env: { XDG_STATE_HOME: path.join(root, 'state') },
      conf: {
        'agent.json': {
          acl: { enabled: true, default_policy: 'deny', tokens },
          enable_local_script_checks: true,
          dns_config: { udp_answer_limit: hosts.length },
          // On a busy machine, a start can take longer than the default.
          restart_grace: '3m',
          ...(host !== server && { retry_join: [this.agent(server).address], retry_interval: '1s' }),
        },
        'local.json': { service: { name: localService } },
      },
    })
  }

  /** Starts a new machine under the name of a host, whose previous machine may have failed. */
  async #install(host: Host): Promise<void> {
    const members = await this.agent(server).get<MemberEntry[]>(`/v1/agent/members?token=${managementToken}`)
    if (members.some(({ Name, Status }) => Name === host && Status === memberStatus.failed))
      await this.#command(server, 'force-leave', '-prune', host)
    await (await this.#addAgent(host)).start()
    await this.ready(host)
  }

  async #startAgents(): Promise<void> {
    const agent = await (await this.#addAgent(server)).start()
    const create = async (route: string, body: object) =>
      (await agent.api(route, { method: 'PUT', headers, body: JSON.stringify(body) })).ok
    const Rules = ['node', 'service', 'key'].map(kind => `${kind}_prefix "" { policy = "read" }`).join('\n')
    await until('the policy is created', () => create('/v1/acl/policy', { Name: 'reader', Rules }))
    await until('the token is created', () =>
      create('/v1/acl/token', { SecretID: defaultToken, Policies: [{ Name: 'reader' }] }),
    )
    const clients = [await this.#addAgent('client1'), await this.#addAgent('client2')]
    await Promise.all(clients.map(client => client.start()))
    for (const host of permanentHosts) await this.ready(host)
  }

  async #startApplications(): Promise<void> {
    const stable = new Application(this.addresses.stable, [stablePort])
    this.#applications.set('stable', stable)
    await stable.start()
    for (const node of [...hosts, externalNode] as const)
      for (const service of serviceNames)
        this.#applications.set(keyOf(service, node), new Application(this.addressOf(node), portsOf(service)))
    await this.apply(initialConditions)
  }

  /** Like a real application, it ignores errors: the check may not exist yet, or the agent may be restarting. */
  async #report(stopped: AbortSignal): Promise<void> {
    while (!stopped.aborted) {
      const reports = this.reporting.flatMap(({ key, host, service }) => {
        const result = this.#conditions.down.includes(key) ? 'fail' : 'pass'
        const ids = service.checks.flatMap(({ reportedId }) => reportedId ?? [])
        return ids.map(id => `${this.agent(host).url}/v1/agent/check/${result}/${id}`)
      })
      await Promise.allSettled(
        [...new Set(reports)].map(async url =>
          (await fetch(url, { method: 'PUT', headers, signal: AbortSignal.timeout(10_000) })).text(),
        ),
      )
      await sleep(700)
    }
  }
}
