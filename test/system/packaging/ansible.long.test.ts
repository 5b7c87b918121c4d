import t, { type Test } from 'tap'
import { until } from '../../support/until.js'
import {
  allAddresses,
  bootFleet,
  db,
  key,
  lookup,
  management,
  password,
  tokensFile,
  tokensOf,
  web,
  withAcls,
} from './ansible-fleet.js'
import { packageFile } from './packages.js'

const debianPackage = packageFile(`_${process.arch === 'x64' ? 'amd64' : 'arm64'}.deb`)

const joinToken = 'muster1_client_[A-Za-z0-9_-]{40}'

t.test('the Ansible role installs and maintains a cluster with ACLs', async t => {
  const { machines, s1, s2, s3, client, play, mustPlay, processIds, restartOrder } = await bootFleet(t, debianPackage)
  const assertNoSecret = async (t: Test, output: string): Promise<void> => {
    const tokens = (await Promise.all(machines.map(tokensOf))).flat()
    t.equal(new Set(tokens).size, 12, 'every agent has three tokens of its own')
    t.strictSame(
      [management, key, password, ...tokens].filter(secret => output.includes(secret)),
      [],
    )
    t.notOk(new RegExp(joinToken).test(output), 'no join token')
  }
  let vars: object = { ...withAcls, muster_files: { web, db } }

  await t.test('the Ansible role installs one machine at a time, without printing a secret', async t => {
    await assertNoSecret(t, await mustPlay({ vars, serial: 1, flags: '-vvv --diff' }))
    for (const machine of machines)
      await until(`${machine.name} resolves all instances`, async () => (await lookup(machine, 'web')) === allAddresses)
    t.match((await client.sh('muster kv put color red')).err, /Permission denied/)
    const secrets = `-e ${management} -e '${key.replaceAll('+', '[+]')}' -e '${joinToken}'`
    t.equal((await client.sh(`grep -rlE ${secrets} /etc /root /run /tmp /var/lib /var/log /var/tmp`)).out, '')
    t.equal((await client.sh(`test -e ${tokensFile}`)).code, 1)
    t.equal(await s2.get('ls /var/lib/muster/node-id'), '/var/lib/muster/node-id')
  })

  await t.test('a second run of the Ansible role changes nothing, nor does check mode', async t => {
    for (const flags of ['', '--check --limit s2']) t.notMatch(await mustPlay({ vars, flags }), /changed=[1-9]/)
  })

  await t.test('the Ansible role enrolls a removed client agent again, even if no server is in the play', async t => {
    await s1.get('. /var/lib/muster-ansible/env && muster remove Client.example')
    await until('the agent has noticed', async () => (await client.sh('muster ready')).err.includes('not enrolled'))
    const poll = 'while [ ! -e /root/stop ]; do ps -eww -o args | grep -e muster1_ -e " join "; sleep 0.05; done'
    const commandLines = client.sh(poll)
    await assertNoSecret(t, await mustPlay({ vars, flags: '-vvv --limit Client.example' }))
    client.write('/root/stop', '')
    const { out } = await commandLines
    t.ok(/muster\S* join -wait=180s -$/m.test(out), 'the process list was read in time')
    await assertNoSecret(t, out)
    await until('the client resolves all instances', async () => (await lookup(client, 'web')) === allAddresses)
  })

  await t.test('the Ansible role reports errors without printing secrets', async t => {
    for (const [options, message] of [
      [{ clients: { node_name: '{{ missing }}' } }, /'missing' is undefined/],
      [{ clients: { retry_intervall: '1s' } }, /muster_settings: .*retry_intervall/],
      [{ vars: { ...vars, muster_files: { db: { ...db, prot: 1 } } } }, /muster_files\.db: .*prot/],
    ] as const) {
      const { code, out } = await play({ vars, ...options, flags: '-vvv --diff --limit Client.example' })
      t.equal(code, 2)
      t.ok(message.test(out), `${message}`, { out: out.slice(-1500) })
      await assertNoSecret(t, out)
    }
    t.equal(await lookup(client, 'web'), allAddresses, 'a failed run removes nothing')
  })

  const servers = { restart_grace: '1m' }

  await t.test('the Ansible role does not restart a server while another is down', async t => {
    await s3.get('systemctl stop muster')
    const before = await processIds()
    const { code, out } = await play({ vars: { ...vars, muster_health_timeout: 10 }, servers, flags: '--limit s1' })
    t.equal(code, 2)
    t.match(out, 'cannot spare a server')
    t.strictSame(await processIds(), before)
  })

  await t.test('the Ansible role starts a stopped server before the rest, and deletes only files it wrote', async t => {
    client.write('/etc/muster/own.json', '{}')
    vars = { ...withAcls, muster_files: { web } }
    const since = Date.now()
    await assertNoSecret(t, await mustPlay({ vars, servers, flags: '-v --diff' }))
    t.strictSame(await restartOrder(since), ['s3', 's1', 's2'])
    t.equal(await client.get('cd /etc/muster && ls db* own* web* || true'), 'own.json\nweb.json')
    await until('the service is gone', async () => (await lookup(client, 'db')) === '')
  })

  await t.test('the Ansible role aborts at the first server that does not come back', async t => {
    const before = await processIds()
    const { code } = await play({
      vars: { ...vars, muster_health_timeout: 20 },
      servers: { store: { etcd: { program: '/bin/false' } } },
      clients: { restart_grace: '1m' },
    })
    t.equal(code, 2)
    t.strictSame((await processIds()).slice(1), before.slice(1))
    await mustPlay({ vars, servers, flags: '--limit s1' })
    t.match(await s1.get('. /var/lib/muster-ansible/env && muster operator autopilot state'), /Tolerance: +1/)
  })
})
