import assert from 'node:assert'
import t from 'tap'
import { tutorialBlocks } from '../../support/shell-document.js'
import { until } from '../../support/until.js'
import { runOnMachines } from './chapter.js'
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

// The page describes the following steps in prose.
const scheduleSnapshots = onServer1(`echo '{ snapshots: { directory: "/var/backups/muster" } }' > server/snapshots.json5
cp server/snapshots.json5 /etc/muster/
for address in 10.0.0.2 10.0.0.3; do scp server/snapshots.json5 $address:/etc/muster/; done`)

const replaceServer3 = onServer1(`scp server3.json 10.0.0.3:/etc/muster/tokens.json
scp server/* cluster.json5 10.0.0.3:/etc/muster/
ssh 10.0.0.3 'systemctl restart muster && muster ready -wait=2m'
muster operator autopilot state -wait=2m`)

const restoreFirstServer = onServer1(`cd /root/muster && export MUSTER_HTTP_TOKEN_FILE=/root/muster/management.token
cp server/acl.json5 /etc/muster/ && systemctl restart muster && muster ready -wait=2m
muster snapshot restore /root/latest.snap`)

const startRestoredCluster = onServer1(`cp server1.json /etc/muster/tokens.json
cp server/* cluster.json5 /etc/muster/ && systemctl restart muster
for n in 2 3; do
  scp server$n.json 10.0.0.$n:/etc/muster/tokens.json
  scp server/* cluster.json5 10.0.0.$n:/etc/muster/ && ssh 10.0.0.$n systemctl restart muster
done
muster operator autopilot state -wait=2m`)

t.test('the steps in docs/clusters.md set up and restore a cluster by hand', async t => {
  const fleet = await bootFleet(t, deb)
  const at = (i: number) => fleet[i] ?? assert.fail()
  const client = at(3)
  const admin = (command: string) => at(0).get(`MUSTER_HTTP_TOKEN_FILE=/root/muster/management.token ${command}`)
  const isHealthy = async (after: string): Promise<void> => {
    await untilHealthy(fleet, await admin('cat /root/muster/management.token'), after)
    t.equal(await takeFailures(client), '', `no lookup failed during ${after}`)
  }

  const setup = tutorialBlocks(['docs/clusters.md', 'With secrets of your own'])
  await runOnMachines(t, [...section('Install'), ...setup, ...section('Forward DNS')], fleet)
  const startFleet = tutorialBlocks(['docs/deploy-from-git.md', 'Start a fleet']).slice(0, 1)
  await runOnMachines(t, [...startFleet, ...section('Add a service'), onServer1('cd /root/muster')], fleet)
  await startProbe(client)
  await admin('muster kv put greeting hello')
  await runOnMachines(t, [scheduleSnapshots], fleet)
  await isHealthy('the installation')

  t.match(await client.get('curl -s 127.0.0.1:8500/v1/kv/greeting'), 'Permission denied')
  t.equal((await admin('muster info')).match(/encrypted = true/g)?.length, 3)
  for (const secret of ['management.token', 'encryption.key']) {
    const search = `grep -rlF -e '${await admin(`cat /root/muster/${secret}`)}' /etc /root /var/lib/muster /var/log`
    t.equal((await client.sh(search)).out, '', `${secret} never reaches a client machine`)
  }
  const secrets = () => admin('cat /root/muster/encryption.key /root/muster/management.token')
  const original = await secrets()
  await runOnMachines(t, setup.slice(0, 1), fleet)
  t.equal(await secrets(), original, 'repeating the first step retains the secrets')

  await reinstall(t, fleet, deb, [2])
  await runOnMachines(t, [replaceServer3], fleet)
  await isHealthy('the replacement')

  await loseServers(t, fleet, deb, '/root')
  await runOnMachines(t, [restoreFirstServer, startRestoredCluster], fleet)
  t.equal(await admin('muster kv get greeting'), 'hello')
  await isHealthy('the restore')

  await t.test("muster ready and doctor report a client agent that uses another node's ACL tokens", async t => {
    const tokens = await client.get('cat /etc/muster/tokens.json')
    client.write('/etc/muster/tokens.json', await admin('muster acl agent-tokens -node=clinet1'))
    await until('readiness fails', async () => (await client.sh('muster ready')).err.includes('agent-tokens -node='))
    t.match(await client.sh('muster ready -level=serving'), { code: 0 })
    await until('doctor reports no-servers without any credential', async () =>
      /muster.service reports .*no-servers/.test((await client.sh('muster doctor -token=')).out),
    )
    t.match((await client.sh('muster doctor')).out, /no-servers[^]*agent-tokens -node=/, 'root also gets the remedy')
    client.write('/etc/muster/tokens.json', tokens)
    t.match(await client.sh('muster ready -wait=2m'), { code: 0 })
  })
})
