import assert from 'node:assert'
import { setTimeout } from 'node:timers/promises'
import t from 'tap'
import type { ChangeReport } from '../../../src/cli/config/changes.js'
import { until } from '../../support/until.js'
import { runOnMachines, typedLines } from './chapter.js'
import type { FleetMachine } from './machine.js'
import { packageFile } from './packages.js'
import {
  bootFleet,
  loseServers,
  onServer1,
  reinstall,
  section,
  startProbe,
  takeFailures,
  untilHealthy,
} from './production-fleet.js'

const deb = packageFile(`_${process.arch === 'x64' ? 'amd64' : process.arch}.deb`)
const initFile = '/etc/muster/10-init.json5'

t.test('the commands in docs/production.md install and restore a cluster on fresh machines', async t => {
  const fleet = await bootFleet(t, deb, 'client2')
  const later = fleet.pop() ?? assert.fail()
  const at = (i: number) => fleet[i] ?? assert.fail()
  const client = at(3)
  const admin = (command: string) => at(0).get(command)
  const onAll = (script: string) => Promise.all(fleet.map(machine => machine.get(script)))

  const typed = await typedLines(section('Install', 'Start the cluster'), fleet)
  t.ok(typed.length <= 10, `the cluster takes at most ten lines:\n${typed.join('\n')}`)
  const firstDeployment = await typedLines(section('Deploy the settings'), fleet)
  const commands = [...typed, ...firstDeployment].flatMap(line => line.split(' && '))
  // More clients would add only their own two commands. The list of nodes is only for the reader to look at.
  const further = commands.filter(command => !/: (apt install|muster (join|init$|catalog nodes))/.test(command))
  t.ok(further.length <= 10, `the first deployment takes at most ten further commands:\n${further.join('\n')}`)
  await onAll('systemctl stop ssh')
  t.not((await at(0).sh('ssh 10.0.0.2 true')).code, 0, 'there is no SSH')
  await runOnMachines(t, section('Install'), fleet)
  const unprivilegedInit = () => at(0).sh('cd / && runuser -u nobody muster init')
  t.match(await unprivilegedInit(), { code: 1, err: /cannot create .*\n.*as root/ })
  await runOnMachines(t, section('Start the cluster'), fleet)
  t.match(await unprivilegedInit(), { code: 1, out: /^$/, err: /denied the request.*\n.*as root/ })
  await until(
    'three servers vote',
    async () => (await admin('muster operator raft list-peers')).match(/ true /g)?.length === 3,
  )
  await onAll('systemctl start ssh')

  const secretOf = (key: string) => admin(`sed -n 's/^ *${key}: "\\(.*\\)",/\\1/p' ${initFile}`)
  const token = await secretOf('initial_management')
  const key = await secretOf('encrypt')
  const isHealthy = async (after: string, others = [later]): Promise<void> => {
    await untilHealthy([...fleet, ...others], token, after)
    t.equal(await takeFailures(client), '', `no lookup or request failed during ${after}`)
  }

  const routesToNewService = async (name: string): Promise<void> => {
    client.write(`/etc/muster/${name}.json5`, `{ service: { name: "${name}", port: 8080, tags: ["lb"] } }`)
    const request = () => client.get(`curl -s -H "Host: ${name}" http://10.0.0.4/`)
    await until(`HAProxy routes to ${name}`, async () => (await request()).includes('hello from shop')).catch(
      async (error: unknown) => {
        const state = `muster explain ${name}; muster doctor; grep ${name} /etc/haproxy/haproxy.cfg`
        t.comment((await client.sh(`${state}; journalctl -n 80 -u muster -u 'muster-*' -u haproxy`)).out)
        throw error
      },
    )
  }

  await runOnMachines(t, section('Deploy the settings', 'Open the web UI', 'Forward DNS', 'Add a service'), fleet)
  const proxy = section('Run HAProxy from a template', 'Protect HAProxy with a check')
  await runOnMachines(t, [...proxy, ...section('Monitor the fleet')], fleet)
  const deployToNewMachines = (agents: readonly FleetMachine[]) =>
    untilHealthy(agents, token, 'a machine has joined').then(() =>
      runOnMachines(t, [onServer1('cd /root/fleet && muster deploy -restart')], fleet),
    )
  await runOnMachines(t, section('Install'), [later])
  await runOnMachines(t, section('Add a machine'), [...fleet, later])
  await deployToNewMachines([...fleet, later])
  t.match(await client.get('curl -s 10.0.0.5:8500/v1/status/leader'), '10.0.0.', 'a new machine gets the settings')
  const lookUp = (machine: FleetMachine, name: string) =>
    machine.get(`dig +short @127.0.0.1 -p 8600 ${name}.service.consul`)
  t.equal(await lookUp(later, 'shop'), '10.0.0.4')
  later.write('/etc/muster/db.json5', '{ service: { name: "db", port: 5432 } }')
  await until('db is in DNS', async () => (await lookUp(client, 'db')) === '10.0.0.5')
  client.write('/root/probe-db', '')
  await startProbe(client)
  await admin('muster kv put greeting hello')
  t.match(await admin('ls /var/backups/muster'), /_server1_.*\.snap$/, 'muster init has scheduled snapshots')
  await runOnMachines(t, section('Back up'), fleet)
  t.equal(await admin('stat -c %U:%a /var/backups/muster /var/backups/muster/*.snap'), 'muster:700\nmuster:600')
  await isHealthy('the installation')

  await t.test('a commit that breaks the template fails, and a harmless one passes', async t => {
    const deployEdit = async (edit: string, wait: string) => {
      await admin(`cd /root/fleet && ${edit} roles/lb/haproxy/haproxy.ctmpl && git commit -am edit`)
      return at(0).sh(`cd /root/fleet && muster deploy -wait=${wait} 2>&1`)
    }
    const revert = () => admin('cd /root/fleet && git revert --no-edit HEAD && muster deploy')
    const rejected = /Unmet +client1: check "service:haproxy" .*now has a warning/
    for (const edit of [': >', `echo '# {{ "nothing" }}' >`, `sed -i 's/in .Tags "lb"/in .Tags "bl"/'`]) {
      t.match(await deployEdit(edit, '20s'), { code: 2, out: rejected }, edit)
      await revert()
    }
    t.match(await deployEdit("sed -i 's/maxconn 4096/maxconn 4000/'", '2m'), { code: 0 })
    t.match(await client.get('cat /etc/haproxy/haproxy.cfg'), 'maxconn 4000')
    t.equal(await takeFailures(client), '', 'HAProxy has served every request')

    // HAProxy accepts this file, so only a request shows the harm.
    const misrouted = await deployEdit("sed -i 's/use_backend service_/use_backend other_/'", '20s')
    t.match(misrouted, { code: 2, out: /Unmet +client1: check "service:haproxy" .*(failed|has stopped)/ })
    await revert()
    t.notMatch(await takeFailures(client), 'DNS')
  })

  t.match(await admin('muster doctor'), /\bok\b/)
  t.match(await client.get('muster doctor'), /muster-template@haproxy.service is running/)
  t.match(await client.get('curl -s 127.0.0.1:8500/v1/kv/greeting'), 'Permission denied')
  t.equal((await admin('muster info')).match(/encrypted = true/g)?.length, 3)
  t.equal(await client.get('command -v etcd || true'), '', 'a client machine has no etcd')
  t.equal(await at(1).get('pgrep --count etcd'), '1', 'a server runs exactly one etcd')
  t.equal(await admin(`stat -c %U:%G:%a ${initFile}`), 'root:muster:640')
  for (const secret of [token, key]) {
    const search = `grep -rlF -e '${secret}' /etc /root /var/lib/muster /var/log`
    t.equal((await client.sh(search)).out, '', 'a secret of the servers never reaches a client machine')
  }
  const original = await admin(`cat ${initFile}`)
  t.notMatch(await admin('muster init'), /muster1_server_/, 'a repeated init adds no fourth server')
  t.equal(await admin(`cat ${initFile}`), original, 'it retains the secrets')
  t.match(await at(1).sh('muster init'), { code: 1, err: /already a server of a cluster/ })
  t.match(await client.get('curl -s 127.0.0.1:9090/api/v1/rules'), '"type":"alerting"', 'Prometheus has the rules')

  await t.test("the operator's token serves the web UI, and grants nothing on ACLs", async t => {
    const header = `X-Consul-Token: ${await admin('cat /root/alice.token')}`
    const request = (path: string, options = '') =>
      client.get(`curl -sL -H '${header}' ${options} '10.0.0.1:8500${path}'`)
    t.match(await request('/'), /<!doctype html>/i)
    t.match(await request('/v1/internal/ui/services'), '"shop"')
    t.equal(await request('/v1/kv/note', '-X PUT -d hello'), 'true')
    t.match(await request('/v1/acl/tokens'), 'Permission denied')
  })

  const untilStatus = (code: number, pattern: RegExp) =>
    until(`the status matches ${pattern}`, async () => {
      const result = await at(0).sh('muster status')
      assert.ok(result.code === code && pattern.test(result.out), JSON.stringify(result))
      return true
    })
  const untilFine = () => untilStatus(0, /3 of 3 are healthy.*every agent runs.*the last snapshot is/s)
  await untilFine()
  await client.get('sed -i s/port:/prot:/ /etc/muster-deploy/common/shop.json5')
  await untilStatus(2, /client1 +\/etc\/muster-deploy\/common\/shop\.json5:1 is invalid/)
  await client.get('sed -i s/prot:/port:/ /etc/muster-deploy/common/shop.json5')
  await untilFine()
  await at(1).get('systemctl stop muster')
  await untilStatus(2, /2 of 3 are healthy; one more failure stops writes\. server2 failed/)
  t.match((await client.sh('muster doctor')).out, /servers: 2 of 3 are healthy.* failed/)
  await at(1).get('systemctl start muster')
  await untilFine()

  await at(2).get(`MUSTER_HTTP_TOKEN=${token} muster acl policy create -name recorded-on-server3 -rules 'acl = "read"'`)
  const history = async () => {
    const { Changes } = JSON.parse(await admin('muster changes -limit=10000 -format=json')) as ChangeReport
    return Changes.map(change => JSON.stringify(change))
  }
  const recorded = await history()
  // The age from which an entry must survive.
  await setTimeout(10_000)
  await reinstall(t, fleet, deb, [2])
  await runOnMachines(t, section('Replace a server'), fleet)
  await deployToNewMachines([...fleet, later])
  await isHealthy('the replacement')
  t.match(recorded.join(), 'recorded-on-server3')
  t.strictSame(
    (await history()).filter(change => recorded.includes(change)).sort(),
    recorded.sort(),
    'no change is lost',
  )
  await untilFine()

  const repository = await admin('git -C /root/fleet bundle create -q - HEAD | base64 -w0')
  await loseServers(t, fleet, deb, '/etc')
  const routesToServers = (verb: string) => later.get(`for n in 1 2 3; do ip route ${verb} blackhole 10.0.0.$n; done`)
  await routesToServers('add')
  await runOnMachines(t, section('Restore after a total loss'), fleet)
  t.equal(await admin('muster kv get greeting'), 'hello')
  await routesToNewService('blog')
  t.match((await at(0).sh('muster doctor')).out, 'waiting for 1 client agent')
  await routesToServers('del')
  at(0).write('/root/repository', repository)
  await admin('cd /root && base64 -d repository > fleet.bundle && git clone fleet.bundle fleet')
  // The snapshot was saved during the deployment that scheduled it, so it has the lock of that deployment.
  await admin('muster lock -timeout=2m muster/deploy true')
  await deployToNewMachines([...fleet, later])
  await isHealthy('the restore')

  await client.get('rm /root/probe-db')
  t.match(await admin('muster remove client2'), 'deleted 3 of its tokens')
  await later.powerOff()

  await reinstall(t, fleet, deb, [0])
  const joinToken = await at(1).get(
    `export MUSTER_HTTP_TOKEN=${token}; muster remove server1 > /dev/null && muster join-token create -server`,
  )
  await at(0).get(`muster join ${joinToken}`)
  await isHealthy('the replacement of the first server', [])
  await routesToNewService('wiki')
})
