import assert from 'node:assert'
import t from 'tap'
import { version } from '../../../src/version.js'
import { previousRelease } from '../../compat/releases.js'
import { runOnMachines } from './chapter.js'
import { outdatePackage, previousDebianPackage, previousPage } from './earlier-package.js'
import { packageFile } from './packages.js'
import { bootFleet, section, startProbe, takeFailuresExceptRestart, untilHealthy } from './production-fleet.js'

const current = packageFile(`_${process.arch === 'x64' ? 'amd64' : process.arch}.deb`)

t.test('the commands in docs/install-and-upgrade.md upgrade a cluster from the previous release', async t => {
  const fleet = await bootFleet(t, await previousDebianPackage(), 'client2')
  const later = fleet.pop() ?? assert.fail()
  const at = (i: number) => fleet[i] ?? assert.fail()
  const client = at(3)
  const onAll = (script: string) => Promise.all(fleet.map(machine => machine.get(script)))
  const versions = () => onAll(`dpkg-query --show --showformat='\${Version}' muster`)
  const admin = (script: string) => at(0).sh(script)
  const previousSection = await previousPage(t, 'docs/production.md')
  const setup = [
    ...previousSection('Install', 'Start the cluster'),
    ...section('Forward DNS'),
    ...previousSection('Add a service', 'Run HAProxy from a template'),
  ]
  await runOnMachines(t, setup, fleet)
  await onAll(outdatePackage)
  const previous = `${previousRelease.version}~`
  await admin('muster kv put greeting hello')
  await startProbe(client)
  const templateUnit = () => client.get('systemctl show --property=MainPID --value muster-template@haproxy')
  const templateBefore = await templateUnit()

  // An operator's shell does not stop at an error, unlike that of runOnMachines.
  at(0).write('/opt/upgrade', section('Upgrade')[0]?.text ?? '')
  for (const machine of fleet) machine.copy(current, '/root/muster_0_any.deb')
  at(1).write('/root/muster_0_any.deb', 'damaged')
  t.not((await admin('bash /opt/upgrade')).code, 0, 'a damaged package fails the commands')
  t.strictSame(await versions(), [version, previous, previous, previous], 'they stop at that machine')

  at(1).copy(current, '/root/muster_0_any.deb')
  const { code, out, err } = await admin('bash /opt/upgrade')
  t.equal(code, 0, code === 0 ? 'the second attempt succeeds' : out + err)
  t.strictSame(await versions(), [version, version, version, version])
  const token = await at(0).get(`sed -n 's/^ *initial_management: "\\(.*\\)",/\\1/p' /etc/muster/10-init.json5`)
  await untilHealthy(fleet, token, 'the upgrade')
  await runOnMachines(t, previousSection('Back up'), fleet)
  const members = (await admin('muster members')).out.split('\n')
  t.equal(members.filter(line => line.includes(` ${version} `)).length, 4, 'every agent runs the new version')
  t.equal((await admin('muster kv get greeting')).out, 'hello\n')
  t.notOk(['0', templateBefore].includes(await templateUnit()), 'templates restart')
  t.equal(await takeFailuresExceptRestart(client), '', 'no other lookup or request failed')

  later.copy(current, '/root/muster_0_any.deb')
  await runOnMachines(t, section('Install'), [later])
  await runOnMachines(t, section('Add a machine'), [...fleet, later])
  await untilHealthy([...fleet, later], token, 'a machine has joined with a join token')
  t.equal(await later.get('dig +short @127.0.0.1 -p 8600 shop.service.consul'), '10.0.0.4')
})
