import fs from 'node:fs'
import type { Test } from 'tap'
import { builtProgram } from '../../../support/built-program.js'
import { until } from '../../../support/until.js'
import { bootMachine, type Machine } from '../machine.js'
import { installMuslClient, lookup } from './clients.js'
import { resolvers, serverAddress, upstream } from './resolvers.js'

const clientAddress = '10.96.0.3'
const remoteAddress = '10.96.0.4'
const linkAddress = '10.96.0.5'

const instances = (name: string, ...addresses: readonly string[]): object[] =>
  addresses.map((address, i) => ({ id: `${name}-${i}`, name, address, port: 1000 + i, tags: ['v1'] }))

const services = [
  ...instances('web', '10.1.0.1'),
  ...instances('large', ...Array.from({ length: 500 }, (_, i) => `10.2.${i >> 8}.${i & 255}`)),
  ...instances('six', 'fd00::6'),
  ...instances('dual', '10.1.0.2', 'fd00::7'),
  ...['hosted', 'hosted-ttl'].flatMap(name => instances(name, 'db.example.com')),
  ...['mixed', 'mixed-ttl'].flatMap(name => instances(name, '10.1.0.3', 'db.example.com')),
]

/** The directories of the packages that an installation has. The bundle lacks some of them, such as LMDB. */
function runtimePackages(): string[] {
  const lock = JSON.parse(fs.readFileSync('package-lock.json', 'utf8')) as { packages: Record<string, { dev?: true }> }
  return Object.keys(lock.packages).filter(name => lock.packages[name]?.dev !== true && fs.existsSync(name))
}

/** Three agents and all resolvers on one machine: a server and a client agent in dc1, and a distant server in dc2. */
export class Deployment {
  readonly machine: Machine

  private constructor(machine: Machine) {
    this.machine = machine
  }

  static async start(t: Test): Promise<Deployment> {
    const machine = await bootMachine(t)
    machine.copy('dist', '/opt/muster')
    machine.copy(process.execPath, '/opt/node')
    machine.copy('packaging/dns', '/usr/share/muster/dns')
    machine.copy(builtProgram('test/system/packaging/resolvers/link-program'), '/opt/link.mjs')
    machine.copy(builtProgram('test/system/packaging/resolvers/traffic-program'), '/opt/traffic.mjs')
    for (const directory of runtimePackages()) machine.copy(directory, `/opt/${directory}`)
    await installMuslClient(t, machine)
    const deployment = new Deployment(machine)
    await deployment.#startNetwork()
    await deployment.#installAgents()
    await deployment.startAgents()
    for (const resolver of resolvers) await resolver.start(machine, resolver.address)
    for (const { name, address } of resolvers) await deployment.waitFor(address, 'web.service.consul', '10.1.0.1', name)
    await machine.get(`rm /etc/resolv.conf
      systemd-run /opt/node /opt/traffic.mjs ${resolvers.map(({ address }) => address).join(' ')}`)
    return deployment
  }

  /** Sets the round-trip time between the datacenters. */
  async setDistance(ms: number): Promise<void> {
    await this.machine.get(`echo ${ms} > /opt/delay.new && mv /opt/delay.new /opt/delay`)
  }

  /** Gives both agents of dc1 a config file, and waits until they have applied it. */
  async configure(file: string, settings: object): Promise<void> {
    this.machine.write(`/opt/shared/${file}`, JSON.stringify(settings))
    for (const address of [serverAddress, '127.0.0.1'])
      await this.machine.get(`/opt/node /opt/muster/muster.js reload -http-addr=${address}:8500`)
  }

  /** Starts the agents of dc1, and waits until both have all data. */
  async startAgents(): Promise<void> {
    await this.#startAgent('server', '-config-dir=/opt/shared')
    await this.#startAgent('client', '-config-dir=/opt/shared')
    for (const agent of [serverAddress, '127.0.0.1 -p 8600']) {
      await this.waitFor(agent, 'large.service.consul', '500 records')
      await this.waitFor(agent, 'db.query.consul', '10.3.0.1')
    }
  }

  async stopAgents(): Promise<void> {
    await this.machine.get('systemctl stop client server')
  }

  async waitFor(server: string, name: string, expected: string, label = server): Promise<void> {
    const resolves = async (): Promise<boolean> => (await lookup(this.machine, server, 'A', name)) === expected
    await until(`${label} resolves ${name}`, resolves, 60_000).catch(async (error: unknown) => {
      throw new Error(`${String(error)}\n${await this.machine.get('journalctl --lines=60 --no-pager')}`)
    })
  }

  async #startNetwork(): Promise<void> {
    const ofResolvers = resolvers.map(({ address }) => address).filter(address => !address.startsWith('127.'))
    const addresses = [upstream, clientAddress, remoteAddress, linkAddress, ...ofResolvers]
    await this.setDistance(0)
    // glibc looks up only the address families that the machine has.
    await this.machine.get(`set -e
      ip link add one up type veth peer name other && ip link set other up
      ip address add fd00::1/64 dev one nodad
      for address in ${addresses.join(' ')}; do ip address add $address/24 dev one; done
      systemd-run /opt/node /opt/link.mjs ${linkAddress} ${remoteAddress} /opt/delay
      systemd-run dnsmasq --keep-in-foreground --conf-file=/dev/null --pid-file= --no-resolv --bind-interfaces \\
        --listen-address=${upstream} --local=/#/ --local-ttl=60 --host-record=db.example.com,192.0.2.7`)
  }

  async #installAgents(): Promise<void> {
    const bootstrap = { server: true, bootstrap: true }
    const files = {
      'shared/dns': { insecure: true, dns_config: { service_ttl: { 'hosted-ttl': '10m', 'mixed-ttl': '10m' } } },
      'server': {
        ...bootstrap,
        bind_addr: serverAddress,
        client_addr: serverAddress,
        ports: { dns: 53 },
        retry_join_wan: [linkAddress],
        retry_interval_wan: '1s',
        services,
        prepared_queries: [{ name: 'db', service: { service: 'db', failover: { datacenters: ['dc2'] } } }],
      },
      'client': { bind_addr: clientAddress, retry_join: [serverAddress], retry_interval: '1s' },
      'remote': {
        ...bootstrap,
        insecure: true,
        datacenter: 'dc2',
        bind_addr: remoteAddress,
        client_addr: remoteAddress,
        advertise_addr_wan: linkAddress,
        services: instances('db', '10.3.0.1'),
      },
    }
    for (const [name, settings] of Object.entries(files))
      this.machine.write(`/opt/${name}.json`, JSON.stringify(settings))
    await this.#startAgent('remote')
  }

  #startAgent(name: string, flags = ''): Promise<string> {
    return this.machine.get(`systemd-run --collect --unit=${name} /opt/node /opt/muster/muster.js agent \\
      -node=${name} -data-dir=/opt/data/${name} -config-file=/opt/${name}.json ${flags}`)
  }
}
