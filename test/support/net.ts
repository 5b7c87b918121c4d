// @requires root iptables
import fs from 'node:fs'
import type { Test } from 'tap'
import type { AgentHost } from './agent-host.js'
import { isRunning, killAll } from './processes.js'
import { run } from './run.js'

/** A PID means something only within its PID namespace, and runs in other ones may share the network namespaces. */
const namePrefix = (): string => `muster-ns${fs.statSync('/proc/self/ns/pid').ino}`

/** A network namespace with one interface on the bridge. */
export interface Host extends AgentHost {
  readonly name: string
}

/**
 * Several hosts on one bridge, which the test can reach too. Cuts are silent, like real ones: packets go to an unused
 * Ethernet address. Names include our PID, and `open` removes what killed test runs left behind.
 */
export class Network {
  readonly #lan = `${namePrefix()}-${process.pid}-lan`
  readonly #link = `mu${process.pid}t`
  readonly #isIsolated: boolean
  readonly #subnet: string
  readonly #hosts: Host[] = []
  #addresses = 0

  private constructor(isIsolated: boolean) {
    this.#isIsolated = isIsolated
    this.#subnet = isIsolated ? '10.0.0' : `10.${64 + ((process.pid >> 8) % 64)}.${process.pid & 255}`
  }

  /**
   * Sets up `count` hosts. Requires root, or CAP_NET_ADMIN and CAP_SYS_ADMIN.
   * @param isolated whether the test has no link to the hosts; their addresses then start at 10.0.0.1
   */
  static async open(count: number, { isolated = false } = {}): Promise<Network> {
    await removeStale()
    const network = new Network(isolated)
    try {
      await network.#build(count)
    } catch (error) {
      await network.close()
      throw error
    }
    return network
  }

  get hosts(): readonly Host[] {
    return this.#hosts
  }

  /** The test process's address on the bridge. */
  get testAddress(): string {
    return `${this.#subnet}.254`
  }

  /**
   * Returns the command line to run a program in the namespace of the bridge `br0`, which carries all traffic between
   * hosts.
   */
  onLan(program: string, args: readonly string[]): [string, string[]] {
    return ['ip', ['netns', 'exec', this.#lan, program, ...args]]
  }

  /** Drops packets from one host to another, but not in the opposite direction. */
  async cut(from: Host, to: Host): Promise<void> {
    await ip([
      '-n',
      from.name,
      'neigh',
      'replace',
      to.address,
      'lladdr',
      '02:00:00:00:00:01',
      'dev',
      'eth0',
      'nud',
      'permanent',
    ])
  }

  /** Cuts these hosts off from all others, in both directions. The test still reaches every host. */
  async partition(...isolatedHosts: readonly Host[]): Promise<void> {
    const others = this.#hosts.filter(host => !isolatedHosts.includes(host))
    await Promise.all(
      isolatedHosts.flatMap(one => others.flatMap(other => [this.cut(one, other), this.cut(other, one)])),
    )
  }

  /** Undoes all cuts. */
  async heal(): Promise<void> {
    await Promise.all(
      this.#hosts.map(host => ip(['-n', host.name, 'neigh', 'flush', 'nud', 'permanent', 'dev', 'eth0'])),
    )
  }

  /** Drops a percentage of the packets to a host; 0 disables this. `sparesTest` exempts the test's packets. */
  async loss(host: Host, percent: number, { sparesTest = false } = {}): Promise<void> {
    await runOnHost(host, 'iptables', '-F', 'INPUT')
    if (percent > 0)
      await runOnHost(
        host,
        'iptables',
        '-A',
        'INPUT',
        ...(sparesTest ? ['-i', 'eth0', '!', '-s', this.testAddress] : []),
        '-m',
        'statistic',
        '--mode',
        'random',
        '--probability',
        String(percent / 100),
        '-j',
        'DROP',
      )
  }

  /**
   * Limits what a host receives from other hosts to a rate such as `10mbit`. The test's packets are exempt, because
   * they stand for those of local programs. Returns a function that undoes it.
   */
  async throttle(host: Host, rate: string): Promise<() => Promise<unknown>> {
    const device = `dev h${this.#hosts.indexOf(host) + 1}`
    const tc = (line: string) => ip(['netns', 'exec', this.#lan, 'tc', ...line.split(' ')])
    await tc(`qdisc add ${device} root handle 1: htb default 1`)
    await tc(`filter add ${device} parent 1: protocol ip u32 match ip src ${this.testAddress} flowid 1:`)
    await tc(`class add ${device} parent 1: classid 1:1 htb rate 10gbit quantum 1514`)
    await tc(`qdisc add ${device} parent 1:1 tbf rate ${rate} burst 64kb latency 50ms`)
    return () => tc(`qdisc del ${device} root`)
  }

  /** Replaces a host's address with a new one. */
  async readdress(host: Host): Promise<Host> {
    const moved = this.#host(host.name)
    await ip(['-n', host.name, 'addr', 'flush', 'dev', 'eth0'])
    await ip(['-n', host.name, 'addr', 'add', `${moved.address}/24`, 'dev', 'eth0'])
    this.#hosts[this.#hosts.indexOf(host)] = moved
    return moved
  }

  /** Gives a host one more address, and returns the host as it is reached there. */
  async addAddress(host: Host, family: 4 | 6): Promise<Host> {
    const added = this.#host(host.name)
    if (family === 4) {
      await ip(['-n', host.name, 'addr', 'add', `${added.address}/24`, 'dev', 'eth0'])
      return added
    }
    const ipv6Of = (address: string): string => `fd00:${address.replace(/\.(?=\d+$)/, '::').replaceAll('.', ':')}`
    // The URL parser writes it as the operating system does.
    const address = new URL(`http://[${ipv6Of(added.address)}]`).hostname.slice(1, -1)
    await ip(['-n', host.name, 'addr', 'add', `${address}/64`, 'dev', 'eth0', 'nodad'])
    await ip(['addr', 'replace', `${ipv6Of(this.testAddress)}/64`, 'dev', this.#link, 'nodad'])
    return { ...added, address }
  }

  /** Removes the IPv4 address that a host started with. */
  async removeAddress(host: Host): Promise<void> {
    await ip(['-n', host.name, 'addr', 'delete', `${host.address}/24`, 'dev', 'eth0'])
  }

  /** Kills all processes on the hosts and removes the hosts. */
  async close(): Promise<void> {
    for (const name of [...this.#hosts.map(host => host.name), this.#lan]) await removeNamespace(name)
    await run('ip', ['link', 'del', this.#link])
  }

  async #build(count: number): Promise<void> {
    await ip(['netns', 'add', this.#lan])
    await ip(['-n', this.#lan, 'link', 'add', 'br0', 'type', 'bridge'])
    await ip(['-n', this.#lan, 'link', 'set', 'br0', 'up'])
    if (!this.#isIsolated) {
      await ip(['link', 'add', this.#link, 'type', 'veth', 'peer', 'name', 'test', 'netns', this.#lan])
      await ip(['-n', this.#lan, 'link', 'set', 'test', 'master', 'br0', 'up'])
      await ip(['addr', 'add', `${this.testAddress}/24`, 'dev', this.#link])
      await ip(['link', 'set', this.#link, 'up'])
    }
    for (let number = 1; number <= count; number++) {
      const host = this.#host(`${namePrefix()}-${process.pid}-h${number}`)
      await ip(['netns', 'add', host.name])
      this.#hosts.push(host)
      await ip([
        '-n',
        this.#lan,
        'link',
        'add',
        `h${number}`,
        'type',
        'veth',
        'peer',
        'name',
        'eth0',
        'netns',
        host.name,
      ])
      await ip(['-n', this.#lan, 'link', 'set', `h${number}`, 'master', 'br0', 'up'])
      await ip(['-n', host.name, 'addr', 'add', `${host.address}/24`, 'dev', 'eth0'])
      await ip(['-n', host.name, 'link', 'set', 'lo', 'up'])
      await ip(['-n', host.name, 'link', 'set', 'eth0', 'up'])
    }
  }

  #host(name: string): Host {
    return {
      name,
      address: `${this.#subnet}.${++this.#addresses}`,
      command: (program, args) => ['ip', ['netns', 'exec', name, program, ...args]],
    }
  }
}

/** Creates a network that is removed when the test ends. */
export async function startNetwork(t: Test, count: number): Promise<Network> {
  const network = await Network.open(count)
  t.teardown(() => network.close())
  return network
}

async function ip(args: readonly string[]): Promise<string> {
  const { code, out, err } = await run('ip', args)
  if (code !== 0)
    throw new Error(
      `ip ${args.join(' ')} failed: ${err.trim()}; network namespaces need root, or CAP_NET_ADMIN and CAP_SYS_ADMIN`,
    )
  return out
}

async function runOnHost(host: Host, program: string, ...args: readonly string[]): Promise<void> {
  const { code, err } = await run(...host.command(program, args))
  if (code !== 0) throw new Error(`${program} ${args.join(' ')} on ${host.name} failed: ${err.trim()}`)
}

async function removeNamespace(name: string): Promise<void> {
  const { code, out } = await run('ip', ['netns', 'pids', name])
  if (code !== 0) return
  killAll(
    out
      .split('\n')
      .filter(line => line !== '')
      .map(Number),
  )
  // This also deletes the namespace's links.
  await run('ip', ['netns', 'del', name])
}

/** Removes the hosts of tests that were killed. */
async function removeStale(): Promise<void> {
  const names = (await ip(['netns', 'list'])).split('\n').map(line => line.split(' ')[0] ?? '')
  for (const name of names) {
    const pid = Number(new RegExp(`^${namePrefix()}-(\\d+)-`).exec(name)?.[1] ?? process.pid)
    if (!isRunning(pid)) await removeNamespace(name)
  }
}
