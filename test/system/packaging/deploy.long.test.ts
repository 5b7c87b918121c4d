import assert from 'node:assert'
import t, { type Test } from 'tap'
import { tutorialBlocks } from '../../support/shell-document.js'
import { until } from '../../support/until.js'
import { runOnMachines } from './chapter.js'
import { bootMachines, type FleetMachine } from './machine.js'
import { packageFile } from './packages.js'
import { prepare, probeClients, section, takeFailures, takeFailuresExceptRestart } from './production-fleet.js'

const deb = packageFile(`_${process.arch === 'x64' ? 'amd64' : process.arch}.deb`)
const page = (...headings: string[]) => headings.flatMap(one => tutorialBlocks(['docs/deploy-from-git.md', one]))

/** Leaves one way in: as `ops`, and from that address. */
const allowOnlyOps = (from: FleetMachine): string => `set -e
  apt-get install -y sudo
  useradd -m ops && install -d /home/ops/.ssh
  echo "from=\\"${from.address}\\" $(cat /root/.ssh/authorized_keys)" > /home/ops/.ssh/authorized_keys
  rm /root/.ssh/authorized_keys`

/** When the agent last began to stop, and when it was ready again. All machines have the same monotonic clock. */
async function lastRestart(machine: FleetMachine): Promise<{ readonly from: number; readonly to: number }> {
  const timeOf = async (event: string) =>
    Number(await machine.get(`systemctl show -P ${event}TimestampMonotonic muster`))
  return { from: await timeOf('ActiveExit'), to: await timeOf('ActiveEnter') }
}

t.test('the commands in docs/deploy-from-git.md deploy and roll back, and lose no lookup', async t => {
  const machines = await bootMachines(t, ['server1', 'server2', 'server3', 'client1', 'client2', 'bastion'])
  const at = (i: number) => machines[i] ?? assert.fail()
  const fleet = machines.slice(0, 5)
  const servers = machines.slice(0, 3)
  const server = at(0)
  const first = at(3)
  const second = at(4)
  const bastion = at(5)
  const onAll = (script: string) => Promise.all(fleet.map(machine => machine.get(script)))
  const inClone = (script: string) => server.get(`cd /root/fleet && ${script}`)
  const head = () => inClone('git rev-parse HEAD')
  const commit = (edit: string) => inClone(`${edit} && git add -A && git commit -m edit`).then(head)
  const command = 'muster deploy -token-file=/root/deploy.token'
  const deploy = () => inClone(command)
  const onDisk = () =>
    Promise.all([server, first, second].map(machine => machine.get('cat /etc/muster-deploy/hosts/*/REVISION')))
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

  await Promise.all(machines.map(machine => prepare(machine, deb)))
  // The last block lists the nodes of the tutorial, which has no client2.
  await runOnMachines(t, [...section('Install'), ...section('Start the cluster').slice(0, -1)], fleet)
  await second.get(`muster join ${await server.get('muster join-token create')}`)
  await server.get('muster operator autopilot state -wait=2m')
  await runOnMachines(t, section('Add a service').slice(0, 1), fleet)
  const shop = '{ service: { name: "shop", port: 8080, check: { http: "http://127.0.0.1:8080/", interval: "5s" } } }'
  first.write('/etc/muster/shop.json5', `${shop}\n`)
  await probeClients([first, second], first.address)
  await runOnMachines(t, page('Start a fleet', 'Create a token'), fleet)

  const untouched = async () => [
    await onAll('sha256sum /etc/muster/*'),
    (await instances('shop')).map(({ CreateIndex }) => CreateIndex),
  ]
  const before = await untouched()
  const agents = () => onAll('systemctl show --property=MainPID muster')
  const firstAgents = await agents()
  const assertNoFailures = async (t: Test, take: typeof takeFailures): Promise<void> => {
    for (const client of [first, second]) {
      t.equal(await client.get('systemctl is-active probe'), 'active')
      t.equal(await take(client), '', `no lookup failed on ${client.name}`)
    }
  }
  const assertRestarts = async (t: Test, deployment: () => Promise<unknown>): Promise<void> => {
    await assertNoFailures(t, takeFailures)
    const previous = await agents()
    await deployment()
    t.strictSame(
      (await agents()).filter((pid, i) => pid === previous[i]),
      [],
      'every agent has restarted',
    )
    const restarts = (await Promise.all(servers.map(lastRestart))).sort((a, b) => a.from - b.from)
    const times = restarts.flatMap(({ from, to }) => [from, to])
    t.strictSame(
      times,
      times.toSorted((a, b) => a - b),
      'the servers have restarted one at a time',
    )
    await assertNoFailures(t, takeFailuresExceptRestart)
  }
  /** Each step builds on the previous ones, so the first failure ends the test. */
  const step = async (title: string, run: (t: Test) => Promise<void>): Promise<void> => {
    await t.test(title, run)
    assert.ok(t.passing(), title)
  }

  await step('a good commit is live when the command passes', async t => {
    await runOnMachines(t, page('Give machines a role', 'Deploy'), fleet)
    t.strictSame(await ports('web'), [80, 80])
    t.match(await first.sh('runuser -u nobody cat /etc/muster-deploy/common/web.json5'), { err: /Permission denied/ })
  })

  await step('a change that was made by hand is undone only with consent', async t => {
    await runOnMachines(t, page('Keep or undo a change made by hand'), fleet)
    t.strictSame(await ports('web'), [80, 80])
    t.strictSame(await agents(), firstAgents, 'no agent has restarted so far')
  })

  await step('-restart applies a setting that needs a restart', async t => {
    await assertRestarts(t, () => runOnMachines(t, page('Change a setting that needs a restart'), fleet))
    t.equal(await second.get('dig +short @127.0.0.1 -p 8600 shop.service.internal'), first.address)
  })

  await step('a name is removed only if the commit allows it', async t => {
    await runOnMachines(t, page('Remove a name'), fleet)
    t.strictSame(await ports('web'), [])
    await inClone(`git revert --no-edit HEAD && ${command} -allow-removal=www`)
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
    const next = await commit('sed -i s/80/81/ roles/web/web.json5')
    const missed = /client2: the copy failed/
    await second.get('systemctl stop ssh')
    await untilDeploymentFails(missed)
    t.strictSame((await onDisk()).slice(1), [next, previous])
    // A mount point cannot be replaced, so this copy fails although REVISION is writable.
    const file = '/etc/muster-deploy/common/web.json5'
    await second.get(`systemctl start ssh && mount --bind ${file} ${file}`)
    await untilDeploymentFails(missed)
    t.strictSame((await onDisk()).slice(1), [next, ''])
    // The outdated file gets the time of the new one, and already has its size.
    await second.get(`umount ${file} && touch -d @${await inClone('git log -1 --format=%ct')} ${file}`)
    await deploy()
    t.strictSame(await ports('web'), [81, 81])
  })

  await step('a commit renames a file, and declares a directory of keys', async t => {
    server.write('/root/fleet/roles/server/data.json5', '{ kv: [{ prefix: "config/", directory: "keys" }] }')
    server.write('/root/fleet/roles/server/keys/pool', '10')
    await inClone(`sed -i 's/roles: {/& server: ["server*"],/' deploy.json5`)
    await commit('mv hosts/client1/shop.json5 hosts/client1/store.json5')
    await deploy()
    t.equal(await server.get('muster kv get config/pool'), '10')
  })

  await step('an account with sudo deploys and restarts through a jump host', async t => {
    await Promise.all([onAll(allowOnlyOps(bastion)), bastion.get(allowOnlyOps(server))])
    for (const login of ['root@client1', 'ops@client1'])
      t.match(await server.sh(`ssh -o BatchMode=yes ${login} true`), { code: 255, err: /Permission denied/ }, login)
    await runOnMachines(t, page('Use sudo and a jump host'), fleet)
    t.strictSame(await onDisk(), Array(3).fill(await head()))
    await inClone('git rm common/domain.json5 && git commit -m edit')
    t.match(await server.sh(`cd /root/fleet && ${command} -restart`), {
      code: 2,
      err: /alt_domain=internal would fail/,
    })
    await inClone('git commit --amend -m edit -m "Allow-Removal: alt_domain=internal"')
    t.match(await server.sh(`cd /root/fleet && ${command}`), { code: 2, out: /Needs a restart/ })
    await assertRestarts(t, () => inClone(`${command} -restart`))
  })

  await step('two clusters share a repository', async t => {
    await runOnMachines(t, page('Keep staging and production in one repository'), fleet)
    t.strictSame(await onDisk(), Array(3).fill(await head()))
    // The jump host doubles as the staging cluster.
    bastion.write('/root/repository', await inClone('git bundle create -q - HEAD | base64 -w0'))
    await bastion.get(`set -e; cd /root
      apt-get install -y etcd-server git ./muster_*.deb && muster init
      cp .ssh/id_ed25519.pub .ssh/authorized_keys
      base64 -d repository > fleet.bundle && git clone fleet.bundle fleet && cd fleet
      muster deploy -init -dir=staging
      ln -s ../../production/roles/web/web.json5 staging/common/
      git add . && git commit -m 'Add staging'
      cd staging && muster deploy`)
    t.match(await bastion.get('muster catalog services'), /^web$/m)
    t.match(await bastion.sh('cd /root/fleet/production && muster deploy'), { code: 1, err: /cluster/ })
  })

  t.strictSame(await untouched(), before, '/etc/muster and the registration of shop are untouched')
  await assertNoFailures(t, takeFailures)
})
