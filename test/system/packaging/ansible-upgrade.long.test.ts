// @requires git tar
import t, { type Test } from 'tap'
import { previousRelease } from '../../compat/releases.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { allAddresses, bootFleet, lookup, tokensFile, tokensOf, web, withAcls, withKey } from './ansible-fleet.js'
import { outdatePackage, previousDebianPackage } from './earlier-package.js'
import { packageFile } from './packages.js'

const debianPackage = packageFile(`_${process.arch === 'x64' ? 'amd64' : 'arm64'}.deb`)

/** Installs a cluster with the role and the package of the previous release, and then restores the current role. */
async function installPrevious(t: Test, vars: object, servers: object = {}) {
  const fleet = await bootFleet(t, debianPackage)
  const { machines, s1, client } = fleet
  const mustPlay: typeof fleet.mustPlay = play => fleet.mustPlay({ ...play, clients: { ...withKey, ...play.clients } })
  const previous = temporaryDirectory(t)
  await run('sh', ['-c', 'git archive "$1:packaging/ansible" | tar -x -C "$0"', previous, previousRelease.commit])
  await s1.get('mv /root/roles /root/current-roles')
  s1.copy(previous, '/root/roles')
  s1.copy(await previousDebianPackage(), '/root/previous.deb')
  await mustPlay({ vars: { ...vars, muster_package: '/root/previous.deb' }, servers })
  await client.get('muster ready -wait=2m')
  await s1.get('rm -r /root/roles && mv /root/current-roles /root/roles')
  const outdatePackages = () => Promise.all(machines.map(one => one.get(outdatePackage)))
  return { ...fleet, mustPlay, outdatePackages }
}

t.test('the Ansible role upgrades a cluster installed by the previous role and package', async t => {
  const dataDir = { data_dir: '/var/lib/muster/muster-data' }
  const fleet = await installPrevious(t, { muster_files: { web } }, dataDir)
  const { s2, client, mustPlay, restartOrder, outdatePackages } = fleet
  // An early role wrote no data_dir, so its agents used this default.
  await s2.get('sed -i /data_dir/d /etc/muster/00-agent.json5')
  await client.get('muster kv put color red')

  await t.test('the Ansible role upgrades one server at a time, and retains the old data directory', async t => {
    await outdatePackages()
    const since = Date.now()
    await mustPlay({ vars: { muster_files: { web } }, flags: '--check --limit s2' })
    await mustPlay({ vars: { muster_files: { web } } })
    t.strictSame(await restartOrder(since), ['s1', 's2', 's3'])
    t.equal(await client.get('muster kv get color'), 'red')
    t.match(await s2.get('cat /etc/muster/00-agent.json5'), '"data_dir": "/var/lib/muster/muster-data"')
  })

  await t.test('the Ansible role enables ACLs on an existing cluster in two runs', async t => {
    const vars = { ...withAcls, muster_files: { web } }
    const allow = { acl: { default_policy: 'allow' } }
    await mustPlay({ vars, servers: allow, clients: allow })
    t.equal(await client.get('muster kv get color'), 'red')
    await mustPlay({ vars })
    t.match((await client.sh('muster kv get color')).err, /Permission denied/)
    t.equal(await lookup(client, 'web'), allAddresses)
  })
})

t.test('the Ansible role takes over a cluster with ACLs from the previous role and package', async t => {
  const vars = { ...withAcls, muster_files: { web } }
  const { machines, s1, client, play, mustPlay, outdatePackages } = await installPrevious(t, vars)
  const before = await Promise.all(machines.map(tokensOf))
  const clientTokens = await tokensOf(client)
  const withoutKey = { clients: { encrypt: undefined }, flags: '--limit Client.example' }

  await t.test('with the previous package, the role changes nothing', async t => {
    const previous = { ...vars, muster_package: '/root/previous.deb' }
    t.notMatch(await mustPlay({ vars: previous }), /changed=[1-9]/)
  })

  await t.test('with the same variables, the agents retain their tokens, and a second run changes nothing', async t => {
    await outdatePackages()
    await mustPlay({ vars })
    t.strictSame(await Promise.all(machines.map(tokensOf)), before)
    t.notMatch(await mustPlay({ vars }), /changed=[1-9]/)
    await until('the client resolves all instances', async () => (await lookup(client, 'web')) === allAddresses)
  })

  await t.test('a client agent that fails to enroll gets its tokens back', async t => {
    const clients = { http_config: { block_endpoints: ['/v1/agent/enroll'] } }
    t.match(await play({ ...withoutKey, vars, clients }), { code: 2, out: /cannot enroll: .*blocked/ })
    t.strictSame(await tokensOf(client), clientTokens)
    await until('the client resolves all instances', async () => (await lookup(client, 'web')) === allAddresses)
  })

  await t.test('a client agent enrolls when its key is removed, and its previous tokens are deleted', async t => {
    await mustPlay({ ...withoutKey, vars })
    t.equal((await client.sh(`test -e ${tokensFile}`)).code, 1)
    await until('the client resolves all instances', async () => (await lookup(client, 'web')) === allAddresses)
    t.equal(clientTokens.length, 3)
    for (const token of clientTokens)
      t.match((await s1.sh(`muster acl token read -self -token=${token}`)).err, 'ACL not found')
    t.notMatch(await mustPlay({ ...withoutKey, vars }), /changed=[1-9]/)
  })
})
