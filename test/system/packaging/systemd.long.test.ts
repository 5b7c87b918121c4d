import t from 'tap'
import { blocksOf } from '../../support/shell-document.js'
import { until } from '../../support/until.js'
import { bootMachine } from './machine.js'
import { packageFile } from './packages.js'

const server = '127.0.0.2'
const settings = {
  data_dir: '/var/lib/muster',
  node_name: 'client',
  bind_addr: '127.0.0.1',
  retry_join: [server],
  enable_local_script_checks: true,
  service: { name: 'web', port: 80 },
}

const machine = await bootMachine(t)
machine.copy(packageFile(`_${process.arch === 'x64' ? 'amd64' : process.arch}.deb`), '/root/muster.deb')
machine.write('/etc/muster/00-agent.json5', JSON.stringify(settings))
await machine.get('dpkg --install /root/muster.deb')
const flags = `-server -bootstrap-expect=1 -node=server -bind=${server} -client=${server} -data-dir=/var/lib/server`
await machine.get(`systemd-run --unit=server muster agent ${flags}`)

const property = (name: string, unit = 'muster'): Promise<string> =>
  machine.get(`systemctl show --property=${name} --value ${unit}`)

async function untilInDns(): Promise<void> {
  await machine.get('muster ready -wait=60s')
  await until('the service is in DNS', () => machine.get(`dig +short @${server} -p 8600 web.service.consul`))
}

// The kernel reports such a kill only with the memory controller of cgroup v2, which a container may lack.
t.test('systemd does not stop a unit when one of its commands runs out of memory', async t => {
  for (const unit of ['muster', 'muster-template@any']) t.equal(await property('OOMPolicy', unit), 'continue', unit)
})

for (const signal of ['TERM', 'INT', 'KILL'])
  t.test(`a client agent returns to DNS after another program has sent it SIG${signal}`, async t => {
    await untilInDns()
    const pid = await property('MainPID')
    await machine.get(`kill -${signal} ${pid}`)
    await until('systemd has started another', async () => !['0', pid].includes(await property('MainPID')))
    await t.resolves(untilInDns())
  })

for (const command of ['systemctl stop muster', 'muster stop', 'muster leave'])
  t.test(`a client agent leaves and stays stopped after "${command}"`, async t => {
    await machine.get('systemctl start muster')
    await untilInDns()
    await machine.get(command)
    // A unit that waits for its restart is "activating".
    await until('the agent has exited', async () => !/^(active|deactivating)$/.test(await property('ActiveState')))
    t.equal(await property('ActiveState'), 'inactive')
    t.match(await machine.get(`muster members -http-addr=${server}:8500`), /^client .* left /m)
  })

t.test('systemd accepts any number of restarts of a template unit', async t => {
  machine.write('/etc/muster-template/a.hcl', 'template { contents = "a", destination = "/etc/a" }')
  await machine.get('set -e; for i in $(seq 12); do systemctl restart muster-template@a; done')
  t.equal(await property('ActiveState', 'muster-template@a'), 'active')
})

t.test('a check can use sudo with the overrides in docs/reference/systemd.md', async t => {
  const check = { name: 'privileged', args: ['sudo', '-n', 'cat', '/root/secret'], interval: '1s' }
  machine.write('/etc/muster/sudo.json', JSON.stringify({ check }))
  machine.write('/etc/sudoers.d/muster', 'muster ALL=(root) NOPASSWD: /usr/bin/cat /root/secret\n')
  await machine.get('echo only for root > /root/secret && chmod 600 /root/secret && systemctl start muster')
  const untilOutput = (text: string) =>
    until(`the check prints "${text}"`, async () => {
      const checks = await machine.get('curl -s 127.0.0.1:8500/v1/agent/checks')
      if (!checks.includes(text)) throw new Error(checks)
      return true
    })
  t.ok(await untilOutput('no new privileges'))
  const overrides = blocksOf('docs/reference/systemd.md', 'sh').filter(({ text }) => text.includes('sudo.conf'))
  const version = Number(/\d+/.exec(await machine.get('systemctl --version'))?.[0])
  for (const { text } of overrides.slice(0, version < 255 ? 2 : 1)) await machine.get(`set -e\n${text}`)
  t.ok(await untilOutput('only for root'))
})
