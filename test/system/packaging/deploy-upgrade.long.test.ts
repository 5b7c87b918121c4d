import assert from 'node:assert'
import t from 'tap'
import { runOnMachines } from './chapter.js'
import { outdatePackage, previousDebianPackage, previousPage } from './earlier-package.js'
import { bootMachines, type FleetMachine } from './machine.js'
import { packageFile } from './packages.js'
import { prepare, probeClients, takeFailuresExceptRestart, takeFailures } from './production-fleet.js'

const current = packageFile(`_${process.arch === 'x64' ? 'amd64' : process.arch}.deb`)

/** The clone that the manual of 0.8.0 assumes. It has no deploy.json5. */
const createRepository = `set -e
  apt-get install -y git
  git init /root/fleet && cd /root/fleet
  for dir in common hosts/server1 hosts/client2; do mkdir -p $dir && echo {} > $dir/empty.json5; done
  mkdir hosts/client1 && scp client1:/etc/muster/shop.json5 hosts/client1/
  git add . && git commit -m 'Add shop'`

t.test('a repository and machines that follow the manual of 0.8.0 go on working', async t => {
  const previous = await previousDebianPackage()
  const production = await previousPage(t, 'docs/production.md')
  const page = await previousPage(t, 'docs/deploy-from-git.md')
  const fleet = await bootMachines(t, ['server1', 'client1', 'client2'])
  const [server, first, second] = fleet as [FleetMachine, FleetMachine, FleetMachine]
  const clients = [first, second]
  const onAll = (script: string) => Promise.all(fleet.map(machine => machine.get(script)))
  const deploy = (edit: string) =>
    server.get(`cd /root/fleet && ${edit} && git add -A && git commit -qm edit && muster deploy 2>&1`)
  const upgrade = async (machine: FleetMachine): Promise<void> => {
    machine.copy(current, '/root/muster_0_any.deb')
    await machine.get(`${outdatePackage} && apt-get install -y /root/muster_0_any.deb && muster ready -wait=2m`)
  }
  const assertSshPort = async (port: number): Promise<void> => {
    const records = await server.get('dig +short @127.0.0.1 -p 8600 ssh.service.consul SRV')
    t.strictSame(
      records.split('\n').map(record => Number(record.split(' ')[2])),
      [port, port, port],
    )
  }

  await Promise.all(fleet.map(machine => prepare(machine, previous)))
  await runOnMachines(t, production('Install'), fleet)
  const [join] = /muster join muster1_client_\S+/.exec(await server.get('muster init')) ?? assert.fail()
  await Promise.all(clients.map(client => client.get(join)))
  await runOnMachines(t, production('Add a service').slice(0, 1), fleet)
  await server.get(createRepository)
  await runOnMachines(t, page('Prepare the machines', 'Create a token', 'Deploy'), fleet)
  await probeClients(clients, first.address)

  await upgrade(server)
  const mixed = await deploy('sed -i s/22/23/ common/ssh.json5')
  t.match(mixed, /Warning: client1, client2: .*changes made by hand there go unseen/)
  await assertSshPort(23)

  await Promise.all(clients.map(upgrade))
  for (const client of clients)
    t.equal(await takeFailuresExceptRestart(client), '', 'the upgrade costs no other lookup')
  for (const options of await onAll('cat /etc/default/muster')) t.match(options, /-config-dir=.* -config-dir=/)
  t.notMatch(await deploy('sed -i s/23/24/ common/ssh.json5'), 'Warning')
  await assertSshPort(24)
  t.match(await server.sh('muster status'), { code: 0 }, 'no file is loaded twice')
  await runOnMachines(t, page('Remove a name'), fleet)

  t.notMatch(await deploy('muster deploy -init && git rm -q "*/empty.json5"'), 'Warning', 'it can adopt deploy.json5')
  const head = await server.get('git -C /root/fleet rev-parse HEAD')
  t.strictSame(await onAll('cat /etc/muster-deploy/hosts/*/REVISION'), [head, head, head])
  for (const client of clients) t.equal(await takeFailures(client), '', `no lookup failed on ${client.name}`)
})
