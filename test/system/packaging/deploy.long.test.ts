import assert from 'node:assert'
import t, { type Test } from 'tap'
import { tutorialBlocks } from '../../support/shell-document.js'
import { until } from '../../support/until.js'
import { runOnMachines } from './chapter.js'
import { bootMachines, type FleetMachine } from './machine.js'
import { packageFile } from './packages.js'
import { prepare, section, startProbe, takeFailures } from './production-fleet.js'

const deb = packageFile(`_${process.arch === 'x64' ? 'amd64' : process.arch}.deb`)
const page = (...headings: string[]) => headings.flatMap(one => tutorialBlocks(['docs/deploy-from-git.md', one]))

/** The clone that the page assumes. */
const createRepository = `set -e
  apt-get install -y git
  git config --global user.name test && git config --global user.email test@example.com
  git init /root/fleet && cd /root/fleet
  for dir in common hosts/server1 hosts/client2; do mkdir -p $dir && echo {} > $dir/empty.json5; done
  mkdir hosts/client1 && scp client1:/etc/muster/shop.json5 hosts/client1/
  git add . && git commit -m 'Add shop'`

t.test('the commands in docs/deploy-from-git.md deploy and roll back, and lose no lookup', async t => {
  const fleet = await bootMachines(t, ['server1', 'client1', 'client2'])
  const [server, first, second] = fleet as [FleetMachine, FleetMachine, FleetMachine]
  const onAll = (script: string) => Promise.all(fleet.map(machine => machine.get(script)))
  const inClone = (script: string) => server.get(`cd /root/fleet && ${script}`)
  const head = () => inClone('git rev-parse HEAD')
  const commit = (edit: string) => inClone(`${edit} && git add -A && git commit -m edit`).then(head)
  const command = 'muster deploy -token-file=/root/deploy.token'
  const deploy = () => inClone(command)
  const onDisk = () => onAll('cat /etc/muster-deploy/hosts/*/REVISION')
  const instances = async (name: string) =>
    JSON.parse(
      await server.get(
        `curl -fsS -H "X-Consul-Token: $(cat /root/deploy.token)" 127.0.0.1:8500/v1/catalog/service/${name}`,
      ),
    ) as { ServicePort: number; CreateIndex: number }[]
  const ports = async (name: string) => (await instances(name)).map(({ ServicePort }) => ServicePort)
  // On a slow machine, the short wait can expire before the deployment reaches the expected failure.
  /** Resolves with the printed command that rolls back. */
  const untilDeploymentFails = (output: RegExp) =>
    until(
      `the deployment fails with ${output}`,
      async () => {
        const { code, out } = await server.sh(`cd /root/fleet && ${command} -wait=10s 2>&1`)
        if (code === 0) t.fail(`the deployment has passed:\n${out}`)
        else assert.ok(code === 2 && output.test(out), out)
        return /^ {2}(muster deploy .*)/m.exec(out)?.[1] ?? assert.fail(out)
      },
      120_000,
    )

  await Promise.all(fleet.map(machine => prepare(machine, deb)))
  await runOnMachines(t, section('Install'), fleet)
  const [join] = /muster join muster1_client_\S+/.exec(await server.get('muster init')) ?? assert.fail()
  await Promise.all([first.get(join), second.get(join)])
  await runOnMachines(t, section('Add a service').slice(0, 1), fleet)
  server.write('/root/.ssh/config', fleet.map(({ name, address }) => `Host ${name}\nHostName ${address}\n`).join(''))
  await server.get(createRepository)

  // The first block restarts the agents, so the lookups start after it.
  const setup = page('Prepare the machines', 'Create a token')
  await runOnMachines(t, setup.slice(0, 1), fleet)
  for (const client of [first, second]) {
    const lookUp = () => client.get('dig +short @127.0.0.1 -p 8600 shop.service.consul')
    await until(`${client.name} resolves shop`, async () => (await lookUp()) === first.address)
    await startProbe(client, first.address)
  }
  await runOnMachines(t, setup.slice(1), fleet)
  const untouched = async () => [
    await onAll('sha256sum /etc/muster/*; systemctl show --property=MainPID muster'),
    (await instances('shop')).map(({ CreateIndex }) => CreateIndex),
  ]
  const before = await untouched()
  /** Each step builds on the previous ones, so the first failure ends the test. */
  const step = async (title: string, run: (t: Test) => Promise<void>): Promise<void> => {
    await t.test(title, run)
    assert.ok(t.passing(), title)
  }

  await step('a good commit is live when the command passes', async t => {
    await runOnMachines(t, page('Deploy'), fleet)
    t.strictSame(await ports('ssh'), [22, 22, 22])
    t.match(await first.sh('runuser -u nobody cat /etc/muster-deploy/common/ssh.json5'), { err: /Permission denied/ })
  })

  await step('a name is removed only if the commit allows it', async t => {
    await runOnMachines(t, page('Remove a name'), fleet)
    t.strictSame(await ports('ssh'), [])
    await inClone('git revert --no-edit HEAD')
    await deploy()
  })

  await step('a broken commit stops at the first machine, and the printed rollback removes it', async t => {
    const good = await head()
    const cart = '{ service: { name: "cart", check: { tcp: "127.0.0.1:9000", interval: "5s" } } }'
    const bad = await commit(`echo '${cart}' > common/cart.json5`)
    const rollback = await untilDeploymentFails(/client1: check "service:cart" failed in its latest run/)
    t.strictSame(await onDisk(), [good, bad, good])
    await inClone(`${rollback} -wait=2m && git revert --no-edit HEAD`)
    t.strictSame([await onDisk(), await ports('cart')], [[good, good, good], []])
    await deploy()
  })

  await step('an invalid commit reaches no machine', async t => {
    const good = await head()
    await commit('sed -i s/port:/prot:/ hosts/client1/shop.json5')
    await t.rejects(deploy(), /exit code 1\n.*unknown-key/s)
    t.strictSame(await onDisk(), [good, good, good])
    await inClone('git revert --no-edit HEAD')
  })

  await step('a file that conflicts with /etc/muster fails the deployment', async () => {
    first.write('/etc/muster/db.json5', '{ service: { name: "db", port: 5432 } }')
    await commit(`sed -i 's/^{/{ services: [{ name: "db" }],/' hosts/client1/shop.json5`)
    await untilDeploymentFails(/client1 +runs \w+; .*shop\.json5:1 is invalid/)
    await inClone(`git revert --no-edit HEAD && ${command}`)
    await first.get('rm /etc/muster/db.json5')
  })

  await step('a missed machine fails the deployment until a copy to it is complete', async t => {
    const previous = await head()
    const next = await commit('sed -i s/22/23/ common/ssh.json5')
    const missed = /client2: the copy failed/
    await second.get('systemctl stop ssh')
    await untilDeploymentFails(missed)
    t.strictSame(await onDisk(), [next, next, previous])
    // A mount point cannot be replaced, so this copy fails although REVISION is writable.
    const file = '/etc/muster-deploy/common/ssh.json5'
    await second.get(`systemctl start ssh && mount --bind ${file} ${file}`)
    await untilDeploymentFails(missed)
    t.strictSame(await onDisk(), [next, next, ''])
    // The outdated file gets the time of the new one, and already has its size.
    await second.get(`umount ${file} && touch -d @${await inClone('git log -1 --format=%ct')} ${file}`)
    await deploy()
    t.strictSame(await ports('ssh'), [23, 23, 23])
  })

  await step('a commit renames a file, and declares a directory of keys', async t => {
    server.write('/root/fleet/hosts/server1/data.json5', '{ kv: [{ prefix: "config/", directory: "keys" }] }')
    server.write('/root/fleet/hosts/server1/keys/pool', '10')
    await commit('mv hosts/client1/shop.json5 hosts/client1/web.json5')
    await deploy()
    t.equal(await server.get('muster kv get config/pool'), '10')
  })

  t.strictSame(await untouched(), before, '/etc/muster, the agents and the registration of shop are untouched')
  for (const client of [first, second]) {
    t.equal(await client.get('systemctl is-active probe'), 'active')
    t.equal(await takeFailures(client), '', `no lookup failed on ${client.name}`)
  }
})
