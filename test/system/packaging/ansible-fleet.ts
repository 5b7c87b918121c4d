import { randomBytes, randomUUID } from 'node:crypto'
import type { Test } from 'tap'
import { bootMachines, type FleetMachine } from './machine.js'

export const management = randomUUID()
export const key = randomBytes(32).toString('base64')
export const password = randomUUID()
const common = {
  retry_join: ['10.0.0.1', '10.0.0.2', '10.0.0.3'],
  retry_interval: '1s',
  // A template that is muster's, not Ansible's.
  bind_addr: { __ansible_unsafe: '{{ GetPrivateIP }}' },
}
const serverSettings = { ...common, encrypt: key, server: true, bootstrap_expect: 3 }
export const web = { service: { name: 'web', port: 80 } }
export const db = { service: { name: 'db', port: 5432, meta: { password } } }
/** The settings of a client agent that gets a file of tokens instead of a join token. */
export const withKey = { encrypt: key }
export const withAcls = { muster_acl: true, muster_management_token: management }

interface Play {
  /** Variables of all hosts. */
  readonly vars?: object
  /** Added to `muster_settings`. */
  readonly servers?: object
  readonly clients?: object
  readonly serial?: number
  readonly flags?: string
}

/** Boots three servers and a client. Ansible runs on the first, and its inventory lists the client first. */
export async function bootFleet(t: Test, debianPackage: string) {
  const machines = await bootMachines(t, ['s1', 's2', 's3', 'Client.example'])
  const [s1, s2, s3, client] = machines as [FleetMachine, FleetMachine, FleetMachine, FleetMachine]
  // The machines have no mirror, so their package lists must count as fresh.
  for (const machine of machines) await machine.get('touch /var/lib/apt/lists')
  s1.copy('packaging/ansible', '/root/roles')
  s1.copy(debianPackage, '/root/current.deb')
  const play = async ({ vars, servers, clients, serial = 0, flags = '' }: Play) => {
    const settingsOf = (machine: FleetMachine) =>
      machine === client ? { ...common, ...clients } : { ...serverSettings, ...servers }
    const hosts = [client, s1, s2, s3].map(
      one => [one.name, { ansible_host: one.address, muster_settings: settingsOf(one) }] as const,
    )
    const all = { hosts: Object.fromEntries(hosts), vars: { muster_package: '/root/current.deb', ...vars } }
    s1.write('/root/hosts.json', JSON.stringify({ all }))
    s1.write('/root/play.yml', JSON.stringify([{ hosts: 'all', gather_facts: false, serial, roles: ['muster'] }]))
    const environment = 'LC_ALL=C.UTF-8 ANSIBLE_PIPELINING=1 ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3'
    const { code, out } = await s1.sh(`cd && ${environment} ansible-playbook -i hosts.json ${flags} play.yml 2>&1`)
    return { code, out }
  }
  return {
    machines,
    s1,
    s2,
    s3,
    client,
    play,
    mustPlay: async (options: Play): Promise<string> => {
      const { code, out } = await play(options)
      if (code !== 0) throw new Error(`the play failed:\n${out.slice(-6000)}`)
      return out
    },
    processIds: () => Promise.all(machines.map(one => one.get('systemctl show --property=MainPID --value muster'))),
    /** The servers that have stopped or started since a time. A name repeats if restarts overlapped. */
    restartOrder: async (since: number): Promise<readonly unknown[]> => {
      const journal = `journalctl -u muster -o short-unix --since=@${since / 1000} | grep -E 'Stopping|Started'`
      const events = await Promise.all(
        [s1, s2, s3].map(async one => (await one.get(journal)).split('\n').map(line => line.split(' ', 2))),
      )
      const order = events.flat().toSorted(([a], [b]) => Number(a) - Number(b))
      return order.map(([, name]) => name).filter((name, i, names) => name !== names[i - 1])
    },
  }
}

export const lookup = (machine: FleetMachine, service: string): Promise<string> =>
  machine.get(`dig +short @127.0.0.1 -p 8600 ${service}.service.consul | sort`)

/** The secrets of an agent's own tokens. */
export async function tokensOf(machine: FleetMachine): Promise<readonly string[]> {
  const { out } = await machine.sh(`cat ${tokensFile} /var/lib/muster/enrollment.json`)
  return out.match(/[0-9a-f]{8}-[0-9a-f-]{27}/g) ?? []
}

export const tokensFile = '/etc/muster/00-acl-tokens-ansible.json'

export const allAddresses = '10.0.0.1\n10.0.0.2\n10.0.0.3\n10.0.0.4'
