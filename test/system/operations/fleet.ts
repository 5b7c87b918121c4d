import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster } from '../../support/cluster.js'
import { Network } from '../../support/net.js'
import { Machine, type CommandOptions } from './machine.js'
import { emptyModel, hosts as primaryHosts, remoteHosts } from './model.js'
import { Transcript } from './transcript.js'

const hosts = [...primaryHosts, ...remoteHosts]

/** Errors after which an operator waits and repeats the command, as during an election. */
const transientError = /No cluster leader|response code: 50[34]|timed out|leader changed/i

/** The real machines of a run, and what their operator knows. */
export class Fleet {
  readonly transcript = new Transcript()
  /** Every machine that has existed, oldest first. */
  readonly history: Machine[] = []
  /** Every secret that has existed, with its description. */
  readonly secrets = new Map<string, string>()
  readonly applicationTokens = new Map(hosts.map(host => [host, this.addSecret(randomUUID(), `the token of ${host}`)]))
  readonly replicationToken = this.addSecret(randomUUID(), 'the replication token')
  readonly checkPassword = this.addSecret(randomUUID().replaceAll('-', ''), 'the password of a check')
  /** The host of every address that has existed. */
  readonly addresses = new Map<string, string>()
  managementToken = ''
  encryptionKey = ''
  /** What the operator stores outside the fleet. */
  readonly backup = { initFile: '', snapshot: '', firstSnapshot: '', managementToken: '' }
  /** The server on which the operator runs commands. */
  operatorHost = 'm1'
  /** Decides the results of the health checks. */
  model = emptyModel()
  readonly #cluster = new Cluster()
  readonly #network: Network
  readonly #checkTarget = http.createServer(({ socket, url = '' }, response) => {
    const machine = this.model.machines.get(this.addresses.get(socket.remoteAddress ?? '') ?? '')
    response.writeHead(machine?.failing.has(url.slice(1)) === true ? 500 : 200).end()
  })

  private constructor(network: Network) {
    this.#network = network
  }

  static async open(): Promise<Fleet> {
    const fleet = new Fleet(await Network.open(hosts.length))
    await new Promise<void>(resolve => fleet.#checkTarget.listen(0, fleet.#network.testAddress, resolve))
    return fleet
  }

  async close(): Promise<void> {
    await Promise.all(this.history.flatMap(({ observer }) => observer?.stop() ?? []))
    await Promise.all(this.history.map(({ lock }) => lock.cutPower()))
    await this.#cluster.close()
    this.#checkTarget.close().closeAllConnections()
    await this.#network.close()
  }

  addSecret(secret: string, description: string): string {
    if (secret.length < 16) throw new Error(`expected ${description}, found "${secret}"`)
    this.secrets.set(secret, description)
    return secret
  }

  checkUrl(id: string): string {
    return `http://${this.#network.testAddress}:${(this.#checkTarget.address() as AddressInfo).port}/${id}`
  }

  machine(host: string): Machine {
    const machine = this.history.findLast(({ agent }) => agent.name === host)
    if (machine === undefined) throw new Error(`there is no machine ${host}`)
    return machine
  }

  /** Puts a machine with an empty disk on a host. It gets the address of its predecessor. */
  async addMachine(name: string): Promise<Machine> {
    const host = this.#network.hosts[hosts.indexOf(name)]
    if (host === undefined) throw new Error(`there is no host ${name}`)
    const agent = await this.#cluster.add({ name, host, role: 'unconfigured', isPackaged: true })
    const machine = new Machine(agent, host, this.applicationTokens.get(name) ?? '', this.transcript)
    this.addresses.set(host.address, name)
    this.history.push(machine)
    return machine
  }

  async readdress(host: string): Promise<void> {
    const machine = this.machine(host)
    machine.host = await this.#network.readdress(machine.host)
    this.addresses.set(machine.host.address, host)
    this.transcript.add(`${host}$ ip addr flush dev eth0 && ip addr add ${machine.host.address}/24 dev eth0`)
  }

  /** Runs a command on a server, with the management token. */
  async operate(command: string, options: CommandOptions = {}): Promise<string> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.machine(this.operatorHost).sh(command, { token: this.managementToken, ...options })
      } catch (error) {
        if (attempt === 5 || !transientError.test(String(error))) throw error
        await sleep(2000)
      }
    }
  }

  /** Reads from a server, with the management token. */
  async get<Body>(target: string, host = this.operatorHost): Promise<Body> {
    const init = { headers: { 'x-consul-token': this.managementToken }, signal: AbortSignal.timeout(15_000) }
    const response = await this.machine(host).agent.api(target, init)
    if (!response.ok) throw new Error(`GET ${target}: ${response.status} ${await response.text()}`)
    return (await response.json()) as Body
  }

  /** Copies the transcript, and the logs and configuration of every machine. */
  saveLogs(directory: string): void {
    fs.writeFileSync(path.join(directory, 'transcript'), `${this.transcript.details.join('\n')}\n`)
    for (const machine of this.history) {
      for (const file of ['log', 'lock.log', 'conf', 'deploy', 'data/changes', 'data/etcd/etcd.log'].filter(name =>
        fs.existsSync(machine.path(name)),
      )) {
        const copy = path.join(directory, path.basename(machine.directory), path.basename(file))
        fs.cpSync(machine.path(file), copy, { recursive: true })
      }
    }
  }
}
