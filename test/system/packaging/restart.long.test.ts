import { randomUUID } from 'node:crypto'
import t, { type Test } from 'tap'
import { until } from '../../support/until.js'
import { outdatePackage, previousDebianPackage } from './earlier-package.js'
import { bootMachine, type Machine } from './machine.js'
import { packageFile } from './packages.js'

const previous = await previousDebianPackage()
const current = packageFile(`_${process.arch === 'x64' ? 'amd64' : process.arch}.deb`)
const install = (name: 'previous' | 'current'): string => `dpkg --install --force-confold /root/${name}.deb`

const server = '127.0.0.2'
const clientSettings = {
  data_dir: '/var/lib/muster',
  node_name: 'client',
  bind_addr: '127.0.0.1',
  retry_join: [server],
}

/** Boots a machine on which the previous release runs as a client agent. */
async function bootWithPreviousRelease(t: Test): Promise<Machine> {
  const machine = await bootMachine(t)
  machine.copy(previous, '/root/previous.deb')
  machine.copy(current, '/root/current.deb')
  machine.write('/etc/muster/00-agent.json5', JSON.stringify(clientSettings))
  await machine.get(install('previous'))
  return machine
}

/** Runs a script that must restart the agent, and resolves with the unit's log since the script started. */
async function restartWith(machine: Machine, script: string): Promise<string> {
  const journal = 'journalctl --sync && journalctl --unit=muster --output=cat --cursor-file=/root/cursor'
  await machine.get(journal)
  await machine.get(script)
  await machine.get('muster ready -wait=60s')
  let log = ''
  await until('the new agent has logged', async () => (log += await machine.get(journal)).includes('agent running!'))
  return log
}

/** Starts a server of the current release beside the packaged agent. */
async function startServer(machine: Machine): Promise<void> {
  await machine.get('dpkg-deb --extract /root/current.deb /opt/server')
  const flags = `-server -bootstrap-expect=1 -node=server -bind=${server} -client=${server} -data-dir=/var/lib/server`
  await machine.get(`systemd-run --unit=server /opt/server/usr/bin/muster agent ${flags}`)
  await machine.get('muster ready -wait=60s')
}

const put = (machine: Machine, path: string, body: object = {}): Promise<string> =>
  machine.get(`curl -fsS -X PUT -d '${JSON.stringify(body)}' '127.0.0.1:8500/v1/${path}'`)

/** The ports of the instances of `web` in the server's DNS. */
const ports = (machine: Machine): Promise<string> =>
  machine.get(`dig +short @${server} -p 8600 web.service.consul SRV | cut -d ' ' -f 3 | sort | xargs`)

/** Registers two instances of `web`, by file and through the API, and acquires a lock. Resolves with its session. */
async function startApplication(machine: Machine): Promise<string> {
  const check = { http: `http://${server}:8500/v1/status/leader`, interval: '1s' }
  machine.write('/etc/muster/web.json', JSON.stringify({ service: { name: 'web', port: 80, check } }))
  await put(machine, 'agent/service/register', { ID: 'api', Name: 'web', Port: 81, Check: { TTL: '1h' } })
  await put(machine, 'agent/check/pass/service:api')
  await until('both instances are in DNS', async () => (await ports(machine)) === '80 81')
  const session = await put(machine, 'session/create', { Checks: ['serfHealth', 'service:web', 'service:api'] })
  const { ID } = JSON.parse(session) as { ID: string }
  await machine.get(`muster kv put -acquire -session=${ID} lock held`)
  return ID
}

/** Queries the server until `work` settles, and resolves with the distinct answers. */
async function lookupsDuring(machine: Machine, work: Promise<unknown>): Promise<readonly string[]> {
  const state = { running: true }
  const stop = (): boolean => (state.running = false)
  work.then(stop, stop)
  const results = new Set<string>()
  while (state.running) results.add(await ports(machine))
  await work
  return [...results]
}

/** Runs a script that restarts the client agent, and resolves with the unit's log. */
async function assertNoGap(t: Test, machine: Machine, session: string, script: string): Promise<string> {
  const log = restartWith(machine, script)
  // The agent's first sync could still remove an instance. It is over when a new service reaches the catalog.
  const synced = log.then(async () => {
    const name = randomUUID()
    await machine.get(`muster services register -name=${name}`)
    await until('the agent has synced', async () => (await machine.get('muster catalog services')).includes(name))
  })
  t.strictSame(await lookupsDuring(machine, synced), ['80 81'], 'every lookup finds both instances')
  t.match(await machine.get('muster kv get -detailed lock'), session, 'the lock is held')
  t.notMatch(await log, /Failed with result|failed to announce/)
  return log
}

t.test('a client agent under systemd stays a member across restarts and upgrades, but leaves on stop', async t => {
  const machine = await bootWithPreviousRelease(t)
  await startServer(machine)
  const session = await startApplication(machine)
  const status = (): Promise<string> => machine.get(`muster members -http-addr=${server}:8500 | grep ^client`)

  for (const script of [
    install('current'),
    'systemctl restart muster',
    'systemctl restart muster && systemctl restart muster',
  ])
    await t.test(`a client agent's services stay in DNS during "${script}"`, async t => {
      t.match(await assertNoGap(t, machine, session, script), /stopping for a restart/)
    })

  await t.test('a client agent leaves the cluster on systemctl stop', async t => {
    await machine.get('systemctl stop muster')
    t.match(await status(), / left /)
    t.equal(await ports(machine), '')
  })

  await t.test('a client agent still has its registrations after a downgrade', async t => {
    await machine.get('systemctl start muster')
    await restartWith(machine, install('previous'))
    await until('both instances are in DNS', async () => (await ports(machine)) === '80 81')
    t.match(await status(), / alive /)
  })
})

t.test('the Ansible role upgrades and reconfigures a client agent while its services stay in DNS', async t => {
  const machine = await bootWithPreviousRelease(t)
  await startServer(machine)
  const session = await startApplication(machine)
  await machine.get(outdatePackage)
  const settings = { ...clientSettings, restart_grace: '1m' }
  const vars = { muster_package: '/root/current.deb', muster_settings: settings }
  machine.copy('packaging/ansible', '/root/roles')
  machine.write('/root/play.yml', JSON.stringify([{ hosts: 'localhost', roles: ['muster'], vars }]))
  const log = await assertNoGap(t, machine, session, 'LC_ALL=C.UTF-8 ansible-playbook /root/play.yml')
  t.match(log, /stopping for a restart/)
})
