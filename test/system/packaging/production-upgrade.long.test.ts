import assert from 'node:assert'
import t, { type Test } from 'tap'
import { version } from '../../../src/version.js'
import { runOnMachines } from './chapter.js'
import { debianPackageOf } from './earlier-package.js'
import type { FleetMachine } from './machine.js'
import { packageFile } from './packages.js'
import { bootFleet, byHand, section, startProbe, untilHealthy } from './production-fleet.js'

const current = packageFile(`_${process.arch === 'x64' ? 'amd64' : process.arch}.deb`)
/** These releases have no `muster init`. */
const setup = [...byHand('Create and copy the files'), ...section('Forward DNS', 'Add a service')]

/** The chapter is newer than 0.2.0, so the setup borrows the current CLI, its files and the mode of /etc/muster. */
async function setUpWithoutChapter(t: Test, fleet: readonly FleetMachine[]): Promise<void> {
  for (const machine of fleet) {
    machine.copy(current, '/opt/current.deb')
    await machine.get(`set -e; dpkg-deb --extract /opt/current.deb /opt/current; chmod g+s /etc/muster
      ln -s /opt/current/usr/bin/muster /usr/local/bin; ln -s /opt/current/usr/share/muster /usr/share`)
  }
  await runOnMachines(t, setup, fleet)
  for (const machine of fleet) await machine.get('rm /usr/local/bin/muster /usr/share/muster && chmod g-s /etc/muster')
}

/** The package of 0.3.0 lacks only the unit that forwards DNS. */
async function setUpWithChapter(t: Test, fleet: readonly FleetMachine[]): Promise<void> {
  const unit = 'dns/muster-resolved.service'
  for (const machine of fleet) machine.copy(`packaging/${unit}`, `/usr/share/muster/${unit}`)
  await runOnMachines(t, [...setup, ...section('Run HAProxy from a template')], fleet)
}

for (const [previous, commit, setUp] of [
  ['0.2.0', 'b2e9330c', setUpWithoutChapter],
  ['0.3.0', '1f02a4f7', setUpWithChapter],
] as const)
  t.test(`the commands in docs/install-and-upgrade.md upgrade a cluster from ${previous}`, async t => {
    const fleet = await bootFleet(t, await debianPackageOf(commit), 'client2')
    const later = fleet.pop() ?? assert.fail()
    const at = (i: number) => fleet[i] ?? assert.fail()
    const client = at(3)
    const onAll = (script: string) => Promise.all(fleet.map(machine => machine.get(script)))
    const versions = () => onAll(`dpkg-query --show --showformat='\${Version}' muster`)
    const admin = (script: string) => at(0).sh(`export MUSTER_HTTP_TOKEN_FILE=/root/muster/management.token\n${script}`)
    await runOnMachines(t, section('Install'), fleet)
    await setUp(t, fleet)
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
    t.match(await admin('muster join-token create'), { code: 1, out: /^$/ }, 'join tokens wait for all servers')

    at(1).copy(current, '/root/muster_0_any.deb')
    const { code, out, err } = await admin('bash /opt/upgrade')
    t.equal(code, 0, code === 0 ? 'the second attempt succeeds' : out + err)
    // The upgrade notes say so. Until then, the servers report the tokens as a problem.
    for (const { name } of fleet) t.match(await admin(`muster acl agent-tokens -node=${name} -bind`), { code: 0 })
    const token = await at(0).get('cat /root/muster/management.token')
    await untilHealthy(fleet, token, 'the upgrade')
    await runOnMachines(t, section('Back up'), fleet)
    const members = (await admin('muster members')).out.split('\n')
    t.equal(members.filter(line => line.includes(` ${version} `)).length, 4, 'every agent runs the new version')
    t.equal((await admin('muster kv get greeting')).out, 'hello\n')
    for (const mode of await onAll('stat -c %U:%G:%a /etc/muster')) t.equal(mode, 'root:muster:2750')
    if (setUp === setUpWithChapter) t.notOk(['0', templateBefore].includes(await templateUnit()), 'templates restart')
    // The upgrade restarts the agent that the probe queries.
    const failures = (await client.get('cat /root/failures')).replaceAll(/.* DNS: .*connection refused.*\n?/g, '')
    t.equal(failures, '', 'no other lookup or request failed')

    later.copy(current, '/root/muster_0_any.deb')
    await runOnMachines(t, section('Install'), [later])
    await runOnMachines(t, section('Add a machine'), [...fleet, later])
    await untilHealthy([...fleet, later], token, 'a machine has joined with a join token')
    t.equal(await later.get('dig +short @127.0.0.1 -p 8600 shop.service.consul'), '10.0.0.4')
  })
