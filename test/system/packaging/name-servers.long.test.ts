import fs from 'node:fs'
import t from 'tap'
import { tutorialBlocks } from '../../support/shell-document.js'
import { until } from '../../support/until.js'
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
  // doctor filters the nodes with a regular expression, and this library is not part of the bundle.
  machine.copy('node_modules/re2js', '/opt/node_modules/re2js')
  machine.copy(process.execPath, '/opt/node')
  await machine.get(`mkdir /opt/conf
    systemd-run --unit=agent /opt/node /opt/muster/muster.js agent -dev -bind=127.0.0.1 -config-dir=/opt/conf`)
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
  await t.test('with a name server of the network', async t => {
    await machine.get(`systemd-run --unit=upstream dnsmasq --keep-in-foreground --conf-file=/dev/null --pid-file= \\
      --no-resolv --bind-interfaces --listen-address=10.9.9.9 --local=/#/ --host-record=db.example.com,192.0.2.7`)
    await machine.get(
      `curl -fsS -X PUT -d '{"Node":"db","Address":"db.example.com"}' 127.0.0.1:8500/v1/catalog/register`,
    )
    const resolves = async (name: string): Promise<boolean> => (await machine.sh(`getent hosts ${name}`)).code === 0
    const resolvesAll = async (): Promise<void> => {
      for (const name of ['db.example.com', 'consul.service.consul', 'db.node.consul'])
        await until(`${name} resolves`, () => resolves(name), 30_000)
    }
    const doctor = (): Promise<string> => machine.get('/opt/node /opt/muster/muster.js doctor | grep names:')
    const useNameServers = (...addresses: string[]) =>
      machine.get(`rm -f /etc/resolv.conf; printf 'nameserver %s\\n' ${addresses.join(' ')} > /etc/resolv.conf`)

    await t.test('systemd-resolved with a global DNS= needs the unit, and doctor reports that', async t => {
      await useNameServers('127.0.0.53')
      machine.write('/etc/systemd/resolved.conf', '[Resolve]\nDNS=10.9.9.9\n')
      await machine.get('systemctl start systemd-resolved')
      await until('other names resolve', () => resolves('db.example.com'))
      t.notOk(await resolves('consul.service.consul'))
      t.match(await doctor(), /^warning .* may send names in \.consul to 10\.9\.9\.9,/)

      await machine.get('rm /etc/systemd/resolved.conf.d/muster.conf && systemctl restart systemd-resolved')
      machine.copy('packaging/dns', '/usr/share/muster/dns')
      const [forResolved] = tutorialBlocks(['docs/finding-services.md', 'Forward DNS to the agent'])
      await machine.get(`set -e\n${forResolved?.text ?? 'false'}`)
      await resolvesAll()
      await machine.get('systemctl restart systemd-resolved')
      await resolvesAll()
      t.match(await doctor(), /^ok /)
      await machine.get('systemctl kill --signal=STOP agent && resolvectl flush-caches')
      t.ok(await resolves('db.example.com'), 'other names do not depend on the agent')
      await machine.get('systemctl kill --signal=CONT agent && systemctl stop systemd-resolved')
      t.notMatch(await machine.get('ip link'), 'muster')
    })

    await t.test('dnsmasq needs recursors for a node with a host name, and doctor reports that', async t => {
      await useNameServers('127.0.0.1', '10.9.9.9')
      machine.write('/etc/dnsmasq.d/loopback.conf', 'bind-interfaces\ninterface=lo\n')
      // As on a machine without the package systemd-resolved, whose resolvconf would leave dnsmasq without upstreams.
      await machine.get('echo IGNORE_RESOLVCONF=yes >> /etc/default/dnsmasq && systemctl start dnsmasq')
      await until('the agent is reached', () => resolves('consul.service.consul'))
      t.notOk(await resolves('db.node.consul'))
      t.match(await doctor(), /^warning .* cannot resolve db\.node\.consul: .* CNAME to db\.example\.com/)
      machine.write('/opt/conf/recursors.json5', '{ recursors: ["127.0.0.1"] }')
      await resolvesAll()
      t.match(await doctor(), /^ok /)
    })
  })
  await t.test("the packaged logrotate configuration rotates the agent's log", async t => {
    machine.write('/etc/logrotate.d/muster', fs.readFileSync('packaging/logrotate/muster', 'utf8'))
    await machine.get('mkdir /var/log/muster && echo line > /var/log/muster/agent.log')
    await machine.get('logrotate --force /etc/logrotate.d/muster')
    t.equal(await machine.get('cat /var/log/muster/agent.log.1; stat -c %s /var/log/muster/agent.log'), 'line\n0')
  })
})
