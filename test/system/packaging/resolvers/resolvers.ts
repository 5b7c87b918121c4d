// @requires coredns
import fs from 'node:fs'
import { run } from '../../../support/run.js'
import { tutorialBlocks } from '../../../support/shell-document.js'
import type { Machine } from '../machine.js'

/** The server's DNS is on port 53 of the address in the shipped file for CoreDNS. */
export const serverAddress = '10.96.0.53'
/** The network's name server, which knows example.com. */
export const upstream = '10.96.0.2'

/** A name server that programs query on port 53. All of them run at the same time. */
export interface Resolver {
  readonly name: string
  readonly address: string
  start(machine: Machine, address: string): Promise<unknown>
}

const shipped = '/usr/share/muster/dns'

function startBind(machine: Machine, unit: string, address: string, zones: string): Promise<string> {
  // An included file cannot add to the options, so the shipped file has them as indented comments.
  const options = fs.readFileSync('packaging/dns/named.conf', 'utf8').match(/(?<=^\/\/ {3}).*/gm) ?? []
  machine.write(
    `/etc/bind/${unit}.conf`,
    `options {
      directory "/tmp"; pid-file none; session-keyfile none; listen-on { ${address}; }; listen-on-v6 { none; };
      dnssec-validation no;
      ${options.join('\n')}
    };
    controls {};
    zone "example.com" { type forward; forward only; forwarders { ${upstream}; }; };
    ${zones}`,
  )
  return machine.get(`systemd-run --unit=${unit} named -g -n 1 -c /etc/bind/${unit}.conf`)
}

export const resolvers: readonly Resolver[] = [
  { name: 'the agent', address: serverAddress, start: () => Promise.resolve() },
  {
    name: 'systemd-resolved',
    address: '127.0.0.53',
    start: machine => {
      machine.write('/etc/systemd/resolved.conf', `[Resolve]\nDNS=${upstream}\n`)
      const [commands] = tutorialBlocks(['docs/finding-services.md', 'Forward DNS to the agent'])
      return machine.get(`set -e\n${commands?.text ?? 'false'}`)
    },
  },
  {
    name: 'dnsmasq',
    address: '10.96.0.11',
    start: (machine, address) =>
      machine.get(`systemd-run --unit=resolver-dnsmasq dnsmasq --keep-in-foreground --pid-file= --no-resolv \\
        --bind-interfaces --listen-address=${address} --server=${upstream} --conf-file=${shipped}/dnsmasq.conf`),
  },
  {
    name: 'Unbound',
    address: '10.96.0.12',
    start: (machine, address) => {
      machine.write(
        '/etc/unbound/table.conf',
        `server:
          interface: ${address}
          access-control: 10.0.0.0/8 allow
        forward-zone:
          name: "example.com"
          forward-addr: ${upstream}
        include: "${shipped}/unbound.conf"`,
      )
      return machine.get('systemd-run --unit=resolver-unbound unbound -d -p -c /etc/unbound/table.conf')
    },
  },
  {
    name: 'BIND',
    address: '10.96.0.13',
    start: (machine, address) => startBind(machine, 'forwarding', address, `include "${shipped}/named.conf";`),
  },
  {
    name: 'BIND with a delegation',
    address: '10.96.0.14',
    start: (machine, address) => {
      const records = [
        '. 60 SOA ns. hostmaster. 1 60 60 60 60',
        '. 60 NS ns.',
        `ns. 60 A ${address}`,
        'example.com. 60 NS ns.',
        'consul. 60 NS server.node.dc1.consul.',
        `server.node.dc1.consul. 60 A ${serverAddress}`,
      ]
      machine.write('/etc/bind/root.zone', `${records.join('\n')}\n`)
      return startBind(machine, 'delegating', address, 'zone "." { type primary; file "/etc/bind/root.zone"; };')
    },
  },
  {
    name: 'CoreDNS',
    address: '10.96.0.15',
    start: async (machine, address) => {
      const { out: program } = await run('sh', ['-c', 'command -v coredns'])
      machine.copy(fs.realpathSync(program.trim()), '/opt/coredns')
      const blocks = `${fs.readFileSync('packaging/dns/coredns.conf', 'utf8')}.:53 {\n forward . ${upstream}\n}\n`
      machine.write('/opt/Corefile', blocks.replaceAll(':53 {', `:53 {\n bind ${address}`))
      return machine.get('systemd-run --unit=coredns /opt/coredns -conf /opt/Corefile')
    },
  },
]
