import fs from 'node:fs'
import t from 'tap'
import { until } from '../support/until.js'
import { bootMachine } from './machine.js'

/** Each name server's config file in packaging/dns, its install path, and the address that it listens on. */
const servers = [
  { unit: 'dnsmasq', ours: 'dnsmasq.conf', file: '/etc/dnsmasq.d/muster.conf', at: '127.0.0.1' },
  { unit: 'unbound', ours: 'unbound.conf', file: '/etc/unbound/unbound.conf.d/muster.conf', at: '127.0.0.1' },
  { unit: 'named', ours: 'named.conf', file: '/etc/bind/named.conf.local', at: '127.0.0.1' },
  {
    unit: 'systemd-resolved',
    ours: 'resolved.conf',
    file: '/etc/systemd/resolved.conf.d/muster.conf',
    at: '127.0.0.53',
  },
]

t.test('name servers forward to the agent with the configuration in packaging/dns', async t => {
  const machine = await bootMachine(t)
  machine.copy('dist', '/opt/muster')
  machine.copy(process.execPath, '/opt/node')
  await machine.get('systemd-run --unit=agent /opt/node /opt/muster/muster.js agent -dev -bind=127.0.0.1')
  // systemd-resolved resolves nothing on a machine without any network.
  await machine.get(`ip link add one type veth peer name other && ip address add 10.9.9.9/24 dev one
    ip link set one up && ip link set other up`)
  const lookupAt = async (at: string): Promise<string> =>
    (await machine.sh(`dig +short +time=1 +tries=1 @${at} consul.service.consul`)).out.trim()
  await until('the agent answers', async () => (await lookupAt('127.0.0.1 -p 8600')) === '127.0.0.1')
  for (const { unit, ours, file, at } of servers)
    await t.test(`${unit} forwards .consul queries to the agent`, async () => {
      machine.write(file, fs.readFileSync(`packaging/dns/${ours}`, 'utf8'))
      if (unit === 'named')
        await machine.get(`sed -i 's/dnssec-validation auto/dnssec-validation no/' /etc/bind/named.conf.options`)
      await machine.get(`systemctl start ${unit}`)
      await until(`${unit} answers`, async () => (await lookupAt(at)) === '127.0.0.1', 30_000)
      await machine.get(`systemctl stop ${unit}`)
    })
  await t.test("the packaged logrotate configuration rotates the agent's log", async t => {
    machine.write('/etc/logrotate.d/muster', fs.readFileSync('packaging/logrotate/muster', 'utf8'))
    await machine.get('mkdir /var/log/muster && echo line > /var/log/muster/agent.log')
    await machine.get('logrotate --force /etc/logrotate.d/muster')
    t.equal(await machine.get('cat /var/log/muster/agent.log.1; stat -c %s /var/log/muster/agent.log'), 'line\n0')
  })
})
