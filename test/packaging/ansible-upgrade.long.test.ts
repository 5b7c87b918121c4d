// @requires git tar
import t from 'tap'
import { run } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { allAddresses, bootFleet, lookup, web, withAcls } from './ansible-fleet.js'
import { debianPackageOf } from './earlier-package.js'
import { packageFile } from './packages.js'

const debianPackage = packageFile(`_${process.arch === 'x64' ? 'amd64' : 'arm64'}.deb`)

t.test('the Ansible role upgrades a cluster installed by the role and package of 0.2.0', async t => {
  const { machines, s1, s2, client, mustPlay, restartOrder } = await bootFleet(t, debianPackage)
  const previous = temporaryDirectory(t)
  await run('sh', ['-c', 'git archive b2e9330c:packaging/ansible | tar -x -C "$0"', previous])
  await s1.get('mv /root/roles /root/current-roles')
  s1.copy(previous, '/root/roles')
  s1.copy(await debianPackageOf('b2e9330c'), '/root/previous.deb')
  await mustPlay({ vars: { muster_package: '/root/previous.deb', muster_files: { web } } })
  await client.get('muster ready -wait=2m && muster kv put color red')
  await s1.get('rm -r /root/roles && mv /root/current-roles /root/roles')

  await t.test('the Ansible role upgrades one server at a time, and retains the old data directory', async t => {
    // Ansible skips a package whose version is installed, and the version changes only at a release.
    for (const one of machines)
      await one.get(`sed -i '/^Package: muster$/,/^$/s/^Version: .*/&~/' /var/lib/dpkg/status`)
    const since = Date.now()
    await mustPlay({ vars: { muster_files: { web } }, flags: '--check --limit s2' })
    await mustPlay({ vars: { muster_files: { web } } })
    t.strictSame(await restartOrder(since), ['s1', 's2', 's3'])
    t.equal(await client.get('muster kv get color'), 'red')
    t.match(await s2.get('cat /etc/muster/00-agent.json5'), '"data_dir": "/var/lib/muster/muster-data"')
  })

  await t.test('the Ansible role enables ACLs on an existing cluster in two runs', async t => {
    const [vars, allow] = [{ ...withAcls, muster_files: { web } }, { acl: { default_policy: 'allow' } }]
    await mustPlay({ vars, servers: allow, clients: allow })
    t.equal(await client.get('muster kv get color'), 'red')
    await mustPlay({ vars })
    t.match((await client.sh('muster kv get color')).err, /Permission denied/)
    t.equal(await lookup(client, 'web'), allAddresses)
  })
})
